package page

import (
	"slices"
	"strings"

	"kv/node/playground"
	"kv/repl/lab"
	"kv/repl/lessons"
)

// quotedLog is a log that no node has.
type quotedLog struct {
	Terms []uint64 `json:"terms"`
}

// quotedLogs returns the logs that the step of a lesson quotes as code, such as `n1=1,2 n2=1,3`. The page draws them in
// place of the cluster. It returns none if the step is about the cluster: if the step marks entries, if the person has
// changed the cluster, or if the cluster has begun with these logs.
func quotedLogs(step *lessons.Progress, p *playground.Cluster) []quotedLog {
	quoted := []quotedLog{}
	if step == nil || step.Done || step.Challenge || step.OffPath || (step.Scene != nil && len(step.Scene.Marks) > 0) {
		return quoted
	}
	logs := firstLogsIn(step.Text + step.Explanation)
	if given, _ := p.Arranged(); slices.EqualFunc(logs, given.Logs, slices.Equal) {
		return quoted
	}
	for _, terms := range logs {
		quoted = append(quoted, quotedLog{append([]uint64{}, terms...)})
	}
	return quoted
}

// firstLogsIn returns the first code between backticks that consists of several logs, or nil.
func firstLogsIn(text string) [][]uint64 {
	parts := strings.Split(text, "`")
	for i := 1; i < len(parts); i += 2 {
		logs, err := lab.ParseLogs(strings.Fields(parts[i]))
		if err == nil && len(logs) > 1 {
			return logs
		}
	}
	return nil
}
