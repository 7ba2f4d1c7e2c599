package tidelock;

import java.time.Duration;
import java.util.Map;
import java.util.Optional;

/** A queue with priorities. Items are bytes, and waiting consumers are served in the order of their arrival. */
public final class WorkQueue {
    private final Calls calls;
    private final Map<String, Object> at;

    /** An item that is being processed. Unless it is {@link #done}, releasing or losing it redelivers the item. */
    public static final class Claim extends Tidelock.Grant {
        private final byte[] data;

        private Claim(Calls calls, Request.Reply reply) {
            super(calls, reply.hold(), true);
            data = Values.bytes(reply.value(), "value");
        }

        /** {@return the item} */
        public byte[] data() {
            return data;
        }

        /**
         * Removes the item permanently, also on an interrupted thread.
         *
         * @throws TidelockException.LockLost if the claim had ended, so the item may be delivered again
         * @throws TidelockException.Timeout if no server has confirmed the removal in time. The client keeps trying
         */
        public void done() {
            if (!finish(calls.timeoutNanos())) {
                throw lossError();
            }
        }

        private boolean finish(long limitNanos) {
            var result = calls.engine().holds.release(hold, "queue.done");
            Threads.awaitUninterruptibly(result, limitNanos);
            if (!result.isDone()) {
                throw TidelockException.of("timeout", "queue.done did not complete in time");
            }
            Object value = Calls.resultOf(result);
            return value != null && Values.flag(value, "done");
        }
    }

    WorkQueue(Calls calls, Map<String, Object> at) {
        this.calls = calls;
        this.at = at;
    }

    /**
     * Adds an item with the default priority, 500.
     *
     * @param data a String, byte[] or ByteBuffer of at most 1,000,000 bytes
     * @param guards any {@linkplain Tidelock.Grant#guard guards}
     */
    @SafeVarargs
    @SuppressWarnings("varargs")
    public final void add(Object data, Map<String, Object>... guards) {
        calls.call("queue.add", Values.with(at, "value", data), WriteOptions.merge(guards));
    }

    /**
     * Adds an item with a priority.
     *
     * @param data a String, byte[] or ByteBuffer of at most 1,000,000 bytes
     * @param priority 0 to 999. Lower numbers are delivered first
     * @param guards any {@linkplain Tidelock.Grant#guard guards}
     */
    @SafeVarargs
    @SuppressWarnings("varargs")
    public final void add(Object data, int priority, Map<String, Object>... guards) {
        calls.call("queue.add", Values.with(Values.with(at, "value", data), "priority", priority),
                WriteOptions.merge(guards));
    }

    /** {@return the source of claims, for items that must survive the failure of their consumer} */
    public Acquirable<Claim> claims() {
        return new Acquirable<>(calls, "queue.claim", at, reply -> new Claim(calls, reply));
    }

    /**
     * Waits for the next item without a time limit, and removes it.
     *
     * @return the item
     */
    public byte[] take() {
        return take(null);
    }

    /**
     * Waits for the next item and removes it. A timeout or an interrupt never loses an item. If the session expires
     * during the removal, the item is returned and may also be delivered again.
     *
     * @param wait the longest wait, or null for no limit
     * @return the item
     * @throws TidelockException.Timeout if the wait ends first
     */
    public byte[] take(Duration wait) {
        long deadline = System.nanoTime() + (wait == null ? Calls.FOREVER : Calls.nanos(wait));
        for (Duration left = wait;; left = wait == null ? null : Duration.ofNanos(deadline - System.nanoTime())) {
            Claim claim = claims().acquire(left);
            if (remove(claim, Math.max(0, deadline - System.nanoTime()) + Calls.GRACE_NANOS)) {
                return claim.data;
            }
        }
    }

    /** {@return the next item, which is removed as by {@link #take(Duration)}, or nothing if the queue is empty} */
    public Optional<byte[]> poll() {
        Optional<Claim> claim = claims().tryAcquire();
        while (claim.isPresent() && !remove(claim.get(), Calls.FOREVER)) {
            claim = claims().tryAcquire();
        }
        return claim.map(Claim::data);
    }

    /** Returns false only if the item has certainly stayed in the queue. */
    private boolean remove(Claim claim, long limitNanos) {
        try {
            return claim.finish(Math.min(limitNanos, calls.timeoutNanos()));
        } catch (TidelockException.Timeout | TidelockException.SessionExpired | TidelockException.Closed e) {
            return true;
        }
    }

    /** {@return the number of items that are neither claimed nor awaiting redelivery} */
    public long size() {
        Object state = calls.query("queue.state", at);
        return state == null ? 0 : Values.number(state, "size");
    }
}
