package keys

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"kv/client/backup"
	"kv/internal/words"
	"kv/repl/command"
)

// A directory of backups has files NAME-ID-TIME.kv, of any number of clusters. Those of one cluster sort by their time.
const (
	stampLayout  = "20060102T150405.000Z"
	stampPattern = `-\d{8}T\d{6}\.\d{3}Z\.kv$`
)

var unsafeInName = words.Regexp(`^-|[^\w-]`)

// fileSafe returns the name or ID of a cluster as a part of a file name.
func fileSafe(text string) string {
	text = unsafeInName.ReplaceAllString(text, "_")
	return text[:min(len(text), 64)]
}

// matching returns the paths of the files whose names are a pattern and a time, the newest first.
func matching(dir string, files []string, pattern string) (paths []string) {
	name := regexp.MustCompile("^" + pattern + stampPattern)
	for _, file := range files {
		if name.MatchString(file) {
			paths = append(paths, filepath.Join(dir, file))
		}
	}
	stamp := func(path string) string { return path[strings.LastIndexByte(path, '-'):] }
	slices.SortFunc(paths, func(a, b string) int { return strings.Compare(stamp(b), stamp(a)) })
	return paths
}

// backupsOf returns those of the files that are full backups of a cluster. The highest revision comes first, whatever the
// clock was; those of one revision keep their order.
func backupsOf(host *command.Host, clusterID string, files []string) (own []string) {
	revision := make(map[string]uint64)
	for _, name := range files {
		if head, err := readHead(host, name); err == nil && head.Full && head.ClusterID == clusterID {
			own, revision[name] = append(own, name), head.Revision
		}
	}
	slices.SortStableFunc(own, func(a, b string) int { return cmp.Compare(revision[b], revision[a]) })
	return own
}

// toDir saves a new file, and reads it back. Only then it deletes the cluster's files beyond the newest keep; 0 keeps all.
func (b *saver) toDir(ctx context.Context, env *command.Env, dir string, keep uint64) (any, error) {
	files, err := env.Host.EnsureDir(dir)
	if err != nil {
		return nil, err
	}
	m, err := env.Client.Members(ctx)
	if err != nil {
		return nil, err
	}
	s, _ := env.Client.Status(ctx, m.Member) // without an answer, the clock of this machine counts
	b.began = time.Now().Add(s.ClockOffset)
	cluster := fileSafe(m.ClusterName) + "-" + fileSafe(m.ClusterID)
	name := filepath.Join(dir, cluster+"-"+b.began.UTC().Format(stampLayout)+".kv")
	own := backupsOf(env.Host, m.ClusterID, matching(dir, files, cluster))
	namesakes := matching(dir, files, fileSafe(m.ClusterName)+`-\w+`)
	err = env.Host.WriteFile(name, false, func(w io.Writer) error {
		switch err := b.write(ctx, env, w, env.Screen); {
		case err != nil:
			return err
		case b.saved.ClusterID != m.ClusterID: // a member knows it only once it has applied its log
			return errors.New("the cluster has just started; try again")
		case len(own) > 0:
			return b.mayReplace(env.Host, own[0])
		case len(namesakes) > 0 && lasting(b.saved) == 0:
			// With keys it may be a second cluster, and deletes none of their files.
			return b.mayReplace(env.Host, namesakes[0])
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if _, err := verifyFile(env.Host, name); err != nil {
		return nil, errors.Join(fmt.Errorf("cannot read %s back: %w", name, err), env.Host.Remove(name))
	}
	b.finish(ctx, env)
	answer := b.fullAnswer(name)
	if keep > 0 {
		answer.Deleted, err = b.prune(env, own, keep-1)
	}
	if err != nil {
		err = fmt.Errorf("%s is complete, but an older backup cannot be deleted: %w", name, err)
	}
	return answer, err
}

// prune deletes older backups of the cluster except for the first keep that are whole. The last backup before a loss of
// most keys stays, too, because the keys may have been deleted by mistake. Each such file has more than twice the keys
// of the next one, so there are only a few.
func (b *saver) prune(env *command.Env, older []string, keep uint64) (deleted uint64, _ error) {
	kept := []backup.Summary{b.saved}
	for _, name := range older {
		s, damage := verifyFile(env.Host, name)
		replaces := func(newer backup.Summary) bool { return !lostMostKeys(s, newer) }
		switch {
		case keep > 0 && damage != nil:
			env.Note("warning: %s does not count for -keep: %v", name, damage)
		case keep > 0:
			keep--
			kept = append(kept, s)
		case damage == nil && !slices.ContainsFunc(kept, replaces):
			env.Note("warning: -keep does not delete %s, because it has %s and the newer backups have lost most of "+
				"them. If they were deleted on purpose, delete that file.", name, words.Count(s.Count, "key"))
			kept = append(kept, s)
		default:
			if err := env.Host.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return deleted, err
			}
			deleted++
		}
	}
	return deleted, nil
}
