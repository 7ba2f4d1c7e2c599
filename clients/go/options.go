package tidelock

import (
	"strings"
	"time"
)

// Option modifies a write or a recipe call. An option that does not apply to the method makes the
// method fail; it is never ignored. So does a nil Option, which could be a missing guard.
type Option func(Map)

// These keys never reach the server as protocol options.
const (
	argumentsKey = "(arguments)" // a Map that typed methods add to the recipe's arguments
	waitKey      = "(wait)"      // a time.Duration
	unguardedKey = "(unguarded)" // drops the guards of the context
	fenceKey     = "(fence)"     // the []any of entries that the context adds to the option fence
	releaseKey   = "(release)"   // the function that releases a grant
	releasingKey = "(releasing)" // the []*Grant that a transaction is to release
	failureKey   = "(failure)"   // the error with which the method fails
)

const waitMax = 24 * time.Hour

// With sets any option of the protocol, such as "version", "container" or "ttl_ms".
func With(name string, value any) Option {
	if name == "guard" {
		return rawGuards(value)
	}
	return func(options Map) { options[name] = value }
}

// Version makes [Client.Set] or [Client.Delete] fail with [ErrBadVersion] unless the node has this
// version.
func Version(version int64) Option { return With("version", version) }

// Parents makes [Client.Create] create missing parent nodes.
func Parents() Option { return With("parents", true) }

// Ephemeral makes [Client.Create] create a node that is deleted when the session ends.
func Ephemeral() Option { return With("ephemeral", true) }

// Sequential makes [Client.Create] append an increasing number to the path.
func Sequential() Option { return With("sequential", true) }

// TTL makes [Client.Create] create a node that is deleted after it has been unchanged and without
// children for this long. The minimum is one millisecond.
func TTL(ttl time.Duration) Option {
	return checkUnit("TTL", ttl, With("ttl_ms", milliseconds(ttl)))
}

// Wait limits how long a call waits for a lock, a term or a queue item. The call then fails with
// [ErrTimeout]. Unlike an expired context, a limit of 0 still acquires a free lock. If no server
// responds, the call fails 500 ms after the limit. The maximum is one day.
func Wait(limit time.Duration) Option { return With(waitKey, limit) }

// ReleaseWith names the function that releases the grant of [Client.Acquire], in place of the declared
// one. It is called with the grant's path and token, and its paths if it has several.
func ReleaseWith(function string) Option { return With(releaseKey, function) }

// Reentrant lets a session acquire a [Mutex] or an [RWMutex] that it already holds. Each
// acquisition returns its own [Grant] with the same token. All goroutines of a client share its
// session, so they no longer exclude each other.
func Reentrant() Option { return argument("reentrant", true) }

// Delay sets how long a [Mutex] stays unavailable after this holder has lost it. The default is 5
// seconds, and the maximum is one minute. For [Queue.Add] and [Claim.Retry], it sets the time before
// the item is delivered.
func Delay(delay time.Duration) Option {
	if delay < 0 { // as from time.Until
		delay = 0
	}
	return checkUnit("Delay", delay, argument("delay", milliseconds(delay)))
}

// MaxHold makes the holder lose a [Mutex] or a [MultiMutex] this long after it was granted. The
// grant reports the loss before another client can acquire the lock, even if no server is reachable.
func MaxHold(limit time.Duration) Option {
	return checkUnit("MaxHold", limit, argument("max_hold", milliseconds(limit)))
}

// MinHold keeps a [Mutex], a [MultiMutex] or a permit taken for this long after it was granted, even
// if it is released. With TryLock, it runs a scheduled job once per tick among several replicas.
func MinHold(limit time.Duration) Option {
	return checkUnit("MinHold", limit, argument("min_hold", milliseconds(limit)))
}

// Label names the holder of a lock or a permit in `tidelock locks`, for example by a request's ID.
// The maximum is 100 bytes.
func Label(text string) Option { return argument("label", text) }

// Lease makes the worker lose a [Claim] this long after it was granted or last extended.
func Lease(lease time.Duration) Option {
	return checkUnit("Lease", lease, argument("lease", milliseconds(lease)))
}

// Concurrency sets how many items [Queue.Work] handles at once. The default is 1.
func Concurrency(handlers int) Option { return argument("concurrency", handlers) }

// RetryDelay sets how long [Queue.Work] delays an item after its first failure. The default is one
// second. The delay doubles with each attempt, up to five minutes.
func RetryDelay(delay time.Duration) Option {
	return checkUnit("RetryDelay", delay, argument("retry_delay", milliseconds(delay)))
}

// Timeout sets how long a handler of [Queue.Work] may run. The default is five minutes, and 0 means
// no limit.
func Timeout(limit time.Duration) Option {
	return checkUnit("Timeout", limit, argument("timeout", limit))
}

// Again makes [Queue.AddOnce] replace the value of a waiting item with the same ID, or queue one more
// run after a running one.
func Again() Option { return argument("again", true) }

// MaxAttempts makes an item a [DeadLetter] when so many of its deliveries have failed. It applies to
// [Queue.Add], [Queue.Claim] and [Queue.Work], and the lower limit counts.
func MaxAttempts(attempts int) Option { return argument("max_attempts", attempts) }

// HealthTimeout makes [Registry.Join] register a member that is marked [StateDown] whenever this
// long passes without a [Membership.Heartbeat].
func HealthTimeout(timeout time.Duration) Option {
	return checkUnit("HealthTimeout", timeout, argument("health_timeout", milliseconds(timeout)))
}

// Priority sets the priority for [Queue.Add], from 0 (first) to 999. The default is 500.
func Priority(priority int) Option { return argument("priority", priority) }

// Min makes [Counter.Add] fail with [ErrOutOfBounds] if the result would be below limit.
func Min(limit int64) Option { return argument("min", limit) }

// Max makes [Counter.Add] fail with [ErrOutOfBounds] if the result would be above limit. It makes
// [Queue.Add] fail with [ErrFull] if the queue already has limit items.
func Max(limit int64) Option { return argument("max", limit) }

// Keep makes [Config.Put] set the number of retained versions, from 1 to 400. The default is 20.
func Keep(versions int) Option { return argument("keep", versions) }

// TakeOver makes [Registry.Join] replace another session's member that has the same ID.
func TakeOver() Option { return argument("take_over", true) }

// InState makes [Registry.Join] register the member in a state other than [StateUp].
func InState(state MemberState) Option { return argument("state", state) }

func argument(name string, value any) Option {
	return func(options Map) {
		if options[argumentsKey] == nil {
			options[argumentsKey] = Map{}
		}
		asMap(options[argumentsKey])[name] = value
	}
}

// checkUnit rejects a duration such as TTL(30), which compiles but means nanoseconds.
func checkUnit(name string, d time.Duration, option Option) Option {
	if d > 0 && d < time.Millisecond {
		return With(failureKey, newError("bad_option",
			"%s(%v) is shorter than a millisecond. A plain number means nanoseconds: add a unit, as in 30*time.Second", name, d))
	}
	return option
}

func applyOptions(with []Option) Map {
	if len(with) == 0 {
		return nil
	}
	options := Map{}
	for _, option := range with {
		if option == nil {
			option = With(failureKey, newError("bad_option", "an option is nil: omit it or pass a valid option"))
		}
		option(options)
	}
	return options
}

func checkOption(name string, value any) error {
	if failure, failed := value.(error); failed && name == failureKey {
		return failure
	}
	if limit, _ := value.(time.Duration); name == waitKey && limit > waitMax {
		return newError("bad_option", "the Wait option must be at most one day: to wait without a limit, omit the option")
	}
	if name == releaseKey {
		return newError("bad_option", "the ReleaseWith option applies only to acquisitions")
	}
	if name == releasingKey {
		return newError("bad_option", `the Releasing option applies only to Write with the method "multi"`)
	}
	if name == argumentsKey {
		for argument := range asMap(value) {
			return newError("bad_option", "the option %q does not apply to this method", argument)
		}
	}
	if _, isDuration := value.(time.Duration); isDuration && strings.HasSuffix(name, "_ms") {
		return newError("bad_option", "the option %s takes milliseconds, not a time.Duration: pass d.Milliseconds()", name)
	}
	return nil
}

// milliseconds rounds up, because the server gives 0 a special meaning.
func milliseconds(d time.Duration) int64 {
	if d%time.Millisecond > 0 {
		return d.Milliseconds() + 1
	}
	return d.Milliseconds()
}
