package tidelock_test

import (
	"context"
	"errors"
	"testing"
	"testing/fstest"
	"time"

	tidelock "tidelock.invalid/tidelock.git/clients/go"
	"tidelock.invalid/tidelock.git/clients/go/tidelocktest"
)

// valuesOf is a context that keeps only the values of another one.
type valuesOf struct{ context.Context }

func (valuesOf) Done() <-chan struct{} { return nil }
func (valuesOf) Err() error            { return nil }

func revoke(t *testing.T, ctx context.Context, g *tidelock.Grant) {
	expect(t, connect(t).Delete(ctx, g.Path), nil)
	<-g.Context().Done()
}

func TestEveryKindOfWriteFailsUnderALostGrant(t *testing.T) {
	ctx, c, path := begin(t)
	lock, at := must(c.Lock(ctx, path)), path+"-x"
	revoke(t, ctx, lock)
	lost := valuesOf{lock.Context()}
	for _, err := range []error{
		errorOf(c.Create(lost, at, nil)), errorOf(c.Set(lost, at, nil)), c.Delete(lost, at),
		errorOf(c.Write(lost, "multi", []any{[][]any{{"create", at, ""}}})),
		errorOf(c.Write(lost, "user.remove", []any{"nobody"})),
		errorOf(c.Config(at).Put(lost, nil)), c.Counter(at).Set(lost, 1), c.Semaphore(at, 1).Resize(lost, 2),
		errorOf(c.Queue(at).Add(lost, nil)), errorOf(c.Queue(at).Remove(lost, "a")), errorOf(c.Queue(at).Take(lost)),
		errorOf(c.PutRecipes(lost, fstest.MapFS{"fenced.lua": {Data: []byte("return {}")}})),
	} {
		expect(t, err, tidelock.ErrGuardFailed)
	}
	expect(t, errorOf(connect(t).Create(lost, at, nil)), tidelock.ErrGuardFailed)
	must(c.Create(lost, at, nil, tidelock.Unguarded()))
	must(tidelocktest.Start(t).Connect(t, tidelock.Options{}).Create(lost, at, nil)) // another cluster
}

func TestAFailedTaskDisablesNothing(t *testing.T) {
	ctx, c, path := begin(t)
	count := c.Counter(path + "-n")
	contextAfter := func(end func() error) (task context.Context) {
		defer func() { _ = recover() }()
		_ = c.Mutex(path).Do(ctx, func(ctx context.Context, _ *tidelock.Grant) error {
			task = ctx
			return end()
		})
		return task
	}
	for _, end := range []func() error{func() error { return errors.New("declined") }, func() error { panic("declined") }} {
		task := contextAfter(end)
		expect(t, errorOf(count.Add(task, 1)), context.Canceled)
		must(count.Add(valuesOf{task}, 1))
	}
}

func TestTheGoroutinesOfALostTaskWriteOnlyInANewTask(t *testing.T) {
	ctx, c, path := begin(t)
	count := c.Counter(path + "-n")
	var former context.Context
	expect(t, c.Mutex(path).Do(ctx, func(task context.Context, lock *tidelock.Grant) error {
		former = valuesOf{task}
		revoke(t, ctx, lock)
		return errorOf(c.Lock(former, path+"-nested"))
	}), tidelock.ErrGuardFailed)
	must(count.Add(ctx, 1))
	expect(t, errorOf(count.Add(former, 1)), tidelock.ErrGuardFailed)
	expect(t, c.Mutex(path+"-new").Do(former, func(task context.Context, _ *tidelock.Grant) error {
		return errorOf(count.Add(task, 1))
	}), nil)
}

func TestAConvertedLockGuardsTheTaskInPlaceOfTheOldOne(t *testing.T) {
	ctx, c, path := begin(t)
	mutex, count := c.RWMutex(path), c.Counter(path+"-n")
	outer := must(c.Lock(ctx, path+"-outer"))
	expect(t, must(mutex.RLock(ctx)).Do(outer.Context(), func(task context.Context, read *tidelock.Grant) error {
		write := must(mutex.Upgrade(task, read))
		must(count.Add(valuesOf{task}, 1))
		read = must(mutex.Downgrade(write.Context(), write))
		must(count.Add(read.Context(), 1))
		revoke(t, ctx, read)
		expect(t, errorOf(count.Add(valuesOf{task}, 1)), tidelock.ErrGuardFailed)
		return nil
	}), nil)
	write := must(mutex.Upgrade(outer.Context(), must(mutex.RLock(ctx))))
	revoke(t, ctx, outer)
	expect(t, errorOf(count.Add(write.Context(), 1)), tidelock.ErrGuardFailed)
}

func TestCloseFailsACallInWhichATaskWaits(t *testing.T) {
	ctx, c, path := begin(t)
	other := connect(t)
	err := c.Mutex(path).Do(ctx, func(context.Context, *tidelock.Grant) error {
		waiting := background(func() error { return errorOf(c.Call(ctx, "queue.take", tidelock.Map{"path": path + "-q"})) })
		awaitState(t, other, "queue", path+"-q", "waiting", int64(1))
		c.Close()
		expect(t, <-waiting, tidelock.ErrClosed)
		_, acquired, _ := other.Mutex(path).TryLock(ctx)
		equal(t, acquired, false)
		return nil
	})
	expect(t, err, tidelock.ErrClosed)
	must(other.Lock(ctx, path))
}

func TestAClaimWhoseTaskIsCancelledBeforeItStartsKeepsItsAttempt(t *testing.T) {
	ctx, c, path := begin(t)
	must(c.Queue(path).Add(ctx, nil, tidelock.MaxAttempts(1)))
	cancelled, cancel := context.WithCancel(ctx)
	cancel()
	equal(t, must(c.Queue(path).Claim(ctx)).Do(cancelled, nil), context.Canceled)
	equal(t, must(c.Queue(path).Claim(ctx)).Attempts, 1)
}

func TestAWorkerTreatsAPanicAsAFailedAttempt(t *testing.T) {
	ctx, c, path := begin(t)
	must(c.Queue(path).Add(ctx, nil, tidelock.MaxAttempts(1)))
	working, stop := context.WithCancel(ctx)
	equal(t, c.Queue(path).Work(working, func(context.Context, *tidelock.Claim) error {
		stop()
		panic("no such address")
	}), context.Canceled)
	equal(t, must(c.Queue(path).DeadLetters(ctx))[0].Reason, "panic: no such address")
}

func TestAWorkerEndsWithTheGrantThatEnclosesIt(t *testing.T) {
	ctx, c, path := begin(t)
	lock := must(c.Lock(ctx, path+"-lock"))
	ended := background(func() error {
		return c.Queue(path).Work(valuesOf{lock.Context()}, func(context.Context, *tidelock.Claim) error {
			return errors.New("the handler ran")
		})
	})
	awaitState(t, c, "queue", path, "waiting", int64(1))
	revoke(t, ctx, lock)
	expect(t, lock.Release(), nil)
	must(c.Queue(path).Add(ctx, nil, tidelock.MaxAttempts(1)))
	expect(t, <-ended, tidelock.ErrGuardFailed)
	equal(t, must(c.Queue(path).Claim(ctx)).Attempts, 1)
}

func TestAWorkerKeepsItsLeaseWhileTheClientCloses(t *testing.T) {
	ctx, c, path := begin(t)
	queue := connect(t).Queue(path)
	must(queue.Add(ctx, nil))
	expect(t, c.Queue(path).Work(ctx, func(context.Context, *tidelock.Claim) error {
		c.Close()
		expect(t, errorOf(queue.Claim(ctx, tidelock.Wait(3*time.Second))), tidelock.ErrTimeout)
		return nil
	}, tidelock.Lease(2*time.Second)), nil)
	must(queue.Claim(ctx))
}
