package tidelock

import (
	"context"
	"strings"
	"time"
)

const defaultMirrorBytes = 64 << 20

// MirrorOptions configure a [Mirror]. Set either MaxStaleness or Linearizable.
type MirrorOptions struct {
	// With MaxStaleness, a read includes every write that was acknowledged at least this long before
	// the read started.
	MaxStaleness time.Duration

	// With Linearizable, a read includes every acknowledged write. Such reads come from memory only
	// after an administrator has run "tidelock mirror enable" for the subtree.
	Linearizable bool

	// MaxBytes limits the mirror's memory. A larger subtree is read from a server. The default is
	// 64 MiB.
	MaxBytes int
}

// MirrorNode is the result of [Mirror.Get].
type MirrorNode struct {
	Data  []byte
	Mzxid int64 // the transaction that last set Data
}

// MirrorStats describe how a [Mirror] has served its reads.
type MirrorStats struct {
	LocalReads, ServerReads int64
	Bytes                   int
	Problem                 string // the name of the error that discarded the copy, until a new copy works
}

// Mirror reads a subtree from memory, or from a server if memory could be too stale. It includes
// whole transactions and the client's own writes. It is safe for concurrent use.
type Mirror struct {
	client  *Client
	root    string
	options MirrorOptions

	// The client's mutex protects these fields.
	copy    *mirrorCopy // nil if there is none
	retryAt time.Time
	loop    *loop
	stats   MirrorStats
	closed  bool
}

// hasValidNames checks a path that starts with a slash.
func hasValidNames(path string) bool {
	for _, name := range strings.Split(path[1:], "/") {
		if name == "" || name == "." || name == ".." {
			return path == "/"
		}
	}
	return strings.IndexFunc(path, func(c rune) bool { return c < ' ' || c == 0x7f }) < 0
}

// Mirror starts to load a subtree, which need not exist. Call [Mirror.Close] when the mirror is no
// longer needed.
func (c *Client) Mirror(path string, options MirrorOptions) (*Mirror, error) {
	if options.Linearizable == (options.MaxStaleness != 0) {
		return nil, newError("bad_option", "a mirror needs either MaxStaleness or Linearizable, but not both")
	}
	if !options.Linearizable && options.MaxStaleness < time.Millisecond || options.MaxBytes < 0 {
		return nil, newError("bad_option", "MaxStaleness must be at least 1 ms, and MaxBytes must not be negative")
	}
	path = c.FullPath(path)
	if err := checkPath(path); err != nil {
		return nil, err
	}
	if _, err := newRequest("watch", []any{path}, nil); err != nil {
		return nil, err
	}
	if options.MaxBytes == 0 {
		options.MaxBytes = defaultMirrorBytes
	}
	m := &Mirror{client: c, root: path, options: options, loop: c.startLoop("mirror", path)}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed != nil {
		return nil, c.closed
	}
	m.maintain(time.Now())
	return m, nil
}

// Get returns a node, or fails with [ErrNoNode].
func (m *Mirror) Get(ctx context.Context, path string) (MirrorNode, error) {
	var node MirrorNode
	local, err := m.read(path, false, func(e *mirrorEntry) {
		if node.Mzxid = e.mzxid; e.data != nil {
			node.Data = append([]byte{}, e.data...)
		}
	})
	if local {
		return node, err
	}
	remote, err := m.client.Get(ctx, path)
	return MirrorNode{remote.Data, asInt(remote.Stat["mzxid"])}, err
}

// Exists reports whether a node exists.
func (m *Mirror) Exists(ctx context.Context, path string) (bool, error) {
	local, err := m.read(path, false, func(*mirrorEntry) {})
	if !local {
		_, err = m.client.Read(ctx, "stat", path)
	}
	if err != nil && Name(err) == "no_node" {
		return false, nil
	}
	return err == nil, err
}

// Children returns the names of a node's children in byte order.
func (m *Mirror) Children(ctx context.Context, path string) ([]string, error) {
	var names []string
	local, err := m.read(path, true, func(e *mirrorEntry) { names = append(names, e.names()...) })
	if local {
		return names, err
	}
	return m.client.Children(ctx, path)
}

// Stats returns the mirror's counters.
func (m *Mirror) Stats() MirrorStats {
	m.client.mu.Lock()
	defer m.client.mu.Unlock()
	stats := m.stats
	if m.copy != nil {
		stats.Bytes = m.copy.bytes + m.copy.readableBytes
	}
	return stats
}

// Close frees the mirror's memory. Later reads fail with [ErrClosed].
func (m *Mirror) Close() {
	m.client.mu.Lock()
	defer m.client.mu.Unlock()
	m.closed = true
	m.discard("closed")
	delete(m.client.loops, m.loop)
}

// read passes the node to use. If local is false, only a server can answer.
func (m *Mirror) read(path string, lists bool, use func(*mirrorEntry)) (local bool, err error) {
	m.client.mu.Lock()
	defer m.client.mu.Unlock()
	if m.closed || m.client.closed != nil {
		return true, newError("closed", "the mirror or its client was closed")
	}
	entry, local := m.find(m.client.FullPath(path), lists)
	if !local {
		m.stats.ServerReads++
		return false, nil
	}
	m.stats.LocalReads++
	if entry == nil {
		return true, &Error{Name: "no_node", Message: "no_node: " + path}
	}
	use(entry)
	return true, nil
}

func checkPath(path string) error {
	if !strings.HasPrefix(path, "/") || len(path) > pathBytesMax {
		return newError("bad_path", "the path must start with a slash and have at most %d bytes", pathBytesMax)
	}
	if !hasValidNames(path) {
		return newError("bad_path", `the path must not contain control characters, empty components, or the components "." and ".."`)
	}
	return nil
}
