package tidelock

import (
	"context"
	"fmt"
	"math"
	"time"
)

// Grant is something that a session holds: a lock, semaphore permits, a leader's term, a queue
// claim or a membership. A grant can be lost at any time, so stop working when [Grant.Context] is
// done, and protect writes with [Grant.Guard] or with the token.
type Grant struct {
	Path  string // the ephemeral node that represents the grant
	Token int64  // the fencing token, which is higher than that of every earlier holder

	session         *Session
	releaseFunction string
	paths           []any // all its nodes; only a MultiMutex has more than one
	ctx             context.Context
	cancel          context.CancelFunc
	confirmed       chan struct{} // closed when a server has first checked the node

	isConfirmed     bool
	delivered       bool      // the application has it
	deadline        time.Time // of the maximum hold time
	timer           *time.Timer
	ended           bool
	closedWhileHeld bool
	err             error
	failure         []byte   // the error of a claim's task, which a dead letter keeps
	release         *request // the only release, so that a second Release cannot end another hold
	nodeWatch       int64    // the number of the watch on a server that lacks grant.watch
}

type grantKey struct {
	path  string
	token int64
}

// Guard returns an option that makes a write fail with [ErrGuardFailed] unless the grant is still
// held when the write is applied. A write can have several guards. The guard of a nil grant, as
// returned by a TryLock that did not succeed, always fails.
func (g *Grant) Guard() Option {
	if g == nil {
		return With(failureKey, newError("guard_failed", "Guard was called on a nil Grant: check that the lock was acquired"))
	}
	if g.session == nil { // the application has built it from a path and a token
		return func(options Map) { addGuard(options, g.Path, g.Token) }
	}
	return func(options Map) {
		// The servers keep a grant for a short time after the client has reported its loss.
		token := g.Token
		switch loss := g.Err(); Name(loss) {
		case "no_node":
			options[failureKey] = newError("guard_failed", "the lock that guards this write is no longer held (%v)", loss)
		case "session_expired": // the write fails with this error unless it has another session
			token = math.MaxInt64
		}
		for _, path := range g.paths {
			addGuard(options, path, token)
		}
	}
}

func addGuard(options Map, path any, token int64) {
	guards := asList(options["guard"])
	options["guard"] = append(guards[:len(guards):len(guards)], []any{path, token})
}

// Held reports whether the grant is held. It is false once a release has started, the grant's node
// was deleted, or the session or the [MaxHold] time may have expired by this machine's clock.
func (g *Grant) Held() bool {
	c := g.session.client
	c.mu.Lock()
	defer c.mu.Unlock()
	g.checkDeadline()
	return g.session.live() && !g.ended
}

// Context returns a context that is cancelled when the grant is lost or released.
func (g *Grant) Context() context.Context { return g.ctx }

// Err returns why the grant was lost: [ErrNoNode] if its node was deleted or its time is up, or
// [ErrSessionExpired]. It returns nil while the grant is held, and after the client has released it
// or was closed.
func (g *Grant) Err() error {
	c := g.session.client
	c.mu.Lock()
	defer c.mu.Unlock()
	g.checkDeadline()
	return g.err
}

// String returns the path and the token.
func (g *Grant) String() string { return fmt.Sprintf("%s (token %d)", g.Path, g.Token) }

// Release gives the grant back, and waits until a server confirms the release or the session
// expires. Releasing twice, or releasing a lost grant, is not an error; [Grant.Err] reports a loss.
func (g *Grant) Release() error { return g.ReleaseContext(context.Background()) }

// ReleaseContext is like [Grant.Release], but stops waiting when ctx is done. The release then
// continues in the background.
func (g *Grant) ReleaseContext(ctx context.Context) error {
	_, err := g.awaitRelease(ctx, g.releaseFunction)
	if err != nil && g.session.Err() != nil {
		return nil
	}
	return err
}

func (g *Grant) awaitRelease(ctx context.Context, function string) (Map, error) {
	r := g.startRelease(function)
	ctx, cancel := g.outliving(ctx)
	defer cancel()
	result, err := g.session.client.await(ctx, r)
	if Name(err) != "" && r.function == g.releaseFunction && r.fallback != nil {
		if result, err = g.session.client.await(ctx, r.fallback); Name(err) == "guard_failed" {
			return nil, nil // the grant has already ended
		}
	}
	return result, err
}

// ownContext is a key that marks the contexts that end with a grant.
type ownContext struct{ grant *Grant }

// outliving returns a context for the call that ends the grant. If ctx derives from the grant's
// context, that call would cancel itself, so only the deadline is kept.
func (g *Grant) outliving(ctx context.Context) (context.Context, context.CancelFunc) {
	if ctx.Value(ownContext{g}) == nil {
		return ctx, func() {}
	}
	if deadline, limited := ctx.Deadline(); limited {
		return context.WithDeadline(context.Background(), deadline)
	}
	return context.Background(), func() {}
}

// startRelease ends the grant locally before another client can acquire it.
func (g *Grant) startRelease(function string) *request {
	c := g.session.client
	c.mu.Lock()
	defer c.mu.Unlock()
	if g.release != nil {
		return g.release
	}
	g.checkDeadline()
	wasHeld := g.session.live() && !g.ended
	g.end(nil)
	args := releaseArgs(function, g.Path, g.Token, g.paths, !g.delivered)
	if g.failure != nil {
		args["error"] = g.failure
	}
	g.release = g.session.cleanUp(function, args)
	g.release.then = func(r *request) {
		for _, outcome := range asMap(r.result["value"]) {
			if wasHeld && outcome == false { // such as {released: false}
				g.err = g.deleted()
			}
		}
	}
	return g.release
}

func (g *Grant) deleted() error {
	return newError("no_node", "the node %s was deleted, so this client no longer holds the lock or other grant", g.Path)
}

// checkDeadline does not rely on the timers, which may be late after a pause.
func (g *Grant) checkDeadline() {
	g.session.checkDeadline()
	if g.timer != nil && !g.ended && time.Until(g.deadline) <= 0 {
		g.end(newError("no_node", "the lock %s has reached its maximum hold time", g.Path))
	}
}

// end marks the grant as no longer held. cause is nil if the client gave it up.
func (g *Grant) end(cause error) {
	if g.ended {
		return
	}
	g.ended, g.err = true, cause
	g.cancel()
	if g.timer != nil {
		g.timer.Stop()
	}
	s := g.session
	for _, path := range g.paths {
		s.forgetGrant(grantKey{asString(path), g.Token}, g)
	}
	if l := s.client.link; l != nil && l.grantWatches[g.nodeWatch] == g {
		delete(l.grantWatches, g.nodeWatch)
		l.send(newUpkeep("unwatch", g.nodeWatch))
	}
}

func (s *Session) forgetGrant(key grantKey, g *Grant) {
	var others []*Grant
	for _, other := range s.grants[key] {
		if other != g {
			others = append(others, other)
		}
	}
	if s.grants[key] = others; others == nil {
		delete(s.grants, key)
	}
}

func (s *Session) grantDeleted(key grantKey, byOwner bool) {
	for _, g := range s.grants[key] {
		if byOwner {
			g.end(nil)
		} else {
			g.end(g.deleted())
		}
	}
}

// check verifies that the node exists, and subscribes the current connection to its deletion.
func (g *Grant) check() {
	l := g.session.client.link
	if l == nil {
		return
	}
	if !l.features["grant_watch"] {
		g.watchNode(l)
		return
	}
	for _, path := range g.paths {
		r := newUpkeep("grant.watch", g.session.id, path, g.Token)
		r.then = func(r *request) { g.checked(r.err, r.result["held"] == true) }
		l.send(r)
	}
}

// watchNode checks the grant on a 0.2.0 server. The watch fires once, and each event repeats the
// check.
func (g *Grant) watchNode(l *link) {
	l.lastWatch++
	g.nodeWatch, l.grantWatches[l.lastWatch] = l.lastWatch, g
	r := newUpkeep("watch", g.Path, g.nodeWatch, Map{"once": true})
	r.insistent = false
	r.then = func(r *request) {
		if Name(r.err) != "" { // the user may not watch the node, so only the session is tracked
			g.checked(nil, true)
			return
		}
		stat := asMap(r.result["stat"])
		g.checked(r.err, asInt(stat["czxid"]) == g.Token && asInt(stat["ephemeralOwner"]) == g.session.id)
	}
	l.send(r)
}

func (g *Grant) checked(err error, held bool) {
	switch {
	case err == errLinkLost:
	case err != nil:
		g.end(err)
	case !held:
		g.end(g.deleted())
	case !g.isConfirmed:
		g.isConfirmed = true
		close(g.confirmed)
	}
}

// interruption returns why the grant ended, unless the application released it.
func (g *Grant) interruption() error {
	c := g.session.client
	c.mu.Lock()
	defer c.mu.Unlock()
	g.checkDeadline()
	if g.err == nil && g.closedWhileHeld {
		return c.closed
	}
	return g.err
}

func (g *Grant) lost(cause error) error {
	return withCause("lock_lost", "the grant "+g.Path+" was lost", cause)
}

// Do runs task and then releases the grant, even if task panics. The task's context is cancelled
// when ctx is done or the grant is lost. If the grant was lost, Do returns an error that matches
// [ErrLockLost] and the cause of the loss. Otherwise it returns the task's error.
func (g *Grant) Do(ctx context.Context, task func(context.Context, *Grant) error) (err error) {
	taskCtx, cancel := context.WithCancel(context.WithValue(ctx, ownContext{g}, true))
	defer cancel()
	go func() {
		select {
		case <-g.ctx.Done():
			cancel()
		case <-taskCtx.Done():
		}
	}()
	defer func() {
		releaseCtx, cancel := context.WithTimeout(context.Background(), cleanupTimeout)
		defer cancel()
		releaseErr := g.ReleaseContext(releaseCtx)
		if cause := g.interruption(); cause != nil {
			err = g.lost(cause)
		} else if err == nil && releaseCtx.Err() == nil {
			err = releaseErr
		}
	}()
	if !g.Held() && g.interruption() != nil {
		return nil // the deferred function reports the loss
	}
	return task(taskCtx, g)
}
