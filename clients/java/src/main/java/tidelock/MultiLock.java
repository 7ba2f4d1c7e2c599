package tidelock;

import java.time.Duration;
import java.util.Map;

/**
 * Several exclusive locks that are acquired in one transaction, without deadlock. The grant is lost when any of them
 * is, and its guard covers them all.
 */
public final class MultiLock extends Acquirable<Tidelock.Grant> {
    MultiLock(Calls calls, Map<String, Object> args) {
        super(calls, DistributedLock.KIND, "lock.acquire_all", args, hold -> new Tidelock.Grant(calls, hold));
    }

    /**
     * {@return locks with a delay, as in {@link DistributedLock#delay}}
     *
     * @param delay zero to one minute. Default: 5 seconds
     */
    @CheckReturnValue
    public MultiLock delay(Duration delay) {
        return copy("delay", new MultiLock(calls, Values.with(args, "delay", Calls.millis(delay))));
    }

    /**
     * {@return locks with a maximum hold time, as in {@link DistributedLock#maxHold}}
     *
     * @param time 100 milliseconds to 30 days, counted from the grant
     */
    @CheckReturnValue
    public MultiLock maxHold(Duration time) {
        return copy("maxHold", new MultiLock(calls, Values.with(args, "max_hold", Calls.millis(time))));
    }
}
