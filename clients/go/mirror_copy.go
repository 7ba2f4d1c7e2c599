package tidelock

import (
	"sort"
	"strings"
	"time"
)

const (
	mirrorNodeBytes   = 256 // what a node counts for in addition to its path and data
	mirrorReadableMax = 4096
	mirrorEditsMax    = 64          // after more changes without a listing, sorting the names again is cheaper
	mirrorPauseMax    = time.Minute // before a reload
	pathBytesMax      = 1024

	// The codes with which watch.many rejects a watch.
	watchInUse        = -41
	watchLagged       = -21
	watchNotPermitted = -67
)

// mirrorCopy is the subtree as a watch reports it. It serves reads only while the watch is registered
// and confirmed. clients/WRITING.md explains the protocol.
type mirrorCopy struct {
	link   *link
	number int64

	nodes                map[string]*mirrorEntry
	readable             map[string]bool // paths for which a server has returned no_node
	bytes, readableBytes int
	seesAll              bool // no permissions apply to this link

	position int64 // the copy has all events up to this zxid; 0 until it is complete
	armed    bool  // the server has confirmed the registration
	resumed  bool  // the user's permissions were not checked on this link yet

	armedZxid    int64         // of the snapshot's watch
	since        int64         // for the next confirmation; 0 for the first
	confirmedAt  time.Time     // when the last successful confirmation or lease request was sent
	validFor     time.Duration // the copy serves reads up to this age
	refreshAfter time.Duration // the age at which a read starts the next confirmation
	idle         bool          // the copy is confirmed, and no confirmation is in flight
	checking     bool
}

type mirrorEntry struct {
	data     []byte
	mzxid    int64
	children map[string]struct{}
	sorted   []string // nil until it is requested
	edits    int      // of sorted, since it was last requested
}

// setChild adds or removes a child.
func (e *mirrorEntry) setChild(name string, adds bool) {
	if e.children == nil {
		e.children = map[string]struct{}{}
	}
	if adds {
		e.children[name] = struct{}{}
	} else {
		delete(e.children, name)
	}
	at := sort.SearchStrings(e.sorted, name)
	exists := at < len(e.sorted) && e.sorted[at] == name
	if e.edits++; e.sorted == nil || e.edits > mirrorEditsMax {
		e.sorted = nil
	} else if adds && !exists {
		e.sorted = append(e.sorted, "")
		copy(e.sorted[at+1:], e.sorted[at:])
		e.sorted[at] = name
	} else if !adds && exists {
		e.sorted = append(e.sorted[:at], e.sorted[at+1:]...)
	}
}

func (e *mirrorEntry) names() []string {
	if e.sorted == nil {
		for name := range e.children {
			e.sorted = append(e.sorted, name)
		}
		sort.Strings(e.sorted)
	}
	e.edits = 0
	return e.sorted
}

// parent returns nil for the root, and if the user may not read the parent.
func (k *mirrorCopy) parent(path string) (parent *mirrorEntry, name string) {
	slash := strings.LastIndexByte(path, '/')
	switch {
	case slash < 0 || path == "/":
		return nil, ""
	case slash == 0:
		return k.nodes["/"], path[1:]
	}
	return k.nodes[path[:slash]], path[slash+1:]
}

func (k *mirrorCopy) put(path string, data []byte, mzxid int64) {
	e := k.nodes[path]
	if e == nil {
		e = &mirrorEntry{}
		k.nodes[path] = e
		k.bytes += mirrorNodeBytes + len(path)
		if parent, name := k.parent(path); parent != nil {
			parent.setChild(name, true)
		}
	}
	k.bytes += len(data) - len(e.data)
	if e.data, e.mzxid = nil, mzxid; data != nil {
		e.data = append([]byte{}, data...) // an application's watch may receive the same slice
	}
}

func (k *mirrorCopy) remove(path string) {
	if e := k.nodes[path]; e != nil {
		k.bytes -= mirrorNodeBytes + len(path) + len(e.data)
		delete(k.nodes, path)
		if parent, name := k.parent(path); parent != nil {
			parent.setChild(name, false)
		}
	}
}

// age uses both clocks, because the monotonic clock stops while the machine is suspended.
func (k *mirrorCopy) age(now time.Time) time.Duration {
	monotonic, wall := now.Sub(k.confirmedAt), now.Round(0).Sub(k.confirmedAt.Round(0))
	if wall > monotonic {
		return wall
	}
	return monotonic
}

func isWithin(path, top string) bool {
	return strings.HasPrefix(path, top) && (top == "/" || len(path) == len(top) || path[len(top)] == '/')
}

// isPlain is true only for valid paths: printable ASCII, and no name that is empty or starts with a
// dot.
func isPlain(path string) bool {
	return len(path) <= pathBytesMax && !strings.HasSuffix(path, "/") &&
		!strings.Contains(path, "//") && !strings.Contains(path, "/.") &&
		strings.IndexFunc(path, func(r rune) bool { return r < ' ' || r > '~' }) < 0
}

// find returns nil for a missing node. If local is false, only a server can answer.
func (m *Mirror) find(path string, lists bool) (entry *mirrorEntry, local bool) {
	now := time.Now()
	m.maintain(now)
	k := m.copy
	if k == nil || k.age(now) >= k.validFor || !isWithin(path, m.root) {
		return nil, false
	}
	if lists && !k.seesAll && (path == "/" || isWithin(path, "/tidelock")) {
		return nil, false // here, a server lists nodes that the user may not read
	}
	if entry = k.nodes[path]; entry != nil || k.readable[path] || k.seesAll && isPlain(path) {
		return entry, true
	}
	m.check(k, path)
	return nil, false
}

// maintain starts to load a copy, or to confirm it, if that is due.
func (m *Mirror) maintain(now time.Time) {
	l := m.client.link
	if k := m.copy; k != nil {
		if k.link.err == nil && k.idle && k.age(now) >= k.refreshAfter {
			m.confirm(k)
		}
	} else if l != nil && !now.Before(m.retryAt) {
		m.load(l)
	}
}

// load resumes a suspended copy if possible, and otherwise requests a snapshot.
func (m *Mirror) load(l *link) {
	delete(m.client.suspended, m)
	k, options := m.copy, Map{"recursive": true, "value": true}
	if k != nil && k.link.origin == l.origin {
		resumed := *k // the responses on the previous link refer to the original
		k, options["since"] = &resumed, k.position
		if k.since != 0 {
			k.armedZxid = k.since
		}
		k.since, k.resumed, k.armed, k.checking, k.readableBytes = 0, true, false, false, 0
	} else {
		k, options["snapshot"] = &mirrorCopy{nodes: map[string]*mirrorEntry{}}, true
	}
	l.lastWatch++
	k.link, k.number, k.readable = l, l.lastWatch, map[string]bool{}
	if l.mirrors == nil {
		l.mirrors = map[int64]*Mirror{}
	}
	m.copy, l.mirrors[k.number] = k, m
	m.send(k, newUpkeep("watch", m.root, k.number, options), func(result Map) {
		if k.armed = true; k.resumed {
			m.confirm(k)
		} else {
			k.armedZxid = asInt(result["zxid"])
		}
	})
}

// suspendMirrors keeps the copies that were once confirmed, but stops their reads.
func (l *link) suspendMirrors() {
	for _, m := range l.mirrors {
		k := m.copy
		if k.confirmedAt.IsZero() {
			m.discard("unreachable")
			continue
		}
		if k.armed && k.position < l.eventsZxid {
			k.position = l.eventsZxid
		}
		k.validFor, k.idle, m.stats.Problem = 0, false, "unreachable"
		m.client.suspended[m] = struct{}{}
	}
}

// reload replaces a copy that cannot be resumed.
func (m *Mirror) reload() {
	l := m.copy.link
	m.discard("unreachable")
	m.load(l)
}

// send sends a request that may register the copy's watch.
func (m *Mirror) send(k *mirrorCopy, r *request, succeeded func(Map)) {
	r.insistent = false
	r.then = func(r *request) {
		switch {
		case k != m.copy:
			k.unwatch() // an earlier unwatch may have overtaken this request
		case r.err == errLinkLost: // the copy is suspended
		case k.resumed && Name(r.err) == "lagged":
			m.reload()
		case r.err != nil:
			m.discard(Name(r.err))
		default:
			succeeded(r.result)
		}
	}
	k.link.send(r)
}

func (k *mirrorCopy) unwatch() {
	if k.link.err == nil {
		k.link.send(newUpkeep("unwatch", k.number))
	}
}

func (m *Mirror) discard(problem string) {
	if k := m.copy; k != nil {
		delete(k.link.mirrors, k.number)
		k.unwatch()
	}
	m.copy, m.stats.Problem = nil, problem
	delete(m.client.suspended, m)
	if problem != "unreachable" && problem != "closed" { // reconnection has its own pauses
		cause := newError(problem, "the mirror has discarded its copy")
		m.retryAt = time.Now().Add(m.loop.failed("watch", cause, mirrorPauseMax))
	}
}

func (m *Mirror) confirm(k *mirrorCopy) {
	sent := time.Now()
	k.idle = false
	if m.options.Linearizable && !k.resumed {
		m.requestLease(k, sent)
		return
	}
	m.send(k, newUpkeep("watch.many", []any{[]any{k.number, m.root}}, Map{"since": k.since}), func(result Map) {
		switch code := asInt(at(asList(at(asList(result["refused"]), 0)), 1)); {
		case code == watchInUse && k.resumed && k.seesAll != (k.since == 0):
			m.reload()
		case code == watchInUse && m.options.Linearizable:
			k.since, k.resumed = asInt(result["zxid"]), false
			m.confirm(k)
		case code == watchInUse:
			k.resumed = false
			k.seesAll = k.seesAll || k.since == 0
			k.since = asInt(result["zxid"])
			m.renew(k, sent, m.options.MaxStaleness)
		case code == watchLagged && k.since == 0 && k.armedZxid != 0:
			k.since = k.armedZxid // the user has permissions, which were set at some time
			m.confirm(k)
		case code == watchNotPermitted:
			m.discard("not_permitted")
		case k.resumed:
			m.reload()
		default:
			m.discard("lagged")
		}
	})
}

func (m *Mirror) renew(k *mirrorCopy, sent time.Time, validFor time.Duration) {
	k.confirmedAt, k.validFor, k.refreshAfter, k.idle = sent, validFor, validFor/3, true
	m.loop.pause, m.stats.Problem = 0, ""
	m.loop.change(loopActive)
}

// check finds out whether a missing path is valid and readable, for later reads.
func (m *Mirror) check(k *mirrorCopy, path string) {
	if k.checking || len(path) > pathBytesMax {
		return
	}
	k.checking = true
	r := newUpkeep("stat", []byte(path)) // as bytes, because it may not be valid text
	r.insistent = false
	r.then = func(r *request) {
		if k.checking = false; k == m.copy && r.err != nil && Name(r.err) == "no_node" {
			k.readable[path] = true
			k.readableBytes += mirrorNodeBytes + len(path)
			m.enforceLimit(k)
		}
	}
	k.link.send(r)
}

func (m *Mirror) enforceLimit(k *mirrorCopy) {
	if k.bytes+k.readableBytes > m.options.MaxBytes || len(k.readable) > mirrorReadableMax {
		k.readable, k.readableBytes = map[string]bool{}, 0
	}
	if k.bytes > m.options.MaxBytes {
		m.discard("too_large")
	}
}

func (l *link) discardMirrors(problem string) {
	for _, m := range l.mirrors {
		m.discard(problem)
	}
}

// dispatchToMirrors runs under the client's mutex, so a read sees only whole transactions.
func (l *link) dispatchToMirrors(notification string, params []any) {
	switch notification {
	case "nodes":
		if m := l.mirrors[asInt(at(params, 1))]; m != nil {
			m.receivePage(asInt(at(params, 0)), asList(at(params, 2)), at(params, 3) == true)
		}
	case "events":
		for _, event := range asList(at(params, 1)) {
			l.applyToMirrors(asInt(at(params, 0)), asList(event))
		}
	case "lagged":
		for _, number := range asList(at(params, 1)) {
			if m := l.mirrors[asInt(number)]; m != nil {
				m.discard("lagged")
			}
		}
	}
}

func (m *Mirror) receivePage(zxid int64, nodes []any, more bool) {
	k := m.copy
	for _, node := range nodes {
		fields := asList(node)
		k.put(asString(at(fields, 0)), asBytes(at(fields, 2)), asInt(at(fields, 1)))
	}
	if m.enforceLimit(k); !more && k == m.copy {
		k.position = zxid
		m.confirm(k)
	}
}

func (l *link) applyToMirrors(zxid int64, event []any) {
	numbers := asList(at(event, 0))
	if numbers == nil {
		numbers = []any{at(event, 0)}
	}
	for _, number := range numbers {
		m := l.mirrors[asInt(number)]
		if m == nil {
			continue
		}
		if m.copy.position != 0 && m.copy.position < zxid {
			m.copy.position = zxid
		}
		switch path := asString(at(event, 2)); asString(at(event, 1)) {
		case EventCreated, EventChanged:
			m.copy.put(path, asBytes(at(event, 3)), zxid)
			m.enforceLimit(m.copy)
		case EventDeleted:
			m.copy.remove(path)
		}
	}
}
