package main

import (
	"context"
	"os"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	tidelock "tidelock.invalid/tidelock.git/clients/go"
)

// held is a grant in the driver's table.
type held struct {
	*tidelock.Grant
	claim  *tidelock.Claim
	member *tidelock.Membership
}

var (
	current atomic.Pointer[tidelock.Client]
	grants  sync.Map
	renewed atomic.Pointer[tidelock.KeptGrants]
)

func grantAt(key any) held {
	grant, _ := grants.Load(key)
	return grant.(held)
}

func duration(ms any) time.Duration { return time.Duration(ms.(int64)) * time.Millisecond }

func text(value any) string {
	found, _ := value.(string)
	return found
}

func data(value any) []byte {
	if binary, ok := value.([]byte); ok {
		return binary
	}
	return []byte(text(value))
}

// omitted is the option for an omitted argument.
func omitted(tidelock.Map) {}

func wait(ms any) tidelock.Option {
	if ms == nil {
		return omitted
	}
	return tidelock.Wait(duration(ms))
}

func guard(key any) tidelock.Option {
	switch key {
	case nil:
		return omitted
	case "unguarded":
		return tidelock.Unguarded()
	case "lease":
		return renewed.Load().Guard()
	case "null":
		return (*tidelock.Grant)(nil).Guard()
	}
	return grantAt(key).Guard()
}

// through returns the client and the option for the key of a guard.
func through(c *tidelock.Client, key any) (*tidelock.Client, tidelock.Option) {
	if name := text(key); strings.HasPrefix(name, "view:") {
		return grantAt(name[len("view:"):]).Guarded(), omitted
	}
	return c, guard(key)
}

func execute(ctx context.Context, name string, args []any) (any, error) {
	args = append(args, nil, nil, nil) // for omitted arguments
	c, path := current.Load(), text(args[0])
	switch name {
	case "connect":
		return nil, connect(ctx, args[0].(tidelock.Map))
	case "block", "loop", "tell":
		return nil, blockCommand(ctx, c, name, args[0], text(args[1]))
	case "inside":
		return inside(ctx, args[0], text(args[1]), args[2:])
	case "work":
		return nil, work(ctx, c.Queue(path), args[1].(tidelock.Map))
	case "partitions":
		return nil, partitions(ctx, c, path, args[1].(tidelock.Map))
	case "field":
		return grantAt(path).Result[text(args[1])], nil
	case "close":
		if path != "" {
			<-grantAt(path).Context().Done()
		}
		c.Close()
		return nil, nil
	case "keep":
		return c.Keep(ctx)
	case "renew_lease":
		lease, err := c.RenewLease(ctx, path)
		renewed.Store(&lease)
		return lease.Token, err
	case "release_lease":
		return c.ReleaseLease(ctx, path)
	case "within":
		ctx, cancel := context.WithTimeout(ctx, duration(args[0]))
		defer cancel()
		return execute(ctx, text(args[1]), args[2:])
	case "status":
		return describeStatus(c.Status()), nil
	case "tasks":
		return runtime.NumGoroutine(), nil
	case "unencodable":
		return c.Call(ctx, "echo.back", tidelock.Map{"channel": make(chan int)})
	case "create", "get", "set", "put", "delete", "children":
		return nodeCommand(ctx, c, name, path, args[1:])
	case "lock", "lead", "acquire", "release", "done", "held", "lost", "item", "extend", "retry", "give_up", "heartbeat", "give_back_unused":
		return grantCommand(ctx, c, name, path, args[1:])
	case "stopping":
		<-grantAt(path).Stopping()
		return nil, nil
	case "mirror", "mirror_get", "mirror_exists", "mirror_children", "mirror_sizes", "mirror_stats", "mirror_close":
		return mirrorCommand(ctx, c, name, path, args[1:])
	case "watch", "follow", "follow_members", "register", "register_update", "while_leading", "next", "stop":
		return streamCommand(ctx, c, name, path, args[1:])
	}
	return recipeCommand(ctx, c, name, path, args[1:])
}

func connect(ctx context.Context, options tidelock.Map) error {
	ctx, cancel := context.WithTimeout(ctx, duration(options["timeout_ms"]))
	defer cancel()
	leaseMs, _ := options["lease_ms"].(int64)
	c, err := tidelock.Connect(ctx, tidelock.Options{
		Servers: text(options["servers"]), Access: text(options["access"]), Cluster: text(options["cluster"]),
		Session: duration(options["session_ms"]), NoSession: duration(options["session_ms"]) == 0,
		ReopenSession: options["reopen"] == true, NoReopen: options["reopen"] == false, Prefix: text(options["prefix"]),

		IgnoreDistance: options["ignore_distance"] == true, Logger: eventLogger{options["log"] == true}, Lease: duration(leaseMs),
	})
	if err == nil {
		forget(&tells)
		forget(&bodies)
		forget(&grants)
		current.Store(c)
		streamSessions(c)
	}
	return err
}

func nodeCommand(ctx context.Context, c *tidelock.Client, name, path string, args []any) (any, error) {
	switch name {
	case "create":
		var with []tidelock.Option
		for option, value := range args[1].(tidelock.Map) {
			with = append(with, tidelock.With(option, value))
		}
		return c.Create(ctx, path, args[0], with...)
	case "get":
		node, err := c.Get(ctx, path)
		return []any{node.Data, node.Version}, err
	case "set":
		c, option := through(c, args[2])
		with := []tidelock.Option{option}
		if args[1] != nil {
			with = append(with, tidelock.Version(args[1].(int64)))
		}
		return c.Set(ctx, path, args[0], with...)
	case "put":
		c, option := through(c, args[2])
		return c.Put(ctx, path, args[0], option, tidelock.With("ttl_ms", args[1]))
	case "delete":
		return nil, c.Delete(ctx, path)
	}
	return c.Children(ctx, path)
}

func grantCommand(ctx context.Context, c *tidelock.Client, name, path string, args []any) (any, error) {
	switch name {
	case "lock":
		return acquire(ctx, c, "lock", path, tidelock.Map{"wait_ms": args[0]})
	case "lead":
		return acquire(ctx, c, "lead", path, tidelock.Map{"value": args[0], "wait_ms": args[1]})
	case "acquire":
		return acquire(ctx, c, path, text(args[0]), args[1].(tidelock.Map))
	case "release":
		return nil, grantAt(path).ReleaseContext(ctx)
	case "give_back_unused":
		return nil, grantAt(path).claim.GiveBackUnused(ctx)
	case "done":
		return nil, grantAt(path).claim.Done(ctx)
	case "item":
		return []any{grantAt(path).claim.ID, grantAt(path).claim.Attempts}, nil
	case "extend":
		return nil, grantAt(path).claim.Extend(ctx)
	case "retry":
		return grantAt(path).claim.Retry(ctx, text(args[1]), tidelock.Delay(duration(args[0])))
	case "give_up":
		return nil, grantAt(path).claim.GiveUp(ctx, text(args[0]))
	case "heartbeat":
		return nil, grantAt(path).member.Heartbeat(ctx)
	case "held":
		return grantAt(path).Held(), nil
	}
	grant := grantAt(path)
	if args[0] != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, duration(args[0]))
		defer cancel()
	}
	select {
	case <-grant.Context().Done():
	case <-ctx.Done():
	}
	if grant.Context().Err() == nil {
		return nil, nil
	}
	return errorName(grant.Err()), nil
}

func acquire(ctx context.Context, c *tidelock.Client, kind, path string, options tidelock.Map) (any, error) {
	with := []tidelock.Option{wait(options["wait_ms"])}
	if options["reentrant"] == true {
		with = append(with, tidelock.Reentrant())
	}
	for name, option := range map[string]func(time.Duration) tidelock.Option{
		"delay_ms": tidelock.Delay, "max_hold_ms": tidelock.MaxHold, "min_hold_ms": tidelock.MinHold, "lease_ms": tidelock.Lease,
		"health_timeout_ms": tidelock.HealthTimeout,
	} {
		if options[name] != nil {
			with = append(with, option(duration(options[name])))
		}
	}
	method := waitFor
	if options["try"] == true {
		method = try
	}
	if strings.Contains(kind, ".") {
		method = declared
	}
	grant, err := method(ctx, c, kind, path, options, with)
	if grant.claim != nil {
		grant.Grant = grant.claim.Grant
	}
	if grant.Grant == nil {
		return nil, err
	}
	if key := text(options["as"]); key != "" {
		path = key
	}
	grants.Store(path, grant)
	if grant.claim != nil {
		return []any{grant.Path, grant.Token, grant.claim.Value}, nil
	}
	return []any{grant.Path, grant.Token}, nil
}

func declared(ctx context.Context, c *tidelock.Client, function, _ string, options tidelock.Map, with []tidelock.Option) (h held, err error) {
	if release := text(options["release"]); release != "" {
		with = append(with, tidelock.ReleaseWith(release))
	}
	args, _ := options["args"].(tidelock.Map)
	if options["try"] == true {
		h.Grant, _, err = c.TryAcquire(ctx, function, args, with...)
	} else {
		h.Grant, err = c.Acquire(ctx, function, args, with...)
	}
	return h, err
}

func multiMutex(c *tidelock.Client, options tidelock.Map) *tidelock.MultiMutex {
	var paths []string
	for _, path := range options["paths"].([]any) {
		paths = append(paths, text(path))
	}
	return c.MultiMutex(paths...)
}

func semaphore(c *tidelock.Client, path string, options tidelock.Map) (*tidelock.Semaphore, int64) {
	limit, _ := options["limit"].(int64)
	weight, given := options["weight"].(int64)
	if !given {
		weight = 1
	}
	return c.Semaphore(path, limit), weight
}

func waitFor(ctx context.Context, c *tidelock.Client, kind, path string, options tidelock.Map, with []tidelock.Option) (h held, err error) {
	switch kind {
	case "lock":
		h.Grant, err = c.Mutex(path).Lock(ctx, with...)
	case "locks":
		h.Grant, err = multiMutex(c, options).Lock(ctx, with...)
	case "lead":
		h.Grant, err = c.Election(path).Campaign(ctx, text(options["value"]), with...)
	case "read":
		h.Grant, err = c.RWMutex(path).RLock(ctx, with...)
	case "write":
		h.Grant, err = c.RWMutex(path).Lock(ctx, with...)
	case "upgrade":
		read := grantAt(path).Grant
		h.Grant, err = c.RWMutex(read.Path).Upgrade(ctx, read, with...)
	case "semaphore":
		s, weight := semaphore(c, path, options)
		h.Grant, err = s.Acquire(ctx, weight, with...)
	case "claim":
		h.claim, err = c.Queue(path).Claim(ctx, with...)
	case "join":
		if h.member, err = c.Registry(path).Join(ctx, text(options["id"]), text(options["data"]), with...); err == nil {
			h.Grant = h.member.Grant
		}
	}
	return h, err
}

func try(ctx context.Context, c *tidelock.Client, kind, path string, options tidelock.Map, with []tidelock.Option) (h held, err error) {
	switch kind {
	case "lock":
		h.Grant, _, err = c.Mutex(path).TryLock(ctx, with...)
	case "locks":
		h.Grant, _, err = multiMutex(c, options).TryLock(ctx, with...)
	case "read":
		h.Grant, _, err = c.RWMutex(path).TryRLock(ctx, with...)
	case "write":
		h.Grant, _, err = c.RWMutex(path).TryLock(ctx, with...)
	case "semaphore":
		s, weight := semaphore(c, path, options)
		h.Grant, _, err = s.TryAcquire(ctx, weight, with...)
	case "claim":
		h.claim, _, err = c.Queue(path).TryClaim(ctx, with...)
	}
	return h, err
}

func recipeCommand(ctx context.Context, c *tidelock.Client, name, path string, args []any) (any, error) {
	switch name {
	case "call":
		c, option := through(c, args[1])
		return c.Call(ctx, path, args[0], option)
	case "queue_add":
		var priority tidelock.Option = omitted
		if args[1] != nil {
			priority = tidelock.Priority(int(args[1].(int64)))
		}
		_, err := c.Queue(path).Add(ctx, data(args[0]), priority)
		return nil, err
	case "queue_add_once":
		options := args[2].(tidelock.Map)
		with := []tidelock.Option{tidelock.Delay(duration(options["delay_ms"])), tidelock.MaxAttempts(int(options["max_attempts"].(int64)))}
		if options["again"] == true {
			with = append(with, tidelock.Again())
		}
		return c.Queue(path).AddOnce(ctx, text(args[0]), data(args[1]), with...)
	case "queue_dead":
		letters, err := c.Queue(path).DeadLetters(ctx)
		var rows []any
		for _, letter := range letters {
			rows = append(rows, []any{letter.ID, letter.Value, letter.Attempts, letter.Reason})
		}
		return rows, err
	case "queue_requeue":
		return c.Queue(path).Requeue(ctx, text(args[0]))
	case "queue_remove":
		return c.Queue(path).Remove(ctx, text(args[0]))
	case "queue_size":
		return c.Queue(path).Len(ctx)
	case "queue_take":
		return c.Queue(path).Take(ctx, wait(args[0]))
	case "config_put":
		if args[1] != nil {
			return c.Config(path).CompareAndPut(ctx, args[1].(int64), data(args[0]))
		}
		return c.Config(path).Put(ctx, data(args[0]))
	case "config_get":
		version, err := c.Config(path).Get(ctx)
		return []any{version.Data, version.Version}, err
	case "counter_add":
		return c.Counter(path).Add(ctx, args[0].(int64))
	case "put_recipes":
		names, err := c.PutRecipes(ctx, os.DirFS(path))
		return len(names), err
	case "counter_get":
		return c.Counter(path).Get(ctx)
	case "members":
		members, err := c.Registry(path).Members(ctx)
		return memberRows(members), err
	}
	return nil, &tidelock.Error{Name: "unknown_order", Message: "this driver has no command " + name}
}

func memberRows(members []tidelock.Member) (rows []any) {
	for _, member := range members {
		rows = append(rows, []any{member.ID, member.Data, member.State})
	}
	return rows
}
