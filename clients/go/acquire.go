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

// acquire calls a function that returns a grant. It returns no grant if the function returns nil.
// If the grant was deleted before the caller could get it, acquire fails with ErrLockLost.
func (c *Client) acquire(ctx context.Context, function string, args Map, with []Option) (*Grant, Map, error) {
	r, err := newCall(function, args, with)
	if err != nil {
		return nil, nil, err
	}
	began := time.Now()
	result, err := c.do(ctx, r)
	value := asMap(result["value"])
	if err != nil || value == nil {
		return nil, nil, err
	}
	g, err := r.adoptGrant(ctx, began)
	return g, value, err
}

// adoptGrant returns the grant in the result of a call that started at began.
func (r *request) adoptGrant(ctx context.Context, began time.Time) (*Grant, error) {
	value := asMap(r.result["value"])
	g, err := r.session.newGrant(value, releaseFunctions[r.function])
	if err == nil && value["remaining"] != nil {
		err = g.limit(ctx, began, asDuration(value["remaining"]))
	}
	if err == nil && time.Since(began) > confirmAfter {
		err = g.confirm(ctx, r)
	}
	if err != nil {
		return nil, err
	}
	g.delivered = true
	return g, nil
}

func asDuration(ms any) time.Duration { return time.Duration(asInt(ms)) * time.Millisecond }

// limit starts the local deadline of a maximum hold time. The remaining time counts from when the
// call was sent, so after a wait it is read again.
func (g *Grant) limit(ctx context.Context, sent time.Time, remaining time.Duration) error {
	c := g.session.client
	if time.Since(sent) > remaining/holdRefreshShare {
		sent = time.Now()
		current, err := c.call(ctx, "lock.remaining", Map{"path": g.Path, "token": g.Token}, []Option{Wait(cleanupTimeout)})
		if err != nil {
			g.startRelease(g.releaseFunction)
			return err
		}
		remaining = asDuration(current["remaining"])
	}
	c.mu.Lock()
	if g.deadline = sent.Add(remaining); !g.ended {
		g.timer = c.after(time.Until(g.deadline), g.checkDeadline)
	}
	c.mu.Unlock()
	return g.requireHeld()
}

func (s *Session) newGrant(value Map, releaseFunction string) (*Grant, error) {
	c := s.client
	c.mu.Lock()
	defer c.mu.Unlock()
	if !s.live() {
		return nil, s.err
	}
	if c.closed != nil {
		return nil, c.closed
	}
	g := &Grant{
		Path: asString(value["path"]), Token: asInt(value["token"]),
		session: s, releaseFunction: releaseFunction, confirmed: make(chan struct{}),
	}
	g.ctx, g.cancel = context.WithCancel(context.WithValue(context.Background(), ownContext{g}, true))
	if g.paths = asList(value["paths"]); g.paths == nil {
		g.paths = []any{g.Path}
	}
	for _, path := range g.paths {
		key := grantKey{asString(path), g.Token}
		s.grants[key] = append(s.grants[key], g)
	}
	if s.unchecked = append(s.unchecked, g); len(s.unchecked) == 1 {
		c.after(checkDelay, s.checkNewGrants)
	}
	return g, nil
}

func (s *Session) checkNewGrants() {
	for _, g := range s.unchecked {
		if !g.ended && g.nodeWatch == 0 { // a new connection may have set the watch already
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
		g.startRelease(g.releaseFunction)
		return ctx.Err()
	case <-overdue:
		g.startRelease(g.releaseFunction)
		return errOverdue()
	}
	return g.requireHeld()
}

// requireHeld releases a new grant and returns the reason if it is no longer held.
func (g *Grant) requireHeld() error {
	if g.Held() {
		return nil
	}
	g.startRelease(g.releaseFunction)
	if err := g.interruption(); err != nil && Name(err) != "no_node" {
		return err
	}
	return g.lost(g.deleted())
}

// waitFor acquires a grant, and waits again if the grant is lost before the caller gets it.
func (c *Client) waitFor(ctx context.Context, function string, args Map, with []Option) (*Grant, Map, error) {
	if limit, limited := applyOptions(with)[waitKey].(time.Duration); limited {
		until := time.Now().Add(limit)
		with = append(with[:len(with):len(with)], func(options Map) { options[waitKey] = time.Until(until) })
	}
	for {
		g, value, err := c.acquire(ctx, function, args, with)
		if g == nil && err == nil {
			return nil, nil, newError("bad_message", "the recipe function %s returned without acquiring a lock", function)
		}
		if Name(err) != "lock_lost" {
			return g, value, err
		}
	}
}

func (c *Client) grant(ctx context.Context, function string, args Map, with []Option) (*Grant, error) {
	g, _, err := c.waitFor(ctx, function, args, with)
	return g, err
}

func (c *Client) tryGrant(ctx context.Context, function string, args Map, with []Option) (*Grant, bool, error) {
	args["try"] = true
	g, _, err := c.acquire(ctx, function, args, with)
	return g, g != nil, err
}
