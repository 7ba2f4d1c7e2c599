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

var rwlockKind = grantKind{release: ending{function: "rwlock.release", onlyDeletes: true}}

// RWMutex returns the read-write lock at path. It sends no request.
func (c *Client) RWMutex(path string) *RWMutex { return &RWMutex{c, c.FullPath(path)} }

// RLock waits for shared access.
func (m *RWMutex) RLock(ctx context.Context, with ...Option) (*Grant, error) {
	return m.client.waitFor(ctx, rwlockKind, "rwlock.read", Map{"path": m.path}, with)
}

// TryRLock acquires shared access if that is possible without waiting.
func (m *RWMutex) TryRLock(ctx context.Context, with ...Option) (lock *Grant, ok bool, err error) {
	return m.client.try(ctx, rwlockKind, "rwlock.read", Map{"path": m.path}, with)
}

// Lock waits for exclusive access.
func (m *RWMutex) Lock(ctx context.Context, with ...Option) (*Grant, error) {
	return m.client.waitFor(ctx, rwlockKind, "rwlock.write", Map{"path": m.path}, with)
}

// TryLock acquires exclusive access if that is possible without waiting.
func (m *RWMutex) TryLock(ctx context.Context, with ...Option) (lock *Grant, ok bool, err error) {
	return m.client.try(ctx, rwlockKind, "rwlock.write", Map{"path": m.path}, with)
}

// Upgrade waits until the other readers have left, and replaces a read lock with the write lock. If
// another reader is already upgrading, it fails with [ErrDeadlock].
//
// A successful upgrade ends the read grant and cancels its context, also that of a task in its
// [Grant.Do]; continue with the context of the write lock. After an error the read lock is normally
// still held. It is lost if the upgrade succeeds after the caller has stopped waiting.
func (m *RWMutex) Upgrade(ctx context.Context, read *Grant, with ...Option) (write *Grant, err error) {
	options := m.client.root.guardedOptions(ctx, with, waits)
	r, err := newCall("rwlock.upgrade", Map{"path": read.node, "token": read.Token}, options)
	if err != nil {
		return nil, err
	}
	watch := m.client.measure(ctx, MeasuredWait, r.function, m.path)
	defer func() { watch.stopWait(write, err) }()
	r.kind, r.replaces, r.lockPath = &rwlockKind, read, m.path
	r.then = func(r *request) {
		if r.err != nil {
			read.endConversion()
		}
	}
	read.beginConversion()
	began := time.Now()
	if _, err := m.client.do(ctx, r); err != nil {
		read.endUnsubmitted(r)
		return nil, err
	}
	adoption, cancel := read.outliving(ctx)
	defer cancel()
	if write, err = r.adoptGrant(adoption, began); err == nil {
		write.succeed(read, scopesOf(ctx))
	}
	read.replaced() // after an error, it is already lost
	return write, r.explain(err)
}

// endUnsubmitted ends the conversion for a request that will never finish.
func (g *Grant) endUnsubmitted(r *request) {
	g.session.client.mu.Lock()
	defer g.session.client.mu.Unlock()
	if r.session == nil {
		g.endConversion()
	}
}

// loseToUpgrade reports the loss of a read lock, before its unwanted write lock is released.
func (g *Grant) loseToUpgrade() {
	if g != nil {
		g.end(newError("no_node", "the read lock %s has ended, because its upgrade was granted after it was cancelled", g.Path))
	}
}

// Downgrade replaces the write lock with a read lock, without letting another writer in. If it
// fails, the write lock is released.
func (m *RWMutex) Downgrade(ctx context.Context, write *Grant) (*Grant, error) {
	r, err := newCall("rwlock.downgrade", Map{"path": write.node, "token": write.Token}, nil)
	if err != nil {
		return nil, err
	}
	acquisition, cancel := write.outliving(ctx)
	defer cancel()
	write.replaced()
	r.kind = &rwlockKind
	read, err := m.client.acquireAt(acquisition, r, m.path)
	if read == nil {
		write.startRelease(write.kind.release)
		return nil, err
	}
	read.succeed(write, scopesOf(ctx))
	return read, nil
}

// replaced ends a grant that the application has exchanged for another.
func (g *Grant) replaced() {
	g.session.client.mu.Lock()
	defer g.session.client.mu.Unlock()
	g.end(nil)
	g.dismiss()
}
