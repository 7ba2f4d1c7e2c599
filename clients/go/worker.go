package tidelock

import (
	"context"
	"fmt"
	"runtime/debug"
	"sync"
	"time"
)

const (
	defaultRetryDelay = time.Second
	defaultTimeout    = 5 * time.Minute
)

// worker is one call of Queue.Work.
type worker struct {
	queue      *Queue
	loop       *loop
	handle     func(context.Context, *Claim) error
	slots      int
	retryDelay time.Duration
	timeout    time.Duration
	claiming   []Option
	running    int // handlers; protected by the client's mutex
}

// Work calls handle for each item. The handler runs as a task of [Grant.Do], so its context guards its
// writes and is cancelled if the claim is lost. If it returns nil, the item is removed. If it fails or
// panics, the item is delivered again after a delay, or becomes a [DeadLetter]. So it is if the handler
// exceeds its [Timeout], and Work then continues without waiting for it. Work also accepts [Concurrency],
// [MaxAttempts], [RetryDelay] and [Lease], which it extends while the handler runs.
//
// Work continues through outages and expired sessions. When ctx is done, it lets the running handlers
// finish, and returns ctx.Err(). When the client is closed, it cancels them, gives their items back
// unused, and returns nil. It also returns if the cluster rejects a claim, and with [ErrGuardFailed] if
// it runs in a task whose grant is lost.
func (q *Queue) Work(ctx context.Context, handle func(context.Context, *Claim) error, with ...Option) error {
	w, err := q.newWorker(handle, with)
	if err != nil {
		return err
	}
	w.loop = q.client.startLoop("worker", q.path)
	defer w.loop.end()
	claiming, stop := context.WithCancel(ctx)
	defer stop()
	var slots sync.WaitGroup
	var first sync.Once
	for i := 0; i < w.slots; i++ {
		slots.Add(1)
		go func() {
			defer slots.Done()
			cause := w.serve(claiming)
			first.Do(func() { err = cause })
			stop()
		}()
	}
	slots.Wait()
	if loss := q.client.checkEnclosing(uncancelled{ctx}, with); loss != nil {
		err = loss
	}
	if Name(err) == "closed" {
		return nil
	}
	return err
}

func (q *Queue) newWorker(handle func(context.Context, *Claim) error, with []Option) (*worker, error) {
	w := &worker{queue: q, handle: handle, slots: 1, retryDelay: defaultRetryDelay, timeout: defaultTimeout}
	arguments := asMap(applyOptions(with)[argumentsKey])
	if slots, given := arguments["concurrency"].(int); given {
		w.slots = slots
	}
	if delay, given := arguments["retry_delay"]; given {
		w.retryDelay = asDuration(delay)
	}
	if limit, given := arguments["timeout"].(time.Duration); given {
		w.timeout = limit
	}
	if w.slots < 1 || w.retryDelay < 0 || w.timeout < 0 || handle == nil {
		return nil, newError("bad_params", "Work needs a handler, a Concurrency of at least 1, and durations that are not negative")
	}
	w.claiming = append(with[:len(with):len(with)], func(options Map) {
		delete(asMap(options[argumentsKey]), "concurrency")
		delete(asMap(options[argumentsKey]), "retry_delay")
		delete(asMap(options[argumentsKey]), "timeout")
	})
	return w, nil
}

// serve handles one item after another, and returns why it has stopped.
func (w *worker) serve(ctx context.Context) error {
	for {
		var claim *Claim
		_, err := w.queue.client.openSession(ctx)
		if w.count(0); err == nil {
			err = w.queue.client.checkEnclosing(ctx, w.claiming)
		}
		if err == nil {
			claim, err = w.queue.Claim(ctx, append(unguarded, w.claiming...)...)
		}
		switch {
		case err == nil && (ctx.Err() != nil || w.queue.client.checkEnclosing(ctx, w.claiming) != nil):
			claim.startGiveBackUnused()
		case err == nil:
			w.count(1)
			w.process(ctx, claim)
			w.count(-1)
		case !isTransient(err):
			return err
		default:
			if err = w.loop.backOff(ctx, "queue.claim", err); err != nil {
				return err
			}
		}
	}
}

// count makes the loop active while a handler runs.
func (w *worker) count(started int) {
	w.queue.client.mu.Lock()
	defer w.queue.client.mu.Unlock()
	if w.running += started; w.running > 0 {
		w.loop.change(loopActive)
		w.loop.pause = 0
	} else {
		w.loop.change(loopWaiting)
	}
}

// process returns when the claim has ended. A handler cannot be forced to return, so it has its own
// goroutine.
func (w *worker) process(ctx context.Context, claim *Claim) {
	ended := make(chan struct{}, 2)
	go func() {
		defer func() { ended <- struct{}{} }()
		_ = claim.Do(uncancelled{ctx}, func(ctx context.Context, _ *Grant) error { // a loss is logged
			return w.attempt(ctx, claim, func() {
				w.abandon(claim)
				ended <- struct{}{}
			})
		})
	}()
	<-ended
}

// attempt returns an error only if Claim.Do has to give the item back.
func (w *worker) attempt(ctx context.Context, claim *Claim, overdue func()) error {
	failure := recovering(func() error {
		if claim.kind.lease != 0 {
			running, returned := context.WithCancel(context.Background())
			defer returned()
			go claim.keepLease(running)
		}
		if w.timeout != 0 {
			defer time.AfterFunc(w.timeout, overdue).Stop()
		}
		return w.handle(ctx, claim)
	})
	if failure == nil || claim.Err() != nil {
		return failure
	}
	result, err := claim.retry(ctx, fmt.Sprintf("%.1024v", failure), argument("backoff", milliseconds(w.retryDelay)))
	if w.report(failure, asDuration(result["delay"])); err != nil {
		return failure
	}
	return nil
}

// abandon takes the claim from a running handler. Only the handler's own writes stay fenced, and
// Close no longer waits for it.
func (w *worker) abandon(claim *Claim) {
	loss := newError("no_node", "the handler exceeded its time limit of %v: pass a larger Timeout to Work if it needs longer", w.timeout)
	w.report(loss, 0)
	c := claim.session.client
	c.mu.Lock()
	defer c.mu.Unlock()
	if claim.held() {
		claim.failure = []byte(loss.Error())
		claim.end(loss)
		args := Map{"path": claim.node, "token": claim.Token, "error": claim.failure, "backoff": milliseconds(w.retryDelay)}
		claim.session.sendDetached("call", []any{"queue.retry", args}, nil)
	}
	claim.releaseFor(nil, claim.kind.release) // also in case the retry is rejected
	for _, b := range claim.blocks {
		delete(c.blocks, b)
	}
	c.changed.notify()
}

func (w *worker) report(failure error, delay time.Duration) {
	w.loop.printFailure("queue.work", failure)
	c := w.queue.client
	c.mu.Lock()
	defer c.mu.Unlock()
	c.logRetry(Logger.Warn, "queue.work", w.queue.path, failure, delay)
}

// panicError is a panic of the application's code.
type panicError struct {
	cause any
	stack string
}

func (e *panicError) Error() string { return fmt.Sprintf("panic: %v", e.cause) }

// recovering turns a panic into an error.
func recovering(task func() error) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = &panicError{cause, string(debug.Stack())}
		}
	}()
	return task()
}

// keepLease extends the lease until ctx is done. If the extensions fail, the lease reports the loss.
func (c *Claim) keepLease(ctx context.Context) {
	for sleep(ctx, c.kind.lease/3) {
		if c.Held() {
			_ = c.extend(c.ctx)
		} else if Name(c.Err()) != "closed" { // after a close, the servers keep the claim while its handler runs
			return
		} else {
			c.session.client.mu.Lock()
			c.session.sendDetached("call", []any{"queue.extend", Map{"path": c.node, "token": c.Token}}, nil)
			c.session.client.mu.Unlock()
		}
	}
}

// uncancelled is context.WithoutCancel, which Go 1.19 lacks.
type uncancelled struct{ context.Context }

func (uncancelled) Deadline() (time.Time, bool) { return time.Time{}, false }
func (uncancelled) Done() <-chan struct{}       { return nil }
func (uncancelled) Err() error                  { return nil }
