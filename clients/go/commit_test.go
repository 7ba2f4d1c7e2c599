package tidelock_test

import (
	"context"
	"fmt"
	"testing"

	tidelock "tidelock.invalid/tidelock.git/clients/go"
	"tidelock.invalid/tidelock.git/clients/go/tidelocktest"
)

func commit(ctx context.Context, c *tidelock.Client, g *tidelock.Grant, operation ...any) (tidelock.Map, error) {
	return c.Write(ctx, "multi", []any{[]any{operation}}, tidelock.Releasing(g))
}

func TestACommitWritesAndReleasesWithoutALoss(t *testing.T) {
	ctx, c, path := begin(t)
	mutex := c.Mutex(path + "-lock")
	expect(t, mutex.Do(ctx, func(taskCtx context.Context, lock *tidelock.Grant) error {
		result, err := commit(taskCtx, c, lock, "create", path, "done")
		expect(t, err, nil)
		equal(t, len(result["results"].([]any)), 1)
		equal(t, lock.Held(), false)
		equal(t, must(mutex.Holder(ctx)), nil)
		return lock.Err()
	}), nil)
	equal(t, string(must(c.Get(ctx, path)).Data), "done")
}

func TestATaskCannotWriteAfterItsCommit(t *testing.T) {
	ctx, c, path := begin(t)
	must(c.Create(ctx, path, nil))
	for _, last := range []struct {
		path string
		data any
		want error
	}{{path, "", nil}, {path + "-missing", "", tidelock.ErrNoNode}, {path, struct{}{}, tidelock.ErrBadParams}} {
		expect(t, c.Mutex(path+"-lock").Do(ctx, func(taskCtx context.Context, lock *tidelock.Grant) error {
			expect(t, errorOf(commit(taskCtx, c, lock, "set", last.path, last.data)), last.want)
			expect(t, errorOf(c.Set(taskCtx, path, "late")), tidelock.ErrGuardFailed)
			return nil
		}), nil)
	}
}

func TestACommitDoesNotGiveAClaimBack(t *testing.T) {
	ctx, c, path := begin(t)
	queue := c.Queue(path + "-queue")
	must(queue.Add(ctx, []byte("job")))
	claim := must(queue.Claim(ctx))
	_, err := commit(ctx, c, claim.Grant, "create", path, "done")
	expect(t, err, tidelock.ErrBadParams)
	expect(t, claim.Done(ctx), nil)
}

func TestAFailedCommitStillReleases(t *testing.T) {
	ctx, c, path := begin(t)
	cancelled, cancel := context.WithCancel(ctx)
	cancel()
	for _, failure := range []struct {
		ctx  context.Context
		data any
		want error
	}{{ctx, "", tidelock.ErrNoNode}, {ctx, struct{}{}, tidelock.ErrBadParams}, {cancelled, "", context.Canceled}} {
		lock := must(c.Lock(ctx, path))
		expect(t, errorOf(commit(failure.ctx, c, lock, "set", path+"-missing", failure.data)), failure.want)
		equal(t, lock.Held(), false)
	}
	must(c.Lock(ctx, path))
}

func TestACommitAfterAnUnnoticedLossWritesNothing(t *testing.T) {
	ctx, other, path := begin(t)
	c, responses := slowProxy(t)
	lock := must(c.Lock(ctx, path+"-lock"))
	responses.Lock()
	expect(t, other.Delete(ctx, lock.Path), nil)
	result := background(func() error { return errorOf(commit(ctx, c, lock, "create", path, "")) })
	eventually(t, "the release has started", func() bool { return !lock.Held() })
	responses.Unlock()
	expect(t, <-result, tidelock.ErrGuardFailed)
	expect(t, errorOf(other.Get(ctx, path)), tidelock.ErrNoNode)
}

func TestACommitEndsOneReentrantHoldOnce(t *testing.T) {
	ctx, c, path := begin(t)
	mutex := c.Mutex(path + "-lock")
	outer, inner := must(mutex.Lock(ctx, tidelock.Reentrant())), must(mutex.Lock(ctx, tidelock.Reentrant()))
	must(commit(ctx, c, inner, "create", path, "first"))
	expect(t, errorOf(commit(ctx, c, inner, "set", path, "second")), tidelock.ErrGuardFailed)
	expect(t, inner.Release(), nil)
	equal(t, string(must(c.Get(ctx, path)).Data), "first")
	equal(t, must(mutex.Holder(ctx)).Token, outer.Token)
	must(commit(ctx, c, outer, "delete", path))
	equal(t, must(mutex.Holder(ctx)), nil)
}

func TestACommitReleasesADeclaredGrantUnderAPrefix(t *testing.T) {
	ctx, root, path := begin(t)
	must(root.Create(ctx, path, nil))
	c := shared.Connect(t, tidelock.Options{Session: testTimeout, Prefix: path})
	shard := must(c.Acquire(ctx, "id.lease", tidelock.Map{"path": c.FullPath("/shards"), "size": 1}))
	result := must(commit(shard.Context(), c, shard, "create", "/data", ""))
	equal[any](t, result["results"].([]any)[0].(tidelock.Map)["path"], "/data")
	expect(t, errorOf(c.Get(ctx, shard.Path)), tidelock.ErrNoNode)
}

func TestAMisuseOfReleasingKeepsTheGrant(t *testing.T) {
	ctx, c, path := begin(t)
	lock := must(c.Lock(ctx, path))
	expect(t, errorOf(commit(ctx, connect(t), lock, "get", "/")), tidelock.ErrBadParams)
	expect(t, errorOf(commit(ctx, c, nil, "get", "/")), tidelock.ErrBadParams)
	twice := tidelock.Releasing(lock)
	expect(t, errorOf(c.Write(ctx, "multi", []any{[]any{}}, twice, twice)), tidelock.ErrBadParams)
	expect(t, errorOf(c.Set(ctx, path, "", tidelock.Releasing(lock))), tidelock.ErrBadOption)
	equal(t, lock.Held(), true)
}

func TestTheNextHolderSeesTheCommitAcrossRestarts(t *testing.T) {
	ctx, _, _ := begin(t)
	server := tidelocktest.Start(t)
	holder := server.Connect(t, tidelock.Options{Session: testTimeout})
	waiter := server.Connect(t, tidelock.Options{Session: testTimeout})
	for round := 0; round < 3; round++ {
		path := fmt.Sprint("/data-", round)
		lock := must(holder.Lock(ctx, "/lock"))
		seen := background(func() error {
			return waiter.Mutex("/lock").Do(ctx, func(ctx context.Context, _ *tidelock.Grant) error {
				return errorOf(waiter.Get(ctx, path))
			})
		})
		awaitState(t, holder, "lock", "/lock", "waiting", int64(1))
		if round == 1 {
			server.Stop()
		}
		committed := background(func() error { return errorOf(commit(ctx, holder, lock, "create", path, "")) })
		eventually(t, "the release has started", func() bool { return !lock.Held() })
		if round > 0 {
			server.Restart(t)
		}
		expect(t, <-committed, nil)
		expect(t, <-seen, nil)
	}
}
