package tidelock

import (
	"container/list"
	"context"
	"fmt"
	"time"
)

// expiredSessionsMax is more than can expire within the longest session timeout.
const expiredSessionsMax = 1024

// Session owns a client's grants and ephemeral nodes. A client has at most one live session.
type Session struct {
	client *Client
	done   chan struct{}

	id       int64   // 0 until the session is open
	secret   *[]byte // behind a pointer, so that no format verb prints it
	opening  bool    // session.open is in flight
	timeout  time.Duration
	deadline time.Time // the servers keep the session at least until then
	expiry   *time.Timer
	err      error

	// A write moves from admission (waiting calls only) to unsent. It gets its sequence number when
	// it is first sent, and is then in open until its final response arrives.
	admission admission
	unsent    list.List
	open      list.List  // ordered by sequence number
	resend    []*request // the open writes that must be sent again, in the same order
	lastSeq   int64
	acks      acknowledgements
	grants    map[grantKey][]*Grant
	joins     map[string]*joins // by the member's node
	unchecked []*Grant          // wait for checkDelay

	ephemerals map[string]string // the requested path of each ephemeral node that the application has created
}

func newSession(c *Client) *Session {
	return &Session{
		client: c.root, done: make(chan struct{}), grants: map[grantKey][]*Grant{}, joins: map[string]*joins{},
		ephemerals: map[string]string{},
	}
}

// ID returns the number under which the servers and the command line list the session.
func (s *Session) ID() int64 { return s.id }

// Done returns a channel that is closed when the session expires or the client is closed.
func (s *Session) Done() <-chan struct{} { return s.done }

// Err returns nil while the session is live, and then [ErrSessionExpired] or [ErrClosed].
func (s *Session) Err() error {
	s.client.mu.Lock()
	defer s.client.mu.Unlock()
	s.checkDeadline()
	return s.err
}

// String describes the session without its secret.
func (s *Session) String() string { return fmt.Sprintf("tidelock.Session(%d)", s.id) }

// CurrentSession returns the most recently opened session, which may have expired. It returns nil
// if there has been none.
func (c *Client) CurrentSession() *Session {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.current
}

// OpenSession returns the live session. If the session has expired, OpenSession opens a new
// session, which then serves the whole client. It waits for a server until ctx is done.
//
// It also acknowledges the loss of the ephemeral nodes of earlier sessions. Until then, or until
// those nodes are created again, writes without a guard fail with [ErrSessionExpired].
func (c *Client) OpenSession(ctx context.Context) (*Session, error) {
	s, err := c.openSession(ctx)
	c.mu.Lock()
	defer c.mu.Unlock()
	if s.live() {
		c.lostNodes = nil
	}
	return s, err
}

func (c *Client) openSession(ctx context.Context) (*Session, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	s, err := c.sessionForWrite(true)
	for err == nil && s.id == 0 {
		if err = c.changed.wait(ctx, &c.mu); err == nil {
			err = s.err
		}
	}
	if err != nil {
		return nil, err
	}
	return s, nil
}

// AwaitSession waits until the client has a live session, without opening one. Together with
// [Session.Done], it lets an application restore its ephemeral state in each new session.
func (c *Client) AwaitSession(ctx context.Context) (*Session, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.closed == nil {
		if c.NoSession {
			return nil, errNoSession()
		}
		if c.current.live() {
			return c.current, nil
		}
		if err := c.changed.wait(ctx, &c.mu); err != nil {
			return nil, err
		}
	}
	return nil, c.closed
}

func errNoSession() error {
	return newError("config", "this method needs a session, but the client was opened with Options.NoSession")
}

// sessionForWrite returns a session that is live or opening.
func (c *Client) sessionForWrite(reopen bool) (*Session, error) {
	if c.closed != nil {
		return nil, c.closed
	}
	if c.NoSession {
		return nil, errNoSession()
	}
	c.session.checkDeadline()
	if c.session.err != nil && !reopen && c.current != nil {
		return nil, c.current.err
	}
	if c.session.err != nil {
		c.session = newSession(c)
		c.dropLink(c.link, errSessionChanged) // the next handshake opens the session
	}
	return c.session, nil
}

func (s *Session) live() bool {
	if s == nil || s.id == 0 {
		return false
	}
	s.checkDeadline()
	return s.err == nil
}

// extend records a renewal. The timeout counts from the moment when the request was sent.
func (s *Session) extend(sent time.Time) {
	deadline := sent.Add(s.timeout)
	if s.err != nil || !deadline.After(s.deadline) {
		return
	}
	s.deadline = deadline
	if s.expiry == nil {
		s.expiry = s.client.after(time.Until(deadline), s.checkDeadline)
	} else {
		s.expiry.Reset(time.Until(deadline))
	}
}

// checkDeadline is also called wherever the result matters, because the timer runs late in a
// process that was paused. It leaves the session to expire on the servers, because closing it would
// skip the lock delay.
func (s *Session) checkDeadline() {
	if s.id != 0 && s.err == nil && time.Until(s.deadline) <= 0 {
		s.end(newError("session_expired", "the session was not renewed in time: %v", s.client.lastError))
	}
}

// end fails everything that belongs to the session.
func (s *Session) end(err error) {
	c := s.client
	if s.err != nil {
		return
	}
	if c.closed != nil {
		err = c.closed
	}
	s.err = err
	if s.expiry != nil {
		s.expiry.Stop()
	}
	if s.id != 0 && c.closed == nil {
		c.log(Logger.Warn, "session_expired", "session", s.id, "cause", err.Error())
		if c.expiredSessions = append(c.expiredSessions, s.id); len(c.expiredSessions) > expiredSessionsMax {
			c.expiredSessions = c.expiredSessions[1:]
		}
	}
	for _, g := range s.heldGrants() {
		g.end(err)
	}
	for path, requested := range s.ephemerals {
		if c.lostNodes == nil {
			c.lostNodes = map[string]string{}
		}
		c.lostNodes[requested] = path
	}
	if c.link != nil && c.link.session == s {
		c.dropLink(c.link, errSessionChanged)
	}
	s.resend = nil
	for _, r := range append(s.unsentRequests(), requests(&s.open)...) {
		c.finish(r, nil, err)
	}
	close(s.done)
	if c.ReopenSession && c.closed == nil && s.id != 0 {
		c.session = newSession(c)
	}
	c.changed.notify()
}

func (s *Session) heldGrants() (held []*Grant) {
	for key, grants := range s.grants {
		for _, g := range grants {
			if key.path == asString(g.paths[0]) {
				held = append(held, g)
			}
		}
	}
	return held
}

func (s *Session) unsentRequests() []*request {
	return append(s.admission.queued(), requests(&s.unsent)...)
}

// stopWork reports the grants as lost and fails the waiting calls, but releases nothing.
func (s *Session) stopWork() {
	c := s.client
	for _, g := range s.heldGrants() {
		g.end(c.closed)
	}
	for _, r := range s.unsentRequests() {
		if !r.detached {
			c.finish(r, nil, c.closed)
		}
	}
	for _, r := range requests(&s.open) {
		if r.kind != nil && !r.delivered {
			r.withdrawn = true
			r.deliver(nil, c.closed)
			c.sendCancel(r)
		} else if r.method == "call" && !r.detached && r.canAbandon() { // a task may be waiting in it
			r.abandoned = c.closed
			c.sendCancel(r)
		}
	}
}

// close ends the session on the servers too. It releases the mutex while it waits.
func (s *Session) close(ctx context.Context) {
	c := s.client
	returns, cancel := context.WithTimeout(ctx, cleanupTimeout/2)
	defer cancel()
	for s.live() && s.hasPending((*request).givesBack) && c.changed.wait(returns, &c.mu) == nil {
	}
	for s.opening && c.changed.wait(ctx, &c.mu) == nil {
	}
	for s.live() && s.hasPending((*request).movesItem) && c.changed.wait(ctx, &c.mu) == nil {
	}
	if s.live() {
		r := newUpkeep("session.close", s.id)
		r.linkScoped, r.session = false, s
		r.then = func(*request) { s.end(c.closed) }
		r.enqueue(&c.reads)
		c.link.wakeWriter()
		for s.err == nil && c.changed.wait(ctx, &c.mu) == nil {
		}
	}
	s.end(c.closed)
}
