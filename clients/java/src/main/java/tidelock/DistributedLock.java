package tidelock;

import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** A fair, exclusive lock. By default it also excludes other threads that use the same client. */
public final class DistributedLock extends Acquirable<Tidelock.Grant> {
    static final GrantKind KIND = new GrantKind(Ending.deleting("lock.release"), "lock.remaining", Set.of());

    /**
     * The current holder.
     *
     * @param session the ID of its session
     * @param token its fencing token
     */
    public record Holder(long session, long token) { }

    DistributedLock(Calls calls, Map<String, Object> args) {
        super(calls, KIND, "lock.acquire", args, hold -> new Tidelock.Grant(calls, hold));
    }

    /**
     * {@return a lock that the holder's session can acquire again} The lock is free when all these grants are released.
     * The owner is the session and not the thread, so a re-entrant lock does not exclude threads of the same client.
     * {@link #perThread} does.
     */
    @CheckReturnValue
    public DistributedLock reentrant() {
        return copy("reentrant", new DistributedLock(calls, Values.with(args, "reentrant", true)));
    }

    /**
     * {@return a lock that stays unavailable for the given time after this holder has lost it}
     *
     * @param delay zero to one minute. Default: 5 seconds
     */
    @CheckReturnValue
    public DistributedLock delay(Duration delay) {
        return copy("delay", new DistributedLock(calls, Values.with(args, "delay", Calls.millis(delay))));
    }

    /**
     * {@return a lock that is lost after the given time} The grant reports the loss before another client can acquire
     * the lock, even if no server is reachable.
     *
     * @param time 100 milliseconds to 30 days, counted from the grant
     */
    @CheckReturnValue
    public DistributedLock maxHold(Duration time) {
        return copy("maxHold", new DistributedLock(calls, Values.with(args, "max_hold", Calls.millis(time))));
    }

    /**
     * {@return a lock that stays taken for the given time, even if it is released} With {@link #tryAcquire}, it runs
     * a scheduled job once per tick among several replicas.
     *
     * @param time at most 30 days, counted from the grant
     */
    @CheckReturnValue
    public DistributedLock minHold(Duration time) {
        return copy("minHold", new DistributedLock(calls, Values.with(args, "min_hold", Calls.millis(time))));
    }

    /**
     * {@return a lock whose holder {@code tidelock locks} shows with a label}
     *
     * @param text at most 100 bytes, such as a request's ID
     */
    @CheckReturnValue
    public DistributedLock label(String text) {
        return copy("label", new DistributedLock(calls, Values.with(args, "label", text)));
    }

    /** {@return this lock as a java.util.concurrent.locks.Lock, which is re-entrant for each thread} */
    @CheckReturnValue
    public ThreadLock perThread() {
        copies.use();
        return new ThreadLock(new DistributedLock(calls, Values.with(args, "reentrant", false)), false);
    }

    /** {@return the current holder, or nothing} */
    public Optional<Holder> holder() {
        return Optional.ofNullable(calls.query("lock.holder", Map.of("path", args.get("path"))))
                .map(holder -> new Holder(Values.number(holder, "session"), Values.number(holder, "token")));
    }
}
