package tidelock

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"
)

const (
	protocolVersion = 2

	// handshakeTimeout applies while there is no session to keep alive. A server takes one second to
	// reject a key.
	handshakeTimeout = 3 * time.Second

	// idleTimeoutMax takes the place of a longer session timeout on a link without a session.
	idleTimeoutMax = 10 * time.Second
)

// maintainConnection makes one connection after another until the client is closed.
func (c *Client) maintainConnection() {
	defer close(c.stopped)
	var failures failureHistory
	for destination := ""; ; {
		address := firstNonEmpty(destination, c.dialer.servers.next())
		l, err := c.connect(address)
		if err == nil {
			failures = failureHistory{}
			c.serve(l, address)
		}
		c.mu.Lock()
		if err != nil {
			c.lastError = fmt.Errorf("%s: %w", address, err)
			c.handleConnectError(err, &failures)
		}
		c.failUnserved()
		delay := retryDelay()
		destination = ""
		if err == nil && (l.err == errSessionChanged || l.err == errMoving) {
			delay, destination = 0, l.destination
		}
		c.mu.Unlock()
		if !sleep(c.lifetime, delay) {
			return
		}
	}
}

func (c *Client) serve(l *link, address string) {
	ctx, cancel := context.WithCancel(c.lifetime)
	defer cancel()
	c.startNearestSearch(ctx, l, address)
	written := make(chan struct{})
	go func() {
		defer close(written)
		c.write(l)
	}()
	c.read(l)
	<-written
}

// sleep reports whether the time has passed before ctx was done.
func sleep(ctx context.Context, duration time.Duration) bool {
	timer := time.NewTimer(duration)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// failureHistory describes the failed attempts since the last successful handshake.
type failureHistory struct {
	untrusted   int       // TLS handshakes in which a certificate was rejected
	deniedSince time.Time // the first rejection of the client's credentials
}

// handleConnectError reports the errors that further attempts will not cure.
func (c *Client) handleConnectError(err error, failures *failureHistory) {
	failure := asError(err)
	switch {
	case c.closed != nil, failure.Name == "", isTemporary(failure):
	case !c.connected:
		if failure.Name == "unreachable" { // the other servers may have valid certificates
			if failures.untrusted++; failures.untrusted < c.dialer.servers.count() {
				return
			}
		}
		c.closed = failure
		c.changed.notify()
	case failure.Name != "bad_key" && failure.Name != "not_permitted":
	case failures.deniedSince.IsZero():
		failures.deniedSince = time.Now() // the access file may be replaced in a moment
	case time.Since(failures.deniedSince) >= c.dialer.sessionTimeout:
		for w := range c.watches {
			w.end(failure)
		}
		for _, r := range requests(&c.reads) {
			c.finish(r, nil, failure)
		}
		if c.session != nil && c.session.id == 0 {
			c.session.end(failure)
		}
	}
}

// handshake is a connection on which the requests are still sent one at a time.
type handshake struct {
	*link
	client *Client   // nil for a connection that only measures a server
	limit  time.Time // for all steps together; zero if each step has handshakeTimeout
}

// connect returns a link that has become the client's link.
func (c *Client) connect(address string) (*link, error) {
	h := handshake{client: c}
	c.mu.Lock()
	if c.closed != nil && !c.session.live() {
		c.mu.Unlock()
		return nil, errLinkLost
	}
	if c.session.live() { // leave time to try the other servers
		h.limit = time.Now().Add(c.session.timeout/6 + 200*time.Millisecond)
	}
	c.mu.Unlock()
	conn, socket, key, err := c.dialer.dial(c.lifetime, address, h.deadline())
	if err != nil {
		return nil, err
	}
	h.link = newLink(c, conn, socket)
	defer closeOnCancel(c.lifetime, socket)()
	if err = h.run(key); err != nil {
		socket.Close()
		return nil, classifyTLSError(err)
	}
	return h.link, nil
}

// closeOnCancel closes conn if ctx is done before the returned function is called.
func closeOnCancel(ctx context.Context, conn net.Conn) (stop func()) {
	stopped := make(chan struct{})
	go func() {
		select {
		case <-ctx.Done():
			conn.Close()
		case <-stopped:
		}
	}()
	return func() { close(stopped) }
}

func (h *handshake) deadline() time.Time {
	if h.limit.IsZero() {
		return time.Now().Add(handshakeTimeout)
	}
	return h.limit
}

func (h *handshake) call(method string, params ...any) (Map, error) {
	h.conn.SetDeadline(h.deadline())
	h.lastID++
	if _, err := h.conn.Write(Pack(nil, []any{0, h.lastID, method, params})); err != nil {
		return nil, err
	}
	for {
		m, err := h.receive()
		switch {
		case err != nil:
			return nil, err
		case m.notification == "members" && h.client != nil:
			h.client.dialer.servers.learn(asList(at(m.params, 0)))
		case m.notification != "" || m.id != h.lastID:
		case m.failure != nil:
			return nil, m.failure
		default:
			return m.result, nil
		}
	}
}

func (h *handshake) run(key string) error {
	if err := h.hello(key); err != nil {
		return err
	}
	c := h.client
	c.mu.Lock()
	defer c.mu.Unlock()
	// The session can end, and a new one can be requested, during each step.
	for c.session != nil && c.session.err == nil && h.session != c.session {
		step := h.attach
		if c.session.id == 0 {
			step = h.open
		}
		if err := step(c.session); err != nil {
			return err
		}
	}
	if h.session != nil && !h.session.live() || c.closed != nil && h.session == nil {
		return errSessionChanged
	}
	h.establish()
	return nil
}

func (h *handshake) hello(key string) error {
	d := h.client.dialer
	options := Map{"members": true}
	if d.cluster != "" {
		options["cluster"] = d.cluster
	}
	if key != "" {
		options["key"] = key
	}
	result, err := h.call("hello", protocolVersion, options)
	if err != nil {
		return err
	}
	d.cluster = asString(result["cluster"]) // detects an address that moves to another cluster
	d.servers.learn(asList(result["members"]))
	h.mayHaveNearer = result["zone_count"] != nil && asInt(result["zone_count"]) != 1
	for _, feature := range asList(result["features"]) {
		h.features[asString(feature)] = true
	}
	return nil
}

// callUnlocked releases the client's mutex during a call, and returns when the call was sent.
func (h *handshake) callUnlocked(method string, params ...any) (Map, time.Time, error) {
	h.client.mu.Unlock()
	defer h.client.mu.Lock()
	sent := time.Now()
	result, err := h.call(method, params...)
	return result, sent, err
}

func (h *handshake) open(s *Session) error {
	c := h.client
	if c.closed != nil {
		return errSessionChanged
	}
	s.opening = true
	timeout := Map{"timeout_ms": milliseconds(c.dialer.sessionTimeout)}
	result, sent, err := h.callUnlocked("session.open", timeout)
	s.opening = false
	c.changed.notify()
	if failure := asError(err); c.connected && failure.Name != "" && !isTemporary(failure) {
		s.end(failure) // the link can still serve reads and watches
		return nil
	} else if err != nil {
		return err
	}
	secret := asBytes(result["secret"])
	s.id, s.secret = asInt(result["id"]), &secret
	s.timeout = time.Duration(asInt(result["timeout_ms"])) * time.Millisecond
	s.extend(sent)
	h.session, c.current = s, s
	if !c.connected {
		c.Session, c.dialer.sessionTimeout = s.timeout, s.timeout
	}
	return nil
}

func (h *handshake) attach(s *Session) error {
	_, sent, err := h.callUnlocked("session.attach", s.id, *s.secret)
	if failure := asError(err); endsSession(failure.Name) {
		s.end(newError("session_expired", "%s", failure.Message))
		return nil
	} else if err != nil {
		return err
	}
	s.extend(sent)
	h.session = s
	return nil
}

// establish makes the link the client's link, and restores what the server does not remember.
func (h *handshake) establish() {
	c, l := h.client, h.link
	timeout := c.dialer.sessionTimeout
	if l.session == nil && timeout > idleTimeoutMax {
		timeout = idleTimeoutMax
	}
	l.conn.SetDeadline(time.Time{})
	l.silence = timeout / 2
	c.keepAlive(l, timeout/3)
	if !c.connected {
		c.Cluster = c.dialer.cluster
	}
	c.link, c.connected, c.lastError = l, true, errors.New("no server responded")
	c.changed.notify()
	if l.features["client_name"] {
		l.send(newUpkeep("client.name", c.ClientName))
	}
	if l.session != nil {
		l.session.acknowledge()
		for _, g := range l.session.allGrants() {
			g.check()
		}
	}
	for w := range c.watches {
		w.register()
	}
}
