//go:build slow && unix

package page_test

import (
	"io"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"kv/repl"
	"kv/repl/page"
	"kv/repl/shelltest/transcript"
)

// BenchmarkOpenPage measures the processor time of an idle playground whose page is open. An operation is one second.
func BenchmarkOpenPage(b *testing.B) {
	s := transcript.Start(b, repl.Commands, 3)
	s.Run(b.Context(), "put city Rome; put pet cat")
	link, err := page.Open(s.Env)
	if err != nil {
		b.Fatal(err)
	}
	url, token, _ := strings.Cut(link, "#")
	request, _ := http.NewRequestWithContext(b.Context(), "GET", url+"live", nil)
	request.Header.Set("Authorization", "Bearer "+token)
	response, err := http.DefaultTransport.RoundTrip(request)
	if err != nil {
		b.Fatal(err)
	}
	defer response.Body.Close()
	go func() { _, _ = io.Copy(io.Discard, response.Body) }() // until the body is closed
	time.Sleep(time.Second)
	before := processorTime(b)
	for b.Loop() {
		time.Sleep(time.Second)
	}
	b.ReportMetric(float64((processorTime(b)-before).Microseconds())/1000/float64(b.N), "cpu-ms/op")
}

func processorTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
