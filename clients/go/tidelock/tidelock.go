// Package tidelock is a client of Tidelock in one file: copy it into a folder of your module.
//
//	client, err := tidelock.Connect(ctx, tidelock.Options{Servers: "10.0.0.1:7400,10.0.0.2:7400"})
//	...
//	defer client.Close()
//	lock, err := client.Lock(ctx, "/locks/report") // waits for its turn
//	...
//	defer lock.Release()
//	_, err = client.Create(ctx, "/report", "done", lock.Guard()) // refused if the lock was lost
//
// It needs Go 1.19 and nothing else. A Client has one session, which it keeps alive on whichever server
// can be reached. Each write is done once, also when a connection or a server is lost in the middle;
// reads see everything that was written before. When no server was reached for the session's whole time,
// the client is over: what it held is free, everything fails with session_expired, and the program makes
// another one. Goroutines may share a client.
//
// A context that ends gives up waiting. A lock or a lead that is granted later is given back; any other
// write may still be done. A write that fails with busy or disk_full had no effect.
package tidelock

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand"
	"net"
	"os"
	"reflect"
	"sort"
	"strings"
	"sync"
	"time"
)

// Error is a refusal. Name is for programs, such as no_node; Details["value"] comes from a recipe.
type Error struct {
	Name, Message string
	Details       map[string]any
}

func (e *Error) Error() string {
	if strings.HasPrefix(e.Message, e.Name) {
		return e.Message
	}
	return e.Name + ": " + e.Message
}

// Name returns the name of a refusal, and "" for any other error.
func Name(err error) string {
	var refusal *Error
	if errors.As(err, &refusal) {
		return refusal.Name
	}
	return ""
}

// What a server refuses for now is asked again: there, or elsewhere.
var again = map[string]bool{"busy": true, "pending": true}
var elsewhere = map[string]bool{"no_quorum": true, "stopping": true, "disk_full": true, "closed": true,
	"not_attached": true}

// retryFor is how long a write is retried after these rejections.
var retryFor = map[string]time.Duration{"busy": 10 * time.Second, "disk_full": 5 * time.Second}

// upkeep lists the client's own requests, which are retried even after a persistent rejection.
var upkeep = map[string]bool{"session.renew": true, "session.close": true, "session.ack": true,
	"call.cancel": true, "grant.watch": true, "unwatch": true}

// needs lists the methods that are skipped if the server lacks the feature.
var needs = map[string]string{"session.ack": "session_ack", "grant.watch": "grant_watch"}

const (
	// Limits for the results that no write has acknowledged. The overhead also limits their number.
	ackSoonBytes, ackNowBytes, resultOverheadBytes = 8 << 10, 1 << 20, 128

	ackExceptMax    = 8192
	requestBytesMax = 1<<20 + 3072 // leaves room for the session's options
	depthMax        = 16
)

func details(err error) Map {
	if refusal, is := err.(*Error); is {
		return refusal.Details
	}
	return nil
}

func isRetryable(err error) bool { return again[Name(err)] || elsewhere[Name(err)] }

// isTemporary reports whether a retry can succeed, on this server or on another.
func isTemporary(err error) bool { return isRetryable(err) && details(err)["persistent"] != true }

// --- MessagePack: nil, bool, int64, float64, string, []byte, []any, map[string]any ---

func sized(out []byte, code byte, size int) []byte {
	return binary.BigEndian.AppendUint32(append(out, code), uint32(size))
}

// Pack appends one value as MessagePack.
func Pack(out []byte, value any) []byte {
	v := reflect.ValueOf(value)
	switch v.Kind() {
	case reflect.Bool:
		if v.Bool() {
			return append(out, 0xc3)
		}
		return append(out, 0xc2)
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return binary.BigEndian.AppendUint64(append(out, 0xd3), uint64(v.Int()))
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return binary.BigEndian.AppendUint64(append(out, 0xcf), v.Uint())
	case reflect.Float32, reflect.Float64:
		return binary.BigEndian.AppendUint64(append(out, 0xcb), math.Float64bits(v.Float()))
	case reflect.String:
		return append(sized(out, 0xdb, v.Len()), v.String()...)
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Uint8 {
			return append(sized(out, 0xc6, v.Len()), v.Bytes()...)
		}
		out = sized(out, 0xdd, v.Len())
		for i := 0; i < v.Len(); i++ {
			out = Pack(out, v.Index(i).Interface())
		}
		return out
	case reflect.Map:
		out = sized(out, 0xdf, v.Len())
		for _, key := range v.MapKeys() {
			out = Pack(Pack(out, key.Interface()), v.MapIndex(key).Interface())
		}
		return out
	case reflect.Invalid:
		return append(out, 0xc0)
	}
	panic("tidelock: MessagePack has no " + v.Type().String())
}

// Unpack reads one value.
func Unpack(in *bufio.Reader) (any, error) {
	code, err := in.ReadByte()
	if err != nil || code < 0x80 || code >= 0xe0 {
		return int64(int8(code)), err
	}
	number := func(size int) uint64 { // in the bytes behind the code
		raw := make([]byte, 8)
		_, err = io.ReadFull(in, raw[8-size:])
		return binary.BigEndian.Uint64(raw)
	}
	kind, size := 's', int(code&31)
	switch {
	case code < 0x90:
		kind, size = 'm', int(code&15)
	case code < 0xa0:
		kind, size = 'a', int(code&15)
	case code < 0xc0: // a short string
	case code == 0xc0:
		return nil, nil
	case code == 0xc2 || code == 0xc3:
		return code == 0xc3, nil
	case code == 0xca:
		return float64(math.Float32frombits(uint32(number(4)))), err
	case code == 0xcb:
		return math.Float64frombits(number(8)), err
	case code >= 0xcc && code <= 0xcf:
		return int64(number(1 << (code - 0xcc))), err
	case code >= 0xd0 && code <= 0xd3:
		unused := 64 - 8<<(code-0xd0)
		return int64(number(1<<(code-0xd0))<<unused) >> unused, err
	case code >= 0xc4 && code <= 0xc6:
		kind, size = 'b', int(number(1<<(code-0xc4)))
	case code >= 0xd9 && code <= 0xdb:
		size = int(number(1 << (code - 0xd9)))
	case code == 0xdc || code == 0xdd:
		kind, size = 'a', int(number(2<<(code-0xdc)))
	case code == 0xde || code == 0xdf:
		kind, size = 'm', int(number(2<<(code-0xde)))
	default:
		return nil, fmt.Errorf("the protocol has no MessagePack of type 0x%x", code)
	}
	if err == nil && (kind == 's' || kind == 'b') {
		raw := make([]byte, size)
		_, err = io.ReadFull(in, raw)
		if kind == 's' {
			return string(raw), err
		}
		return raw, err
	}
	values, members := []any{}, map[string]any{}
	for ; size > 0 && err == nil; size-- {
		var value any
		if value, err = Unpack(in); kind == 'a' {
			values = append(values, value)
		} else if err == nil {
			members[fmt.Sprint(value)], err = Unpack(in)
		}
	}
	if kind == 'a' {
		return values, err
	}
	return members, err
}

func isTooDeep(value any, levels int) bool {
	v := reflect.ValueOf(value)
	tooDeep := func(inner reflect.Value) bool { return levels == 0 || isTooDeep(inner.Interface(), levels-1) }
	if v.Kind() == reflect.Map {
		for _, key := range v.MapKeys() {
			if tooDeep(v.MapIndex(key)) {
				return true
			}
		}
	} else if v.Kind() == reflect.Slice && v.Type().Elem().Kind() != reflect.Uint8 {
		for i := 0; i < v.Len(); i++ {
			if tooDeep(v.Index(i)) {
				return true
			}
		}
	}
	return false
}

// checkRequest rejects a request that cannot be sent, which would otherwise be retried forever.
func checkRequest(method string, params []any) (err error) {
	defer func() {
		if why := recover(); why != nil {
			err = &Error{Name: "bad_params", Message: fmt.Sprint("the request cannot be encoded: ", why)}
		}
	}()
	message := []any{0, 0, method, params}
	if isTooDeep(message, depthMax) {
		return &Error{Name: "bad_params", Message: fmt.Sprintf("the request is nested more than %d levels deep", depthMax)}
	}
	if len(Pack(nil, message)) > requestBytesMax {
		return &Error{Name: "too_large", Message: "the request exceeds 1 MiB"}
	}
	return nil
}

// --- what programs use ---

// Options say where the cluster is.
type Options struct {
	Servers string        // "host:port,host:port"; one is enough. Else $TIDELOCK_SERVERS
	Access  string        // an access file, or the CA's alone: encrypts. Else $TIDELOCK_ACCESS, $TIDELOCK_TLS
	Cluster string        // its name: another one is refused
	Session time.Duration // after which others get what this client held when it is gone: 10 s
}

// Node is what stands at a path. Token is the number of the transaction that created it.
type Node struct {
	Data           []byte
	Version, Token int64
	Stat           Map
}

// Map is an answer, an argument of a recipe, or options of the protocol.
type Map = map[string]any

// Option goes with a write.
type Option func(Map)

// With sets any option of the protocol: version, parents, ephemeral, sequential, container, ttl_ms.
func With(name string, value any) Option { return func(options Map) { options[name] = value } }

// Grant is what this client holds: a lock, or the lead. Its Token is above that of any holder before.
type Grant struct {
	Path   string
	Token  int64
	client *Client
	back   string
	ctx    context.Context
	cancel context.CancelFunc
	err    error // protected by the client's mutex
}

// Guard goes with a write that only the holder may do: it is refused if somebody else has got it since.
func (g *Grant) Guard() Option { return With("guard", []any{[]any{g.Path, g.Token}}) }

// Held is false once the grant is released or lost, or the session may be over by this machine's clock.
func (g *Grant) Held() bool {
	g.client.mu.Lock()
	defer g.client.mu.Unlock()
	return g.client.grants[g] && time.Now().Before(g.client.until)
}

// Context is cancelled when the grant is released or lost.
func (g *Grant) Context() context.Context { return g.ctx }

// Err returns why the grant was lost: no_node if its node was deleted, or session_expired. It is nil
// while the grant is held, and after this client has released it or was closed.
func (g *Grant) Err() error {
	g.client.mu.Lock()
	defer g.client.mu.Unlock()
	return g.err
}

// Release gives it back. When the session is over it is free by itself.
func (g *Grant) Release() error {
	c := g.client
	c.mu.Lock()
	g.drop(nil) // before another client can acquire it
	c.mu.Unlock()
	_, err := c.Call(context.Background(), g.back, Map{"path": g.Path, "token": g.Token})
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.over != nil {
		return nil
	}
	return err
}

// drop ends the grant. The caller holds the client's mutex.
func (g *Grant) drop(err error) {
	if g.client.grants[g] {
		delete(g.client.grants, g)
		g.err = err
		g.cancel()
	}
}

func (g *Grant) deleted() error {
	return &Error{Name: "no_node", Message: "the grant " + g.Path + " was deleted"}
}

// check checks that the node exists, and subscribes the connection to its deletion.
func (g *Grant) check() {
	got := g.client.ask("grant.watch", []any{g.client.id, g.Path, g.Token}, nil, nil)
	g.client.mu.Lock()
	defer g.client.mu.Unlock()
	if got.err != nil {
		g.drop(got.err)
	} else if got.result["held"] == false {
		g.drop(g.deleted())
	}
}

// Get returns a node, with all that was written before; no_node when there is none.
func (c *Client) Get(ctx context.Context, path string) (Node, error) {
	got, err := c.Read(ctx, "get", path)
	if err != nil {
		return Node{}, err
	}
	data, _ := got["data"].([]byte)
	stat := got["stat"].(Map)
	return Node{data, stat["version"].(int64), stat["czxid"].(int64), stat}, nil
}

// Children returns the names below a node, in order.
func (c *Client) Children(ctx context.Context, path string) (names []string, err error) {
	for args, more := []any{path}, true; more; args = []any{path, Map{"after": names[len(names)-1]}} {
		page, err := c.Read(ctx, "children", args...)
		if err != nil {
			return nil, err
		}
		for _, name := range page["children"].([]any) {
			names = append(names, name.(string))
		}
		if more = page["more"].(bool); !more {
			break
		}
	}
	return names, nil
}

// Create makes a node and returns its path. Data is a string, []byte or nil.
func (c *Client) Create(ctx context.Context, path string, data any, with ...Option) (string, error) {
	made, err := c.Write(ctx, "create", []any{path, data}, with...)
	name, _ := made["path"].(string)
	return name, err
}

// Set replaces a node's data and returns its version.
func (c *Client) Set(ctx context.Context, path string, data any, with ...Option) (int64, error) {
	done, err := c.Write(ctx, "set", []any{path, data}, with...)
	stat, _ := done["stat"].(Map)
	version, _ := stat["version"].(int64)
	return version, err
}

// Delete deletes a node without children.
func (c *Client) Delete(ctx context.Context, path string, with ...Option) error {
	_, err := c.Write(ctx, "delete", []any{path}, with...)
	return err
}

// Call runs a recipe's function as one transaction. It may wait, as long as the context allows.
func (c *Client) Call(ctx context.Context, function string, args any, with ...Option) (any, error) {
	done, err := c.Write(ctx, "call", []any{function, args}, with...)
	return done["value"], err
}

// Lock waits for the lock, as long as the context allows.
func (c *Client) Lock(ctx context.Context, path string) (*Grant, error) {
	return c.grant(ctx, "lock.acquire", "lock.release", Map{"path": path})
}

// Lead stands for election and waits to lead. Others see value, such as an address.
func (c *Client) Lead(ctx context.Context, path, value string) (*Grant, error) {
	return c.grant(ctx, "election.campaign", "election.resign", Map{"path": path, "value": value})
}

func (c *Client) grant(ctx context.Context, function, back string, args Map) (*Grant, error) {
	done, err := c.write(ctx, "call", []any{function, args}, back, nil)
	if err != nil {
		return nil, err
	}
	got := done["value"].(Map)
	c.mu.Lock()
	defer c.mu.Unlock()
	if !time.Now().Before(c.until) { // the process was paused after the response arrived
		c.expire()
	}
	if c.over != nil {
		return nil, c.over
	}
	g := &Grant{Path: got["path"].(string), Token: got["token"].(int64), client: c, back: back}
	g.ctx, g.cancel = context.WithCancel(context.Background())
	c.grants[g] = true
	go g.check()
	return g, nil
}

// Read asks any method of the protocol that changes nothing: stat, tree, query, ...
func (c *Client) Read(ctx context.Context, method string, args ...any) (Map, error) {
	if err := checkRequest(method, args); err != nil {
		return nil, err
	}
	done := make(chan answer, 1)
	go func() { done <- c.ask(method, args, nil, nil) }()
	select {
	case got := <-done:
		return got.result, got.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Write asks any method that takes a session: multi, touch, delete_tree, copy, ...
func (c *Client) Write(ctx context.Context, method string, args []any, with ...Option) (Map, error) {
	return c.write(ctx, method, args, "", with)
}

// back is the function that returns what was granted when nobody waits any more.
func (c *Client) write(ctx context.Context, method string, args []any, back string, with []Option) (Map, error) {
	options := Map{}
	for _, option := range with {
		option(options)
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if err := checkRequest(method, append(args[:len(args):len(args)], options)); err != nil {
		return nil, err
	}
	w := &write{method: method, options: options, outcome: make(chan answer, 2)}
	w.deadline, _ = ctx.Deadline()
	if method == "call" && len(args) > 0 {
		w.function, _ = args[0].(string)
	}
	c.mu.Lock()
	c.seq++
	w.seq = c.seq
	c.open = append(c.open, w.seq)
	if c.link != nil {
		c.link.unsent = append(c.link.unsent, w.seq)
	}
	c.mu.Unlock()
	go c.complete(w, args) // also when nobody waits any more, for its number must get an answer
	select {
	case got := <-w.outcome:
		return got.result, got.err
	case <-ctx.Done():
	}
	c.mu.Lock()
	w.withdrawn = true
	c.mu.Unlock()
	go func() {
		c.cancel(w)
		if late := <-w.outcome; late.err == nil && back != "" {
			c.Call(context.Background(), back, late.result["value"])
		}
	}()
	return nil, ctx.Err()
}

// write is a write from its first copy to its final response, which the caller may not wait for. The
// client's mutex protects the fields that change.
type write struct {
	seq                  int64
	method, function     string
	options              Map
	deadline, rejectedAt time.Time
	unsure               bool // a copy without a response may still take effect
	withdrawn            bool
	abandoned            error       // the rejection that ended the retries
	outcome              chan answer // holds an early rejection and the final response; the first applies
}

func (w *write) shouldAbandon(err error) bool {
	if w.rejectedAt.IsZero() {
		w.rejectedAt = time.Now()
	}
	switch {
	case w.abandoned != nil, strings.HasSuffix(w.function, ".release"), strings.HasSuffix(w.function, ".resign"):
		return false
	case strings.HasPrefix(w.method, "user."): // these methods lack the option
		return false
	case !isTemporary(err), w.withdrawn, !w.deadline.IsZero() && time.Until(w.deadline) < 250*time.Millisecond:
		return true
	}
	return w.function != "election.campaign" && time.Since(w.rejectedAt) >= retryFor[Name(err)]
}

// failed prepares the write's next copy. It returns true if the write is abandoned from now on.
func (c *Client) failed(w *write, l *link, err error) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	l.unsent = append(l.unsent, w.seq)
	sort.Slice(l.unsent, func(i, j int) bool { return l.unsent[i] < l.unsent[j] })
	if retryFor[Name(err)] == 0 {
		w.unsure = true
	} else if l.features["abandon"] && w.shouldAbandon(err) {
		w.abandoned = err
		if !w.unsure { // otherwise only the final response shows what happened
			w.outcome <- answer{err: err}
		}
		return true
	}
	return false
}

// numbered returns the options of the write's next copy.
func (c *Client) numbered(w *write, l *link) Map {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.open[0] > c.newest {
		c.unacked = 0
	}
	options := Map{}
	for name, value := range w.options {
		options[name] = value
	}
	options["session"], options["seq"], options["ack"] = c.id, w.seq, c.open[0]-1
	if w.abandoned != nil && l.features["abandon"] {
		options["abandon"] = true
	} else if w.abandoned != nil { // on an older server, a guard that cannot hold has the same effect
		options["guard"] = []any{[]any{"/", int64(math.MaxInt64)}}
	}
	return options
}

func (c *Client) complete(w *write, args []any) {
	got := c.ask(w.method, args, w, func(l *link) Map { return c.numbered(w, l) })
	size := resultOverheadBytes + len(Pack(Pack(nil, got.result), details(got.err)))
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open = without(c.open, w.seq)
	if c.link != nil { // the answer may have come on the connection before
		c.link.unsent = without(c.link.unsent, w.seq)
	}
	c.changed.Broadcast()
	if w.seq > c.newest {
		c.newest = w.seq
	}
	if c.unacked += size; c.unacked >= ackNowBytes {
		c.acknowledge()
	} else if c.unacked >= ackSoonBytes && !c.ackDue {
		c.ackDue = true // the next write usually makes a separate request unnecessary
		time.AfterFunc(100*time.Millisecond, func() {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.ackDue = false
			c.acknowledge()
		})
	}
	if name := Name(got.err); name == "session_expired" {
		c.endLocked(got.err)
	} else if w.abandoned != nil && (name == "cancelled" || name == "guard_failed") {
		got.err = w.abandoned
	}
	w.outcome <- got
}

// acknowledge lets the servers drop the results that follow a waiting call or the last write. The caller
// holds the mutex.
func (c *Client) acknowledge() {
	if c.unacked < ackSoonBytes {
		return
	}
	c.unacked = 0
	through := c.newest
	count := sort.Search(len(c.open), func(i int) bool { return c.open[i] > through })
	if count > ackExceptMax {
		through, count = c.open[ackExceptMax]-1, ackExceptMax
	}
	go c.ask("session.ack", []any{c.id, through, append([]int64{}, c.open[:count]...)}, nil, nil)
}

// cancel follows each copy of a withdrawn call: a server ignores a cancellation that is early.
func (c *Client) cancel(w *write) {
	if w.method == "call" {
		c.ask("call.cancel", []any{c.id, w.seq}, nil, nil)
	}
}

// Event is what a watch tells. Kinds are node (stands there already), ready (those were all), created,
// changed, deleted, and lagged: forget what you know of it, all nodes are told anew.
type Event struct {
	Kind, Path string
	Data       []byte
	Zxid       int64
}

// Watch is a queue of events, none left out.
type Watch struct {
	client *Client // its mutex is for all below
	path   string
	number int64
	since  int64 // everything up to this zxid was told; 0: not even all that stands there
	told   bool
	armed  *link // there it is
	events []Event
	err    error
	wake   chan struct{}
}

// Watch tells what stands at a path, then each change; with recursive of all nodes below it, too.
func (c *Client) Watch(path string, recursive bool) *Watch {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.numbers++
	w := &Watch{client: c, path: path, number: c.numbers, err: c.over, wake: make(chan struct{}, 1)}
	c.watches[w.number] = w
	go c.follow(w, recursive)
	return w
}

// Next waits for the next event.
func (w *Watch) Next(ctx context.Context) (Event, error) {
	for {
		w.client.mu.Lock()
		events, err := w.events, w.err
		if len(events) > 0 {
			w.events = events[1:]
		}
		w.client.mu.Unlock()
		if len(events) > 0 {
			return events[0], nil
		} else if err != nil {
			return Event{}, err
		}
		select {
		case <-w.wake:
		case <-ctx.Done():
			return Event{}, ctx.Err()
		}
	}
}

// Close ends the watch.
func (w *Watch) Close() {
	w.client.mu.Lock()
	delete(w.client.watches, w.number)
	w.put(&Error{Name: "closed", Message: "this watch was closed"})
	w.client.mu.Unlock()
	go w.client.ask("unwatch", []any{w.number}, nil, nil)
}

func (w *Watch) put(err error, events ...Event) {
	if w.err == nil {
		w.events, w.err = append(w.events, events...), err
	}
	select {
	case w.wake <- struct{}{}:
	default: // it is awake
	}
}

// --- one connection: requests go out, answers find who asked ---

type answer struct {
	result Map
	err    error // an *Error is the server's refusal, any other one means that the link is lost
	from   *link
}

type link struct {
	conn    net.Conn
	writing sync.Mutex
	mu      sync.Mutex // of all below
	msgid   uint32
	waiting map[uint32]chan answer
	why     error
	lost    chan struct{}
	unsent  []int64 // the numbers of writes that have to be sent here; the client's mutex is for it

	features map[string]bool // set before the link is shared
	farewell error           // the reason in a closing notification; only the reader uses it
}

func (l *link) ask(method string, params ...any) answer { return l.wait(l.send(method, params)) }

func (l *link) send(method string, params []any) chan answer {
	got := make(chan answer, 1)
	l.mu.Lock()
	l.msgid++
	msgid := l.msgid
	l.waiting[msgid] = got
	l.mu.Unlock()
	l.writing.Lock()
	_, err := l.conn.Write(Pack(nil, []any{0, msgid, method, params}))
	l.writing.Unlock()
	if err != nil {
		l.close(err)
	}
	return got
}

func (l *link) wait(got chan answer) answer {
	select {
	case a := <-got:
		return a
	case <-l.lost:
		if len(got) > 0 { // the connection's last message
			return <-got
		}
		return answer{err: l.why}
	}
}

func (l *link) close(why error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.why == nil {
		l.why = why
		l.conn.Close()
		close(l.lost)
	}
}

// read gives answers to those who wait, and to told what the server says unasked.
func (l *link) read(silence time.Duration, told func(*link, string, []any)) {
	in := bufio.NewReaderSize(l.conn, 1<<16)
	for {
		l.conn.SetReadDeadline(time.Now().Add(silence))
		message, err := Unpack(in)
		if err != nil && l.farewell != nil {
			err = l.farewell
		}
		if err != nil {
			l.close(err)
		}
		select {
		case <-l.lost: // buffered events after lagged would hide the gap
			return
		default:
		}
		m := message.([]any)
		if m[0] == int64(2) {
			told(l, m[1].(string), m[2].([]any))
			continue
		}
		got := answer{from: l}
		got.result, _ = m[3].(Map)
		if e, is := m[2].(Map); is {
			details, _ := e["details"].(Map)
			got.err = &Error{e["name"].(string), e["message"].(string), details}
		}
		msgid := uint32(m[1].(int64))
		l.mu.Lock()
		l.waiting[msgid] <- got
		delete(l.waiting, msgid)
		l.mu.Unlock()
	}
}

// --- one session, on one connection after the other ---

// Client has a session.
type Client struct {
	Options
	role    string // the cluster's name in certificates; that in hello may be another one
	seal    *tls.Config
	mu      sync.Mutex // of all below
	changed *sync.Cond // link, over
	link    *link      // once the session is attached there
	over    error      // what ended the client
	servers []string   // those given, then those learnt
	id, seq int64
	secret  any
	open    []int64   // the numbers of writes without an answer, lowest first
	until   time.Time // the session lives at least so long
	watches map[int64]*Watch
	numbers int64
	trouble string
	grants  map[*Grant]bool // those still held
	newest  int64           // the highest seq with a result
	unacked int             // bytes of results
	ackDue  bool
	closing bool
}

// Connect opens a session, on the first server that can be reached before the context ends; without an end
// of its own it waits for 10 seconds.
func Connect(ctx context.Context, o Options) (*Client, error) {
	if _, limited := ctx.Deadline(); !limited {
		limit, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		ctx = limit
	}
	c := &Client{Options: o, watches: map[int64]*Watch{}, grants: map[*Grant]bool{}}
	c.changed = sync.NewCond(&c.mu)
	if err := c.locate(); err != nil {
		return nil, err
	}
	go c.live()
	if _, err := c.Read(ctx, "ping"); err != nil {
		c.mu.Lock()
		why := c.trouble
		c.mu.Unlock()
		c.end(&Error{Name: "unreachable", Message: why}) // unless it knows better
		return nil, c.over
	}
	go c.keep()
	return c, nil
}

// Close ends the session: what it held is free at once.
func (c *Client) Close() {
	c.mu.Lock()
	c.closing = true
	for g := range c.grants {
		g.drop(nil)
	}
	c.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
	defer cancel()
	c.Read(ctx, "session.close", c.id) // else it expires by itself
	c.end(&Error{Name: "closed", Message: "this client was closed"})
}

// end: nothing comes after this.
func (c *Client) end(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.endLocked(err)
}

// expire ends the session at its local deadline. The caller holds the mutex.
func (c *Client) expire() {
	c.endLocked(&Error{Name: "session_expired", Message: "no server was reached in time: " + c.trouble})
}

func (c *Client) endLocked(err error) {
	if c.over == nil {
		c.over = err
	}
	if c.link != nil {
		c.link.close(c.over)
	}
	for _, w := range c.watches {
		w.put(c.over)
	}
	for g := range c.grants {
		g.drop(c.over)
	}
	c.changed.Broadcast()
}

func without(numbers []int64, one int64) []int64 {
	for i, number := range numbers {
		if number == one {
			return append(numbers[:i:i], numbers[i+1:]...)
		}
	}
	return numbers
}

func first(values ...string) string { // that is given
	for _, value := range values {
		if value != "" {
			return value
		}
	}
	return ""
}

// readAccess reads lines `name = value`, then the CA.
func readAccess(file string) (map[string]string, string, error) {
	known := map[string]string{}
	if file == "" {
		return known, "", nil
	}
	text, err := os.ReadFile(file)
	head, _, _ := strings.Cut(string(text), "-----BEGIN")
	for _, line := range strings.Split(head, "\n") {
		name, value, _ := strings.Cut(line, "=")
		known[strings.TrimSpace(name)] = strings.TrimSpace(value)
	}
	return known, string(text[len(head):]), err
}

func (c *Client) locate() error {
	c.Access = first(c.Access, os.Getenv("TIDELOCK_ACCESS"), os.Getenv("TIDELOCK_TLS"))
	known, ca, err := readAccess(c.Access)
	if err != nil {
		return err
	}
	if c.Access != "" {
		// The library would look for a host's name only; certified() looks for all of it.
		c.seal = &tls.Config{MinVersion: tls.VersionTLS13, InsecureSkipVerify: true, RootCAs: x509.NewCertPool()}
		c.seal.VerifyConnection = c.certified
		if !c.seal.RootCAs.AppendCertsFromPEM([]byte(ca)) {
			return &Error{Name: "config", Message: c.Access + " holds no certificate of a CA"}
		}
	}
	c.role = known["cluster"]
	c.Servers = first(c.Servers, known["servers"], os.Getenv("TIDELOCK_SERVERS"))
	c.learn(nil)
	if c.Session == 0 {
		c.Session = 10 * time.Second
	}
	if len(c.servers) == 0 {
		return &Error{Name: "config", Message: "no servers are named: set TIDELOCK_SERVERS"}
	}
	for _, address := range c.servers {
		_, port, err := net.SplitHostPort(withPort(address))
		if err != nil || strings.Trim(port, "0123456789") != "" {
			return &Error{Name: "config", Message: "'" + address + "' is no address: write host:port"}
		}
	}
	return nil
}

func withPort(address string) string {
	if strings.HasSuffix(address, "]") || !strings.Contains(address, ":") {
		return address + ":7400"
	}
	return address
}

// learn takes the addresses that servers tell, but for those that nobody can connect to.
func (c *Client) learn(members []any) {
	c.servers = strings.FieldsFunc(c.Servers, func(r rune) bool { return r == ',' || r == ' ' })
	for _, member := range members {
		address := member.(Map)["client"].(string)
		if address != "" && !strings.HasPrefix(address, "0.0.0.0:") && !strings.HasPrefix(address, "[::]:") {
			c.servers = append(c.servers, address)
		}
	}
}

// certified wants a certificate of the CA that is for a server of this cluster.
func (c *Client) certified(state tls.ConnectionState) error {
	options := x509.VerifyOptions{Roots: c.seal.RootCAs, Intermediates: x509.NewCertPool()}
	for _, more := range state.PeerCertificates[1:] {
		options.Intermediates.AddCert(more)
	}
	certificate := state.PeerCertificates[0]
	if _, err := certificate.Verify(options); err != nil {
		return &Error{Name: "unreachable", Message: err.Error()}
	}
	for _, uri := range certificate.URIs {
		cluster := strings.TrimPrefix(uri.String(), "tidelock:server:")
		if cluster == uri.String() {
			continue
		} else if c.role != "" && c.role != cluster {
			return &Error{Name: "wrong_cluster", Message: "its certificate is for " + uri.String()}
		}
		return nil
	}
	if err := certificate.VerifyHostname(state.ServerName); err != nil { // of another issuer
		return &Error{Name: "unreachable", Message: err.Error()}
	}
	return nil
}

// ask asks until there is an answer. A write is done once all the same: its seq stays. On each connection
// writes go in the order of seq, for a read between them waits for all that came before it.
func (c *Client) ask(method string, args []any, w *write, options func(*link) Map) answer {
	var seq int64
	if w != nil {
		seq = w.seq
	}
	for {
		c.mu.Lock()
		for c.over == nil && (c.link == nil || seq != 0 && len(c.link.unsent) > 0 && c.link.unsent[0] < seq) {
			c.changed.Wait()
		}
		l, over := c.link, c.over
		c.mu.Unlock()
		if over != nil {
			return answer{err: over}
		}
		if feature := needs[method]; feature != "" && !l.features[feature] {
			return answer{}
		}
		params := append([]any{}, args...)
		if options != nil {
			params = append(params, options(l))
		}
		sent := l.send(method, params)
		c.mu.Lock()
		l.unsent = without(l.unsent, seq)
		c.changed.Broadcast()
		if w != nil && w.withdrawn {
			go c.cancel(w)
		}
		c.mu.Unlock()
		got := l.wait(sent)
		name := Name(got.err)
		insists := isRetryable(got.err) && (w != nil || upkeep[method])
		if got.err == nil || name != "" && !insists && !isTemporary(got.err) {
			return got
		}
		if w != nil && c.failed(w, l, got.err) {
			continue
		}
		if again[name] || name != "" && !isTemporary(got.err) {
			time.Sleep(time.Duration(20+rand.Intn(180)) * time.Millisecond)
			continue
		}
		l.close(errors.New(got.err.Error())) // no *Error: the other requests were not rejected
		c.mu.Lock()
		if c.link == l {
			c.link = nil
		}
		c.mu.Unlock()
	}
}

// live makes one connection after the other until the client is over.
func (c *Client) live() {
	for turn := rand.Intn(1000); ; turn++ {
		c.mu.Lock()
		address := c.servers[turn%len(c.servers)]
		c.mu.Unlock()
		l, err := c.greet(address)
		if err == nil {
			<-l.lost
			err = l.why
		}
		// What is refused before there is a session would be refused for ever.
		if c.id == 0 && Name(err) != "" && !isTemporary(err) {
			c.end(err)
		}
		c.mu.Lock()
		c.link, c.trouble = nil, address+": "+err.Error()
		over := c.over
		c.mu.Unlock()
		if over != nil {
			return
		}
		time.Sleep(time.Duration(20+rand.Intn(180)) * time.Millisecond)
	}
}

// greet connects, says hello, and opens the session or attaches it.
func (c *Client) greet(address string) (*link, error) {
	address = withPort(address)
	limit := c.Session/6 + 200*time.Millisecond // a session leaves time for others
	if c.id == 0 {
		limit = 3 * time.Second // a refusal of the key takes one
	}
	conn, err := net.DialTimeout("tcp", address, limit)
	if err != nil {
		return nil, err
	}
	if c.seal != nil {
		seal := c.seal.Clone()
		seal.ServerName, _, _ = net.SplitHostPort(address)
		conn = tls.Client(conn, seal)
	}
	l := &link{conn: conn, waiting: map[uint32]chan answer{}, lost: make(chan struct{})}
	late := time.AfterFunc(limit, func() { l.close(errors.New("no answer came in time")) })
	defer late.Stop()
	// Renewals are answered after each third of the session's time: half of it is no rest.
	go l.read(c.Session/2, c.told)
	options := Map{"members": true}
	if c.Cluster != "" {
		options["cluster"] = c.Cluster
	}
	known, _, err := readAccess(c.Access) // the key may be another one by now
	if err == nil && known["key"] != "" { // never in the clear: there is a CA, too
		options["key"] = known["key"]
	}
	hello := l.ask("hello", 2, options)
	sent, made := time.Now(), hello
	if hello.err == nil && c.id == 0 {
		made = l.ask("session.open", Map{"timeout_ms": c.Session.Milliseconds()})
	} else if hello.err == nil {
		made = l.ask("session.attach", c.id, c.secret)
	}
	if made.err != nil {
		l.close(made.err)
		if name := Name(made.err); name == "session_expired" || name == "bad_secret" {
			c.end(made.err)
		}
		return nil, made.err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.id == 0 {
		c.id, c.secret = made.result["id"].(int64), made.result["secret"]
		c.Session = time.Duration(made.result["timeout_ms"].(int64)) * time.Millisecond
	}
	c.Cluster = hello.result["cluster"].(string) // from now on this one and no other
	c.learn(hello.result["members"].([]any))
	features, _ := hello.result["features"].([]any)
	l.features = map[string]bool{}
	for _, feature := range features {
		l.features[fmt.Sprint(feature)] = true
	}
	for g := range c.grants {
		go g.check()
	}
	l.unsent = append(l.unsent, c.open...)
	c.link, c.until = l, sent.Add(c.Session)
	c.changed.Broadcast()
	return l, nil
}

// keep renews the session after each third of its time. By our own clock it lives for its time from when
// the renewal was sent.
func (c *Client) keep() {
	c.mu.Lock()
	third := c.Session / 3
	expiry := time.AfterFunc(time.Until(c.until), func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.expire()
	})
	c.mu.Unlock()
	defer expiry.Stop()
	for {
		time.Sleep(third)
		sent := time.Now()
		if got := c.ask("session.renew", []any{c.id}, nil, nil); got.err != nil {
			c.end(got.err)
			return
		}
		c.mu.Lock()
		if until := sent.Add(3 * third); until.After(c.until) {
			c.until = until
		}
		expiry.Reset(time.Until(c.until))
		c.mu.Unlock()
	}
}

// follow arms the watch on each connection: behind what was told, or from the beginning.
func (c *Client) follow(w *Watch, recursive bool) {
	for {
		got := c.ask("watch", []any{w.path, w.number}, nil, func(*link) Map {
			c.mu.Lock()
			defer c.mu.Unlock()
			if w.since != 0 {
				return Map{"value": true, "recursive": recursive, "since": w.since}
			}
			if w.told {
				w.put(nil, Event{Kind: "lagged", Path: w.path})
			}
			return Map{"value": true, "recursive": recursive, "snapshot": true}
		})
		c.mu.Lock()
		if w.armed = got.from; Name(got.err) == "lagged" {
			w.since = 0
		} else if got.err != nil {
			w.put(got.err)
		}
		over := w.err
		c.mu.Unlock()
		if over != nil {
			return
		}
		if got.err == nil {
			<-got.from.lost
		}
	}
}

// told gets what a server says unasked; what a later one may add is passed over.
func (c *Client) told(l *link, what string, params []any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	zxid, _ := params[0].(int64)
	switch what {
	case "members":
		c.learn(params[0].([]any))
	case "closing":
		// The error for a rejected hello may still follow.
		l.farewell = fmt.Errorf("the server ends the connection: %v", params[0])
	case "lagged":
		l.close(errors.New("this client was too slow")) // watches go on with the next one
	case "session_ended":
		if params[0] == c.id && !c.closing {
			c.endLocked(&Error{Name: "session_expired", Message: "the server ended the session"})
		}
	case "ephemeral_deleted": // [session, path, token, by_owner]
		for g := range c.grants {
			if params[0] != c.id || params[1] != g.Path || params[2] != g.Token {
				continue
			} else if params[3] == true {
				g.drop(nil)
			} else {
				g.drop(g.deleted())
			}
		}
	case "nodes":
		w := c.watches[params[1].(int64)]
		if w == nil {
			return
		}
		for _, one := range params[2].([]any) {
			node := one.([]any)
			data, _ := node[2].([]byte)
			w.put(nil, Event{"node", node[0].(string), data, node[1].(int64)})
		}
		if w.told = true; params[3] == false {
			w.put(nil, Event{Kind: "ready", Path: w.path, Zxid: zxid})
			w.since = zxid
		}
	case "events":
		for _, one := range params[1].([]any) {
			event := append(one.([]any), nil) // without data
			numbers, several := event[0].([]any)
			if !several {
				numbers = event[:1]
			}
			data, _ := event[3].([]byte)
			for _, number := range numbers {
				kind := event[1].(string)
				w := c.watches[number.(int64)]
				if w == nil || kind != "created" && kind != "changed" && kind != "deleted" {
					continue
				}
				w.put(nil, Event{kind, event[2].(string), data, zxid})
				if w.since != 0 {
					w.since = zxid
				}
			}
		}
	}
	if what == "events" || what == "progress" { // so much was told to all that are armed
		for _, w := range c.watches {
			if w.armed == l && w.since != 0 {
				w.since = zxid
			}
		}
	}
}
