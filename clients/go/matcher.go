package tidelock

import (
	"encoding/binary"

	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

// finishMatched handles the responses to get and set at the start of the input buffer. It stops at
// a message that is incomplete or has any other form, and leaves that message to the general decoder.
func (c *Client) finishMatched(l *link) {
	input, _ := l.input.Peek(l.input.Buffered())
	for l.err == nil {
		m := matcher{rest: input}
		m.literal("\x94\x01")
		id := uint32(m.integer())
		r := l.pending[id]
		if m.failed || r == nil || r.fields == nil || r.finished || !m.result(r) {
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

// result matches the error and the result of a successful request that has fields.
func (m *matcher) result(r *request) bool {
	if r.isWrite {
		return m.set(r.fields)
	}
	return m.node(r.fields)
}

func (m *matcher) node(fields *nodeFields) bool {
	m.literal("\xc0\x83\xa4data")
	data := m.binary()
	m.stat(fields)
	m.literal("\xa4zxid")
	m.integer()
	if !m.failed {
		fields.data = make([]byte, len(data))
		copy(fields.data, data)
	}
	return !m.failed
}

func (m *matcher) set(fields *nodeFields) bool {
	m.literal("\xc0\x82\xa4zxid")
	m.integer()
	m.stat(fields)
	return !m.failed
}

func (m *matcher) stat(fields *nodeFields) {
	m.literal("\xa4stat\x8d")
	for i, name := range statFields {
		key := m.take(1 + len(name))
		if key == nil || key[0] != msgpcode.FixedStrLow|byte(len(name)) || string(key[1:]) != name {
			m.fail()
			return
		}
		fields.stat[i] = m.integer()
	}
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
