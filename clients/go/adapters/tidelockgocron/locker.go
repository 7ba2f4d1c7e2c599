// Package tidelockgocron provides a distributed locker and an elector for gocron.
//
// gocron cannot stop a running job when its lock or term is lost. The job should get its grant when
// it starts, stop when the grant's Context is done, and guard its writes. Both types open a new
// session after an expiry.
package tidelockgocron

import (
	"context"
	"errors"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/go-co-op/gocron/v2"

	tidelock "tidelock.invalid/tidelock.git/clients/go"
)

// lockTimeout keeps a run that was due during an outage from starting long after its time.
const lockTimeout = 10 * time.Second

// ErrLocked makes gocron skip a run, because another run has the job's lock.
var ErrLocked = errors.New("tidelock: another run of the job has the lock")

// Locker is a gocron.Locker. Each job has the lock directory/NAME, with NAME percent-encoded.
type Locker struct {
	client    *tidelock.Client
	directory string
	atLeast   time.Duration
	running   sync.Map // from a job's name to its *tidelock.Grant, or to nil while it is acquired
}

// NewLocker returns a locker that keeps each lock for at least atLeast, unless the client is closed.
// Choose a time above the difference between the machines' clocks and below the jobs' interval.
// Otherwise a short job runs again on a machine whose clock is behind.
func NewLocker(client *tidelock.Client, directory string, atLeast time.Duration) *Locker {
	return &Locker{client: client, directory: strings.TrimSuffix(directory, "/"), atLeast: atLeast}
}

// Grant returns the lock of a job that is running in this process, or nil.
func (l *Locker) Grant(job string) *tidelock.Grant {
	value, _ := l.running.Load(job)
	grant, _ := value.(*tidelock.Grant)
	return grant
}

// Lock acquires a job's lock without waiting. A run that has lost its lock still excludes the other
// runs in this process.
func (l *Locker) Lock(ctx context.Context, job string) (gocron.Lock, error) {
	if _, running := l.running.LoadOrStore(job, nil); running {
		return nil, ErrLocked
	}
	grant, err := l.acquire(ctx, job)
	if err != nil {
		l.running.Delete(job)
		return nil, err
	}
	l.running.Store(job, grant)
	return &lock{l, job, grant, time.Now().Add(l.atLeast)}, nil
}

func (l *Locker) acquire(ctx context.Context, job string) (*tidelock.Grant, error) {
	ctx, cancel := context.WithTimeout(ctx, lockTimeout)
	defer cancel()
	if _, err := l.client.OpenSession(ctx); err != nil {
		return nil, err
	}
	grant, acquired, err := l.client.Mutex(l.directory + "/" + url.PathEscape(job)).TryLock(ctx)
	if err == nil && !acquired {
		err = ErrLocked
	}
	return grant, err
}

type lock struct {
	locker *Locker
	job    string
	grant  *tidelock.Grant
	until  time.Time
}

// Unlock returns the cause if the lock was lost. The release takes effect even if ctx is done.
func (l *lock) Unlock(ctx context.Context) error {
	l.locker.running.CompareAndDelete(l.job, l.grant)
	if remaining := time.Until(l.until); remaining > 0 {
		time.AfterFunc(remaining, func() { l.grant.Release() })
		return l.grant.Err()
	}
	return errors.Join(l.grant.ReleaseContext(ctx), l.grant.Err())
}
