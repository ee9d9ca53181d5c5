package lessons

import "slices"

// DeprecatedFields adds the fields of release e01555d to JSON and CSV; package print explains it.
func (s summary) DeprecatedFields() (string, map[string]any) {
	const names = "number name=lesson title steps"
	i := slices.IndexFunc(all(), func(l *lesson) bool { return l.name == s.Lesson })
	if i < 0 {
		return names, nil
	}
	return names, map[string]any{"number": i + 1, "steps": len(all()[i].steps)}
}
