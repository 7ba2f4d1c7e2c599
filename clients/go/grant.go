package tidelock

import (
	"context"
	"fmt"
	"math"
	"time"
)

// Grant is something that a session holds: a lock, semaphore permits, a leader's term, a queue
// claim, a membership, or what your own recipe grants. It can be lost at any time, so write through
// [Grant.Guarded], or with the context of [Grant.Do] or [Grant.Context]. Protect other systems with the token.
//
// From a loss until the grant is released or its Do returns, the client's other writes fail too, unless
// they are guarded by another grant or have the option [Unguarded].
type Grant struct {
	Path  string // the ephemeral node that represents the grant
	Token int64  // the fencing token, which is higher than that of every earlier holder

	// Result is the whole result of the function that granted it, with the recipe's own fields.
	Result Map `json:"-"`

	node      string // Path with the prefix
	session   *Session
	kind      grantKind
	listed    []any // the paths of Result, if it has them
	paths     []any // all its nodes
	ctx       context.Context
	cancel    context.CancelFunc
	own       scope         // of ctx
	confirmed chan struct{} // closed when a server has first checked all nodes
	stopping  chan struct{}

	unconfirmed map[string]bool // the nodes that no server has checked yet
	deadline    time.Time       // of the maximum hold time or the lease
	timer       *time.Timer
	hold        *stopwatch
	releasing   *stopwatch
	blocks      []*scopedTask // the running tasks, outermost first
	scopes      []*scope      // of the running tasks that it guards
	conversions int           // unfinished calls that delete the node if they succeed
	ended       bool
	err         error
	handedOver  bool     // the release was requested, so it concerns the goroutines of its task as a loss does
	unused      bool     // the release costs the claim's item no attempt
	failure     []byte   // the error of a claim's task, which a dead letter keeps
	release     *request // the only release, so that a second Release cannot end another hold
}

type grantKey struct {
	path  string
	token int64
}

// Guard returns an option that makes a write fail with [ErrGuardFailed] unless the grant is still
// held when the write is applied. It is needed only for a write whose context does not derive from
// the grant's. The guard of a nil grant, as from a TryLock that did not succeed, fails with [ErrBadParams].
func (g *Grant) Guard() Option {
	if g == nil {
		return With(failureKey, errNoGuard)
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
		g.addGuards(options, token)
	}
}

func (g *Grant) addGuards(options Map, token int64) {
	for _, path := range g.paths {
		addGuard(options, completePath(asString(path)), token)
	}
}

var errNoGuard = newError("bad_params", "a guard is nil or empty: check that the lock was acquired, or pass Unguarded() "+
	"to write without a guard")

// addGuard skips a guard that the options already have.
func addGuard(options Map, path any, token int64) {
	guards := asList(options["guard"])
	for _, guard := range guards {
		if at(asList(guard), 0) == path && at(asList(guard), 1) == any(token) {
			return
		}
	}
	options["guard"] = append(guards[:len(guards):len(guards)], []any{path, token})
}

// rawGuards is the protocol's option guard, which adds to the other guards.
func rawGuards(value any) Option {
	guards := listOf(value)
	for _, guard := range guards {
		if len(listOf(guard)) == 0 {
			guards = nil
		}
	}
	if guards == nil {
		return With(failureKey, errNoGuard)
	}
	return func(options Map) { options["guard"] = append(listOf(options["guard"]), guards...) }
}

// Held reports whether the grant is held. It is false once a release has started, the grant's node
// was deleted, or the session, [MaxHold] or [Lease] may have expired by this machine's clock.
func (g *Grant) Held() bool {
	c := g.session.client
	c.mu.Lock()
	defer c.mu.Unlock()
	return g.held()
}

func (g *Grant) held() bool {
	g.checkDeadline()
	return g.session.live() && !g.ended
}

// Context returns a context that is cancelled when the grant is lost or released. The client's
// writes that get this context carry the grant's guard.
func (g *Grant) Context() context.Context { return g.ctx }

// Stopping returns a channel that is closed when the grant ends, or its holder is asked to stop. The
// holder can then still write, and should finish its work and release the grant.
func (g *Grant) Stopping() <-chan struct{} { return g.stopping }

// signalStop requires the client's mutex.
func (g *Grant) signalStop() {
	select {
	case <-g.stopping:
	default:
		close(g.stopping)
	}
}

// recall passes on a recipe's request to stop. It requires the client's mutex.
func (g *Grant) recall() {
	g.handedOver = true
	g.signalStop()
	for _, task := range g.blocks {
		if task.inLoop {
			task.cancel()
		}
	}
}

// Err returns why the grant was lost: [ErrNoNode] if its node was deleted or its time is up,
// [ErrSessionExpired], or [ErrClosed]. It returns nil while the grant is held, and after a release
// that found it still held.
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
	_, err := g.awaitRelease(ctx, g.kind.release)
	if err != nil && g.session.Err() != nil {
		return nil
	}
	return err
}

func (g *Grant) awaitRelease(ctx context.Context, how ending) (Map, error) {
	r := g.startReleaseIn(scopesOf(ctx), how)
	ctx, cancel := g.outliving(ctx)
	defer cancel()
	result, err := g.session.client.await(ctx, r)
	if Name(err) == "" || r.fallback == nil || r.ending.movesItem {
		return result, err
	}
	_, deletionErr := g.session.client.await(ctx, r.fallback)
	switch {
	case !isTransient(err): // the deletion must not hide a defect of the recipe
		return nil, err
	case Name(deletionErr) == "guard_failed": // the grant has already ended
		return nil, nil
	}
	return nil, deletionErr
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

func (g *Grant) startRelease(how ending) *request { return g.startReleaseIn(nil, how) }

func (g *Grant) startReleaseIn(caller []*scope, how ending) *request {
	c := g.session.client
	c.mu.Lock()
	defer c.mu.Unlock()
	return g.releaseFor(caller, how)
}

// releaseFor ends the grant locally before another client can acquire it. It requires the client's
// mutex.
func (g *Grant) releaseFor(caller []*scope, how ending) *request {
	if g.release != nil {
		return g.release
	}
	wasHeld := g.held()
	if g.dismiss(); wasHeld {
		g.liftScopes(caller)
	}
	if wasHeld && !how.movesItem { // any goroutine may finish an item
		g.overtakeBlocks(caller)
	}
	if g.end(nil); g.err != nil {
		how = g.kind.release // the item of a lost claim is delivered again
	}
	if g.kind.shared {
		g.session.grantDeleted(grantKey{g.node, g.Token}, true)
	}
	args := how.args(g.node, g.Token, g.listed, g.unused || Name(g.err) == "closed")
	if g.failure != nil {
		args["error"] = g.failure
	}
	g.release = g.session.cleanUp(how, args)
	if wasHeld {
		g.release.then = g.released
		if g.hold != nil {
			g.releasing = g.session.client.measure(g.hold.ctx, MeasuredRequest, how.function, "")
			g.releasing.Path = g.hold.Path
		}
	}
	return g.release
}

// released takes the response to the release, which may be the first sign of a loss.
func (g *Grant) released(r *request) {
	g.session.client.stopLater(g.releasing, MeasuredRequest, r.err)
	g.releasing = nil
	switch {
	case Name(r.err) == "session_expired", Name(r.err) == "closed": // no server has confirmed the grant
		g.lose(r.err)
	case Name(r.err) == "guard_failed", r.ending.showsLoss(r.result["value"]):
		g.lose(g.deleted())
	case r.fallback != nil:
		r.fallback.then = g.released
	}
}

func (g *Grant) lose(cause error) {
	g.err, g.session.client.nextLoss = cause, time.Now()
	g.session.client.stopLater(g.hold, MeasuredLoss, cause)
	level := Logger.Warn
	if Name(cause) == "closed" {
		level = Logger.Info
	}
	g.session.client.log(level, "grant_lost", "path", g.Path, "token", g.Token, "cause", cause.Error())
}

// setDeadline makes the grant end at a time on this machine's clock.
func (g *Grant) setDeadline(deadline time.Time) {
	if g.checkDeadline(); g.ended || deadline.Before(g.deadline) {
		return
	}
	if g.deadline = deadline; g.timer != nil {
		g.timer.Stop()
	}
	g.session.client.nextLoss = earlier(g.session.client.nextLoss, deadline)
	g.timer = g.session.client.after(time.Until(deadline), g.checkDeadline)
}

// beginConversion precedes a call that deletes the grant's node. Until endConversion, only the
// call's response can tell whether a missing node is a loss.
func (g *Grant) beginConversion() {
	g.session.client.mu.Lock()
	defer g.session.client.mu.Unlock()
	g.conversions++
}

// endConversion requires the client's mutex.
func (g *Grant) endConversion() {
	if g.conversions--; g.conversions == 0 && !g.ended {
		g.check()
	}
}

func (g *Grant) deleted() error {
	return newError("no_node", "the node %s was deleted, so this client no longer holds the lock or other grant", g.Path)
}

// checkDeadline does not rely on the timers, which may be late after a pause.
func (g *Grant) checkDeadline() {
	g.session.checkDeadline()
	if g.timer != nil && !g.ended && time.Until(g.deadline) <= 0 {
		if g.kind.lease != 0 {
			g.end(newError("no_node", "the lease of the claim %s has expired", g.Path))
		} else {
			g.end(newError("no_node", "the lock %s has reached its maximum hold time", g.Path))
		}
	}
}

// end marks the grant as no longer held. cause is nil if the client gave it up.
func (g *Grant) end(cause error) {
	if g.ended {
		return
	}
	g.session.client.stopLater(g.hold, MeasuredHold, nil)
	if g.ended = true; cause != nil {
		g.lose(cause)
	} else {
		g.dismiss()
	}
	g.cancel()
	g.signalStop()
	for _, b := range g.blocks {
		b.cancel()
	}
	if g.timer != nil {
		g.timer.Stop()
	}
	s := g.session
	for _, path := range g.paths {
		s.forgetGrant(grantKey{asString(path), g.Token}, g)
	}
}

func (s *Session) forgetGrant(key grantKey, g *Grant) {
	if s.grants[key] = without(s.grants[key], g); s.grants[key] == nil {
		delete(s.grants, key)
	}
}

func (s *Session) grantDeleted(key grantKey, byOwner bool) {
	for _, g := range s.grants[key] {
		if !byOwner || g.conversions == 0 && len(g.blocks) > 0 { // a task must not end unnoticed
			g.end(g.deleted())
		} else if g.conversions == 0 {
			g.end(nil)
		}
	}
}

// check verifies that the node exists, and subscribes the current connection to its deletion.
func (g *Grant) check() {
	if l := g.session.client.link; l != nil {
		g.checkOn(l)
		g.checkOn(l.keepalive.auxiliary)
	}
}

func (g *Grant) checkOn(l *link) {
	if l == nil {
		return
	}
	for _, path := range g.paths {
		path := asString(path)
		r := newUpkeep("grant.watch", g.session.id, path, g.Token)
		r.then = func(r *request) { g.checked(path, r.err, r.result["held"] == true) }
		l.send(r)
	}
}

func (g *Grant) checked(path string, err error, held bool) {
	switch {
	case err == errLinkLost:
	case err != nil:
		g.end(err)
	case !held && g.conversions == 0:
		g.end(g.deleted())
	case g.unconfirmed[path]:
		if delete(g.unconfirmed, path); len(g.unconfirmed) == 0 {
			close(g.confirmed)
		}
	}
}

// endCause returns why a grant that has ended is not held.
func (g *Grant) endCause() error {
	if cause := g.Err(); cause != nil {
		return cause
	}
	return newError("released", "it was already released, and a grant can be used only once: acquire a new one")
}

func (g *Grant) lost(cause error) error {
	return withCause("lock_lost", "the grant "+g.Path+" is no longer held", cause)
}
