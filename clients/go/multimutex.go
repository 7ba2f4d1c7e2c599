package tidelock

import "context"

// MultiMutex is up to 64 exclusive locks that are acquired in one transaction, without deadlock.
// Each excludes the holders of the [Mutex] at its path. The grant is lost when any of them is, and
// its guard covers them all. The methods accept [Wait], [Delay], [MaxHold] and guards.
type MultiMutex struct {
	client *Client
	paths  []any
}

// MultiMutex returns the locks at these paths, which may be in any order. It sends no request.
func (c *Client) MultiMutex(paths ...string) *MultiMutex {
	m := &MultiMutex{c, make([]any, len(paths))}
	for i, path := range paths {
		m.paths[i] = c.FullPath(path)
	}
	return m
}

// Lock waits for all locks. The context limits the wait, not the time for which they are held.
func (m *MultiMutex) Lock(ctx context.Context, with ...Option) (*Grant, error) {
	return m.client.waitFor(ctx, lockKind, "lock.acquire_all", Map{"paths": m.paths}, with)
}

// TryLock acquires all locks if that is possible without waiting, and otherwise none.
func (m *MultiMutex) TryLock(ctx context.Context, with ...Option) (locks *Grant, ok bool, err error) {
	return m.client.try(ctx, lockKind, "lock.acquire_all", Map{"paths": m.paths}, with)
}

// Do waits for all locks, and then runs task under them as [Grant.Do] describes.
func (m *MultiMutex) Do(ctx context.Context, task func(context.Context, *Grant) error, with ...Option) error {
	locks, err := m.Lock(ctx, with...)
	if err != nil {
		return err
	}
	return locks.Do(ctx, task)
}
