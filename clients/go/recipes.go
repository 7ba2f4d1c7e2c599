package tidelock

import (
	"context"
	"strings"
)

// Call runs a recipe function, such as "limiter.take", as one transaction and returns its result.
// The function may wait until ctx is done or a [Wait] limit has passed. Use [Client.Acquire] for a
// function that gives a grant.
func (c *Client) Call(ctx context.Context, function string, args any, with ...Option) (any, error) {
	result, err := c.Write(ctx, "call", []any{function, args}, with...)
	return result["value"], err
}

// Query runs a recipe function that neither writes nor waits. It needs no session.
func (c *Client) Query(ctx context.Context, function string, args any) (any, error) {
	result, err := c.Read(ctx, "query", function, args)
	return result["value"], err
}

// newCall prepares a call. Options such as Delay become arguments.
func newCall(function string, args, options Map) (*request, error) {
	for name, value := range asMap(options[argumentsKey]) {
		args[name] = value
	}
	delete(options, argumentsKey)
	return newWrite("call", []any{function, args}, options)
}

func (c *Client) call(ctx context.Context, function string, args Map, with []Option) (Map, error) {
	r, err := newCall(function, args, c.guardedOptions(ctx, with, guards))
	if err != nil {
		return nil, err
	}
	result, err := c.do(ctx, r)
	return asMap(result["value"]), err
}

// querier runs read-only functions of the built-in recipes.
type querier struct {
	client *Client
	loop   *loop // set for a follower, whose queries outlast any outage
}

func (q querier) query(ctx context.Context, function string, args Map) (Map, error) {
	value, err := q.send(ctx, "query", function, args)
	if Name(err) == "read_only" {
		// The recipe has to record a plain write of its node first. Repeating that call is harmless,
		// so it needs no session.
		return q.send(ctx, "call", function, args)
	}
	return value, err
}

func (q querier) send(ctx context.Context, method, function string, args Map) (Map, error) {
	result, err := q.sendOnce(ctx, method, function, args)
	for q.loop != nil && isTransient(err) {
		if err = q.loop.backOff(ctx, function, err); err == nil {
			result, err = q.sendOnce(ctx, method, function, args)
		}
	}
	if q.loop != nil && err == nil {
		q.loop.enter(loopActive)
	}
	return asMap(result["value"]), explainRecipeDenial(err, function, asString(args["path"]))
}

func explainRecipeDenial(err error, function, path string) error {
	recipe, _, _ := strings.Cut(function, ".")
	return explainDenial(err, function, recipe, path)
}

func (q querier) sendOnce(ctx context.Context, method, function string, args Map) (Map, error) {
	r, err := newRequest(method, []any{function, args}, nil)
	if err != nil {
		return nil, err
	}
	r.patient = q.loop != nil
	return q.client.do(ctx, r)
}

func (c *Client) query(ctx context.Context, function string, args Map) (Map, error) {
	return querier{client: c}.query(ctx, function, args)
}

// follow calls refresh at the start, and again whenever the nodes at path+child may have changed.
func (c *Client) follow(ctx context.Context, path, child string, recursive bool, refresh func(querier) error) error {
	l := c.startLoop("follower", path)
	defer l.end()
	watch := func() *Watch { return c.startWatch(&Watch{path: path + child, recursive: recursive, signalOnly: true}) }
	w := watch()
	defer func() { w.Close() }()
	for ctx.Err() == nil {
		_, err := w.Next(ctx)
		if err == nil {
			l.enter(loopActive)
			err = refresh(querier{c, l})
		} else if isTransient(err) {
			err = l.backOff(ctx, "watch", err)
			w = watch()
		}
		if err != nil {
			return err
		}
	}
	return ctx.Err()
}
