package tidelock

import "context"

// scope ties the calls under a context to a grant. Each task has one, and so has the context of each
// grant. The mutex of its client protects guard, lifted and over.
type scope struct {
	client *Client
	chain  []*scope    // the enclosing scopes, of any client, and then this one
	task   *scopedTask // nil for a grant's own context
	guard  *Grant      // changes with an upgrade or a downgrade
	lifted bool        // the holder has ended the grant or the task, so only a loss still fails a write
	over   bool        // the task has returned
}

type scopeKey struct{}

func scopesOf(ctx context.Context) []*scope {
	if s, _ := ctx.Value(scopeKey{}).(*scope); s != nil {
		return s.chain
	}
	return nil
}

// runningScopes omits the scopes that the application has finished with. A new task replaces them.
func runningScopes(ctx context.Context) (running []*scope) {
	for _, s := range scopesOf(ctx) {
		s.client.mu.Lock()
		if !s.over && (s.task != nil || s.guard.isFencing()) {
			running = append(running, s)
		}
		s.client.mu.Unlock()
	}
	return running
}

// attach returns a context that has this scope, and is marked as ending with g.
func (s *scope) attach(ctx context.Context, g *Grant) context.Context {
	return context.WithValue(context.WithValue(ctx, ownContext{g}, true), scopeKey{}, s)
}

// Unguarded exempts a call from the grants of its context, from [Grant.Guarded] and from the client's
// losses. Use it for cleanup that must also happen after a loss, and for a wait that the enclosing task does
// not depend on, which is then no part of a deadlock. Explicit guards still apply.
func Unguarded() Option { return With(unguardedKey, true) }

var unguarded = []Option{Unguarded()}

// Guarded returns a view of the client whose writes and recipe calls carry the grant's guard, with any
// context and on any goroutine. They fail with [ErrGuardFailed] once the grant is lost or released, and no
// other grant affects them. Closing the view has no effect.
func (g *Grant) Guarded() *Client {
	view := *g.session.client
	view.view = g
	return &view
}

// reliance is what a request does with the grants of its caller.
type reliance int

const (
	guards reliance = 1 << iota // it is applied only while they are held
	waits                       // it tells the leader that they stay held meanwhile, which detects deadlocks
)

// guardedOptions returns the options of a write or a call, or options that fail it.
func (c *Client) guardedOptions(ctx context.Context, with []Option, how reliance) Map {
	options, scopes := c.options(with), scopesOf(ctx)
	if options[unguardedKey] != nil || scopes == nil && c.view == nil && c.outerLocks == nil {
		return options
	}
	if how == waits { // an acquisition, whose task replaces the finished ones
		scopes = runningScopes(ctx)
	}
	held, err := c.enclosingGrants(ctx, scopes)
	if err != nil {
		return Map{failureKey: err}
	}
	if options == nil {
		options = Map{}
	}
	holding, fence := append([]any(nil), c.outerLocks...), append([]any(nil), c.outerLocks...)
	for _, g := range held {
		holding = append(holding, g.entries()...)
		if g.session.client != c.root {
			fence = append(fence, g.entries()...)
		} else if how&guards != 0 && c.view == nil {
			g.addGuards(options, g.Token)
		}
	}
	if c.view != nil {
		c.view.addGuards(options, c.view.Token)
		holding = append(holding, c.view.entries()...)
	} else if how&guards != 0 {
		options[fenceKey] = fence
	}
	if how&waits != 0 && len(holding) > 0 {
		options["holding"] = holding
	}
	return options
}

// checkEnclosing returns an error if a grant that would guard a write is known to have been taken away.
func (c *Client) checkEnclosing(ctx context.Context, with []Option) error {
	err, _ := c.guardedOptions(ctx, with, guards)[failureKey].(error)
	return err
}

// enclosingGrants returns the grants that are still held. Only the grant of a view can fail its calls.
func (c *Client) enclosingGrants(ctx context.Context, scopes []*scope) (held []*Grant, err error) {
	if c.view != nil && !c.view.Held() {
		return nil, c.closedOr(c.view.guardFailed(c.view.endCause()))
	}
	for _, s := range scopes {
		if g, err := s.check(ctx); g != nil {
			held = append(held, g)
		} else if err != nil && c.view == nil && c.mayShareCluster(s.client) {
			return nil, c.closedOr(err)
		}
	}
	return held, nil
}

func (c *Client) mayShareCluster(other *Client) bool {
	own := c.founding.Load()
	return own == 0 || own == other.founding.Load()
}

func (c *Client) closedOr(err error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed != nil {
		return c.closed
	}
	return err
}

// check returns the scope's grant if it is held, and an error if it was taken away.
func (s *scope) check(ctx context.Context) (*Grant, error) {
	s.client.mu.Lock()
	defer s.client.mu.Unlock()
	g, lifted := s.guard, s.lifted || s.task == nil
	if g == nil || g.held() {
		return g, nil
	}
	if lifted && g.err == nil && g.release != nil && !g.release.delivered {
		released := g.release.done // the response may show a loss
		s.client.mu.Unlock()
		select {
		case <-released:
		case <-ctx.Done():
		}
		s.client.mu.Lock()
	}
	cause := g.err
	switch {
	case cause != nil:
	case g.handedOver:
		cause = newError("released", "it was handed over")
	case lifted:
		return nil, ctx.Err()
	default:
		cause = newError("released", "it was released")
	}
	return nil, g.guardFailed(cause)
}

func (g *Grant) guardFailed(cause error) error {
	return newError("guard_failed", "this call runs under the grant %s, which is no longer held (%v). For cleanup after "+
		"a loss, pass Unguarded()", g.Path, cause)
}

// liftScopes stops guarding the tasks that the caller, who ends the grant, is part of. It requires the
// client's mutex.
func (g *Grant) liftScopes(caller []*scope) {
	for _, s := range g.scopes {
		s.lifted = s.task.contains(caller)
	}
}

// succeed makes g guard the tasks of the grant that it replaces. The tasks' contexts have ended with
// that grant, so g's context takes over the caller's scopes. The application must not have g yet.
func (g *Grant) succeed(old *Grant, caller []*scope) {
	g.session.client.mu.Lock()
	defer g.session.client.mu.Unlock()
	g.own.chain = append(caller[:len(caller):len(caller)], &g.own)
	g.scopes, old.scopes = old.scopes, nil
	for _, s := range g.scopes {
		s.guard = g
	}
}
