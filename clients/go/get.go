package tidelock

import (
	"context"
	"encoding/binary"

	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

// statFields are the members of a stat, in the order in which servers send them.
var statFields = [...]string{
	"czxid", "mzxid", "pzxid", "ctime", "mtime", "version", "cversion", "aversion",
	"ephemeralOwner", "dataLength", "numChildren", "ttl", "container",
}

const (
	statToken   = 0
	statVersion = 5
)

// nodeFields is the result of a get, without the maps that the general decoder would allocate.
type nodeFields struct {
	data []byte
	stat [len(statFields)]int64
}

func (f *nodeFields) node() Node {
	stat := make(Map, len(statFields))
	for i, name := range statFields {
		stat[name] = f.stat[i]
	}
	return Node{f.data, f.stat[statVersion], f.stat[statToken], stat}
}

// getRequest is reused after a success, because get is the only method that is limited by the
// client's processor time rather than by the servers' disks.
type getRequest struct {
	request
	fields  nodeFields
	encoder *encoder
}

// Get returns a node. It fails with [ErrNoNode] if the node does not exist.
func (c *Client) Get(ctx context.Context, path string) (Node, error) {
	fields, result, err := c.get(ctx, path)
	if err != nil {
		return Node{}, err
	}
	if result != nil {
		return nodeOf(result), nil
	}
	return fields.node(), nil
}

// GetData returns only the data and the version of a node. It is faster than [Client.Get], which
// builds the map [Node.Stat].
func (c *Client) GetData(ctx context.Context, path string) (data []byte, version int64, err error) {
	fields, result, err := c.get(ctx, path)
	if result != nil {
		node := nodeOf(result)
		return node.Data, node.Version, err
	}
	return fields.data, fields.stat[statVersion], err
}

func nodeOf(result Map) Node {
	stat := asMap(result["stat"])
	return Node{asBytes(result["data"]), asInt(stat["version"]), asInt(stat["czxid"]), stat}
}

// get returns a Map instead of the fields if the general decoder has read the response.
func (c *Client) get(ctx context.Context, path string) (nodeFields, Map, error) {
	if err := ctx.Err(); err != nil {
		return nodeFields{}, nil, err
	}
	g, err := c.newGet(path)
	if err != nil {
		return nodeFields{}, nil, err
	}
	c.mu.Lock()
	err = c.submitGet(g)
	c.mu.Unlock()
	if err != nil {
		return nodeFields{}, nil, err
	}
	return c.awaitGet(ctx, g)
}

func (c *Client) newGet(path string) (*getRequest, error) {
	g, _ := c.spareGets.Get().(*getRequest)
	if g == nil {
		g = &getRequest{request: request{done: make(chan struct{}, 1)}, encoder: newEncoder(requestBytesMax)}
	}
	g.encoder.buffer.Reset()
	if err := g.encoder.reserve(len(path)); err != nil {
		return nil, err
	}
	return g, g.encoder.EncodeString(path)
}

// submitGet resets the request only now, with the mutex held, because the reader may not have
// returned from finishing its previous use before.
func (c *Client) submitGet(g *getRequest) error {
	g.request = request{method: "get", args: g.encoder.buffer.Bytes(), argCount: 1, done: g.done, fields: &g.fields}
	return c.submit(&g.request)
}

func (c *Client) awaitGet(ctx context.Context, g *getRequest) (nodeFields, Map, error) {
	result, err := c.await(ctx, &g.request)
	if err != nil {
		return nodeFields{}, nil, err // a link or a timer may still refer to the request
	}
	fields := g.fields
	g.fields.data = nil
	select {
	case <-g.done: // await returned the result together with a cancellation
	default:
	}
	c.spareGets.Put(g)
	return fields, result, nil
}

// finishGets handles the responses to get at the start of the input buffer. It stops at a message
// that is incomplete or has any other form, and leaves that message to the general decoder.
func (c *Client) finishGets(l *link) {
	input, _ := l.input.Peek(l.input.Buffered())
	for l.err == nil {
		m := matcher{rest: input}
		m.literal("\x94\x01")
		id := uint32(m.integer())
		r := l.pending[id]
		if m.failed || r == nil || r.fields == nil || r.finished || !m.node(r.fields) {
			break
		}
		delete(l.pending, id)
		c.handleResponse(l, r, nil, nil, len(input)-len(m.rest))
		input = m.rest
	}
	l.input.Discard(l.input.Buffered() - len(input))
}

// matcher compares input with an expected encoding. After a mismatch, it consumes nothing more.
type matcher struct {
	rest   []byte
	failed bool
}

// node matches the error and the result of a successful get.
func (m *matcher) node(fields *nodeFields) bool {
	m.literal("\xc0\x83\xa4data")
	data := m.binary()
	m.literal("\xa4stat\x8d")
	for i, name := range statFields {
		key := m.take(1 + len(name))
		if key == nil || key[0] != msgpcode.FixedStrLow|byte(len(name)) || string(key[1:]) != name {
			return false
		}
		fields.stat[i] = m.integer()
	}
	m.literal("\xa4zxid")
	m.integer()
	if !m.failed {
		fields.data = make([]byte, len(data))
		copy(fields.data, data)
	}
	return !m.failed
}

func (m *matcher) fail() { m.rest, m.failed = nil, true }

func (m *matcher) take(size int) []byte {
	if size > len(m.rest) {
		m.fail()
		return nil
	}
	taken := m.rest[:size]
	m.rest = m.rest[size:]
	return taken
}

func (m *matcher) literal(expected string) {
	if string(m.take(len(expected))) != expected {
		m.fail()
	}
}

// integer matches an unsigned integer.
func (m *matcher) integer() (value int64) {
	in, size := m.rest, 0
	switch {
	case len(in) >= 1 && in[0] <= msgpcode.PosFixedNumHigh:
		value, size = int64(in[0]), 1
	case len(in) >= 2 && in[0] == msgpcode.Uint8:
		value, size = int64(in[1]), 2
	case len(in) >= 3 && in[0] == msgpcode.Uint16:
		value, size = int64(binary.BigEndian.Uint16(in[1:])), 3
	case len(in) >= 5 && in[0] == msgpcode.Uint32:
		value, size = int64(binary.BigEndian.Uint32(in[1:])), 5
	case len(in) >= 9 && in[0] == msgpcode.Uint64:
		value, size = int64(binary.BigEndian.Uint64(in[1:])), 9
	default:
		m.fail()
		return 0
	}
	m.rest = in[size:]
	return value
}

// binary matches up to 64 KiB. The input buffer cannot hold a longer value.
func (m *matcher) binary() []byte {
	switch in := m.rest; {
	case len(in) >= 2 && in[0] == msgpcode.Bin8:
		m.rest = in[2:]
		return m.take(int(in[1]))
	case len(in) >= 3 && in[0] == msgpcode.Bin16:
		m.rest = in[3:]
		return m.take(int(binary.BigEndian.Uint16(in[1:])))
	}
	m.fail()
	return nil
}
