package tidelockgocron

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/go-co-op/gocron/v2"

	tidelock "tidelock.invalid/tidelock.git/clients/go"
	"tidelock.invalid/tidelock.git/clients/go/tidelocktest"
)

var ctx = context.Background()

func eventually(t *testing.T, want error, call func() error) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !errors.Is(call(), want); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("got %v, want %v", call(), want)
		}
	}
}

func expect(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("got %v, want %v", err, want)
	}
}

func run(l *Locker, job string) error {
	lock, err := l.Lock(ctx, job)
	if err != nil {
		return err
	}
	return lock.Unlock(ctx)
}

func TestALockOutlastsAShortJob(t *testing.T) {
	client := tidelocktest.Start(t).Connect(t, tidelock.Options{Session: time.Minute})
	const job = "example.com/app.(*jobs).report-fm"
	expect(t, run(NewLocker(client, "/long", time.Hour), job), nil)
	expect(t, run(NewLocker(client, "/long/", 0), job), ErrLocked)
	short := NewLocker(client, "/", 100*time.Millisecond)
	expect(t, run(short, job), nil)
	eventually(t, nil, func() error { return run(short, job) })
}

// lines receives the output of a logger.
type lines chan string

func (l lines) Write(line []byte) (int, error) {
	l <- string(line)
	return len(line), nil
}

func TestASkippedRunIsLoggedUnlessAnotherProcessHasIt(t *testing.T) {
	client, logged := tidelocktest.Start(t).Connect(t, tidelock.Options{Session: time.Minute}), make(lines, 8)
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(slog.NewTextHandler(logged, nil)))
	expect(t, run(NewLocker(client, "/jobs", time.Hour), "job"), nil)
	expect(t, run(NewLocker(client, "/jobs", 0), "job"), ErrLocked)
	expect(t, run(NewLocker(client, "jobs", 0), "job"), tidelock.ErrBadPath)
	invalid := NewElector(client, "leader")
	eventually(t, tidelock.ErrBadPath, func() error { return invalid.IsLeader(ctx) })
	if len(logged) != 2 {
		t.Fatalf("got %d lines, want 2", len(logged))
	}
	for _, path := range []string{"jobs/job", "leader"} {
		if line := <-logged; !strings.Contains(line, fmt.Sprintf("job_skipped path=%s cause=\"bad_path", path)) {
			t.Errorf("got %q for %s", line, path)
		}
	}
}

func TestARunThatHasLostItsLockExcludesItsProcessUntilItEnds(t *testing.T) {
	server := tidelocktest.Start(t)
	client := server.Connect(t, tidelock.Options{Session: time.Minute})
	locker := NewLocker(client, "/jobs", 0)
	lock, err := locker.Lock(ctx, "job")
	expect(t, err, nil)
	server.ExpireSession(t, client)
	<-locker.Grant("job").Context().Done()
	eventually(t, nil, func() error { return run(NewLocker(client, "/jobs", 0), "job") })
	expect(t, run(locker, "job"), ErrLocked)
	expect(t, lock.Unlock(ctx), tidelock.ErrSessionExpired)
	expect(t, run(locker, "job"), nil)
}

func TestOneElectorLeadsAndAnotherFollowsIt(t *testing.T) {
	server := tidelocktest.Start(t)
	client := server.Connect(t, tidelock.Options{Session: time.Minute})
	first := NewElector(client, "/leader")
	eventually(t, nil, func() error { return first.IsLeader(ctx) })
	second := NewElector(server.Connect(t, tidelock.Options{Session: time.Minute}), "/leader")
	expect(t, second.IsLeader(ctx), ErrNotLeader)
	server.ExpireSession(t, client)
	eventually(t, nil, func() error { return second.IsLeader(ctx) })
	expect(t, first.IsLeader(ctx), ErrNotLeader)
	second.Close()
	eventually(t, nil, func() error { return first.IsLeader(ctx) })
}

func TestTheFirstLeaderRunsAJobThatStartsImmediately(t *testing.T) {
	elector := NewElector(tidelocktest.Start(t).Connect(t, tidelock.Options{Session: time.Minute}), "/leader")
	defer elector.Close()
	scheduler, err := gocron.NewScheduler(gocron.WithDistributedElector(elector))
	expect(t, err, nil)
	defer scheduler.Shutdown()
	ran := make(chan struct{})
	_, err = scheduler.NewJob(gocron.DurationJob(time.Hour), gocron.NewTask(func() { close(ran) }),
		gocron.WithStartAt(gocron.WithStartImmediately()))
	expect(t, err, nil)
	scheduler.Start()
	select {
	case <-ran:
	case <-time.After(2 * startTimeout):
		t.Fatal("the run was skipped")
	}
}

func TestAProcessThatDoesNotLeadSkipsAtOnceAlsoDuringAnOutage(t *testing.T) {
	server := tidelocktest.Start(t)
	expect(t, NewElector(server.Connect(t, tidelock.Options{Session: time.Minute}), "/leader").IsLeader(ctx), nil)
	second, began := NewElector(server.Connect(t, tidelock.Options{Session: time.Minute}), "/leader"), time.Now()
	expect(t, second.IsLeader(ctx), ErrNotLeader)
	server.Stop()
	expect(t, second.IsLeader(ctx), ErrNotLeader)
	if waited := time.Since(began); waited >= startTimeout {
		t.Fatal("waited for", waited)
	}
	server.Restart(t)
}

func TestAClosedClientKeepsTheLockUntilTheJobEnds(t *testing.T) {
	server := tidelocktest.Start(t)
	client := server.Connect(t, tidelock.Options{Session: time.Minute})
	locker := NewLocker(client, "/jobs", 0)
	rival := NewLocker(server.Connect(t, tidelock.Options{Session: time.Minute}), "/jobs", 0)
	lock, err := locker.Lock(ctx, "job")
	expect(t, err, nil)
	client.Close()
	expect(t, locker.Grant("job").Context().Err(), context.Canceled)
	expect(t, run(rival, "job"), ErrLocked)
	expect(t, lock.Unlock(ctx), tidelock.ErrClosed)
	eventually(t, nil, func() error { return run(rival, "job") })
}
