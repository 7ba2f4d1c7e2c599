package main

import (
	"context"
	"errors"
	"sync"

	tidelock "tidelock.invalid/tidelock.git/clients/go"
)

const streamItemsMax = 4096

// stream is a watch, a follower, a leader loop or the session events.
type stream struct {
	next func(context.Context) (any, error)
	stop func()
}

var streams, registrations sync.Map

// startStream runs produce in a goroutine. The stream ends with its error.
func startStream(key string, produce func(ctx context.Context, emit func(...any)) error) {
	ctx, cancel := context.WithCancel(context.Background())
	items, ended := make(chan any, streamItemsMax), make(chan struct{})
	var err error
	go func() {
		defer close(ended)
		defer close(items)
		err = produce(ctx, func(item ...any) { items <- item })
	}()
	next := func(ctx context.Context) (any, error) {
		select {
		case item, open := <-items:
			if !open {
				return nil, err
			}
			return item, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	streams.Store(key, stream{next, func() { cancel(); <-ended }})
}

func streamSessions(c *tidelock.Client) {
	session := c.CurrentSession()
	startStream("session", func(ctx context.Context, emit func(...any)) (err error) {
		for session != nil {
			if <-session.Done(); errors.Is(session.Err(), tidelock.ErrClosed) {
				break
			}
			emit("expired")
			if session, err = c.AwaitSession(ctx); err == nil {
				emit("opened")
			}
		}
		return nil
	})
}

func streamCommand(ctx context.Context, c *tidelock.Client, name, path string, args []any) (any, error) {
	switch name {
	case "watch":
		watch := c.Watch(path, args[0] == true)
		streams.Store(path, stream{stop: watch.Close, next: func(ctx context.Context) (any, error) {
			event, err := watch.Next(ctx)
			return []any{event.Kind, event.Path, event.Data}, err
		}})
	case "follow":
		startStream(path, func(ctx context.Context, emit func(...any)) error {
			return c.Config(path).Follow(ctx, func(v tidelock.ConfigVersion) error {
				if v.Deleted {
					emit("deleted", path)
				} else {
					emit("version", path, v.Data, v.Version, v.Skipped, v.Anew)
				}
				return nil
			})
		})
	case "follow_members":
		startStream(path, func(ctx context.Context, emit func(...any)) error {
			return c.Registry(path).Follow(ctx, func(members []tidelock.Member) error {
				emit("members", memberRows(members))
				return nil
			})
		})
	case "register":
		options := args[0].(tidelock.Map)
		registration, err := c.Registry(path).Register(text(options["id"]), text(options["data"]))
		if err != nil {
			return nil, err
		}
		registrations.Store(path, registration)
		streams.Store(path, stream{stop: registration.Close})
	case "register_update":
		found, _ := registrations.Load(path)
		return nil, update(ctx, found.(*tidelock.Registration), args[0], args[1])
	case "while_leading":
		startStream(path, func(ctx context.Context, emit func(...any)) error {
			election := c.Election(path)
			if len(args) > 1 && args[1] != nil {
				election = election.Using(text(args[1]), tidelock.Map{"zone": "far"})
			}
			return election.WhileLeading(ctx, text(args[0]), func(ctx context.Context, term *tidelock.Grant) error {
				grants.Store(path, held{Grant: term})
				emit("elected", path, term.Token)
				<-ctx.Done()
				emit("deposed", path, errorName(term.Err()))
				return nil
			})
		})
	case "stop":
		found, _ := streams.Load(path)
		found.(stream).stop()
	case "next":
		found, _ := streams.Load(path)
		ctx, cancel := context.WithTimeout(ctx, duration(args[0]))
		defer cancel()
		item, err := found.(stream).next(ctx)
		if errors.Is(err, context.DeadlineExceeded) {
			return nil, nil
		}
		return item, err
	}
	return nil, nil
}

func update(ctx context.Context, registration *tidelock.Registration, data, state any) (err error) {
	if data != nil {
		err = registration.SetData(ctx, text(data))
	}
	if err == nil && state != nil {
		err = registration.SetState(ctx, tidelock.MemberState(text(state)))
	}
	return err
}
