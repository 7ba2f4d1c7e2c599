package tidelock

import (
	"container/list"
	"context"
	"reflect"
	"strings"
	"time"
)

// waitSlack is how long after a Wait limit the client still waits for the server's response.
const waitSlack = 500 * time.Millisecond

// request is a request from its encoding to its final response, which the caller may not wait for.
type request struct {
	method   string
	function string     // of a call or a query
	path     string     // the first path in the arguments
	lockPath string     // of an acquisition; an upgrade or a downgrade has a grant's node in path
	laneName string     // set if the call may wait in a recipe's queue
	member   string     // the node of a registry.join
	kind     *grantKind // set if the caller turns the result into a Grant
	putBack  func(Map)  // undoes a late result that is no grant
	replaces *Grant     // the read lock of an upgrade
	fence    []any      // the entries of that option
	changes  []nodeChange

	// The caller's goroutine encodes the parameters, so an invalid value fails only its own request.
	args, options, guard  []byte
	argCount, optionCount int

	isWrite    bool // gets a sequence number and is applied once
	unguarded  bool // the caller has passed Unguarded
	holding    bool // it names the grants that stay held while it waits
	insistent  bool // is retried even after a persistent rejection
	detached   bool // is sent even if the caller stops waiting
	patient    bool // waits for a server without a time limit
	linkScoped bool // is dropped with its connection; the next connection makes its own

	deadline  time.Time      // of the caller's context
	waitUntil time.Time      // sent as timeout_ms
	hasWait   bool           // waitUntil comes from the option Wait
	then      func(*request) // runs with the mutex held when the request finishes

	session     *Session
	seq         int64
	queue       *list.List // the queue that holds the request while it is unsent
	element     *list.Element
	openElement *list.Element
	lane        *lane
	admitted    bool
	sentOn      *link // the connection on which a response is due
	endsAt      int64 // the offset in that connection's output
	waitingFrom time.Time

	paused    bool  // waits before it is sent again
	inDoubt   bool  // a copy without a final response may still take effect
	withdrawn bool  // the caller has stopped waiting
	settling  bool  // the caller still takes a result, although it has withdrawn the request
	cancelOn  *link // the connection on which call.cancel was sent
	abandoned error // the rejection that ended the retries
	finished  bool

	rejectedAt     time.Time // the first busy or disk_full of a series
	lastRejectedAt time.Time

	ending      ending   // of a call that gives something back
	cleanupArgs Map      // of that call
	fallback    *request // replaces that call after a rejection

	done      chan struct{} // closed once result and err are set, which can precede finished
	delivered bool
	result    Map
	err       error
	fields    *nodeFields // receives the result of Get or Set, and result stays nil
}

func newRequest(method string, args []any, options Map) (*request, error) {
	r := &request{method: method, argCount: len(args), done: make(chan struct{})}
	if method == "call" || method == "query" {
		r.function = asString(at(args, 0))
		named := argumentsOf(at(args, 1))
		r.path = firstNonEmpty(asString(named["path"]), firstPath(reflect.ValueOf(named["paths"]), 1))
	} else {
		r.path = firstPath(reflect.ValueOf(at(args, 0)), 2)
	}
	if err := r.encode(args, options); err != nil {
		return nil, r.explain(err)
	}
	return r, nil
}

// firstPath searches up to depth levels of slices.
func firstPath(v reflect.Value, depth int) (path string) {
	switch v.Kind() {
	case reflect.Interface:
		return firstPath(v.Elem(), depth)
	case reflect.String:
		if strings.HasPrefix(v.String(), "/") {
			return v.String()
		}
	case reflect.Slice:
		for i := 0; depth > 0 && i < 2 && i < v.Len() && path == ""; i++ {
			path = firstPath(v.Index(i), depth-1)
		}
	}
	return path
}

func (r *request) operation() string { return firstNonEmpty(r.function, r.method) }

func (r *request) explain(err error) error { return about(err, r.operation(), r.path) }

func (r *request) encode(args []any, options Map) error {
	e := requestEncoders.Get().(*encoder)
	defer requestEncoders.Put(e)
	e.buffer.Reset()
	if len(r.method) > 255 {
		return newError("unknown_method", "the method name is too long: %d bytes", len(r.method))
	}
	for _, arg := range args {
		if err := e.value(arg, argumentDepth); err != nil {
			return err
		}
	}
	argsEnd := e.buffer.Len()
	if err := r.encodeOptions(e, options); err != nil {
		return err
	}
	optionsEnd := e.buffer.Len()
	if guard, ok := options["guard"]; ok {
		if err := e.value(guard, argumentDepth-1); err != nil {
			return err
		}
	}
	encoded := append([]byte(nil), e.buffer.Bytes()...)
	r.args, r.options, r.guard = encoded[:argsEnd], encoded[argsEnd:optionsEnd], encoded[optionsEnd:]
	return nil
}

func (r *request) encodeOptions(e *encoder, options Map) error {
	for name, value := range options {
		if err := checkOption(name, value); err != nil {
			return err
		}
		if ms := reflect.ValueOf(value); name == "timeout_ms" && r.method == "call" && ms.CanInt() &&
			ms.Int() > 0 && ms.Int() <= waitMax.Milliseconds() { // each copy gets the remaining time
			r.waitUntil, r.hasWait = time.Now().Add(asDuration(ms.Int())), true
			continue
		}
		switch name {
		case "session", "seq", "ack", "abandon", "guard": // added to each copy of the write
		case unguardedKey:
			r.unguarded = true
		case fenceKey:
			r.fence = asList(value)
		case waitKey:
			limit, _ := value.(time.Duration)
			if r.method != "call" {
				return newError("bad_option", "the Wait option applies only to recipe calls")
			}
			if _, both := options["timeout_ms"]; both {
				return newError("bad_option", "the options Wait and timeout_ms cannot be combined")
			}
			if limit < 0 {
				limit = 0
			}
			r.waitUntil, r.hasWait = time.Now().Add(limit), true
		default:
			r.holding = r.holding || name == "holding"
			e.EncodeString(name)
			if err := e.value(value, argumentDepth-1); err != nil {
				return err
			}
			r.optionCount++
		}
	}
	return nil
}

// writeMethods has the number of arguments of each method that takes a sequence number. The server
// cannot find the number in any other request, so all later writes would wait for it forever.
var writeMethods = map[string]int{
	"create": 2, "set": 2, "put": 2, "delete": 1, "touch": 1, "delete_tree": 1, "copy": 2, "multi": 1,
	"call": 2, "quota.set": 1, "user.add": 1, "user.remove": 1, "user.allow": 2, "user.deny": 2,
}

func newWrite(method string, args []any, options Map) (*request, error) {
	if count, known := writeMethods[method]; !known {
		return nil, newError("unknown_method", "%.64q is not a write method: send it with Client.Read", method)
	} else if count != len(args) {
		return nil, newError("bad_params", "%s takes %d arguments, not %d", method, count, len(args))
	}
	r, err := newRequest(method, args, options)
	if err != nil {
		return nil, err
	}
	r.isWrite = true
	if method == "call" {
		r.trackJoin(args[1])
		r.trackTake()
	} else if method == "multi" {
		r.trackTransaction(args[0])
	} else {
		r.trackChange(0, method, args[0], options)
	}
	return r, nil
}

func (r *request) takesGuards() bool { return r.method != "user.add" && r.method != "user.remove" }

// newUpkeep returns a request that the client sends on its own behalf. The arguments are always
// encodable.
func newUpkeep(method string, args ...any) *request {
	r, err := newRequest(method, args, nil)
	if err != nil {
		panic("tidelock: cannot encode " + method + ": " + err.Error())
	}
	r.insistent, r.patient, r.linkScoped = true, true, true
	return r
}

func (r *request) enqueue(queue *list.List) { r.queue, r.element = queue, queue.PushBack(r) }

func (r *request) dequeue() {
	if r.queue != nil {
		r.queue.Remove(r.element)
		r.queue, r.element = nil, nil
	}
}

func front(queue *list.List) *request { return queue.Front().Value.(*request) }

func requests(queue *list.List) (all []*request) {
	for element := queue.Front(); element != nil; element = element.Next() {
		all = append(all, element.Value.(*request))
	}
	return all
}

// do sends a request and waits for its result.
func (c *Client) do(ctx context.Context, r *request) (Map, error) {
	if c.Telemetry == nil || r.patient { // a follower's queries are not the application's
		return c.submitAndAwait(ctx, r)
	}
	watch := c.measure(ctx, MeasuredRequest, r.operation(), firstNonEmpty(r.lockPath, r.path))
	result, err := c.submitAndAwait(ctx, r)
	watch.stop(err)
	return result, err
}

func (c *Client) submitAndAwait(ctx context.Context, r *request) (Map, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	r.deadline, _ = ctx.Deadline()
	c.mu.Lock()
	err := c.submit(r)
	c.mu.Unlock()
	if err != nil {
		return nil, r.explain(err)
	}
	return c.await(ctx, r)
}

func (c *Client) submit(r *request) error {
	if c.closed != nil {
		return c.closed
	}
	if !r.isWrite {
		r.enqueue(&c.reads)
	} else {
		s, err := c.sessionForWrite(c.ReopenSession)
		if err != nil {
			return err
		}
		if err := c.applyFence(r); err != nil { // sessionForWrite may just have noticed the expiry
			return err
		}
		r.session = s
		if r.member != "" {
			s.beginJoin(r)
		}
		s.admit(r)
	}
	c.link.wakeWriter()
	return nil
}

func (c *Client) await(ctx context.Context, r *request) (Map, error) {
	result, err := c.outcome(ctx, r)
	if err != nil {
		err = r.explain(err)
	}
	return result, err
}

func (c *Client) outcome(ctx context.Context, r *request) (Map, error) {
	if ctx.Done() == nil && !r.hasWait {
		<-r.done // much cheaper than a select
		return r.result, r.err
	}
	select {
	case <-r.done: // locks neither the context's channel, which many callers may share, nor a timer
		return r.result, r.err
	default:
	}
	overdue, stop := r.overdue()
	defer stop()
	var cause error
	select {
	case <-r.done:
		return r.result, r.err
	case <-ctx.Done():
		cause = ctx.Err()
	case <-overdue:
		cause = errOverdue()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !r.delivered {
		c.withdraw(r, cause)
	}
	if r.delivered {
		return r.result, r.err
	}
	return nil, cause
}

// overdue returns a channel that fires if the server has not enforced the request's Wait limit.
func (r *request) overdue() (fired <-chan time.Time, stop func()) {
	if !r.hasWait {
		return nil, func() {}
	}
	timer := time.NewTimer(time.Until(r.waitUntil.Add(waitSlack)))
	return timer.C, func() { timer.Stop() }
}

func errOverdue() error {
	return newError("timeout", "no server responded within the time limit of the call")
}

func (r *request) deliver(result Map, err error) {
	if r.delivered {
		return
	}
	r.delivered, r.result, r.err = true, result, err
	if r.fields != nil && !r.isWrite {
		r.done <- struct{}{} // a getRequest reuses its channel
	} else {
		close(r.done)
	}
}

// finish ends a request with its final outcome.
func (c *Client) finish(r *request, result Map, err error) {
	if r.finished {
		return
	}
	r.finished = true
	r.dequeue()
	if r.openElement != nil {
		r.session.open.Remove(r.openElement)
	}
	if r.lane != nil {
		r.session.leaveLane(r)
	}
	if r.cleanupArgs != nil && err != nil {
		r.session.cleanupFailed(r, err)
	}
	if r.changes != nil && err == nil {
		r.session.noteChanges(r, result)
	}
	abandoned := r.withdrawn && (!r.settling || r.delivered)
	r.deliver(result, err)
	if abandoned && err == nil {
		r.session.undo(r, asMap(result["value"]))
	}
	if r.member != "" && (err != nil || abandoned || r.kind == nil) {
		r.session.endJoin(r, asMap(result["value"]), !abandoned)
	}
	if r.then != nil {
		r.then(r)
	}
	if c.closed != nil {
		c.changed.notify() // Close waits for some writes
	}
}
