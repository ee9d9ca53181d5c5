package page

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"kv/repl/command"
	"kv/repl/print"
)

// Remote returns a function for command.Env.Remote. It runs commands at the page with a link, which is that of
// $KV_PLAYGROUND.
func Remote(link string) func(ctx context.Context, g command.Guest, line string, addresses []string) error {
	return func(ctx context.Context, g command.Guest, line string, addresses []string) error {
		replies, err := post(ctx, link, request{Line: line, Columns: g.Columns, Format: g.Format, Addresses: addresses})
		if err != nil {
			return err
		}
		defer replies.Close()
		for decoder := json.NewDecoder(replies); ; {
			var r reply
			if decoder.Decode(&r) != nil {
				return errors.Join(errors.New("the connection to the playground ended before the command did"), ctx.Err())
			}
			_, _ = io.WriteString(g.Err, r.Errors) // there is nowhere to report it
			if _, err := io.WriteString(g.Out, r.Output); err != nil {
				return err
			}
			switch {
			case r.Code == nil:
			case *r.Code == 0:
				return nil
			default:
				return &print.ScriptError{ExitCode: *r.Code}
			}
		}
	}
}

// post sends a command to the page, and returns the replies.
func post(ctx context.Context, link string, r request) (io.ReadCloser, error) {
	page, err := url.Parse(link)
	if err != nil || page.Scheme != "http" || !isLoopback(page.Hostname()) || page.Fragment == "" {
		return nil, errors.New("KV_PLAYGROUND is not the link of a playground, such as http://127.0.0.1:PORT/#TOKEN; `kv playground -serve` and `web` print one")
	}
	body, err := json.Marshal(r)
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+page.Host+"/run", bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Authorization", "Bearer "+page.Fragment)
	resp, err := (&http.Transport{DisableKeepAlives: true, ResponseHeaderTimeout: 30 * time.Second}).RoundTrip(req)
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if err == nil {
		if resp.Header.Get("Content-Type") == linesOfJSON {
			return resp.Body, nil
		}
		defer resp.Body.Close()
		if resp.StatusCode == http.StatusConflict || resp.StatusCode == http.StatusTooManyRequests {
			text, _ := io.ReadAll(io.LimitReader(resp.Body, 1<<10)) // a part is better than nothing
			return nil, errors.New(strings.TrimSpace(string(text)))
		}
	}
	return nil, fmt.Errorf("the playground of KV_PLAYGROUND does not answer at %s; if it has ended, unset the variable or start one with `kv playground -serve`", page.Host)
}

// checkAddresses returns an error if a program talks to another cluster than this playground. Loopback has many
// names, so it compares ports.
func (s *server) checkAddresses(addresses []string) error {
	if len(addresses) == 0 || s.env.Playground == nil {
		return nil
	}
	own := s.env.Playground.Addresses()
	for _, address := range addresses {
		host, port, _ := net.SplitHostPort(address)
		if isLoopback(host) && slices.Contains(own, "127.0.0.1:"+port) {
			return nil
		}
	}
	return fmt.Errorf("faults work in a playground only, and that of KV_PLAYGROUND is at %s, not at %s", strings.Join(own, ","), strings.Join(addresses, ","))
}
