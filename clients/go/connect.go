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

	// After an outage that is longer than a failover, the client pauses between its rounds through the
	// servers.
	failoverTime    = 5 * time.Second
	roundPauseMax   = 5 * time.Second
	limitedPauseMax = time.Second // while a call with a time limit waits
)

// maintainConnection makes one connection after another until the client is closed.
func (c *Client) maintainConnection() {
	defer close(c.stopped)
	failures := failureHistory{since: time.Now()}
	for destination := ""; c.lifetime.Err() == nil; {
		address := firstNonEmpty(destination, c.dialer.servers.next())
		l, err := c.connect(address)
		if err == nil {
			c.serve(l)
			failures = failureHistory{since: time.Now()}
		}
		c.mu.Lock()
		if err != nil {
			c.noteConnectError(address, err, &failures)
			c.handleConnectError(err, &failures)
		}
		c.failUnserved()
		c.mu.Unlock()
		if destination = ""; err == nil && (l.err == errSessionChanged || l.err == errMoving) {
			destination = l.destination
		} else {
			c.pauseAfter(&failures)
		}
	}
}

func (c *Client) noteConnectError(address string, err error, failures *failureHistory) {
	c.server, c.lastError = address, fmt.Errorf("%s: %w", address, err)
	level := Logger.Debug
	if failures.attempts++; failures.attempts == 1 || Name(err) != failures.lastName && Name(err) != "" {
		level, failures.lastName = Logger.Warn, Name(err)
	}
	if c.closed == nil {
		c.log(level, "connect_failed", "cause", err.Error())
	}
}

// pauseAfter sleeps in short steps, because a new call can shorten the pause.
func (c *Client) pauseAfter(failures *failureHistory) {
	began, outage, share := time.Now(), time.Since(failures.since), float64(withJitter(time.Second))/float64(time.Second)
	for sleep(c.lifetime, retryDelay()) && outage >= failoverTime && failures.attempts%c.dialer.servers.count() == 0 {
		if float64(time.Since(began)+retryDelayMax/2) >= share*float64(c.roundPause(outage)) {
			return
		}
	}
}

func (c *Client) roundPause(outage time.Duration) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	pause, waiting := clamp(outage/4, 0, roundPauseMax), requests(&c.reads)
	if c.session.live() {
		pause = clamp(pause, 0, time.Until(c.session.deadline)/4)
	}
	if c.session != nil {
		waiting = append(waiting, c.session.unsentRequests()...)
	}
	limited := !c.connected || c.closed != nil
	for _, r := range waiting {
		limited = limited || !r.patient
	}
	if limited {
		return clamp(pause, 0, limitedPauseMax)
	}
	return pause
}

func (c *Client) serve(l *link) {
	ctx, cancel := context.WithCancel(c.lifetime)
	defer cancel()
	c.startNearestSearch(ctx, l)
	c.exchange(l)
}

// exchange runs the reader and the writer until the link fails.
func (c *Client) exchange(l *link) {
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
	since       time.Time
	attempts    int
	lastName    string    // of the last error that was logged as a warning
	untrusted   int       // TLS handshakes in which a certificate was rejected
	deniedSince time.Time // the first rejection of the client's credentials
}

// handleConnectError reports the errors that further attempts will not cure.
func (c *Client) handleConnectError(err error, failures *failureHistory) {
	failure := asError(err)
	switch {
	case c.closed != nil, failure.Name == "", isTemporary(failure), failure == errOtherCluster, failure == errOutdatedServer:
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
	h.address = address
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
		var m message
		switch err := h.receive(&m); {
		case err != nil:
			return nil, err
		case m.notification == "members" && h.client != nil:
			h.client.dialer.servers.learn(asList(at(m.params, 0)))
		case m.notification != "" || m.id != h.lastID:
		case m.failure != nil:
			return nil, m.failure
		default:
			return m.result.toMap(), nil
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
	options := d.helloOptions(key)
	options["members"], options["packed_stat"] = true, true
	result, err := h.call("hello", protocolVersion, options)
	if err == nil {
		err = d.identity.accept(result)
	}
	if err != nil {
		return err
	}
	h.client.founding.Store(d.identity.founding)
	d.cluster = asString(result["cluster"]) // detects an address that moves to another cluster
	d.servers.learn(asList(result["members"]))
	h.dialer, h.origin = *d, fmt.Sprint(result["founding"], " ", result["recoveries"], " ", d.user())
	h.mayHaveNearer = result["zone_count"] != nil && asInt(result["zone_count"]) != 1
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
	if c.Lease != 0 {
		timeout["lease_ms"] = milliseconds(c.Lease)
	}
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
	h.session, c.current, c.server = s, s, h.address
	c.log(Logger.Info, "session_opened", "session", s.id)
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
	c.startKeepalive(l, timeout)
	if !c.connected {
		c.Cluster = c.dialer.cluster
	}
	c.link, c.connected, c.lastError = l, true, errors.New("no server responded")
	c.server = l.address
	c.log(Logger.Info, "connected")
	c.changed.notify()
	l.send(newUpkeep("client.name", c.ClientName))
	if l.session != nil {
		l.session.acknowledge()
		for _, g := range l.session.heldGrants() {
			g.check()
		}
	}
	for w := range c.watches {
		w.register()
	}
	for m := range c.suspended {
		m.load(l)
	}
}
