package tidelock

import "context"

// Node is the content and the metadata of a node.
type Node struct {
	Data    []byte
	Version int64 // the number of changes to Data
	Token   int64 // the zxid of the transaction that created the node
	Stat    Map   // all metadata, under the protocol's names
}

// Create creates a node and returns its path. data is a string, a []byte or nil.
func (c *Client) Create(ctx context.Context, path string, data any, with ...Option) (string, error) {
	result, err := c.Write(ctx, "create", []any{path, data}, with...)
	return asString(result["path"]), err
}

// Set replaces a node's data and returns its new version. data is a string, a []byte or nil.
func (c *Client) Set(ctx context.Context, path string, data any, with ...Option) (int64, error) {
	r, err := newWrite("set", []any{c.FullPath(path), data}, c.guardedOptions(ctx, with, guards))
	if err != nil {
		return 0, err
	}
	r.fields = new(nodeFields)
	if _, err := c.do(ctx, r); err != nil {
		return 0, err
	}
	return r.fields.stat[statVersion], nil
}

// Put creates a node with its parents, or replaces its data, and returns the new version. With
// [TTL], an existing node must have that TTL.
func (c *Client) Put(ctx context.Context, path string, data any, with ...Option) (int64, error) {
	result, err := c.Write(ctx, "put", []any{path, data}, with...)
	stat, _ := result["stat"].(Map)
	version, _ := stat["version"].(int64)
	return version, err
}

// Delete deletes a node that has no children.
func (c *Client) Delete(ctx context.Context, path string, with ...Option) error {
	_, err := c.Write(ctx, "delete", []any{path}, with...)
	return err
}

// Read sends any protocol method that changes nothing, such as "stat" or "tree". The last argument
// may be a [Map] of options. Read needs no session. Like every read, it fails with [ErrUnreachable]
// if no server can be reached for a whole session timeout.
func (c *Client) Read(ctx context.Context, method string, args ...any) (Map, error) {
	if err := c.checkRecipePaths(method, args); err != nil {
		return nil, err
	}
	result, err := c.sendRead(ctx, method, c.fullArgs(method, args, nil)...)
	return c.localResult(method, result), err
}

func (c *Client) sendRead(ctx context.Context, method string, args ...any) (Map, error) {
	r, err := newRequest(method, args, nil)
	if err != nil {
		return nil, err
	}
	return c.do(ctx, r)
}

// Write sends any protocol method that takes a session, such as "multi" or "delete_tree".
func (c *Client) Write(ctx context.Context, method string, args []any, with ...Option) (Map, error) {
	if err := c.checkRecipePaths(method, args); err != nil {
		return nil, err
	}
	if method == "multi" {
		if grants, given := applyOptions(with)[releasingKey].([]*Grant); given {
			return c.commitAndRelease(ctx, grants, args, with)
		}
	}
	how := guards
	if method == "call" {
		how |= waits
	}
	options := c.guardedOptions(ctx, with, how)
	if (method == "user.add" || method == "user.remove") && applyOptions(with)["guard"] == nil {
		delete(options, "guard") // the protocol has no guards for them
	}
	result, err := c.sendWrite(ctx, method, c.fullArgs(method, args, options), options)
	return c.localResult(method, result), err
}

func (c *Client) sendWrite(ctx context.Context, method string, args []any, options Map) (Map, error) {
	r, err := newWrite(method, args, options)
	if err != nil {
		return nil, err
	}
	return c.do(ctx, r)
}
