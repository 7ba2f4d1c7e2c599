package tidelock

import (
	"container/list"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

const (
	defaultSessionTimeout = 10 * time.Second
	sessionTimeoutMin     = time.Second
	sessionTimeoutMax     = 10 * time.Minute
	defaultConnectTimeout = 10 * time.Second

	// cleanupTimeout limits how long Close and the scoped methods wait for a server. The session's
	// expiry releases whatever remains.
	cleanupTimeout = 3 * time.Second
)

// Options configure a [Client]. The zero value takes the servers and credentials from the
// environment.
type Options struct {
	// Servers lists addresses as "host:port,host:port" or "unix:/path". One address is enough,
	// because the client discovers the others. The default is the list in the access file, and then
	// $TIDELOCK_SERVERS.
	Servers string

	// Access is the path of an access file or of a CA certificate, and enables TLS. The file is read
	// again for each connection. The default is $TIDELOCK_ACCESS, and then $TIDELOCK_TLS.
	Access string

	// Credentials replace Access and its defaults for secrets that are in memory.
	Credentials Credentials

	// Prefix, such as "/apps/a", is put before every path that the client is given, and removed from
	// every path that it returns. Call and Query take and return full paths: see
	// [Client.FullPath].
	Prefix string

	// Cluster is the expected name of the cluster. The default is the name that the first server
	// reports.
	Cluster string

	// Session is the session timeout: how long the client's grants outlive its last contact with the
	// cluster. The range is 1 second to 10 minutes, and the default is 10 seconds.
	Session time.Duration

	// Lease is how long the client's grants stay held after [Client.Keep] or a renewal. The range is 1
	// second to 30 days.
	Lease time.Duration

	// ReopenSession opens a new session whenever the current session expires. Grants and ephemeral
	// nodes are not restored. Connect sets it unless NoReopen or NoSession is set.
	ReopenSession bool

	// NoReopen makes writes fail with ErrSessionExpired after an expiry, until [Client.OpenSession].
	NoReopen bool

	// NoSession connects without a session. Reads, watches and followers work, while writes and
	// acquisitions fail with ErrConfig.
	NoSession bool

	// ClientName identifies the process to operators. The default is "program@host:pid".
	ClientName string

	// IgnoreEnvironment ignores the environment variables that these options mention.
	IgnoreEnvironment bool

	// IgnoreDistance keeps the client on its server although another listed server is much nearer.
	// TIDELOCK_IGNORE_DISTANCE=1 has the same effect.
	IgnoreDistance bool

	// Logger receives connection changes, lost grants and retried failures, for example
	// slog.Default(). By default, the client logs nothing.
	Logger Logger

	// Telemetry receives the durations of requests, waits and holds, and the losses of grants.
	Telemetry Telemetry
}

// Client is a connection to a cluster. It reconnects and renews its session in the background
// until [Client.Close] is called.
type Client struct {
	Options // the effective options; read-only

	*clientState
	view *Grant // set in the result of Grant.Guarded
}

// clientState is shared by a client and its views.
type clientState struct {
	root      *Client // the client that is no view
	dialer    *dialer
	lifetime  context.Context // done when the background goroutines must exit
	stop      context.CancelFunc
	stopped   chan struct{}
	finished  chan struct{} // closed when nothing is left of a closed client
	closeOnce sync.Once
	spareGets sync.Pool // of *getRequest

	outerLocks []any        // the entries of $TIDELOCK_GUARDS
	founding   atomic.Int64 // the cluster's ID; 0 before the first handshake

	// mu protects the fields below and all mutable state of the client's links, sessions, requests,
	// grants and watches. It is never held during I/O or while application code runs.
	mu        sync.Mutex
	changed   broadcast // link, session or closed has changed
	link      *link     // nil while disconnected
	lastError error     // why the last connection failed
	connected bool      // a handshake has succeeded, or ConnectEventually has stopped waiting for one
	closed    error     // set once the client accepts no more requests
	session   *Session  // the newest session, which may be opening or may have ended
	current   *Session  // the newest session that was opened
	reads     list.List // unsent requests that have no sequence number and outlive a connection
	watches   map[*Watch]struct{}
	checkWait time.Duration // before the next check for a nearer server

	server          string              // the address of the current or last connection attempt
	expiredSessions []int64             // the newest; the servers may still have them
	fencing         map[*Grant]struct{} // the grants, held or lost, that the application has not finished with
	nextLoss        time.Time           // before it, none of them is known to be lost; zero for never
	lostNodes       map[string]string   // the ephemeral nodes of expired sessions, by the path that was requested
	blocks          map[*scopedTask]struct{}
	loops           map[*loop]struct{}
	suspended       map[*Mirror]struct{} // mirrors that resume on the next link
	logQueue        []func()             // the first is being written
	measurements    []func()             // likewise
}

// Connect connects to the cluster and opens a session. It tries the servers until ctx is done, or
// for 10 seconds if ctx has no deadline, and then fails with [ErrUnreachable]. The context has no
// effect on the client after Connect returns.
func Connect(ctx context.Context, options Options) (*Client, error) {
	return startClient(ctx, options, false)
}

// ConnectEventually is like [Connect], for an application that must start during an outage. If no
// server has responded by the deadline, the client keeps connecting in the background, and its calls wait
// as in any outage. Invalid options, and credentials that a server rejects in time, are still errors.
func ConnectEventually(ctx context.Context, options Options) (*Client, error) {
	return startClient(ctx, options, true)
}

func startClient(ctx context.Context, options Options, eventually bool) (*Client, error) {
	if _, limited := ctx.Deadline(); !limited {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, defaultConnectTimeout)
		defer cancel()
	}
	c, err := newClient(options)
	if err != nil {
		return nil, err
	}
	if err := ctx.Err(); err != nil && !(eventually && err == context.DeadlineExceeded) {
		c.stop()
		return nil, connectError(err, err)
	}
	go c.maintainConnection()
	if err := c.awaitConnection(ctx, eventually); err != nil {
		go c.Close() // may have to wait for a session that is just being opened
		return nil, err
	}
	return c, nil
}

func newClient(options Options) (*Client, error) {
	if options.Session < 0 {
		return nil, newError("config", "the session timeout %v is negative", options.Session)
	}
	reopen := !options.NoSession && !options.NoReopen
	if options.ReopenSession && !reopen {
		return nil, newError("config", "Options.ReopenSession cannot be combined with NoSession or NoReopen")
	}
	options.ReopenSession = reopen
	if options.Session == 0 {
		options.Session = defaultSessionTimeout
	}
	if !options.NoSession && (options.Session < sessionTimeoutMin || options.Session > sessionTimeoutMax) {
		return nil, newError("bad_option", "Options.Session must be between 1 second and 10 minutes, not %v", options.Session)
	}
	if err := checkPrefix(options.Prefix); err != nil {
		return nil, err
	}
	dialer, err := newDialer(&options)
	if err != nil {
		return nil, err
	}
	c := &Client{Options: options, clientState: &clientState{dialer: dialer, stopped: make(chan struct{}), finished: make(chan struct{})}}
	if c.outerLocks, err = readOuterLocks(); err != nil {
		return nil, err
	}
	c.root, c.fencing = c, map[*Grant]struct{}{}
	c.lifetime, c.stop = context.WithCancel(context.Background())
	c.watches, c.suspended = map[*Watch]struct{}{}, map[*Mirror]struct{}{}
	c.blocks, c.loops = map[*scopedTask]struct{}{}, map[*loop]struct{}{}
	c.lastError = errors.New("no server responded")
	if !options.NoSession {
		c.session = newSession(c)
	}
	return c, nil
}

func (c *Client) awaitConnection(ctx context.Context, eventually bool) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	for !c.connected && c.closed == nil {
		if err := c.changed.wait(ctx, &c.mu); eventually && err == context.DeadlineExceeded {
			c.connected = true
		} else if err != nil {
			return connectError(err, c.lastError)
		}
	}
	return c.closed
}

func connectError(contextError, cause error) error {
	if errors.Is(contextError, context.Canceled) {
		return contextError
	}
	return newError("unreachable", "%v", cause)
}

// String describes the client without its credentials.
func (c *Client) String() string { return fmt.Sprintf("tidelock.Client(%s)", c.Servers) }

// after runs action with the mutex held.
func (c *Client) after(delay time.Duration, action func()) *time.Timer {
	return time.AfterFunc(delay, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		action()
	})
}

// broadcast is a condition variable whose wait can be cancelled.
type broadcast struct{ waiters chan struct{} }

func (b *broadcast) notify() {
	if b.waiters != nil {
		close(b.waiters)
		b.waiters = nil
	}
}

// wait releases mu until the next notify, or until ctx is done.
func (b *broadcast) wait(ctx context.Context, mu *sync.Mutex) error {
	if b.waiters == nil {
		b.waiters = make(chan struct{})
	}
	notified := b.waiters
	mu.Unlock()
	defer mu.Lock()
	select {
	case <-notified:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
