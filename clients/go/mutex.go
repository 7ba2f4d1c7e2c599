package tidelock

import (
	"context"
	"time"
)

// Mutex is a fair, exclusive lock. Its methods accept [Wait], [Reentrant], [Delay], [MaxHold] and
// guards.
//
// Goroutines that share a client exclude each other. Without [Reentrant], a holder that acquires
// the lock again therefore waits for itself.
type Mutex struct {
	client *Client
	path   string
}

var lockKind = grantKind{release: ending{function: "lock.release", onlyDeletes: true}, remaining: "lock.remaining"}

// Holder describes the current holder of a lock.
type Holder struct {
	Session int64
	Token   int64
	Since   time.Time
}

// Mutex returns the lock at path. It sends no request.
func (c *Client) Mutex(path string) *Mutex { return &Mutex{c, c.FullPath(path)} }

// Lock waits for the lock at path. It is short for c.Mutex(path).Lock(ctx).
func (c *Client) Lock(ctx context.Context, path string) (*Grant, error) {
	return c.Mutex(path).Lock(ctx)
}

// Lock waits for the lock. The context limits the wait, not the time for which the lock is held.
func (m *Mutex) Lock(ctx context.Context, with ...Option) (*Grant, error) {
	return m.client.waitFor(ctx, lockKind, "lock.acquire", Map{"path": m.path}, with)
}

// TryLock acquires the lock if that is possible without waiting.
func (m *Mutex) TryLock(ctx context.Context, with ...Option) (lock *Grant, ok bool, err error) {
	return m.client.try(ctx, lockKind, "lock.acquire", Map{"path": m.path}, with)
}

// Do waits for the lock, and then runs task under it as [Grant.Do] describes.
func (m *Mutex) Do(ctx context.Context, task func(context.Context, *Grant) error, with ...Option) error {
	lock, err := m.Lock(ctx, with...)
	if err != nil {
		return err
	}
	return lock.Do(ctx, task)
}

// Holder returns the current holder, or nil if the lock is not held.
func (m *Mutex) Holder(ctx context.Context) (*Holder, error) {
	value, err := m.client.query(ctx, "lock.holder", Map{"path": m.path})
	if value == nil {
		return nil, err
	}
	return &Holder{asInt(value["session"]), asInt(value["token"]), asTime(value["since"])}, nil
}
