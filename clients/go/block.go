package tidelock

import (
	"bytes"
	"context"
	"errors"
	"runtime"
)

// scopedTask is a task that runs under a grant. Close waits for it.
type scopedTask struct {
	scope
	grant     *Grant
	cancel    context.CancelFunc
	goroutine string
	outer     *scopedTask // the task under the same grant that this one is nested in
	excused   bool        // Close no longer waits: the task has called it, or has taken too long
	inLoop    bool        // the task of a leader loop, which any goroutine may stop by resigning
	overtaken bool        // other code has released the grant
}

// contains reports whether the current call belongs to the task: by its context's scope, or by its
// goroutine, which is expensive to identify.
func (b *scopedTask) contains(caller []*scope) bool {
	for _, s := range caller {
		for inner := s.task; inner != nil; inner = inner.outer {
			if inner == b {
				return true
			}
		}
	}
	return goroutineName() == b.goroutine
}

// overtakeBlocks fails the running tasks that the caller, who releases the grant, is not part of.
func (g *Grant) overtakeBlocks(caller []*scope) {
	for _, b := range g.blocks {
		b.overtaken = !b.inLoop && !b.contains(caller)
	}
}

// goroutineName identifies the calling goroutine, as in "goroutine 7".
func goroutineName() string {
	var buffer [32]byte
	name, _, _ := bytes.Cut(buffer[:runtime.Stack(buffer[:], false)], []byte(" ["))
	return string(name)
}

// Do runs task and then releases the grant, even if task panics. The task's context is cancelled
// when ctx is done, the grant ends or the client is closed. The client's writes that get this context,
// or one derived from it, carry the grant's guard: see [Unguarded]. After a loss, writes with such a
// context keep failing with [ErrGuardFailed], through any client, even if the context ignores the cancellation.
//
// Do returns the task's error if the grant was held throughout. Otherwise its error matches
// [ErrLockLost], the cause of the loss and the task's error. If the grant was already lost or
// released, as by an earlier Do, task does not run. During an outage, a task that has succeeded waits
// for the response to the release until the session expires or ctx is done.
//
// A grant serves one task. Code belongs to the task if it runs on its goroutine or passes its
// context: its Do is nested and releases nothing, and it may release the grant early. A Do of other
// code fails with [ErrLockLost], and a release by other code makes the running Do fail.
func (g *Grant) Do(ctx context.Context, task func(context.Context, *Grant) error) error {
	return g.do(ctx, task, false)
}

func (g *Grant) do(ctx context.Context, task func(context.Context, *Grant) error, inLoop bool) (err error) {
	b := &scopedTask{grant: g, goroutine: goroutineName(), inLoop: inLoop}
	b.scope = scope{client: g.session.client, chain: append(runningScopes(ctx), &b.scope), task: b, guard: g}
	taskCtx, cancel := context.WithCancel(b.scope.attach(ctx, g))
	defer cancel()
	b.cancel = cancel
	switch entered, inUse := b.enter(); {
	case inUse:
		return newError("lock_lost", "%s is in use by the Do of another goroutine, and a grant serves only one: "+
			"share the Mutex instead", g.Path)
	case !entered:
		cause := g.endCause()
		g.startRelease(g.kind.release)
		return g.lost(cause)
	}
	defer func() { err = b.leave(ctx, err) }()
	return task(taskCtx, g)
}

func (b *scopedTask) enter() (entered, inUse bool) {
	g, c := b.grant, b.grant.session.client
	c.mu.Lock()
	defer c.mu.Unlock()
	if !g.held() {
		return false, false
	}
	for _, running := range g.blocks {
		if running.contains(b.chain) {
			b.outer = running
		}
	}
	if b.outer == nil && len(g.blocks) > 0 {
		return false, true
	}
	g.blocks, g.scopes = append(g.blocks, b), append(g.scopes, &b.scope)
	c.blocks[b] = struct{}{}
	if b.inLoop && g.handedOver {
		b.cancel()
	}
	return true, false
}

// forget requires the client's mutex.
func (b *scopedTask) forget() {
	g := b.grant
	g.blocks, b.guard.scopes = without(g.blocks, b), without(b.guard.scopes, &b.scope)
	if b.guard.held() {
		b.guard = nil // a later loss does not concern this task
	}
	b.lifted, b.over = !b.overtaken, true
	delete(g.session.client.blocks, b)
}

func without[T comparable](all []T, unwanted T) (others []T) {
	for _, other := range all {
		if other != unwanted {
			others = append(others, other)
		}
	}
	return others
}

// leave returns the outcome of Do. The outermost task releases the grant.
func (b *scopedTask) leave(ctx context.Context, taskErr error) error {
	g, c := b.grant, b.grant.session.client
	c.mu.Lock()
	if b.outer == nil {
		g.releaseFor(b.chain, g.kind.release)
	}
	b.forget()
	held, overtaken := g.held(), b.overtaken
	if c.closed != nil {
		c.changed.notify()
	}
	c.mu.Unlock()
	if held {
		return taskErr
	}
	brief, cancel := context.WithTimeout(context.Background(), cleanupTimeout)
	defer cancel()
	releaseErr := g.ReleaseContext(brief)
	if releaseErr == context.DeadlineExceeded && taskErr == nil && g.Err() == nil {
		releaseErr = g.ReleaseContext(ctx) // a success needs the server's response
	}
	cause := g.Err()
	if cause == nil && overtaken {
		cause = newError("released", "another goroutine released it while the task was running")
	}
	switch {
	case cause != nil && (taskErr == nil || errors.Is(taskErr, context.Canceled)):
		return g.lost(cause) // the cancellation must not look like the application's own
	case cause != nil:
		return &lostTaskError{g.lost(cause), taskErr}
	case taskErr == nil:
		return releaseErr
	}
	return taskErr
}

// lostTaskError is the loss of a grant whose task has also failed.
type lostTaskError struct{ loss, task error }

func (e *lostTaskError) Error() string {
	return e.loss.Error() + "; the task failed: " + e.task.Error()
}
func (e *lostTaskError) Unwrap() error        { return e.loss }
func (e *lostTaskError) Is(target error) bool { return errors.Is(e.task, target) }
