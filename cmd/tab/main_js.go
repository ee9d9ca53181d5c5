// Tab is the playground in a browser tab. It runs as WebAssembly in a Web Worker, and answers the requests of the live
// page. DESIGN.md explains the parts, and `make site` builds them.
package main

import (
	"context"
	"io"
	"os"
	"strings"
	"syscall/js"
	"time"

	"kv/client"
	"kv/node/playground"
	"kv/repl"
	"kv/repl/builtin/keys"
	"kv/repl/lessons"
	"kv/repl/page"
)

// worker is the object that web/worker.js offers to this program. The type Bridge there describes it.
var worker = js.Global().Get("kv")

func main() {
	keepRandomnessInMemory()
	ctx := context.Background()
	cluster, dialOption, err := playground.OpenInTab(ctx)
	must(err)
	c, err := client.Dial(cluster.Addresses(),
		client.WithDialOptions(dialOption), client.WithConnectTimeout(2*time.Second))
	must(err)
	extendUndo(keys.Undo)
	env := repl.New(repl.Config{Client: c, Playground: cluster, Out: io.Discard, Err: os.Stderr}).Env

	done := strings.Fields(worker.Get("lessonsDone").String())
	env.State.LessonsDone.KeepWith(done, func(name string) { worker.Call("markDone", name) })
	if lesson := worker.Get("lesson"); lesson.Truthy() {
		env.State.LinkedLesson.Name = lesson.Get("file").String()
		env.State.LinkedLesson.Text = lesson.Get("text").String()
	}
	lessons.GiveStep(env.State, worker.Get("step").Int())
	serve(ctx, page.Handler(env), &lessonSteps{state: env.State})
}

// must ends the program after an error. The page then shows the message, and offers to start again.
func must(err error) {
	if err != nil {
		panic(err)
	}
}
