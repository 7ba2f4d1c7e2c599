package tidelock

import (
	"context"
	"time"
)

// confirmAfter is the age from which a grant is confirmed before the caller gets it. An older
// response may have waited in a buffer while the grant was taken away.
const confirmAfter = 100 * time.Millisecond

// checkDelay postpones the first check of any other grant, so that a brief hold needs no check.
const checkDelay = 10 * time.Millisecond

// holdRefreshShare decides when the remaining hold time is read again: if the acquisition took more
// than one in so many of it.
const holdRefreshShare = 20

// Acquire waits for the grant of any recipe function that declares one, such as "mylock.acquire". The
// context limits the wait, not the time for which the grant is held. As with [Client.Call], paths in
// args are full paths. It accepts [Wait], [ReleaseWith] and guards.
func (c *Client) Acquire(ctx context.Context, function string, args Map, with ...Option) (*Grant, error) {
	if err := c.checkRecipePaths("call", []any{function, args}); err != nil {
		return nil, err
	}
	return c.waitFor(ctx, grantKind{}, function, args, with)
}

// TryAcquire is like [Client.Acquire], but gives up if it would have to wait.
func (c *Client) TryAcquire(ctx context.Context, function string, args Map, with ...Option) (grant *Grant, ok bool, err error) {
	if err := c.checkRecipePaths("call", []any{function, args}); err != nil {
		return nil, false, err
	}
	return c.try(ctx, grantKind{}, function, args, with)
}

// Do waits for a grant as [Client.Acquire] does, and then runs task under it as [Grant.Do] describes.
func (c *Client) Do(ctx context.Context, function string, args Map, task func(context.Context, *Grant) error, with ...Option) error {
	g, err := c.Acquire(ctx, function, args, with...)
	if err != nil {
		return err
	}
	return g.Do(ctx, task)
}

// acquire calls a function that returns a grant. It returns no grant if the function returns nil.
// If the grant was deleted before the caller could get it, acquire fails with ErrLockLost.
func (c *Client) acquire(ctx context.Context, kind grantKind, function string, args Map, with []Option) (*Grant, error) {
	options := c.guardedOptions(ctx, with, waits)
	if release, given := options[releaseKey].(string); given {
		kind.release = ending{function: release}
		delete(options, releaseKey)
	}
	if kind.release.function == "" {
		if options == nil {
			options = Map{}
		}
		options["grant"] = true
	}
	sent := make(Map, len(args))
	for name, value := range args {
		sent[name] = value
	}
	r, err := newCall(function, sent, options)
	if err != nil {
		return nil, err
	}
	if r.kind = &kind; !kind.shared {
		r.laneName = laneOf(function, sent)
	}
	return c.acquireAt(ctx, r, r.path)
}

func (c *Client) acquireAt(ctx context.Context, r *request, path string) (g *Grant, err error) {
	r.lockPath = path
	watch := c.measure(ctx, MeasuredWait, r.function, path)
	defer func() { watch.stopWait(g, err) }()
	began := time.Now()
	result, err := c.do(ctx, r)
	if err != nil || result["value"] == nil {
		return nil, err
	}
	g, err = r.adoptGrant(ctx, began)
	return g, r.explain(err)
}

// adoptGrant returns the grant in the result of a call that started at began, or gives it back.
func (r *request) adoptGrant(ctx context.Context, began time.Time) (*Grant, error) {
	s, value := r.session, asMap(r.result["value"])
	g, err := s.newGrant(r, value)
	if err == nil && g.kind.lease != 0 {
		err = g.limit(ctx, began, g.kind.lease)
	} else if err == nil && value["remaining"] != nil {
		err = g.limit(ctx, began, asDuration(value["remaining"]))
	}
	if err == nil && time.Since(began) > confirmAfter {
		err = g.confirm(ctx, r)
	}
	s.client.mu.Lock()
	defer s.client.mu.Unlock()
	if err == nil && !g.held() {
		if err = g.err; err == nil || Name(err) == "no_node" {
			err = g.lost(g.deleted())
		}
	}
	if r.member != "" {
		s.endJoin(r, value, err == nil)
	}
	if err != nil {
		if g != nil {
			g.end(nil)
			g.dismiss()
		}
		s.undo(r, value)
		return nil, err
	}
	g.hold = s.client.measure(ctx, MeasuredHold, r.function, r.lockPath)
	return g, nil
}

func asDuration(ms any) time.Duration { return time.Duration(asInt(ms)) * time.Millisecond }

// limit starts the local deadline of a maximum hold time or a lease. The remaining time counts from
// when the call was sent, so after a wait the hold time is read again, and the lease is restarted.
func (g *Grant) limit(ctx context.Context, sent time.Time, remaining time.Duration) error {
	c := g.session.client
	if time.Since(sent) > remaining/holdRefreshShare {
		if g.kind.lease != 0 {
			return g.kind.renew(g, ctx, Wait(cleanupTimeout))
		}
		sent = time.Now()
		current, err := c.call(ctx, g.kind.remaining, Map{"path": g.node, "token": g.Token}, []Option{Wait(cleanupTimeout), Unguarded()})
		if err != nil {
			return err
		}
		remaining = asDuration(current["remaining"])
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	g.setDeadline(sent.Add(remaining))
	return nil
}

func (s *Session) newGrant(r *request, value Map) (*Grant, error) {
	c, kind := s.client, *r.kind
	if kind.release = kind.releaseOf(value); kind.release.function == "" {
		return nil, newError("bad_params", "%s has run, but its result is not a grant: declare `grant = {}` in the "+
			"function's `about` entry, or return {path, token} and pass the option ReleaseWith", r.function)
	}
	if kind.remaining == "" && value["remaining"] != nil {
		kind.remaining = r.function + "._remaining"
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !s.live() {
		return nil, s.err
	}
	if c.closed != nil {
		return nil, c.closed
	}
	g := &Grant{
		Path: c.localPath(asString(value["path"])), node: asString(value["path"]), Token: asInt(value["token"]),
		Result: value, session: s, kind: kind, listed: append([]any(nil), asList(value["paths"])...),
		confirmed: make(chan struct{}), stopping: make(chan struct{}), unconfirmed: map[string]bool{},
	}
	g.own = scope{client: c, chain: []*scope{&g.own}, guard: g}
	if !kind.managed {
		c.fencing[g] = struct{}{}
	}
	g.ctx, g.cancel = context.WithCancel(g.own.attach(context.Background(), g))
	if g.paths = g.listed; g.paths == nil {
		g.paths = []any{g.node}
	}
	for _, path := range g.paths {
		key := grantKey{asString(path), g.Token}
		s.grants[key], g.unconfirmed[key.path] = append(s.grants[key], g), true
	}
	if s.unchecked = append(s.unchecked, g); len(s.unchecked) == 1 {
		c.after(checkDelay, s.checkNewGrants)
	}
	return g, nil
}

func (s *Session) checkNewGrants() {
	for _, g := range s.unchecked {
		if !g.ended {
			g.check()
		}
	}
	s.unchecked = nil
}

// confirm waits for the grant's first check, within the limits of the call that acquired it.
func (g *Grant) confirm(ctx context.Context, acquisition *request) error {
	g.session.client.mu.Lock()
	g.session.checkNewGrants()
	g.session.client.mu.Unlock()
	overdue, stop := acquisition.overdue()
	defer stop()
	select {
	case <-g.confirmed:
	case <-g.ctx.Done():
	case <-ctx.Done():
		return ctx.Err()
	case <-overdue:
		return errOverdue()
	}
	return nil
}

// waitFor acquires a grant, and waits again if the grant is lost before the caller gets it.
func (c *Client) waitFor(ctx context.Context, kind grantKind, function string, args Map, with []Option) (*Grant, error) {
	if limit, limited := applyOptions(with)[waitKey].(time.Duration); limited {
		until := time.Now().Add(limit)
		with = append(with[:len(with):len(with)], func(options Map) { options[waitKey] = time.Until(until) })
	}
	for {
		g, err := c.acquire(ctx, kind, function, args, with)
		if g == nil && err == nil {
			return nil, newError("timeout", "the recipe function %s returned without acquiring a lock", function)
		}
		if Name(err) != "lock_lost" {
			return g, err
		}
	}
}

func (c *Client) try(ctx context.Context, kind grantKind, function string, args Map, with []Option) (*Grant, bool, error) {
	g, err := c.acquire(ctx, kind, function, args, append(with[:len(with):len(with)], argument("try", true)))
	return g, g != nil, err
}
