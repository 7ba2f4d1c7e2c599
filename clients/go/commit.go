package tidelock

import "context"

// Releasing makes [Client.Write] send a "multi" together with the release of a grant, which saves a
// round trip and a disk sync. The transaction carries the grant's guard, and fails with
// [ErrGuardFailed] if the grant was already lost or released.
//
// Write returns the transaction's results or error, after the grant has been released. The grant is
// released whether or not the transaction succeeds, and never before the transaction is decided. If
// ctx is done first, the release continues in the background. The release cancels a context that derives
// from the grant's, so only the deadline of such a context limits the wait. [Grant.Release] and
// [Grant.Do] report an error of the release itself. Later writes of the grant's task fail with
// [ErrGuardFailed].
//
// A claim, or a grant that this client has not acquired, fails with [ErrBadParams], and is not released.
func Releasing(g *Grant) Option {
	return func(options Map) {
		grants, _ := options[releasingKey].([]*Grant)
		options[releasingKey] = append(grants, g)
	}
}

// commitAndRelease is Write for a transaction with the option Releasing.
func (c *Client) commitAndRelease(ctx context.Context, grants []*Grant, args []any, with []Option) (Map, error) {
	g := grants[0]
	if len(grants) > 1 || g == nil || g.session == nil || g.session.client != c.root {
		return nil, newError("bad_params", "a transaction can release only one grant, which this client must have acquired")
	}
	if g.kind.release.takesUnused {
		return nil, newError("bad_params", "releasing a claim would give its item back: write first, and then call Done")
	}
	options := c.guardedOptions(ctx, append(with[:len(with):len(with)], g.Guard()), guards)
	delete(options, releasingKey)
	r, err := newWrite("multi", c.fullArgs("multi", args, options), options)
	if err == nil {
		err = ctx.Err()
	}
	if err != nil {
		c.mu.Lock()
		g.releaseAfterWrite(scopesOf(ctx))
		c.mu.Unlock()
		g.ReleaseContext(ctx)
		return nil, err
	}
	watch := c.measure(ctx, MeasuredRequest, r.method, r.path)
	result, err := g.awaitLastWrite(ctx, r)
	watch.stop(err)
	return c.localResult("multi", result), err
}

// awaitLastWrite queues a write and the release in one step. The writer therefore sends them together,
// and their sequence numbers keep the release behind every retry of the write.
func (g *Grant) awaitLastWrite(ctx context.Context, r *request) (Map, error) {
	c, caller := g.session.client, scopesOf(ctx)
	ctx, cancel := g.outliving(ctx)
	defer cancel()
	r.deadline, _ = ctx.Deadline()
	c.mu.Lock()
	err := g.submitIfHeld(r)
	g.releaseAfterWrite(caller)
	c.mu.Unlock()
	defer g.ReleaseContext(ctx)
	if err != nil {
		return nil, r.explain(err)
	}
	return c.await(ctx, r)
}

// releaseAfterWrite lifts no guard, so the later writes of the grant's tasks fail. It requires the
// client's mutex.
func (g *Grant) releaseAfterWrite(caller []*scope) {
	wasHeld := g.held()
	g.releaseFor(caller, g.kind.release)
	for _, s := range g.scopes {
		s.lifted = s.lifted && !wasHeld
	}
}

// submitIfHeld does not rely on the guard, because a released re-entrant grant shares its node and its
// token with the remaining holds.
func (g *Grant) submitIfHeld(r *request) error {
	c := g.session.client
	if c.closed == nil && !g.held() {
		return newError("guard_failed", "the grant %s was lost or released before this transaction", g.Path)
	}
	return c.submit(r)
}
