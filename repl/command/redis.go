package command

import "strings"

// setOptions are the options of SET in Redis, with the flags of `put` that do the same. %s is the next word.
var setOptions = map[string]string{
	"EX": "-ttl %ss", "PX": "-ttl %sms", "EXAT": "-ttl TIME", "PXAT": "-ttl TIME", "KEEPTTL": "-keep-lease",
	"NX": "-if-absent", "XX": "-if-rev REV", "GET": "-prev",
}

// PutLike returns `put KEY VALUE` with the flags for the options of SET in Redis. Without those flags, whoever follows
// the hint would store a key for ever, or overwrite one. words are those from the value on.
func PutLike(words []string) string {
	line := "put KEY VALUE"
	for i := 1; i < len(words); i++ {
		flag, isOption := setOptions[strings.ToUpper(words[i])]
		if !isOption {
			continue
		}
		amount := First(words[i+1:])
		if strings.Contains(flag, "%s") && !bareNumber.MatchString(amount) {
			flag = "-ttl TIME"
		}
		line += " " + strings.Replace(flag, "%s", amount, 1)
	}
	return line
}
