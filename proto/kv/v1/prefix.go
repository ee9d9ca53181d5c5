package kvv1

// PrefixEnd returns the first key after all keys with a prefix, "" if there is none. It is the To of their Range.
func PrefixEnd(prefix string) string {
	for i := len(prefix) - 1; i >= 0; i-- {
		if prefix[i] < 0xff {
			return prefix[:i] + string([]byte{prefix[i] + 1})
		}
	}
	return ""
}
