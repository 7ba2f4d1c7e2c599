package tidelock

import "context"

// getManyWindow limits the requests that one GetMany has in flight, so that a long list does not
// delay the client's other requests.
const getManyWindow = 256

// Entry is the result of [Client.GetMany] for one path.
type Entry struct {
	Exists  bool // the other fields are zero if the node does not exist
	Data    []byte
	Version int64 // the number of changes to Data
	Token   int64 // the zxid of the transaction that created the node
}

// GetMany reads several nodes with pipelined requests, and returns one entry for each path. Each
// read is linearizable, but together they are not an atomic snapshot. A missing node is not an
// error; any other failure ends the call.
func (c *Client) GetMany(ctx context.Context, paths []string) ([]Entry, error) {
	entries := make([]Entry, len(paths))
	for start := 0; start < len(paths); start += getManyWindow {
		end := start + getManyWindow
		if end > len(paths) {
			end = len(paths)
		}
		gets, err := c.startGets(ctx, paths[start:end])
		for i := 0; err == nil && i < len(gets); i++ {
			if entries[start+i], err = c.awaitEntry(ctx, gets[i]); err != nil {
				c.withdrawGets(gets[i+1:], err)
			}
		}
		if err != nil {
			return nil, err
		}
	}
	return entries, nil
}

func (c *Client) startGets(ctx context.Context, paths []string) ([]*getRequest, error) {
	gets, err := make([]*getRequest, len(paths)), ctx.Err()
	for i := 0; err == nil && i < len(gets); i++ {
		gets[i], err = c.newGet(ctx, paths[i])
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := 0; err == nil && i < len(gets); i++ {
		err = c.submitGet(gets[i]) // only a closed client fails, and then at the first request
	}
	return gets, err
}

func (c *Client) awaitEntry(ctx context.Context, g *getRequest) (Entry, error) {
	fields, err := c.awaitGet(ctx, g)
	if err != nil && Name(err) == "no_node" {
		return Entry{}, nil
	}
	return Entry{true, fields.data, fields.stat[statVersion], fields.stat[statToken]}, err
}

func (c *Client) withdrawGets(gets []*getRequest, cause error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, g := range gets {
		if !g.delivered {
			c.withdraw(&g.request, cause)
		}
	}
}
