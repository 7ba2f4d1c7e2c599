package tidelock

import (
	"context"
	"strings"
)

// Call runs a recipe function, such as "limiter.take", as one transaction and returns its result.
// The function may wait until ctx is done or a [Wait] limit has passed.
func (c *Client) Call(ctx context.Context, function string, args any, with ...Option) (any, error) {
	result, err := c.Write(ctx, "call", []any{function, args}, with...)
	return result["value"], err
}

// Query runs a recipe function that neither writes nor waits. It needs no session.
func (c *Client) Query(ctx context.Context, function string, args any) (any, error) {
	result, err := c.Read(ctx, "query", function, args)
	return result["value"], err
}

// newCall prepares a call to a built-in recipe. Options such as Delay become arguments.
func newCall(function string, args Map, with []Option) (*request, error) {
	options := applyOptions(with)
	for name, value := range asMap(options[argumentsKey]) {
		args[name] = value
	}
	delete(options, argumentsKey)
	return newWrite("call", []any{function, args}, options)
}

func (c *Client) call(ctx context.Context, function string, args Map, with []Option) (Map, error) {
	r, err := newCall(function, args, with)
	if err != nil {
		return nil, err
	}
	result, err := c.do(ctx, r)
	return asMap(result["value"]), err
}

// querier runs read-only functions of the built-in recipes.
type querier struct {
	client  *Client
	patient bool // waits through an outage of any length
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
	r, err := newRequest(method, []any{function, args}, nil)
	if err != nil {
		return nil, err
	}
	r.patient = q.patient
	result, err := q.client.do(ctx, r)
	recipe, _, _ := strings.Cut(function, ".")
	return asMap(result["value"]), explainDenial(err, function, recipe, asString(args["path"]))
}

func (c *Client) query(ctx context.Context, function string, args Map) (Map, error) {
	return querier{client: c}.query(ctx, function, args)
}

// follow calls refresh at the start, and again whenever the watched nodes may have changed.
func (c *Client) follow(ctx context.Context, path string, recursive bool, refresh func(querier) error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	w := c.startWatch(&Watch{path: path, recursive: recursive, signalOnly: true})
	defer w.Close()
	for {
		if _, err := w.Next(ctx); err != nil {
			return err
		}
		if err := refresh(querier{client: c, patient: true}); err != nil {
			return err
		}
	}
}
