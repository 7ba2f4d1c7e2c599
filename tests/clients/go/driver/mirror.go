package main

import (
	"context"
	"math"
	"sync/atomic"

	tidelock "tidelock.invalid/tidelock.git/clients/go"
)

var mirror atomic.Pointer[tidelock.Mirror]

func mirrorCommand(ctx context.Context, c *tidelock.Client, name, path string, args []any) (any, error) {
	m := mirror.Load()
	switch name {
	case "mirror":
		maxBytes, _ := args[1].(int64)
		options := tidelock.MirrorOptions{MaxBytes: int(maxBytes), Linearizable: args[2] == true}
		if args[0] != nil {
			options.MaxStaleness = duration(args[0])
		}
		m, err := c.Mirror(path, options)
		mirror.Store(m)
		return nil, err
	case "mirror_get":
		node, err := m.Get(ctx, path)
		if node.Data == nil {
			return []any{nil, node.Mzxid}, err
		}
		return []any{node.Data, node.Mzxid}, err
	case "mirror_exists":
		return m.Exists(ctx, path)
	case "mirror_children":
		names, err := m.Children(ctx, path)
		return append([]string{}, names...), err
	case "mirror_sizes":
		return mirrorSizes(ctx, m, path)
	case "mirror_stats":
		stats := m.Stats()
		var problem any
		if stats.Problem != "" {
			problem = stats.Problem
		}
		return []any{stats.LocalReads, stats.ServerReads, stats.Bytes, problem}, nil
	}
	m.Close()
	return nil, nil
}

func mirrorSizes(ctx context.Context, m *tidelock.Mirror, path string) (any, error) {
	for least, most := math.MaxInt, 0; ; {
		names, err := m.Children(ctx, path)
		if len(names) == 0 {
			return []any{least, most}, err
		}
		if len(names) < least {
			least = len(names)
		}
		if len(names) > most {
			most = len(names)
		}
	}
}
