package tidelock_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	tidelock "tidelock.invalid/tidelock.git/clients/go"
	"tidelock.invalid/tidelock.git/clients/go/tidelocktest"
)

func TestDoReportsALossAndCancelsTheTask(t *testing.T) {
	ctx, c, path := begin(t)
	other := connect(t)
	for cause, lose := range map[error]func(*tidelock.Client, *tidelock.Grant){
		tidelock.ErrNoNode:         func(_ *tidelock.Client, g *tidelock.Grant) { other.Delete(ctx, g.Path) },
		tidelock.ErrSessionExpired: func(c *tidelock.Client, _ *tidelock.Grant) { shared.ExpireSession(t, c) },
		tidelock.ErrClosed:         func(c *tidelock.Client, _ *tidelock.Grant) { c.Close() },
	} {
		holder := connect(t)
		err := holder.Mutex(path).Do(ctx, func(ctx context.Context, lock *tidelock.Grant) error {
			lose(holder, lock)
			<-ctx.Done()
			equal(t, lock.Held(), false)
			return nil
		}, tidelock.Delay(0))
		expect(t, err, tidelock.ErrLockLost)
		expect(t, err, cause)
	}
	expect(t, c.Mutex(path).Do(ctx, func(context.Context, *tidelock.Grant) error { return nil }), nil)
}

func TestDoReleasesAfterAnErrorAPanicOrACancellation(t *testing.T) {
	ctx, c, path := begin(t)
	mutex, failure := c.Mutex(path), errors.New("the task failed")
	equal(t, mutex.Do(ctx, func(context.Context, *tidelock.Grant) error { return failure }), failure)
	func() {
		defer func() { equal(t, recover().(error), failure) }()
		mutex.Do(ctx, func(context.Context, *tidelock.Grant) error { panic(failure) })
	}()
	short, cancel := context.WithCancel(ctx)
	equal(t, mutex.Do(short, func(ctx context.Context, _ *tidelock.Grant) error {
		cancel()
		return ctx.Err()
	}), context.Canceled)
	equal(t, must(mutex.Holder(ctx)), nil)
}

func TestASecondReleaseDoesNotEndAnotherReentrantHold(t *testing.T) {
	ctx, c, path := begin(t)
	outer := must(c.Mutex(path).Lock(ctx, tidelock.Reentrant()))
	inner := must(c.Mutex(path).Lock(ctx, tidelock.Reentrant()))
	expect(t, inner.Release(), nil)
	expect(t, inner.Release(), nil)
	equal(t, outer.Held(), true)
	equal(t, must(c.Mutex(path).Holder(ctx)).Token, outer.Token)
	expect(t, outer.ReleaseContext(outer.Context()), nil)
	equal(t, must(c.Mutex(path).Holder(ctx)), nil)
}

func TestEveryGuardOfAWriteApplies(t *testing.T) {
	ctx, c, path := begin(t)
	released, held := must(c.Lock(ctx, path+"/a")), must(c.Lock(ctx, path+"/b"))
	released.Release()
	expect(t, errorOf(c.Create(ctx, path+"/c", nil, released.Guard(), held.Guard())), tidelock.ErrGuardFailed)
}

func TestAWaiterDoesNotReceiveAGrantThatWasDeleted(t *testing.T) {
	ctx, other, path := begin(t)
	c, hold := slowProxy(t)
	hold.Lock()
	var lock *tidelock.Grant
	acquired := background(func() (err error) {
		lock, err = c.Mutex(path).Lock(ctx, tidelock.Delay(0))
		return err
	})
	awaitState(t, other, "lock", path, "held", true)
	deleted := must(other.Get(ctx, path+"/holder")).Token
	expect(t, other.Delete(ctx, path+"/holder"), nil)
	time.Sleep(150 * time.Millisecond) // only an older response is confirmed
	hold.Unlock()
	expect(t, <-acquired, nil)
	equal(t, lock.Token > deleted, true)
}

func TestUpgradeAndDowngradeReplaceTheGrant(t *testing.T) {
	ctx, c, path := begin(t)
	mutex := c.RWMutex(path)
	read, second := must(mutex.RLock(ctx)), must(mutex.RLock(ctx))
	expect(t, errorOf(mutex.Upgrade(ctx, read, tidelock.Wait(0))), tidelock.ErrTimeout)
	must(c.Create(ctx, path+"-barrier", nil))
	eventually(t, "the upgrade is withdrawn", func() bool { return errorOf(c.Get(ctx, path+"/upgrade")) != nil })
	equal(t, read.Held(), true)
	second.Release()
	write := must(mutex.Upgrade(read.Context(), read))
	equal(t, [2]bool{read.Held(), write.Held()}, [2]bool{false, true})
	read = must(mutex.Downgrade(write.Context(), write))
	equal(t, [2]bool{read.Held(), write.Held()}, [2]bool{true, false})
	expect(t, write.Err(), nil)
}

func TestExcessWaitersBlockNeitherOtherLocksNorReleases(t *testing.T) {
	// This test does not run in parallel, because its load would delay the others.
	ctx, c, path := context.Background(), tidelocktest.Start(t).Connect(t, tidelock.Options{Session: testTimeout}), "/locks"
	crowded := must(c.Lock(ctx, path+"/crowded"))
	var waiters sync.WaitGroup
	errs := make([]error, 4200)
	for i := range errs {
		waiters.Add(1)
		go func(err *error) {
			defer waiters.Done()
			_, *err = c.Lock(ctx, path+"/crowded")
		}(&errs[i])
	}
	awaitState(t, c, "lock", path+"/crowded", "waiting", int64(3072))
	expect(t, must(c.Lock(ctx, path+"/free")).Release(), nil)
	awaitState(t, c, "lock", path+"/crowded", "waiting", int64(3072))
	equal(t, crowded.Held(), true)
	c.Close()
	waiters.Wait()
	for _, err := range errs {
		expect(t, err, tidelock.ErrClosed)
	}
}

func TestWhileLeadingResignsWhenTheTaskReturns(t *testing.T) {
	ctx, c, path := begin(t)
	terms := 0
	expect(t, c.WhileLeading(ctx, path, "a", func(ctx context.Context, _ *tidelock.Grant) error {
		if terms++; terms == 2 {
			panic("a bug of the task")
		} else if terms == 3 {
			return nil
		}
		shared.ExpireSession(t, c)
		<-ctx.Done()
		return ctx.Err()
	}), nil)
	equal(t, terms, 3)
	equal(t, must(c.Election(path).Leader(ctx)), nil)
	expect(t, c.WhileLeading(ctx, "relative", "", nil), tidelock.ErrBadPath)
}

func TestAGrantServesOneTask(t *testing.T) {
	ctx, c, path := begin(t)
	lock := must(c.Lock(ctx, path))
	idle := func(context.Context, *tidelock.Grant) error { return nil }
	expect(t, lock.Do(ctx, func(taskCtx context.Context, _ *tidelock.Grant) error {
		expect(t, <-background(func() error { return lock.Do(lock.Context(), idle) }), tidelock.ErrLockLost)
		expect(t, lock.Do(ctx, idle), nil)
		expect(t, <-background(func() error { return lock.Do(taskCtx, idle) }), nil)
		equal(t, lock.Held(), true)
		return taskCtx.Err()
	}), nil)
	equal(t, must(c.Mutex(path).Holder(ctx)), nil)
}

func TestOnlyATasksOwnReleaseIsASuccess(t *testing.T) {
	ctx, c, path := begin(t)
	do := func(end func(context.Context, *tidelock.Grant)) error {
		return c.Mutex(path).Do(ctx, func(ctx context.Context, lock *tidelock.Grant) error {
			end(ctx, lock)
			<-ctx.Done()
			return nil
		}, tidelock.Delay(0))
	}
	expect(t, do(func(_ context.Context, lock *tidelock.Grant) { lock.Release() }), nil)
	expect(t, do(func(ctx context.Context, lock *tidelock.Grant) { go lock.ReleaseContext(ctx) }), nil)
	expect(t, do(func(_ context.Context, lock *tidelock.Grant) { go lock.Release() }), tidelock.ErrLockLost)
	expect(t, do(func(_ context.Context, lock *tidelock.Grant) { c.Delete(ctx, lock.Path) }), tidelock.ErrLockLost)
	expect(t, c.WhileLeading(ctx, path+"-led", "", func(ctx context.Context, term *tidelock.Grant) error {
		go term.Release()
		<-ctx.Done()
		return nil
	}), nil)
}

func TestANestedTaskFailsIfItOutlastsTheOuterOne(t *testing.T) {
	ctx, c, path := begin(t)
	entered, inner := make(chan struct{}), make(chan error)
	expect(t, c.Mutex(path).Do(ctx, func(ctx context.Context, lock *tidelock.Grant) error {
		go func() {
			inner <- lock.Do(ctx, func(ctx context.Context, _ *tidelock.Grant) error {
				close(entered)
				<-ctx.Done()
				return nil
			})
		}()
		<-entered
		return nil
	}), nil)
	expect(t, <-inner, tidelock.ErrLockLost)
}

func TestRegisterRejectsAnInvalidPath(t *testing.T) {
	_, c, _ := begin(t)
	expect(t, errorOf(c.Registry("no-slash").Register("a", "")), tidelock.ErrBadPath)
}
