package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand"
	"time"

	tidelock "tidelock.invalid/tidelock.git/clients/go"
)

const (
	registers      = 24 // in each of the two subtrees
	requestTimeout = 5 * time.Second
)

// worker performs one operation at a time. Several workers share a client.
type worker struct {
	*round
	id     int
	client *tidelock.Client
	random *rand.Rand
	writes int
}

// pick returns one of two registers. The cost of a check grows exponentially with the unknown
// writes to one register, so the pair moves on as they accumulate.
func (w *worker) pick(root string) string {
	first := (w.count("unknown "+string(write), 0) + w.count("unknown "+string(swap), 0)) / 3
	return fmt.Sprintf("%s/%d", root, (int(first)+w.random.Intn(2))%registers)
}

func (w *worker) sleep(mean time.Duration) {
	time.Sleep(time.Duration(w.random.Int63n(2*int64(mean) + 1)))
}

// timeout is sometimes so short that a request is abandoned while it is in progress.
func (w *worker) timeout() (context.Context, context.CancelFunc) {
	limit := requestTimeout
	if w.random.Intn(100) == 0 {
		limit = time.Duration(w.random.Int63n(int64(3 * time.Millisecond)))
	}
	return context.WithTimeout(context.Background(), limit)
}

// outcomeOf trusts only success and the given rejection. Any other error proves nothing.
func (w *worker) outcomeOf(err, rejection error) outcome {
	switch {
	case err == nil:
		return succeeded
	case errors.Is(err, rejection):
		return rejected
	case errors.Is(err, context.DeadlineExceeded):
		w.count("error deadline", 1)
	default:
		w.count("error "+tidelock.Name(err), 1)
	}
	return unknown
}

// recordRead omits a read that failed, because it has no effect. No register is ever deleted, so the
// model accepts no read of a missing one.
func (w *worker) recordRead(call int64, in request, out response, err error) bool {
	if out.outcome = w.outcomeOf(err, tidelock.ErrNoNode); out.outcome == rejected {
		out.value = "(no node)"
	}
	if out.outcome != unknown {
		w.record(w.id, call, in, out)
	}
	return out.outcome != unknown
}

func (w *worker) read(path string) (version int64, ok bool) {
	ctx, cancel := w.timeout()
	defer cancel()
	call := w.now()
	data, version, err := w.client.GetData(ctx, path)
	return version, w.recordRead(call, request{kind: read, path: path}, response{value: string(data), version: version}, err)
}

func (w *worker) readMirror(mirror *tidelock.Mirror, path string) {
	ctx, cancel := w.timeout()
	defer cancel()
	call := w.now()
	node, err := mirror.Get(ctx, path)
	w.recordRead(call, request{kind: mirrorRead, path: path}, response{value: string(node.Data)}, err)
}

// write stores a value that no other write has. It does not depend on the locks of the client's other workers.
func (w *worker) write(in request, with ...tidelock.Option) {
	ctx, cancel := w.timeout()
	defer cancel()
	w.writes++
	in.value = fmt.Sprintf("%d.%d", w.id, w.writes)
	call := w.now()
	version, err := w.client.Set(ctx, in.path, in.value, append(with, tidelock.Unguarded())...)
	w.record(w.id, call, in, response{outcome: w.outcomeOf(err, tidelock.ErrBadVersion), version: version})
}

func (w *worker) useRegister() {
	w.sleep(w.pause)
	path := w.pick(w.plain)
	if w.random.Intn(3) == 0 {
		w.write(request{kind: write, path: path})
	} else if version, ok := w.read(path); ok && w.random.Intn(2) == 0 {
		w.write(request{kind: swap, path: path, version: version}, tidelock.Version(version))
	}
}

func (w *worker) useMirror() {
	w.sleep(w.pause / 2)
	w.readMirror(w.mirrors[w.id%len(w.mirrors)], w.pick(w.mirrored))
}

// changeMirrored writes rarely, so that the mirrors regain their leases. It then reads every mirror
// at once, which is when a stale copy is most likely.
func (w *worker) changeMirrored() {
	w.sleep(time.Second)
	path := w.pick(w.mirrored)
	w.write(request{kind: write, path: path})
	for _, i := range w.random.Perm(len(w.mirrors)) {
		w.readMirror(w.mirrors[i], path)
	}
}

// writeGuarded builds its own guard, so that the servers decide even if the client has seen a loss.
func (w *worker) writeGuarded(path string, lock *tidelock.Grant) {
	ctx, cancel := w.timeout()
	defer cancel()
	call := w.now()
	_, err := w.client.Set(ctx, w.plain, nil, (&tidelock.Grant{Path: lock.Path, Token: lock.Token}).Guard())
	if result := w.outcomeOf(err, tidelock.ErrGuardFailed); result != unknown {
		w.record(w.id, call, request{kind: guarded, path: path, token: lock.Token}, response{outcome: result})
	}
}

// useLock omits an acquisition that failed: if it was granted after all, it only delays the others.
// A grant can end without a release, so its end starts when Held last returned true. Two workers
// that see Held at the same time are therefore a violation.
func (w *worker) useLock() {
	w.sleep(4 * w.pause)
	ctx, cancel := w.timeout()
	defer cancel()
	path, session, call := w.plain+"/lock", w.client.CurrentSession(), w.now()
	lock, err := w.client.Mutex(path).Lock(ctx, tidelock.Delay(0))
	if w.outcomeOf(err, nil) != succeeded {
		return
	}
	w.record(w.id, call, request{kind: acquire, path: path}, response{outcome: succeeded, token: lock.Token})
	lastHeld := call
	for i := w.random.Intn(3); i >= 0; i-- {
		w.sleep(w.pause / 2)
		w.writeGuarded(path, lock)
		if now := w.now(); lock.Held() {
			lastHeld = now
		}
	}
	end := response{outcome: unknown}
	if lock.Release() == nil && lock.Err() == nil && session != nil && session.Err() == nil {
		end.outcome = succeeded
	}
	w.record(w.id, lastHeld, request{kind: release, path: path, token: lock.Token}, end)
	w.writeGuarded(path, lock)
}
