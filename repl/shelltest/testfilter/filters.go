package testfilter

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// play plays a filter. It knows only the forms that the tests use, and reads each pattern as package regexp does.
func play(name string, args []string) error {
	call := strings.Join(append([]string{name}, args...), " ")
	if call == "cat" {
		_, err := io.Copy(os.Stdout, os.Stdin)
		return err
	}
	if call == "head -1" {
		first, _ := bufio.NewReader(os.Stdin).ReadString('\n') // the last line may have no end
		fmt.Print(first)
		return nil
	}
	var flags string
	if len(args) > 0 && strings.HasPrefix(args[0], "-") {
		flags, args = args[0][1:], args[1:]
	}
	text, err := input(name, args)
	if err != nil {
		return err
	}
	lines := slices.Collect(strings.Lines(text))
	count, notANumber := strconv.Atoi(flags)
	switch {
	case call == "wc -l":
		fmt.Println(strings.Count(text, "\n"))
	case call == "tr a-z A-Z":
		fmt.Print(strings.ToUpper(text))
	case name == "tail" && notANumber == nil:
		fmt.Print(strings.Join(lines[max(0, len(lines)-count):], ""))
	case name == "cut" && strings.HasPrefix(flags, "f"):
		cut(lines, strings.Split(flags[1:]+strings.Join(args, ""), ","))
	case name == "grep":
		grep(lines, flags, regexp.MustCompile(args[0]))
	case name == "sed" && flags == "i":
		return os.WriteFile(args[1], []byte(sed(lines, args[0])), 0o600)
	case name == "sed":
		fmt.Print(sed(lines, args[0]))
	default:
		return fmt.Errorf("package testfilter cannot play `%s`", call)
	}
	return nil
}

// input reads the file behind the pattern of grep or sed, or else standard input.
func input(name string, args []string) (string, error) {
	if (name == "grep" || name == "sed") && len(args) == 2 {
		text, err := os.ReadFile(args[1])
		return string(text), err
	}
	text, err := io.ReadAll(os.Stdin)
	return string(text), err
}

func cut(lines, numbers []string) {
	for _, line := range lines {
		var kept []string
		for i, field := range strings.Split(strings.TrimSuffix(line, "\n"), "\t") {
			if slices.Contains(numbers, strconv.Itoa(i+1)) || !strings.Contains(line, "\t") {
				kept = append(kept, field)
			}
		}
		fmt.Println(strings.Join(kept, "\t"))
	}
}

func grep(lines []string, flags string, pattern *regexp.Regexp) {
	lines = slices.DeleteFunc(lines, func(line string) bool {
		return pattern.MatchString(strings.TrimSuffix(line, "\n")) == strings.Contains(flags, "v")
	})
	if strings.Contains(flags, "c") {
		fmt.Println(len(lines))
	} else {
		fmt.Print(strings.Join(lines, ""))
	}
	if len(lines) == 0 {
		os.Exit(1)
	}
}

// sed applies a script of the form s/PATTERN/REPLACEMENT/, which may end with g.
func sed(lines []string, script string) string {
	parts := strings.Split(script, "/")
	pattern, replacement := regexp.MustCompile(parts[1]), strings.ReplaceAll(parts[2], `\1`, "${1}")
	var all strings.Builder
	for _, line := range lines {
		end := len(line)
		if first := pattern.FindStringIndex(line); first != nil && parts[3] != "g" {
			end = first[1]
		}
		all.WriteString(pattern.ReplaceAllString(line[:end], replacement) + line[end:])
	}
	return all.String()
}
