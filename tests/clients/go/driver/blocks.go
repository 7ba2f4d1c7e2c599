package main

import (
	"context"
	"strconv"
	"sync"

	tidelock "tidelock.invalid/tidelock.git/clients/go"
)

var (
	errThrown = &tidelock.Error{Name: "thrown", Message: "the body failed"}
	tells     sync.Map // the channel of each body, by ID
	bodies    sync.Map // the context of each body, by ID
)

func tellsOf(id any) chan string {
	found, _ := tells.LoadOrStore(id, make(chan string, 64))
	return found.(chan string)
}

func emitEvent(event ...any) { respond(0, event, nil) }

func forget(table *sync.Map) {
	table.Range(func(key, _ any) bool {
		table.Delete(key)
		return true
	})
}

// body is the task of a block or a leader loop. It is slow to stop: only a tell ends it.
func body(ctx context.Context, c *tidelock.Client, id any, grant *tidelock.Grant) error {
	told := tellsOf(id)
	bodies.Store(id, ctx)
	emitEvent("entered", id, grant.Token)
	defer emitEvent("left", id)
	for signal := ctx.Done(); ; {
		select {
		case <-signal:
			signal = nil
			emitEvent("interrupted", id)
		case what := <-told:
			switch what {
			case "return", "undecided":
				return nil
			case "throw":
				return errThrown
			}
			c.Close()
			emitEvent("closed", id)
		}
	}
}

func blockCommand(ctx context.Context, c *tidelock.Client, name string, id any, argument string) error {
	switch name {
	case "tell":
		tellsOf(id) <- argument
		return nil
	case "loop":
		return c.WhileLeading(ctx, argument, "", func(ctx context.Context, term *tidelock.Grant) error {
			grants.Store(argument, held{Grant: term})
			return body(ctx, c, id, term)
		})
	}
	grant := grantAt(argument)
	do := grant.Do
	if grant.claim != nil {
		do = grant.claim.Do
	}
	return do(ctx, func(ctx context.Context, g *tidelock.Grant) error { return body(ctx, c, id, g) })
}

// valuesOf has the cancellation of a command and the values of a body's context.
type valuesOf struct {
	context.Context
	body context.Context
}

func (v valuesOf) Value(key any) any { return v.body.Value(key) }

func inside(ctx context.Context, id any, name string, args []any) (any, error) {
	body, _ := bodies.Load(id)
	return execute(valuesOf{ctx, body.(context.Context)}, name, args)
}

func work(ctx context.Context, queue *tidelock.Queue, options tidelock.Map) error {
	with := []tidelock.Option{tidelock.Concurrency(int(options["concurrency"].(int64)))}
	if options["lease_ms"] != nil {
		with = append(with, tidelock.Lease(duration(options["lease_ms"])))
	}
	if options["retry_delay_ms"] != nil {
		with = append(with, tidelock.RetryDelay(duration(options["retry_delay_ms"])))
	}
	if options["timeout_ms"] != nil {
		with = append(with, tidelock.Timeout(duration(options["timeout_ms"])))
	}
	if attempts, given := options["max_attempts"].(int64); given {
		with = append(with, tidelock.MaxAttempts(int(attempts)))
	}
	c := current.Load()
	return queue.Work(ctx, func(ctx context.Context, claim *tidelock.Claim) error {
		id, _ := strconv.ParseInt(string(claim.Value), 10, 64)
		return body(ctx, c, id, claim.Grant)
	}, with...)
}

func partitions(ctx context.Context, c *tidelock.Client, path string, options tidelock.Map) error {
	return c.RunPartitions(ctx, path, int(options["count"].(int64)), func(ctx context.Context, p *tidelock.Partition) error {
		grants.Store("partition-"+strconv.Itoa(p.Number), held{Grant: p.Grant})
		return body(ctx, c, int64(p.Number), p.Grant)
	})
}
