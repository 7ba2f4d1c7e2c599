package tidelock

import (
	"context"
	"time"
)

// RWMutex is a fair read-write lock. Its methods accept [Wait], [Reentrant] and guards.
type RWMutex struct {
	client *Client
	path   string
}

// RWMutex returns the read-write lock at path. It sends no request.
func (c *Client) RWMutex(path string) *RWMutex { return &RWMutex{c, path} }

// RLock waits for shared access.
func (m *RWMutex) RLock(ctx context.Context, with ...Option) (*Grant, error) {
	return m.client.grant(ctx, "rwlock.read", Map{"path": m.path}, with)
}

// TryRLock acquires shared access if that is possible without waiting.
func (m *RWMutex) TryRLock(ctx context.Context, with ...Option) (lock *Grant, ok bool, err error) {
	return m.client.tryGrant(ctx, "rwlock.read", Map{"path": m.path}, with)
}

// Lock waits for exclusive access.
func (m *RWMutex) Lock(ctx context.Context, with ...Option) (*Grant, error) {
	return m.client.grant(ctx, "rwlock.write", Map{"path": m.path}, with)
}

// TryLock acquires exclusive access if that is possible without waiting.
func (m *RWMutex) TryLock(ctx context.Context, with ...Option) (lock *Grant, ok bool, err error) {
	return m.client.tryGrant(ctx, "rwlock.write", Map{"path": m.path}, with)
}

// Upgrade waits until the other readers have left, and replaces a read lock with the write lock. If
// another reader is already upgrading, it fails with [ErrDeadlock].
//
// After an error the read lock is normally still held. It ends if the upgrade succeeds after the
// caller has stopped waiting, because the write lock is then released.
func (m *RWMutex) Upgrade(ctx context.Context, read *Grant, with ...Option) (*Grant, error) {
	r, err := newCall("rwlock.upgrade", Map{"path": read.Path, "token": read.Token}, with)
	if err != nil {
		return nil, err
	}
	began := time.Now()
	if _, err := m.client.do(ctx, r); err != nil {
		return nil, err
	}
	read.replaced()
	ctx, cancel := read.outliving(ctx)
	defer cancel()
	return r.adoptGrant(ctx, began)
}

// Downgrade replaces the write lock with a read lock, without letting another writer in. If it
// fails, the write lock is released.
func (m *RWMutex) Downgrade(ctx context.Context, write *Grant) (*Grant, error) {
	ctx, cancel := write.outliving(ctx)
	defer cancel()
	write.replaced()
	args := Map{"path": write.Path, "token": write.Token}
	read, _, err := m.client.acquire(ctx, "rwlock.downgrade", args, nil)
	if err != nil {
		write.startRelease(write.releaseFunction)
	}
	return read, err
}

// replaced ends a grant that the application has exchanged for another.
func (g *Grant) replaced() {
	g.session.client.mu.Lock()
	defer g.session.client.mu.Unlock()
	g.end(nil)
}
