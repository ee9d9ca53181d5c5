//go:build unix

package main

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// A node that is short of file descriptors tells its log and its clients so, and goes on serving the others.
func TestFewFileDescriptors(t *testing.T) {
	t.Parallel()
	m := newMember(t, "n1")
	cmd := kvCommand(t, m.environment(), "node", "-bootstrap")
	cmd.Path, cmd.Args = "/bin/sh", append([]string{"sh", "-c", `ulimit -n 64 && exec "$@"`, "sh"}, cmd.Args...)
	m.process = startCommand(t, cmd)
	m.ready(t)

	const reason = "it may open only 64 files"
	watch := func() (kvv1.KVClient, error) {
		c := kvv1.NewKVClient(dialGRPC(t, m))
		w, err := c.Watch(t.Context(), &kvv1.WatchRequest{StartRevision: 1})
		if err == nil {
			_, err = w.Recv()
		}
		return c, err
	}
	first, err := watch()
	must(t, err)
	for i := 0; err == nil && i < 70; i++ {
		_, err = watch()
	}
	if e := kverr.FromStatus(err); e == nil || !errors.Is(e, kverr.ErrUnreachable) || !strings.Contains(e.Text, reason) {
		t.Errorf("a client of gRPC gets %v", err)
	}
	web := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := web.Get("http://" + m.address() + "/version")
	must(t, err)
	defer resp.Body.Close()
	if body, _ := io.ReadAll(resp.Body); resp.StatusCode != http.StatusServiceUnavailable || !strings.Contains(string(body), reason) {
		t.Errorf("a client of HTTP gets %s, %s", resp.Status, body)
	}
	m.waitWritten(t, reason)
	waitFor(t, "a put", func() (bool, any) {
		_, err := first.Put(t.Context(), &kvv1.PutRequest{Key: []byte("k")})
		return err == nil, err
	})
}
