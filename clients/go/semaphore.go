package tidelock

import "context"

// Semaphore is a fair, weighted semaphore. Its methods accept [Wait] and guards.
type Semaphore struct {
	client *Client
	path   string
	limit  int64
}

var semaphoreKind = grantKind{release: ending{function: "semaphore.release", onlyDeletes: true}}

// Semaphore returns the semaphore at path, which has limit permits. It sends no request. If the
// semaphore exists with a different limit, acquisitions fail with [ErrConflict]. A limit of 0 uses
// whichever limit the existing semaphore has.
func (c *Client) Semaphore(path string, limit int64) *Semaphore {
	return &Semaphore{c, c.FullPath(path), limit}
}

func (s *Semaphore) args(weight int64) Map {
	args := Map{"path": s.path, "weight": weight}
	if s.limit != 0 {
		args["limit"] = s.limit
	}
	return args
}

// Acquire waits for weight permits.
func (s *Semaphore) Acquire(ctx context.Context, weight int64, with ...Option) (*Grant, error) {
	return s.client.waitFor(ctx, semaphoreKind, "semaphore.acquire", s.args(weight), with)
}

// TryAcquire acquires weight permits if that is possible without waiting.
func (s *Semaphore) TryAcquire(ctx context.Context, weight int64, with ...Option) (permits *Grant, ok bool, err error) {
	return s.client.try(ctx, semaphoreKind, "semaphore.acquire", s.args(weight), with)
}

// Resize changes the limit for all clients. Holders keep their permits. Clients of a semaphore that
// is resized should pass the limit 0 to [Client.Semaphore].
func (s *Semaphore) Resize(ctx context.Context, limit int64, with ...Option) error {
	_, err := s.client.call(ctx, "semaphore.resize", Map{"path": s.path, "limit": limit}, with)
	return err
}
