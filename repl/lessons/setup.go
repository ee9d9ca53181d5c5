package lessons

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"kv/client"
	"kv/repl/command"
	"kv/repl/internal/judge"
	"kv/repl/internal/lessonfile"
	"kv/repl/internal/running"
	"kv/repl/internal/slowmotion"
	"kv/repl/internal/waiting"
)

// catchUpTimeout bounds the wait for a node that has all keys. It is longer than an election.
const catchUpTimeout = 5 * time.Second

// clearTheWay asks the person what a bound lesson may do to the cluster, and ends the current lesson. It reports
// whether the new one gets a fresh cluster. c.acting is held.
func (c *course) clearTheWay(ctx context.Context, env *command.Env, l *lesson) (fresh bool, _ error) {
	if l.lies() && !env.Playground.Disposable() {
		return false, errNeedsFresh("start a playground without -data")
	}
	leftovers, fresh := c.run.Load().leftovers(), needsFresh(env, l)
	if env.Person() && (env.Playground.Temporary() || fresh) {
		c.end()
		calmDown(ctx, env)
		c.keys.adopt(l)
		fresh = c.mayReset(ctx, env, "Lessons start on an empty cluster.", catchUp(ctx, env))
	}
	if err := context.Cause(ctx); err != nil {
		return false, err
	}
	if l.lies() && !fresh {
		return false, errNeedsFresh("to take it, start it again, and let kv delete your keys")
	}
	if !fresh {
		err := c.consentToRepair(ctx, env, l, leftovers)
		if errors.Is(err, command.ErrDeclined) {
			return false, errors.New("the lesson was not started, because it needs to overwrite these keys")
		} else if err != nil {
			return false, err
		}
	}
	c.end()
	return fresh, nil
}

// leftovers returns the nodes that the lesson uses or has left, which another lesson may remove without a question.
func (r *run) leftovers() []string {
	if r == nil {
		return nil
	}
	used := slices.Clone(nodes[:r.lesson.Nodes])
	if left := r.left.Load(); left != nil {
		used = append(used, *left...)
	}
	for _, in := range r.lesson.Instructions(len(r.lesson.Steps)) {
		if in.Action.Name == "add" {
			used = append(used, in.Action.Args...)
		}
	}
	return used
}

// lies reports whether a bound lesson lets a node lie, which may destroy any key.
func (l *lesson) lies() bool {
	isLie := func(in lessonfile.Instruction) bool { return in.Action.Name == "lie" }
	return slices.ContainsFunc(l.Instructions(len(l.Steps)), isLie)
}

// hasLied reports whether a node of the cluster has lied. No repair undoes the damage of that.
func hasLied(env *command.Env) bool { return len(env.Playground.Lies()) > 0 }

// needsFresh reports whether a bound lesson replaces the cluster even in a script.
func needsFresh(env *command.Env, l *lesson) bool { return l.lies() || hasLied(env) }

func errNeedsFresh(advice string) error {
	return errors.New("this lesson destroys data, so it needs a fresh, temporary cluster; " + advice)
}

// catchUp ends all faults, as the lesson does in any case, and waits until a node has applied all writes.
func catchUp(ctx context.Context, env *command.Env) error {
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	defer waiting.For(ctx, "until a node can list your keys")()
	_ = repairNodes(ctx, env.Playground) // a majority is enough
	_, err := env.Client.List(ctx, "", client.CountOnly())
	return err
}

// consentToReplay asks the person before a lesson is played again, and changes nothing. It reports whether the lesson
// gets a fresh cluster, which it does if it began on one, or needs one.
func (c *course) consentToReplay(ctx context.Context, env *command.Env, r *run) (fresh bool, _ error) {
	if !needsFresh(env, r.lesson) && (!r.fresh || !env.Person()) {
		return false, c.consentToRepair(ctx, env, r.lesson, r.leftovers())
	}
	if !c.mayReset(ctx, env, "The lesson has to start again on an empty cluster.", nil) {
		return false, errors.Join(context.Cause(ctx), command.ErrDeclined)
	}
	return true, nil
}

// mayReset reports whether a lesson may replace the cluster. It asks if that deletes keys of the user, or if that is
// not known. unsure is not nil if the nodes may lack some keys.
func (c *course) mayReset(ctx context.Context, env *command.Env, why string, unsure error) bool {
	if !env.Person() {
		return true
	}
	own, err := c.keys.usersKeys(ctx, env, client.Prefix(""))
	switch {
	case ctx.Err() != nil:
		return false
	case len(own) > 0:
		return env.Confirm(why + " Delete your keys (" + nameKeys(own) + ")?")
	case err != nil || unsure != nil:
		return env.Confirm(why + " This one does not answer, so it may have keys of yours. Delete its keys?")
	}
	return true
}

// consentToRepair asks before a bound lesson runs on the cluster as it is, if that removes nodes or overwrites keys of
// the user. It returns command.ErrDeclined if the person keeps their keys.
func (c *course) consentToRepair(ctx context.Context, env *command.Env, l *lesson, leftovers []string) error {
	if err := confirmRemoval(env, l.Nodes, leftovers); err != nil {
		return err
	}
	written := l.WrittenKeys()
	if !env.Person() || len(written) == 0 {
		return nil
	}
	own, err := c.keys.usersKeys(ctx, env, written...)
	question := "This lesson overwrites or deletes your keys (" + nameKeys(own) + "). Continue?"
	if err != nil {
		question = "This lesson writes keys, and no node answers whether they are in use. Continue?"
	}
	if (err != nil || len(own) > 0) && !env.Confirm(question) {
		return command.ErrDeclined
	}
	return nil
}

// stop ends the lesson, and repairs the cluster. After a lie, it replaces the cluster.
func (c *course) stop(ctx context.Context, env *command.Env) (any, error) {
	r := c.run.Load()
	if r == nil {
		return nil, judge.ErrNoLesson
	}
	fresh := hasLied(env) && c.mayReset(ctx, env, "A node has lied, so only a new cluster is sure to be healthy.", nil)
	if !fresh && r.state.Load().Current().End { // the user may have added nodes since the end of the lesson
		if err := confirmRemoval(env, lessonfile.UsualSize, r.leftovers()); err != nil {
			return nil, err
		}
	}
	c.end()
	defer waiting.For(ctx, "until the cluster is repaired")()
	answer := page(repaired)
	if fresh {
		answer = replaced + " " + answer
	}
	return answer, c.renew(ctx, env, lessonfile.UsualSize, fresh)
}

const (
	replaced = "A node had lied, so kv has replaced the cluster by an empty one."
	damaged  = "A lie has damaged the cluster; `learn stop` replaces it."
)

// leaveHealthy replaces the cluster at the end of a lesson that has let a node lie in a script. A person reads about
// the damage then, so it stays until they leave the lesson. It returns a remark on the cluster, or "".
func (r *run) leaveHealthy() string {
	if !r.lesson.lies() || !hasLied(r.env) {
		return ""
	}
	if r.env.Person() || r.course.renew(r.ctx, new(*r.env), lessonfile.UsualSize, true) != nil {
		return damaged
	}
	return replaced
}

// renew makes the cluster one of so many healthy nodes, which n1 leads. If fresh is set, it is a new and empty one.
func (c *course) renew(ctx context.Context, env *command.Env, size int, fresh bool) error {
	defer command.Of[running.Preparations](env.State).Begin()()
	calmDown(ctx, env)
	if !fresh {
		return repair(ctx, env, size)
	}
	c.keys.forget()
	return reset(ctx, env, size)
}

// calmDown ends what the session runs in the background. From then on, env has the session's own client.
func calmDown(ctx context.Context, env *command.Env) {
	motion := slowmotion.Of(env)
	env.Client = motion.Original(env.Client)
	motion.Close()
	_, _ = env.Playground.Heal()     // the clients of a load wait for their last answers
	_, _ = env.Ask(ctx, "load stop") // fails if none is running
}

// reset replaces the cluster by an empty one. Ctrl-C does not interrupt it, which would leave half a cluster.
func reset(ctx context.Context, env *command.Env, size int) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), repairTimeout)
	defer cancel()
	err := env.Playground.Reset(ctx, size)
	env.Client.Reconnect()
	if err != nil {
		return fmt.Errorf("start a new cluster: %w", err)
	}
	return repair(ctx, env, size) // it finds all well, once the client has reached the nodes
}
