package tidelock

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Queue is a priority queue. Items with the same priority are delivered in the order in which they
// were added.
type Queue struct {
	client *Client
	path   string
}

// Claim is a queue item that a worker is processing. The item is delivered again if the claim is
// released or lost before [Claim.Done].
type Claim struct {
	*Grant
	Item  string // the item's name, which changes with each attempt of a tracked item
	Value []byte

	ID       string // of a tracked item; otherwise empty
	Attempts int64  // the deliveries of a tracked item, including this one; otherwise 0
}

var claimDone = ending{function: "queue.done", outcome: "done", movesItem: true}

func claimKind(with []Option) grantKind {
	return grantKind{
		release: ending{function: "queue.give_back", outcome: "returned", takesUnused: true},
		lease:   asDuration(asMap(applyOptions(with)[argumentsKey])["lease"]), renew: (*Grant).extend,
	}
}

// trackTake keeps a cancelled [Client.Call] of queue.take from losing the item that it has removed.
func (r *request) trackTake() {
	if r.function == "queue.take" {
		r.putBack = func(taken Map) {
			priority, _, _ := strings.Cut(asString(taken["item"]), "-")
			number, _ := strconv.Atoi(priority)
			r.session.cleanUp(ending{function: "queue.add", movesItem: true}, Map{"path": r.path, "value": taken["value"], "priority": number})
		}
	}
}

// Queue returns the queue at path. It sends no request.
func (c *Client) Queue(path string) *Queue { return &Queue{c, c.FullPath(path)} }

// Add adds an item. It accepts [Priority], [Max], [Delay], [MaxAttempts] and guards. With a delay or
// a limit of attempts, it returns the item's ID, for [Queue.Remove] and [Queue.Requeue]. Otherwise
// it returns the item's name.
func (q *Queue) Add(ctx context.Context, value []byte, with ...Option) (string, error) {
	added, err := q.client.call(ctx, "queue.add", Map{"path": q.path, "value": value}, with)
	if id := asString(added["id"]); id != "" {
		return id, err
	}
	return asString(added["item"]), err
}

// AddOnce is like [Queue.Add], but adds nothing if an item with this ID is in the queue. It reports
// whether the item was added, and also accepts [Again].
func (q *Queue) AddOnce(ctx context.Context, id string, value []byte, with ...Option) (bool, error) {
	result, err := q.client.call(ctx, "queue.add", Map{"path": q.path, "id": id, "value": value}, with)
	return result["added"] == true, err
}

// Claim waits for the next item and claims it. It accepts [Wait], [Lease], [MaxAttempts] and guards.
func (q *Queue) Claim(ctx context.Context, with ...Option) (*Claim, error) {
	g, err := q.client.waitFor(ctx, claimKind(with), "queue.claim", Map{"path": q.path}, with)
	return newClaim(g), err
}

// TryClaim claims the next item if that is possible without waiting.
func (q *Queue) TryClaim(ctx context.Context, with ...Option) (claim *Claim, ok bool, err error) {
	g, ok, err := q.client.try(ctx, claimKind(with), "queue.claim", Map{"path": q.path}, with)
	return newClaim(g), ok, err
}

func newClaim(g *Grant) *Claim {
	if g == nil {
		return nil
	}
	value := g.Result
	return &Claim{g, asString(value["item"]), asBytes(value["value"]), asString(value["id"]), asInt(value["attempts"])}
}

// Take waits for the next item and removes it. If Take returns an error, it has removed no item. If
// the session expires during the removal, the item may also be delivered to another worker. Use
// [Queue.Work] if an item must survive a crash of the worker.
func (q *Queue) Take(ctx context.Context, with ...Option) ([]byte, error) {
	for {
		claim, err := q.Claim(ctx, with...)
		if err != nil {
			return nil, err
		}
		// Another grant may have been lost during the wait.
		if err := q.client.checkEnclosing(ctx, with); err != nil {
			claim.startGiveBackUnused()
			return nil, err
		}
		if taken, err := claim.take(ctx); err != nil {
			return nil, err
		} else if taken {
			return claim.Value, nil
		}
	}
}

// take reports whether the item was removed or may have been removed.
func (c *Claim) take(ctx context.Context) (bool, error) {
	r := c.startRelease(claimDone)
	select {
	case <-r.done:
	case <-ctx.Done():
		return true, nil // the removal continues in the background
	}
	if r.err == nil || r.function != claimDone.function {
		return asMap(r.result["value"])["done"] == true, nil
	}
	if r.seq == 0 || r.fallback != nil { // the item stays in the queue
		return false, r.err
	}
	return true, nil
}

// Len returns the number of items that are not claimed, including those that await redelivery.
func (q *Queue) Len(ctx context.Context) (int64, error) {
	state, err := q.client.query(ctx, "queue.state", Map{"path": q.path})
	return asInt(state["size"]) + asInt(state["abandoned"]), err
}

// Done removes the item permanently. It fails with [ErrLockLost] if the claim was lost or released
// before, in which case the item may be delivered again. If ctx is done first, the removal continues in
// the background.
func (c *Claim) Done(ctx context.Context) error {
	result, err := c.awaitRelease(ctx, claimDone)
	if cause := c.Err(); cause != nil {
		return c.lost(cause)
	}
	if err == nil && asMap(result["value"])["done"] != true {
		return c.lost(c.endCause())
	}
	return err
}

// Do runs task as [Grant.Do] describes. If task returns nil, Do removes the item as [Claim.Done]
// does, unless task has given it back. If task fails or panics, Do gives the item back. A dead letter
// keeps the text of the task's error. If the client is closed meanwhile, the item keeps its attempt.
// So it does if ctx is already done, and task then does not run.
func (c *Claim) Do(ctx context.Context, task func(context.Context, *Grant) error) error {
	if err := ctx.Err(); err != nil && c.startGiveBackUnused() {
		return err
	}
	return c.Grant.Do(ctx, func(taskCtx context.Context, g *Grant) error {
		if err := task(taskCtx, g); err != nil || !g.Held() {
			c.noteFailure(err)
			return err
		}
		c.startRelease(claimDone) // Grant.Do waits for it, also if ctx is done
		return nil
	})
}

// startGiveBackUnused reports false, and sends nothing, if the claim has ended or a task is using it.
func (c *Claim) startGiveBackUnused() bool {
	c.session.client.mu.Lock()
	defer c.session.client.mu.Unlock()
	if !c.held() {
		c.dismiss()
		return false
	} else if len(c.blocks) > 0 {
		return false
	}
	c.unused = true
	c.releaseFor(nil, c.kind.release)
	return true
}

func (c *Claim) noteFailure(err error) {
	if err == nil {
		return
	}
	text := []byte(fmt.Sprintf("%.1024v", err)) // the queue keeps no more
	c.session.client.mu.Lock()
	defer c.session.client.mu.Unlock()
	c.failure = text
}

// Extend restarts the claim's [Lease]. It fails with [ErrLockLost] if the claim has ended.
func (c *Claim) Extend(ctx context.Context) error {
	if !c.Held() {
		return c.lost(c.endCause())
	}
	return c.extend(ctx)
}

func (g *Grant) extend(ctx context.Context, with ...Option) error {
	c, sent := g.session.client, time.Now()
	result, err := c.call(ctx, "queue.extend", Map{"path": g.node, "token": g.Token}, append(unguarded, with...))
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if extended := result["extended"] == true; !extended && g.conversions == 0 {
		g.end(g.deleted())
	} else if extended && g.kind.lease != 0 {
		g.setDeadline(sent.Add(g.kind.lease))
	}
	if !g.held() {
		return g.lost(g.deleted())
	}
	return nil
}

// Retry ends the claim as a failed attempt. The item is queued again behind the other items, or
// becomes a dead letter that keeps the reason. It fails with [ErrLockLost] if the claim has ended,
// and accepts [Delay].
func (c *Claim) Retry(ctx context.Context, reason string, with ...Option) (dead bool, err error) {
	result, err := c.retry(ctx, reason, with...)
	return result["dead"] == true, err
}

// GiveUp makes the item a dead letter that keeps the reason. It fails like [Claim.Retry].
func (c *Claim) GiveUp(ctx context.Context, reason string) error {
	_, err := c.retry(ctx, reason, argument("give_up", true))
	return err
}

func (c *Claim) retry(ctx context.Context, reason string, with ...Option) (Map, error) {
	if !c.Held() {
		c.startGiveBackUnused() // a claim that has ended only needs to be dismissed
		return nil, c.lost(c.endCause())
	}
	caller := scopesOf(ctx)
	ctx, cancel := c.outliving(ctx)
	defer cancel()
	client := c.session.client
	c.beginConversion()
	result, err := client.call(ctx, "queue.retry", Map{"path": c.node, "token": c.Token, "error": reason}, append(unguarded, with...))
	client.mu.Lock()
	defer client.mu.Unlock()
	defer c.endConversion()
	if err != nil {
		return nil, err
	}
	if result["returned"] != true {
		c.end(c.deleted())
		c.dismiss()
		return nil, c.lost(c.deleted())
	}
	c.liftScopes(caller)
	c.end(nil)
	c.dismiss()
	return result, nil
}

// GiveBack releases the claim, so that the item is delivered again. This is a failed attempt.
// It does nothing after [Claim.Done], so it can be deferred.
func (c *Claim) GiveBack(ctx context.Context) error { return c.ReleaseContext(ctx) }

// GiveBackUnused is like [Claim.GiveBack], but the item is delivered next and keeps its attempt. Use
// it when a worker shuts down.
func (c *Claim) GiveBackUnused(ctx context.Context) error {
	c.session.client.mu.Lock()
	c.unused = true
	c.session.client.mu.Unlock()
	return c.ReleaseContext(ctx)
}
