// driver.go lets conformance.py drive the Go client. orders.py says what comes and goes.
package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"example/tidelock"
)

var client *tidelock.Client
var grants, watches sync.Map

// limited gives a context for so many milliseconds; nil: for ever.
func limited(ms any) (context.Context, context.CancelFunc) {
	if ms == nil {
		return context.WithCancel(context.Background())
	}
	return context.WithTimeout(context.Background(), time.Duration(ms.(int64))*time.Millisecond)
}

func connect(where tidelock.Map) (err error) {
	text := func(name string) string { given, _ := where[name].(string); return given }
	ctx, cancel := limited(where["timeout_ms"])
	defer cancel()
	client, err = tidelock.Connect(ctx, tidelock.Options{
		Servers: text("servers"), Access: text("access"), Cluster: text("cluster"),
		Session: time.Duration(where["session_ms"].(int64)) * time.Millisecond})
	return err
}

func granted(path string, grant *tidelock.Grant, err error) (any, error) {
	if err != nil {
		return nil, err
	}
	grants.Store(path, grant)
	return []any{grant.Path, grant.Token}, nil
}

func do(name string, args []any) (any, error) {
	ctx := context.Background()
	if name == "connect" {
		return nil, connect(args[0].(tidelock.Map))
	} else if name == "close" {
		client.Close()
		return nil, nil
	}
	path := args[0].(string)
	switch name {
	case "create":
		with := []tidelock.Option{}
		for option, value := range args[2].(tidelock.Map) {
			with = append(with, tidelock.With(option, value))
		}
		return client.Create(ctx, path, args[1], with...)
	case "get":
		node, err := client.Get(ctx, path)
		return []any{node.Data, node.Version}, err
	case "set":
		with := []tidelock.Option{}
		if args[2] != nil {
			with = append(with, tidelock.With("version", args[2]))
		}
		if args[3] != nil {
			lock, _ := grants.Load(args[3])
			with = append(with, lock.(*tidelock.Grant).Guard())
		}
		return client.Set(ctx, path, args[1], with...)
	case "delete":
		return nil, client.Delete(ctx, path)
	case "children":
		return client.Children(ctx, path)
	case "call":
		return client.Call(ctx, path, args[1])
	case "lock":
		ctx, cancel := limited(args[1])
		defer cancel()
		lock, err := client.Lock(ctx, path)
		return granted(path, lock, err)
	case "lead":
		ctx, cancel := limited(args[2])
		defer cancel()
		term, err := client.Lead(ctx, path, args[1].(string))
		return granted(path, term, err)
	case "release":
		grant, _ := grants.Load(path)
		return nil, grant.(*tidelock.Grant).Release()
	case "held":
		grant, _ := grants.Load(path)
		return grant.(*tidelock.Grant).Held(), nil
	case "lost":
		ctx, cancel := limited(args[1])
		defer cancel()
		grant, _ := grants.Load(path)
		select {
		case <-grant.(*tidelock.Grant).Context().Done():
			return tidelock.Name(grant.(*tidelock.Grant).Err()), nil
		case <-ctx.Done():
			return nil, nil
		}
	case "watch":
		watches.Store(path, client.Watch(path, args[1].(bool)))
		return nil, nil
	case "next":
		ctx, cancel := limited(args[1])
		defer cancel()
		watch, _ := watches.Load(path)
		event, err := watch.(*tidelock.Watch).Next(ctx)
		if errors.Is(err, context.DeadlineExceeded) {
			return nil, nil
		}
		return []any{event.Kind, event.Path, event.Data}, err
	}
	return nil, &tidelock.Error{Name: "unknown_order", Message: "this driver has no " + name}
}

func main() {
	lines := bufio.NewReader(os.Stdin)
	var printing sync.Mutex
	for {
		line, err := lines.ReadBytes('\n')
		if err != nil {
			return
		}
		raw := make([]byte, len(line)/2)
		hex.Decode(raw, bytes.TrimSpace(line))
		read, _ := tidelock.Unpack(bufio.NewReader(bytes.NewReader(raw)))
		order := read.([]any)
		go func() {
			value, err := do(order[1].(string), order[2:])
			answer := []any{order[0], nil, value}
			if errors.Is(err, context.DeadlineExceeded) {
				answer = []any{order[0], []any{"timeout", err.Error()}, nil}
			} else if err != nil {
				answer = []any{order[0], []any{tidelock.Name(err), err.Error()}, nil}
			}
			printing.Lock()
			defer printing.Unlock()
			fmt.Println(hex.EncodeToString(tidelock.Pack(nil, answer)))
		}()
	}
}
