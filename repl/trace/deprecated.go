package trace

import (
	"context"
	"flag"
	"fmt"
	"html"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"kv/repl/command"
	"kv/repl/print"
)

// This file has the flags and forms of protocol 1.

// withOldForms lets the commands take their old forms.
func withOldForms(commands ...*command.Command) []*command.Command {
	listEvents.Translate, showLog.Translate, explain.Translate = oldEvents, oldLog, oldExplain
	return commands
}

// oldEvents defines -limit, the number of past events, and -count, the number of new ones after which -follow ends.
func oldEvents(f *flag.FlagSet) func(*command.Call) error {
	limit, count := f.Uint("limit", 0, command.Hidden), f.Uint("count", 0, command.Hidden)
	return func(c *command.Call) error {
		switch {
		case *limit == 0 && *count == 0:
			return nil
		case *count > 0 && !command.Given(f, "follow"):
			return command.Misuse("-count works only with -follow")
		case *limit > 0 && !command.Given(f, "since"):
			_ = f.Set("since", "87600h") // all that are recorded
		}
		run := c.Run
		c.Run = func(ctx context.Context, env *command.Env, args []string) (any, error) {
			began := time.Now()
			answer, err := run(ctx, env, args)
			if past, ok := answer.([]event); ok {
				return newest(past, *limit), err
			}
			live, ok := answer.(print.Live[event])
			if !ok {
				return answer, err
			}
			r, _ := readRecord(ctx, env.Client, command.First(args), 0) // without it no past event is left out
			var oldest time.Time
			if past := newest(eventsOf(r.events), *limit); *limit > 0 && len(past) > 0 {
				oldest = past[0].Time
			}
			return between(live, oldest, began, *count), nil
		}
		return nil
	}
}

func newest(events []event, n uint) []event {
	return events[uint(len(events))-min(n, uint(len(events))):]
}

// between yields the events from oldest on. It ends after count events that are newer than began, unless count is 0.
func between(live print.Live[event], oldest, began time.Time, count uint) print.Live[event] {
	return func(yield func(event, error) bool) {
		fresh := uint(0)
		for e, err := range live {
			if err == nil && e.Time.Before(oldest) {
				continue
			}
			if e.Time.After(began) {
				fresh++
			}
			if !yield(e, err) || count > 0 && fresh == count {
				return
			}
		}
	}
}

// oldLog defines -until, the last index of the drawing.
func oldLog(f *flag.FlagSet) func(*command.Call) error {
	until := f.Uint64("until", 0, command.Hidden)
	return func(c *command.Call) error {
		if *until > 0 && len(c.Args) > 0 {
			return command.Misuse("-until does not work with MEMBER; write `log MEMBER FROM TO`")
		}
		if *until > 0 {
			c.Run = func(ctx context.Context, env *command.Env, _ []string) (any, error) {
				return compareLogs(ctx, env.Client, *until)
			}
		}
		return nil
	}
}

// oldExplain translates `explain put KEY VALUE` and -o FILE. `explain delete KEY` deletes only with -o FILE: without
// it, the line is a write of the key "delete", as it is with protocol 2.
func oldExplain(f *flag.FlagSet) func(*command.Call) error {
	file := f.String("to-file", "", command.Hidden)
	command.OutputFile(f, "to-file")
	return func(c *command.Call) error {
		puts := len(c.Args) == 3 && c.Args[0] == "put"
		deletes := len(c.Args) == 2 && c.Args[0] == "delete"
		if deletes && *file != "" {
			_ = f.Set("delete", "true") // the command has this switch
		}
		if puts || deletes && *file != "" {
			c.Args = c.Args[1:]
		}
		format := fileFormats[filepath.Ext(*file)]
		if *file != "" && format == nil {
			return command.Misuse("-o takes a format, or a file that ends in .mmd, .json or .html")
		}
		run := c.Run
		c.Run = func(ctx context.Context, env *command.Env, args []string) (answer any, err error) {
			if *file != "" {
				return nil, env.Host.WriteFile(*file, true, func(w io.Writer) error {
					if answer, err = run(ctx, env, args); err == nil {
						_, err = fmt.Fprintln(w, format(answer.(writeSteps)))
					}
					return err
				})
			}
			answer, err = run(ctx, env, args)
			if all, ok := answer.(writeSteps); ok && puts && len(all.stored) >= all.needed() {
				all.say("quorum: %s", strings.Join(all.stored[:all.needed()], " "))
				answer = all
			}
			return answer, err
		}
		return nil
	}
}

// fileFormats write the steps of a write for a file with an extension.
var fileFormats = map[string]func(writeSteps) string{
	".mmd": mermaid,
	".json": func(all writeSteps) string {
		text, _ := print.Render(all, print.JSON) // only a sequence has an error
		return text
	},
	".html": func(all writeSteps) string {
		return fmt.Sprintf("<!doctype html>\n<meta charset=\"utf-8\">\n<title>%s</title>\n<pre>%s</pre>",
			html.EscapeString(all.Title), html.EscapeString(print.Uncolored(all.Draw(0))))
	},
}

// mermaidText escapes what ends a statement of Mermaid or begins markup.
var mermaidText = strings.NewReplacer("\n", " ", "\r", " ", ";", "#59;", "#", "#35;", "<", "#lt;", ">", "#gt;").Replace

// mermaid writes the steps as a sequence diagram.
func mermaid(all writeSteps) string {
	var names, steps []string
	lines := []string{"%% " + mermaidText(all.Title), "sequenceDiagram"}
	participant := func(name string) int {
		if !slices.Contains(names, name) {
			lines, names = append(lines, fmt.Sprintf("    participant p%d as %s", len(names), name)), append(names, name)
		}
		return slices.Index(names, name)
	}
	for _, s := range all.Steps {
		what := fmt.Sprintf("Note over p%d", participant(s.At))
		if s.To != "" {
			what = fmt.Sprintf("p%d->>p%d", participant(s.At), participant(s.To))
		}
		steps = append(steps, fmt.Sprintf("    %s: %s (%s)", what, mermaidText(s.Text), s.After))
	}
	return strings.Join(append(lines, steps...), "\n")
}
