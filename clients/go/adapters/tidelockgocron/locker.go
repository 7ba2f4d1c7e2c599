// Package tidelockgocron provides a distributed locker and an elector for gocron.
//
// gocron cannot stop a running job when its lock or term is lost. The job should get its grant when
// it starts, and work with the grant's Context, which ends with the grant and guards the job's writes.
//
// gocron ignores the errors of a locker or an elector, so this package logs them: to the client's Logger,
// or else to slog's default logger.
package tidelockgocron

import (
	"context"
	"errors"
	"log/slog"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/go-co-op/gocron/v2"

	tidelock "tidelock.invalid/tidelock.git/clients/go"
)

const (
	// startTimeout keeps a run that was due during an outage from starting long after its time.
	startTimeout = 10 * time.Second
	// releaseWait is well below the 10 seconds for which a scheduler's Shutdown waits.
	releaseWait = 3 * time.Second
)

// ErrLocked makes gocron skip a run, because another run has the job's lock.
var ErrLocked = errors.New("tidelock: another run of the job has the lock")

func warn(client *tidelock.Client, event, path string, cause error) {
	logger := client.Logger
	if logger == nil {
		logger = slog.Default()
	}
	logger.Warn(event, "path", path, "cause", cause.Error())
}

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

// Grant returns the lock of a job that is running in this process, or nil. The locker releases
// it, so the job must not call Do or Release.
func (l *Locker) Grant(job string) *tidelock.Grant {
	value, _ := l.running.Load(job)
	grant, _ := value.(*tidelock.Grant)
	return grant
}

// Lock acquires a job's lock without waiting. A run that has lost its lock still excludes the other
// runs in this process.
func (l *Locker) Lock(ctx context.Context, job string) (gocron.Lock, error) {
	run, err := l.start(ctx, job)
	if err != nil && !errors.Is(err, ErrLocked) && ctx.Err() == nil {
		warn(l.client, "job_skipped", l.pathOf(job), err)
	}
	return run, err
}

func (l *Locker) pathOf(job string) string { return l.directory + "/" + url.PathEscape(job) }

func (l *Locker) start(ctx context.Context, job string) (gocron.Lock, error) {
	if _, running := l.running.LoadOrStore(job, nil); running {
		return nil, ErrLocked
	}
	grant, err := l.acquire(ctx, job)
	if err != nil {
		l.running.Delete(job)
		return nil, err
	}
	run := &lock{l, job, grant, time.Now().Add(l.atLeast), make(chan struct{}), make(chan error, 1)}
	if err := run.hold(); err != nil {
		l.running.Delete(job)
		return nil, err
	}
	l.running.Store(job, grant)
	return run, nil
}

func (l *Locker) acquire(ctx context.Context, job string) (*tidelock.Grant, error) {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	if l.client.Status().State == "expired" { // OpenSession would also acknowledge the application's losses
		if _, err := l.client.OpenSession(ctx); err != nil {
			return nil, err
		}
	}
	grant, acquired, err := l.client.Mutex(l.pathOf(job)).TryLock(ctx)
	if err == nil && !acquired {
		err = ErrLocked
	}
	return grant, err
}

type lock struct {
	locker   *Locker
	job      string
	grant    *tidelock.Grant
	until    time.Time
	unlocked chan struct{}
	released chan error
}

// hold runs a task of the grant until Unlock, so that a client that is closed keeps the lock for the job.
func (l *lock) hold() error {
	held := make(chan struct{})
	go func() {
		l.released <- l.grant.Do(context.Background(), func(ctx context.Context, _ *tidelock.Grant) error {
			close(held)
			<-l.unlocked
			rest, cancel := context.WithDeadline(ctx, l.until)
			defer cancel()
			<-rest.Done()
			return nil
		})
	}()
	select {
	case <-held:
		return nil
	case err := <-l.released:
		return err
	}
}

// Unlock returns the cause if the lock was lost. It ignores the context, which gocron cancels at a
// shutdown: a process that exits before the release would block the job until its session expires.
func (l *lock) Unlock(context.Context) error {
	err := l.finish()
	if err != nil && !errors.Is(err, tidelock.ErrClosed) {
		warn(l.locker.client, "job_lock_lost", l.locker.pathOf(l.job), err)
	}
	return err
}

func (l *lock) finish() error {
	if !l.locker.running.CompareAndDelete(l.job, l.grant) {
		return l.grant.Err()
	}
	close(l.unlocked)
	if time.Now().Before(l.until) {
		return l.grant.Err()
	}
	select {
	case err := <-l.released:
		return err
	case <-time.After(releaseWait): // the release continues in the background
		return l.grant.Err()
	}
}
