package tidelock

import "context"

// statFields are the members of a stat, in the order in which servers send them.
var statFields = [...]string{
	"czxid", "mzxid", "pzxid", "ctime", "mtime", "version", "cversion", "aversion",
	"ephemeralOwner", "dataLength", "numChildren", "ttl", "container",
}

const (
	statToken   = 0
	statVersion = 5
)

// nodeFields is the result of a get or a set, without the maps that the general decoder would allocate.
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
	target  string
	watch   *stopwatch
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
	g, err := c.newGet(ctx, path)
	if err != nil {
		return nodeFields{}, nil, err
	}
	c.mu.Lock()
	err = c.submitGet(g)
	c.mu.Unlock()
	if err != nil {
		g.watch.stop(err)
		return nodeFields{}, nil, err
	}
	return c.awaitGet(ctx, g)
}

func (c *Client) newGet(ctx context.Context, path string) (*getRequest, error) {
	g, _ := c.spareGets.Get().(*getRequest)
	if g == nil {
		g = &getRequest{request: request{done: make(chan struct{}, 1)}, encoder: newEncoder(requestBytesMax)}
	}
	path = c.FullPath(path)
	g.target, g.watch = path, c.measure(ctx, MeasuredRequest, "get", path)
	g.encoder.buffer.Reset()
	if err := g.encoder.reserve(len(path)); err != nil {
		return nil, err
	}
	return g, g.encoder.EncodeString(path)
}

// submitGet resets the request only now, with the mutex held, because the reader may not have
// returned from finishing its previous use before.
func (c *Client) submitGet(g *getRequest) error {
	g.request = request{method: "get", path: g.target, args: g.encoder.buffer.Bytes(), argCount: 1, done: g.done, fields: &g.fields}
	return g.explain(c.submit(&g.request))
}

func (c *Client) awaitGet(ctx context.Context, g *getRequest) (nodeFields, Map, error) {
	result, err := c.await(ctx, &g.request)
	if g.watch.stop(err); err != nil {
		return nodeFields{}, nil, err // a link or a timer may still refer to the request
	}
	fields := g.fields
	g.fields.data, g.watch = nil, nil
	select {
	case <-g.done: // await returned the result together with a cancellation
	default:
	}
	c.spareGets.Put(g)
	return fields, result, nil
}
