package tidelock_test

import (
	"context"
	"fmt"
	"testing"

	tidelock "tidelock.invalid/tidelock.git/clients/go"
)

func TestObserveReportsEachLeaderWithoutASession(t *testing.T) {
	ctx, c, path := begin(t)
	observer := shared.Connect(t, tidelock.Options{NoSession: true})
	seen := make(chan string, 10)
	observing := background(func() error {
		return observer.Election(path).Observe(ctx, func(leader *tidelock.Leader) error {
			if leader == nil {
				leader = &tidelock.Leader{Value: "none"}
			}
			seen <- leader.Value
			return nil
		})
	})
	equal(t, <-seen, "none")
	term := must(c.Lead(ctx, path, "first"))
	equal(t, <-seen, "first")
	expect(t, c.Election(path).Proclaim(ctx, term, "second"), nil)
	equal(t, <-seen, "second")
	term.Release()
	equal(t, <-seen, "none")
	expect(t, c.Election(path).Proclaim(ctx, term, "late"), tidelock.ErrNotLeader)
	observer.Close()
	expect(t, <-observing, tidelock.ErrClosed)
}

func TestRegistryFollowReportsEachChange(t *testing.T) {
	ctx, c, path := begin(t)
	ctx, stop := context.WithCancel(ctx)
	seen := make(chan string, 10)
	following := background(func() error {
		return c.Registry(path).Follow(ctx, func(members []tidelock.Member) error {
			text := ""
			for _, m := range members {
				text += fmt.Sprintf("%s %s %s", m.ID, m.Data, m.State)
			}
			seen <- text
			return nil
		})
	})
	equal(t, <-seen, "")
	member := must(c.Registry(path).Join(ctx, "a", "old", tidelock.InState(tidelock.StateDown)))
	equal(t, <-seen, "a old down")
	expect(t, member.SetState(ctx, tidelock.StateUp), nil)
	equal(t, <-seen, "a old up")
	other := connect(t).Registry(path)
	expect(t, errorOf(other.Join(ctx, "a", "new")), tidelock.ErrTaken)
	successor := must(other.Join(ctx, "a", "new", tidelock.TakeOver()))
	equal(t, <-seen, "a new up")
	<-member.Context().Done()
	expect(t, member.SetData(ctx, "late"), tidelock.ErrGuardFailed)
	successor.Release()
	equal(t, <-seen, "")
	stop()
	equal(t, <-following, context.Canceled)
}

func TestRecipeRejectionsMatchTheirOwnErrorOnly(t *testing.T) {
	ctx, c, path := begin(t)
	counter, queue := c.Counter(path+"/counter"), c.Queue(path+"/queue")
	expect(t, counter.Set(ctx, 5), nil)
	expect(t, counter.CompareAndSet(ctx, 4, 6), tidelock.ErrConflict)
	expect(t, errorOf(counter.Add(ctx, -6, tidelock.Min(0))), tidelock.ErrOutOfBounds)
	must(queue.Add(ctx, nil))
	err := errorOf(queue.Add(ctx, nil, tidelock.Max(1)))
	expect(t, err, tidelock.ErrFull)
	expect(t, fmt.Errorf("wrapped: %w", err), tidelock.ErrRefused)
	equal(t, err.(*tidelock.Error).Is(tidelock.ErrConflict), false)
	must(c.Semaphore(path+"/permits", 2).Acquire(ctx, 2))
	expect(t, c.Semaphore(path+"/permits", 0).Resize(ctx, 3), nil)
	expect(t, errorOf(c.Semaphore(path+"/permits", 2).Acquire(ctx, 1)), tidelock.ErrConflict)
	must(c.Semaphore(path+"/permits", 0).Acquire(ctx, 1))
}

func TestDoneReportsALostClaim(t *testing.T) {
	ctx, c, path := begin(t)
	must(c.Queue(path).Add(ctx, []byte("item")))
	claim := must(c.Queue(path).Claim(ctx))
	expect(t, connect(t).Delete(ctx, claim.Path), nil)
	expect(t, claim.Done(ctx), tidelock.ErrLockLost)
	claim = must(c.Queue(path).Claim(ctx))
	expect(t, claim.Done(claim.Context()), nil)
	expect(t, claim.GiveBack(ctx), nil)
	equal(t, must(c.Queue(path).Len(ctx)), 0)
}

func TestClaimDoRemovesTheItemOnlyAfterASuccess(t *testing.T) {
	ctx, c, path := begin(t)
	queue := c.Queue(path)
	must(queue.Add(ctx, []byte("item")))
	failure := fmt.Errorf("the task failed")
	expect(t, must(queue.Claim(ctx)).Do(ctx, func(context.Context, *tidelock.Grant) error { return failure }), failure)
	equal(t, must(queue.Len(ctx)), 1)
	claim := must(queue.Claim(ctx))
	expect(t, claim.Do(ctx, func(ctx context.Context, _ *tidelock.Grant) error { return claim.GiveBack(ctx) }), nil)
	claim = must(queue.Claim(ctx))
	equal(t, claim.Attempts, 3)
	expect(t, claim.Do(ctx, func(context.Context, *tidelock.Grant) error { return nil }), nil)
	equal(t, must(queue.Len(ctx)), 0)
	expect(t, errorOf(c.Get(ctx, claim.Path)), tidelock.ErrNoNode)
}

func TestACancelledUntypedTakeLosesNoItemEvenIfTheClientCloses(t *testing.T) {
	ctx, other, path := begin(t)
	c, hold := slowProxy(t)
	must(other.Queue(path).Add(ctx, []byte("\xff")))
	short, cancel := context.WithCancel(ctx)
	hold.Lock()
	taking := background(func() error {
		return errorOf(c.Call(short, "queue.take", map[string]string{"path": path}))
	})
	awaitState(t, other, "queue", path, "size", int64(0))
	cancel()
	equal(t, <-taking, context.Canceled)
	closing := background(func() error { c.Close(); return nil })
	eventually(t, "Close has started", func() bool { return errorOf(c.OpenSession(ctx)) != nil })
	hold.Unlock()
	<-closing
	equal(t, string(must(other.Queue(path).Take(ctx))), "\xff")
}

func TestADeadLetterHasTheIDFromAddAndTheErrorOfTheTask(t *testing.T) {
	ctx, c, path := begin(t)
	queue, failure := c.Queue(path), fmt.Errorf("no such address %d", 7)
	id := must(queue.Add(ctx, []byte("x"), tidelock.MaxAttempts(1)))
	expect(t, must(queue.Claim(ctx)).Do(ctx, func(context.Context, *tidelock.Grant) error { return failure }), failure)
	letter := must(queue.DeadLetters(ctx))[0]
	equal(t, letter.ID, id)
	equal(t, letter.Reason, "no such address 7")
}
