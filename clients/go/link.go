package tidelock

import (
	"bufio"
	"container/list"
	"errors"
	"fmt"
	"net"
	"sort"
	"sync"
	"sync/atomic"
	"time"
)

var (
	errLinkLost       = errors.New("the connection was lost")
	errSessionChanged = errors.New("the connection was closed because its session has ended")
	errOtherProtocol  = errors.New("the peer does not use the Tidelock protocol: check the address")
)

const readBatchMax = 64

// link is one connection to a server. After the handshake it has one reader and one writer.
type link struct {
	conn     net.Conn
	socket   net.Conn // below TLS; closing it never blocks
	input    *bufio.Reader
	decoder  *decoder
	farewell error    // the reason in the notification closing; used only by the reader
	session  *Session // nil if no session is attached

	beforeRead func() // runs before the reader may block; nil during the handshake

	address string
	dialer  dialer // a copy, because the original belongs to another goroutine
	origin  string // the cluster's history and the user; a mirror resumes only if it is unchanged
	main    *link  // set for an auxiliary link

	created       time.Time
	received      atomic.Int64 // bytes
	heardAfter    atomic.Int64 // the time.Duration from created to the last input
	written       int64        // bytes
	answeredBytes int64        // the output that has certainly arrived

	mayHaveNearer bool   // the server reports that the cluster is not in a single zone
	destination   string // the server to which the client moves after this link

	wake      *sync.Cond
	awaited   int // the number of requests for which the writer waits in gather
	err       error
	lastID    uint32
	pending   map[uint32]*request
	upkeep    list.List // unsent requests that are scoped to this link
	keepalive keepalive

	lastWatch  int64
	watches    map[int64]*Watch
	mirrors    map[int64]*Mirror
	leased     bool  // a mirror has requested a lease
	eventsZxid int64 // all events up to this zxid have arrived for the established watches
}

func newLink(c *Client, conn, socket net.Conn) *link {
	l := &link{
		conn: conn, socket: socket, created: time.Now(), wake: sync.NewCond(&c.mu),
		pending: map[uint32]*request{}, watches: map[int64]*Watch{},
	}
	l.input = bufio.NewReaderSize(l, 64<<10)
	l.decoder = newDecoder(l.input)
	return l
}

// Read feeds the input buffer.
func (l *link) Read(buffer []byte) (int, error) {
	if l.beforeRead != nil {
		l.beforeRead()
	}
	count, err := l.conn.Read(buffer)
	l.received.Add(int64(count))
	l.heardAfter.Store(int64(time.Since(l.created)))
	return count, err
}

// message is a response or, if notification is set, a notification.
type message struct {
	id           uint32
	result       decodedResult
	failure      *Error
	notification string
	params       []any
	size         int
}

func (l *link) receive(m *message) error {
	start := int(l.received.Load()) - l.input.Buffered()
	if err := l.decoder.message(m); err != nil {
		return l.explain(err)
	}
	m.size = int(l.received.Load()) - l.input.Buffered() - start
	if m.notification == "closing" { // an error response may still follow
		l.farewell = fmt.Errorf("the server closed the connection: %s", asString(at(m.params, 0)))
	}
	return nil
}

func (d *decoder) message(m *message) error {
	code, err := d.PeekCode()
	if err != nil {
		return err
	} else if !isArray(code) {
		return errOtherProtocol
	}
	length, err := d.DecodeArrayLen()
	if err != nil {
		return err
	} else if length < 3 {
		return errOtherProtocol
	}
	switch kind, err := d.DecodeInt64(); {
	case err != nil:
		return err
	case kind == 1 && length >= 4:
		return d.skipAfter(d.response(m), length-4)
	case kind == 2:
		return d.skipAfter(d.notification(m), length-3)
	}
	return errOtherProtocol
}

// skipAfter discards elements that a later server may add, unless err is set.
func (d *decoder) skipAfter(err error, count int) error {
	for ; err == nil && count > 0; count-- {
		_, err = d.value(decodeDepthMax)
	}
	return err
}

func (d *decoder) response(m *message) (err error) {
	if m.id, err = d.DecodeUint32(); err != nil {
		return err
	}
	failure, err := d.value(decodeDepthMax)
	if err != nil {
		return err
	}
	if e := asMap(failure); failure != nil {
		m.failure = &Error{asString(e["name"]), asString(e["message"]), asMap(e["details"])}
	}
	return d.result(&m.result)
}

func (d *decoder) notification(m *message) error {
	name, err := d.value(decodeDepthMax)
	if err != nil {
		return err
	} else if m.notification = asString(name); m.notification == "" {
		return errOtherProtocol
	}
	params, err := d.value(decodeDepthMax)
	m.params = asList(params)
	return err
}

// read dispatches messages until the link fails. It does so in batches, because taking the mutex
// costs as much as decoding a message. A batch never waits for further input.
func (c *Client) read(l *link) {
	var batch []message
	flush := func() {
		c.dispatchAll(l, batch)
		batch = batch[:0]
	}
	l.beforeRead = flush
	var err error
	for err == nil {
		var m message
		if err = l.receive(&m); err == nil {
			batch = append(batch, m)
		}
		if err != nil || len(batch) == readBatchMax {
			flush()
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.dropLink(l, err)
}

func (c *Client) dispatchAll(l *link, batch []message) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range batch {
		if l.err == nil {
			c.dispatch(l, &batch[i])
		}
		batch[i] = message{} // the slice is reused, and must not retain the data
	}
}

// explain prefers the server's reason for closing the connection to the error of a read.
func (l *link) explain(err error) error {
	if l.farewell != nil {
		return l.farewell
	}
	return err
}

func (c *Client) dispatch(l *link, m *message) {
	ownSession := l.session != nil && asInt(at(m.params, 0)) == l.session.id
	switch m.notification {
	case "":
		if r := l.pending[m.id]; r != nil {
			delete(l.pending, m.id)
			var result Map
			if r.fields == nil {
				result = m.result.toMap()
			} else if !r.finished {
				*r.fields = m.result.nodeFields
			}
			c.handleResponse(l, r, result, m.failure, m.size)
		}
	case "members":
		if l.main == nil {
			c.dialer.servers.learn(asList(at(m.params, 0)))
		}
	case "session_ended":
		if ownSession {
			l.session.end(newError("session_expired", "the cluster has ended the session"))
		}
	case "ephemeral_deleted":
		if ownSession {
			key := grantKey{asString(at(m.params, 1)), asInt(at(m.params, 2))}
			delete(l.session.ephemerals, key.path)
			l.session.grantDeleted(key, at(m.params, 3) == true)
		}
	case "grant_stopping":
		if ownSession {
			for _, g := range l.session.grants[grantKey{asString(at(m.params, 1)), asInt(at(m.params, 2))}] {
				g.recall()
			}
		}
	case "recall":
		l.recall(asInt(at(m.params, 0)), asInt(at(m.params, 1)))
	case "nodes", "events", "progress", "lagged":
		l.dispatchToWatches(m.notification, m.params)
	}
}

// send queues a request that is scoped to this link.
func (l *link) send(r *request) {
	r.session = l.session
	r.enqueue(&l.upkeep)
	l.wakeWriter()
}

func (l *link) wakeWriter() {
	if l == nil {
		return
	}
	if l.awaited > 0 {
		l.awaited--
	}
	if l.awaited == 0 {
		l.wake.Signal()
	}
}

// dropLink closes a connection and schedules its unanswered requests for the next one.
func (c *Client) dropLink(l *link, cause error) {
	if l == nil || l.err != nil {
		return
	}
	l.err = cause
	if l.main == nil {
		c.disconnected(cause)
		c.dropLink(l.keepalive.auxiliary, errLinkLost)
	} else if l.main.keepalive.auxiliary = nil; retriesElsewhere(Name(cause)) {
		c.dropLink(l.main, cause)
	}
	l.socket.Close()
	l.keepalive.timer.Stop()
	l.wakeWriter()
	for _, w := range l.watches {
		w.detach()
	}
	l.suspendMirrors()
	unanswered := requests(&l.upkeep)
	for _, r := range l.pending {
		unanswered = append(unanswered, r)
	}
	sort.Slice(unanswered, func(i, j int) bool { return unanswered[i].seq < unanswered[j].seq })
	for _, r := range unanswered {
		r.sentOn, r.inDoubt = nil, true
		if !r.finished {
			c.requeue(l, r)
		}
	}
}

func (c *Client) disconnected(cause error) {
	c.link = nil
	if cause != errSessionChanged {
		c.lastError = fmt.Errorf("%s: %w", c.server, cause)
	}
	if cause == errMoving || cause == errSessionChanged && c.closed == nil {
		c.log(Logger.Info, "disconnected", "cause", cause.Error())
	} else if c.closed == nil {
		c.log(Logger.Warn, "disconnected", "cause", cause.Error())
	}
}
