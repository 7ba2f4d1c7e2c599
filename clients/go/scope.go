package tidelock

import "context"

// scope makes the writes under a context carry a grant's guard. Each task has one, and so has the
// context of each grant. The client's mutex protects guard and lifted.
type scope struct {
	client *Client
	parent *scope      // may belong to another client
	task   *scopedTask // nil for a grant's own context
	guard  *Grant      // changes with an upgrade or a downgrade
	lifted bool        // the holder has ended the grant or the task, so only a loss or a failure still fails a write
}

type scopeKey struct{}

func scopeOf(ctx context.Context) *scope {
	s, _ := ctx.Value(scopeKey{}).(*scope)
	return s
}

// attach returns a context that has this scope, and is marked as ending with g.
func (s *scope) attach(ctx context.Context, g *Grant) context.Context {
	return context.WithValue(context.WithValue(ctx, ownContext{g}, true), scopeKey{}, s)
}

// Unguarded lets a write under a task's context proceed without the guards of the enclosing grants.
// Use it for cleanup that must also happen after a loss. Explicit guards still apply.
func Unguarded() Option { return With(unguardedKey, true) }

var unguarded = []Option{Unguarded()}

// guardedOptions returns the options of a write, with the guards of the enclosing grants.
func (c *Client) guardedOptions(ctx context.Context, with []Option) Map {
	options, enclosing := c.checkedOptions(ctx, with)
	if options == nil && len(enclosing) > 0 {
		options = Map{}
	}
	for _, g := range enclosing {
		for _, path := range g.paths {
			addGuard(options, completePath(asString(path)), g.Token)
		}
	}
	return options
}

// checkedOptions returns options that fail the request if an enclosing grant is known to be lost, and
// otherwise those grants. An acquisition sends no guard for them, because it may be waiting for their end.
func (c *Client) checkedOptions(ctx context.Context, with []Option) (Map, []*Grant) {
	options, innermost := c.options(with), scopeOf(ctx)
	if options[unguardedKey] != nil || innermost == nil {
		return options, nil
	}
	enclosing, err := c.enclosingGrants(ctx, innermost)
	if err != nil {
		return Map{failureKey: err}, nil
	}
	return options, enclosing
}

// checkEnclosing returns an error if an enclosing grant is known to be lost.
func (c *Client) checkEnclosing(ctx context.Context, with []Option) error {
	if applyOptions(with)[unguardedKey] != nil {
		return nil
	}
	_, err := c.enclosingGrants(ctx, scopeOf(ctx))
	return err
}

func (c *Client) enclosingGrants(ctx context.Context, innermost *scope) (enclosing []*Grant, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for s := innermost; s != nil; s = s.parent {
		if s.client == c && c.closed == nil && s.task != nil && s.task.failed && (s.guard == nil || s.guard.err == nil) {
			return nil, newError("guard_failed", "this call has the context of a task that has failed under the grant %s: "+
				"use another context, or pass Unguarded()", s.task.grant.Path)
		}
		if s.client != c || s.guard == nil {
			continue
		}
		switch g := s.guard; {
		case g.held():
			enclosing = append(enclosing, g)
		case c.closed != nil:
			return nil, c.closed
		default:
			if err := s.checkEnded(ctx); err != nil {
				return nil, err
			}
		}
	}
	return enclosing, nil
}

// whileBlocked adds the guards that tell the leader which grants stay held during an unlimited wait:
// those of the tasks that run on the calling goroutine. The guard of the root node announces them.
func (c *Client) whileBlocked(ctx context.Context, with []Option) []Option {
	if _, limited := ctx.Deadline(); limited || scopeOf(ctx) == nil || isCancellable(ctx) {
		return with
	}
	guards, goroutine := []any{[]any{completePath("/"), int64(0)}}, goroutineName()
	c.mu.Lock()
	defer c.mu.Unlock()
	for s := scopeOf(ctx); s != nil; s = s.parent {
		if s.client != c || s.task == nil || s.task.goroutine != goroutine || s.lifted || s.guard == nil || !s.guard.held() {
			continue
		}
		for _, path := range s.guard.paths {
			guards = append(guards, []any{completePath(asString(path)), s.guard.Token})
		}
	}
	return append(with[:len(with):len(with)], func(options Map) {
		if len(guards) > 1 && options[unguardedKey] == nil && options[waitKey] == nil {
			given := asList(options["guard"])
			options["guard"] = append(given[:len(given):len(given)], guards...)
		}
	})
}

// isCancellable reports whether anything but the end of an enclosing task's grant can cancel ctx.
func isCancellable(ctx context.Context) bool {
	done := ctx.Done()
	for s := scopeOf(ctx); s != nil; s = s.parent {
		if s.task != nil && s.task.ownDone == done {
			return false
		}
	}
	return done != nil
}

// checkEnded returns nil if a grant that has ended no longer guards the scope. It releases the mutex
// while it waits for the response to the release, which may show a loss.
func (s *scope) checkEnded(ctx context.Context) error {
	g, lifted := s.guard, s.lifted || s.task == nil
	if lifted && g.err == nil && g.release != nil && !g.release.delivered {
		released := g.release.done
		s.client.mu.Unlock()
		select {
		case <-released:
		case <-ctx.Done():
		}
		s.client.mu.Lock()
	}
	cause := g.err
	if cause == nil && lifted {
		return ctx.Err()
	} else if cause == nil {
		cause = newError("released", "a transaction, or code outside the task, has released it")
	}
	return newError("guard_failed", "this call runs under the grant %s, which is no longer held (%v). For cleanup after "+
		"a loss, pass Unguarded()", g.Path, cause)
}

// isBare reports whether a write has neither a guard nor the opt-out, and is no acquisition.
func (r *request) isBare() bool {
	return len(r.guard) == 0 && !r.unguarded && r.kind == nil
}

func (g *Grant) unreleasedError() error {
	return newError("session_expired", "the lock or other grant %s was lost with its session, and this write has no "+
		"guard: release that grant first, or pass Unguarded()", g.Path)
}

// dismiss records that the application has finished with a grant that has ended. It requires the
// client's mutex.
func (g *Grant) dismiss() {
	c := g.session.client
	c.unreleased = without(c.unreleased, g)
}

// liftScopes stops guarding the tasks that the caller, who ends the grant, is part of. It requires the
// client's mutex.
func (g *Grant) liftScopes(caller *scope) {
	for _, s := range g.scopes {
		s.lifted = s.task.contains(caller)
	}
}

// succeed makes g guard the tasks of the grant that it replaces. The tasks' contexts have ended with
// that grant, so g's context takes over the caller's scope. The application must not have g yet.
func (g *Grant) succeed(old *Grant, caller *scope) {
	g.session.client.mu.Lock()
	defer g.session.client.mu.Unlock()
	g.own.parent, g.scopes, old.scopes = caller, old.scopes, nil
	for _, s := range g.scopes {
		s.guard = g
	}
}
