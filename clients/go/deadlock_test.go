package tidelock_test

import (
	"context"
	"testing"
	"time"

	tidelock "tidelock.invalid/tidelock.git/clients/go"
)

func TestOnlyATimeLimitOrTheOptOutExemptsAWaitFromADeadlock(t *testing.T) {
	ctx, c, path := begin(t)
	request, cancel := context.WithCancel(context.Background()) // as net/http has it
	defer cancel()
	limited := background(func() error {
		return c.Mutex(path+"-limited").Do(request, func(task context.Context, _ *tidelock.Grant) error {
			brief, cancel := context.WithTimeout(task, 3*time.Second)
			defer cancel()
			return errorOf(c.Lock(brief, path+"-limited"))
		})
	})
	var detached <-chan error
	expect(t, c.Mutex(path).Do(request, func(task context.Context, lock *tidelock.Grant) error {
		detached = background(func() error { return errorOf(c.Mutex(path).Lock(valuesOf{task}, tidelock.Unguarded())) })
		awaitState(t, c, "lock", path, "waiting", int64(1))
		expect(t, errorOf(c.Lock(task, path)), tidelock.ErrDeadlock)
		expect(t, errorOf(lock.Guarded().Lock(request, path)), tidelock.ErrDeadlock)
		expect(t, errorOf(connect(t).Lock(task, path)), tidelock.ErrDeadlock)
		equal(t, <-limited, context.DeadlineExceeded)
		return ctx.Err()
	}), nil)
	expect(t, <-detached, nil)
}

func TestAnUpgradeIsALinkOfADeadlock(t *testing.T) {
	ctx, c, path := begin(t)
	mutex, other := c.RWMutex(path), must(c.Lock(ctx, path+"-other"))
	first, second := must(mutex.RLock(ctx)), must(mutex.RLock(ctx))
	upgraded := background(func() error {
		return first.Do(other.Context(), func(task context.Context, _ *tidelock.Grant) error {
			return errorOf(mutex.Upgrade(task, first))
		})
	})
	eventually(t, "the upgrade waits", func() bool { return errorOf(c.Get(ctx, path+"/upgrade")) == nil })
	expect(t, errorOf(c.Lock(second.Context(), path+"-other")), tidelock.ErrDeadlock)
	expect(t, second.Release(), nil)
	expect(t, <-upgraded, nil)
}
