package page

import (
	"context"
	"time"

	"kv/repl/command"
	"kv/repl/lessons"
	"kv/repl/state"
)

// camera chooses the frames of one browser. While a lesson replaces or prepares the cluster, nodes stop and start for
// reasons that no step explains. So the picture stands still then, and a new collector takes over afterwards.
type camera struct {
	ctx          context.Context
	env          *command.Env
	preparations *state.Preparations

	collector *collector // nil before the first frame
	prepared  int64      // how many preparations had ended when the collector began
	last      *frame     // the last one that the collector has made; nil for none
}

func newCamera(ctx context.Context, env *command.Env) *camera {
	return &camera{ctx: ctx, env: env, preparations: &env.State.Preparations}
}

// frame returns what to show now. It reports false if a preparation is going on, and there is no earlier frame.
func (c *camera) frame() (frame, bool) {
	if before, ongoing := c.preparations.Count(); !ongoing {
		if c.collector == nil || c.collector.outdated.Load() || before != c.prepared {
			c.close()
			c.collector, c.prepared = newCollector(c.ctx, c.env), before
			c.collector.awaitAnswer()
		}
		f := c.collector.frame()
		if after, _ := c.preparations.Count(); after == before {
			c.last = &f
			return f, true
		}
	}
	if c.last == nil {
		return frame{}, false
	}
	still := *c.last
	still.Time, still.Flow, still.Lesson = millisOf(time.Now()), []message{}, lessons.ProgressOf(c.env.State)
	return still, true
}

func (c *camera) close() {
	if c.collector != nil {
		c.collector.close()
	}
}
