package tidelock

import "context"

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
	fields, err := c.get(ctx, path)
	if err != nil {
		return Node{}, err
	}
	return Node{fields.data, fields.stat[statVersion], fields.stat[statToken], fields.stat.toMap()}, nil
}

// GetData returns only the data and the version of a node. It is faster than [Client.Get], which
// builds the map [Node.Stat].
func (c *Client) GetData(ctx context.Context, path string) (data []byte, version int64, err error) {
	fields, err := c.get(ctx, path)
	return fields.data, fields.stat[statVersion], err
}

func (c *Client) get(ctx context.Context, path string) (nodeFields, error) {
	if err := ctx.Err(); err != nil {
		return nodeFields{}, err
	}
	g, err := c.newGet(ctx, path)
	if err != nil {
		return nodeFields{}, err
	}
	c.mu.Lock()
	err = c.submitGet(g)
	c.mu.Unlock()
	if err != nil {
		g.watch.stop(err)
		return nodeFields{}, err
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

func (c *Client) awaitGet(ctx context.Context, g *getRequest) (nodeFields, error) {
	_, err := c.await(ctx, &g.request)
	if g.watch.stop(err); err != nil {
		return nodeFields{}, err // a link or a timer may still refer to the request
	}
	fields := g.fields
	g.fields.data, g.watch = nil, nil
	select {
	case <-g.done: // await returned the result together with a cancellation
	default:
	}
	c.spareGets.Put(g)
	return fields, nil
}
