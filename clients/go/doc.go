// Package tidelock is the Go client for Tidelock, a coordination service. It provides locks with
// fencing tokens, leader election, versioned configuration, queues, counters, service discovery
// and a tree of watchable nodes.
//
//	client, err := tidelock.Connect(ctx, tidelock.Options{Servers: "10.0.0.1:7400"})
//	if err != nil {
//		return err
//	}
//	defer client.Close()
//	return client.Mutex("/locks/report").Do(ctx, func(ctx context.Context, _ *tidelock.Grant) error {
//		// A write with this ctx fails if the lock is lost.
//		_, err := client.Set(ctx, "/report", "done")
//		return err
//	})
//
// All types are safe for concurrent use. Concurrent requests share one connection and are
// pipelined. Reads are linearizable, and each write is applied once, even if a connection or a
// server fails before the response arrives.
//
// # Sessions
//
// Locks, terms, claims, memberships and ephemeral nodes belong to the client's [Session]. The
// session expires if no server can be reached for its timeout. Its grants are then lost, and its
// pending writes fail with [ErrSessionExpired]. Reads, watches and followers continue. The client opens
// a new session. Writes without a guard keep failing until the lost grants are released, and the lost
// ephemeral nodes are created again or acknowledged with [Client.OpenSession].
//
// [Options.Logger] reports these events, and [Client.Status] serves health checks.
//
// # Cancellation
//
// A method returns ctx.Err() as soon as its context is done, even if no server responds. A write
// that was not sent yet has no effect. A write that was sent may still be applied, at most once.
// A waiting call leaves its queue, and a grant or queue item that arrives too late is given back.
//
// # Values
//
// Arguments may contain nil, booleans, integers that fit in an int64, floats, strings, byte slices,
// and slices, arrays and maps of these. Map keys must be strings or integers. Any other value fails
// with [ErrBadParams] before it is sent. Untyped results consist of nil, bool, int64, float64,
// string, []byte, []any and [Map].
package tidelock
