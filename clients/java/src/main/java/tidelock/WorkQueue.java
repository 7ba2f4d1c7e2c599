package tidelock;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/** A queue with priorities. Items are bytes, and waiting consumers are served in the order of their arrival. */
public final class WorkQueue {
    static final Ending EXTEND = Ending.repeated("queue.extend", "extended");
    static final Ending RETRY = new Ending("queue.retry", "returned", Ending.OnFullDisk.DELETE_NODES);
    private static final Ending DONE = Ending.repeated("queue.done", "done");
    private static final GrantKind KIND = GrantKind.of(
            new Ending("queue.give_back", "returned", Ending.OnFullDisk.DELETE_NODES), GrantKind.Trait.HAS_ITEM);

    private final Calls calls;
    private final Map<String, Object> at;
    /** The arguments of {@code queue.add} that apply to every item. */
    private final Map<String, Object> itemArgs;
    private final Copies copies = new Copies();

    /**
     * An item that has used up its attempts.
     *
     * @param id its ID
     * @param data the item
     * @param attempts how often it was delivered
     * @param error why its last attempt failed
     */
    public record DeadLetter(String id, byte[] data, long attempts, String error) { }

    /**
     * An item that is being processed. Unless it is {@link #done}, releasing or losing it redelivers the item. A block
     * must end it with {@link #done}, {@link #retry} or a release. Otherwise {@link #call} gives the item back and
     * fails with {@code bad_params}, and so does {@link #close} once {@link #data} was read.
     */
    public static final class Claim extends Tidelock.Grant {
        private final byte[] data;
        private final String id;
        private final long attempts;
        private final long leaseNanos;
        private volatile boolean wasRead;

        private Claim(Calls calls, Hold hold, long leaseMs) {
            super(calls, hold);
            leaseNanos = TimeUnit.MILLISECONDS.toNanos(leaseMs);
            data = Values.bytes(hold.result, "value");
            boolean tracked = hold.result.get("id") != null;
            id = tracked ? Values.text(hold.result, "id") : null;
            attempts = tracked ? Values.number(hold.result, "attempts") : 0;
        }

        /** {@return the ID of a tracked item, or nothing} */
        public Optional<String> id() {
            return Optional.ofNullable(id);
        }

        /** {@return the deliveries of a tracked item, including this one, or 0 for another item} */
        public long attempts() {
            return attempts;
        }

        /**
         * Restarts the lease.
         *
         * @throws TidelockException.LockLost if the claim has ended
         */
        public void extend() {
            Holds holds = calls.engine().holds;
            long sent = System.nanoTime();
            if (held() && !Values.flag(calls.upkeep(EXTEND.function(), hold.releaseArgs, Map.of()), "extended")) {
                holds.missing(hold);
            } else if (leaseNanos > 0) {
                holds.limit(hold, sent + leaseNanos);
            }
            if (!held()) {
                throw lossError();
            }
        }

        @Override
        long leaseNanos() {
            return leaseNanos;
        }

        @Override
        void renew() {
            extend();
        }

        /** Like {@link #release}, but the item is delivered next and keeps its attempt. Use it at a shutdown. */
        public void releaseUnused() {
            release(true);
        }

        /**
         * Ends the claim as a failed attempt. The item goes behind the other items, or becomes a dead letter.
         *
         * @param delay the time before the next delivery
         * @param error a text to keep with a dead letter, or null
         * @return whether the item has become a dead letter
         * @throws TidelockException.LockLost if the claim has ended
         */
        public boolean retry(Duration delay, String error) {
            return Values.flag(fail("delay", Calls.millis(delay), error), "dead");
        }

        /**
         * Makes the item a dead letter.
         *
         * @param error a text to keep with it, or null
         * @throws TidelockException.LockLost if the claim has ended
         */
        public void giveUp(String error) {
            fail("give_up", true, error);
        }

        /** Returns the result of {@code queue.retry}, which gets one more argument. */
        Object fail(String argument, Object value, String error) {
            var args = Values.with(hold.releaseArgs, argument, value);
            Holds holds = calls.engine().holds;
            if (!held()) { // a lost claim must not go on guarding the thread
                release();
                throw lossError();
            }
            return holds.convert(hold, () -> {
                Object result = calls.upkeep("queue.retry", Values.with(args, "error", error), Map.of());
                if (!Values.flag(result, "returned")) {
                    holds.lose(hold, Holds.deletion(hold));
                    release();
                    throw lossError();
                }
                holds.forget(hold);
                return result;
            });
        }

        /** {@return the item} */
        public byte[] data() {
            wasRead = true;
            return data;
        }

        /** Gives the item back, and fails, if another grant of the thread was lost during the wait for it. */
        void checkEnclosing() {
            try {
                calls.view().check(calls.engine());
            } catch (TidelockException e) {
                releaseUnused();
                throw e;
            }
        }

        @Override
        void beforeBlock() {
            if (Thread.currentThread().isInterrupted() && held()) {
                releaseUnused();
                throw Calls.interrupted();
            }
        }

        @Override
        void endBlock(boolean hasSucceeded) {
            boolean isUndecided = held() && (hasSucceeded || wasRead);
            release();
            if (isUndecided && error() == null) {
                throw Values.rejected("the block of the claim " + path + " has ended without a decision, so its item "
                        + "is delivered again: call done, retry or release, or use WorkQueue.work");
            }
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
            var result = startRelease(DONE, false);
            Threads.awaitUninterruptibly(result, limitNanos);
            if (!result.isDone()) {
                Threads.finishBeforeExit(result);
                throw TidelockException.of("timeout", "queue.done did not complete in time for " + path);
            }
            Object value = Calls.resultOf(result);
            return value != null && Values.flag(value, "done");
        }
    }

    WorkQueue(Calls calls, Map<String, Object> at) {
        this(calls, at, at);
    }

    private WorkQueue(Calls calls, Map<String, Object> at, Map<String, Object> itemArgs) {
        this.calls = calls;
        this.at = at;
        this.itemArgs = itemArgs;
    }

    /**
     * {@return a view of this queue that adds items with a delay}
     *
     * @param delay the time before an item's first delivery
     */
    @CheckReturnValue
    public WorkQueue delay(Duration delay) {
        return copy("delay", "delay", Calls.millis(delay));
    }

    /**
     * {@return a view of this queue that adds items with a limit of attempts}
     *
     * @param attempts the number of failed deliveries after which an item becomes a dead letter
     */
    @CheckReturnValue
    public WorkQueue maxAttempts(int attempts) {
        return copy("maxAttempts", "max_attempts", attempts);
    }

    /**
     * {@return a view of this queue that adds items with another default priority}
     *
     * @param priority 0 to 999. Lower numbers are delivered first
     */
    @CheckReturnValue
    public WorkQueue priority(int priority) {
        return copy("priority", "priority", priority);
    }

    /**
     * {@return a view of this queue whose {@link #addOnce} replaces the data of a waiting item with the same ID, or
     * queues one more run after a running one}
     */
    @CheckReturnValue
    public WorkQueue again() {
        return copy("again", "again", true);
    }

    private WorkQueue copy(String option, String argument, Object value) {
        var copy = new WorkQueue(calls, at, Values.with(itemArgs, argument, value));
        copies.add(copy.copies, option);
        return copy;
    }

    private Map<String, Object> item(Object data) {
        copies.use();
        return Values.with(itemArgs, "value", data);
    }

    /**
     * Adds an item with an ID, unless an item with this ID is in the queue.
     *
     * @param id a name without a slash
     * @param data a String, byte[] or ByteBuffer of at most 1,000,000 bytes
     * @param guards any {@linkplain Tidelock.Grant#guard guards}
     * @return whether it was added
     */
    @SafeVarargs
    @SuppressWarnings("varargs")
    public final boolean addOnce(String id, Object data, Map<String, Object>... guards) {
        if (id == null) {
            throw Values.rejected("the ID of a queue item must not be null");
        }
        var args = Values.with(item(data), "id", id);
        return Values.flag(calls.call("queue.add", args, WriteOptions.merge(guards)), "added");
    }

    /** {@return all dead letters, sorted by ID} */
    public List<DeadLetter> deadLetters() {
        return Listing.query(calls, "queue.dead", at, "items").stream()
                .map(item -> new DeadLetter(Values.text(item, "id"), Values.bytes(item, "value"),
                        Values.number(item, "attempts"),
                        Values.map(item).get("error") == null ? "" : Values.text(item, "error")))
                .toList();
    }

    /**
     * Queues a dead letter again, with all its attempts.
     *
     * @param id its ID
     * @param guards any {@linkplain Tidelock.Grant#guard guards}
     * @return false if no dead letter has this ID
     */
    @SafeVarargs
    @SuppressWarnings("varargs")
    public final boolean requeue(String id, Map<String, Object>... guards) {
        return Values.flag(calls.call("queue.requeue", Values.with(at, "id", id),
                WriteOptions.merge(guards)), "requeued");
    }

    /**
     * Deletes a queued, delayed or dead item.
     *
     * @param id its ID
     * @param guards any {@linkplain Tidelock.Grant#guard guards}
     * @return false if no item has this ID
     */
    @SafeVarargs
    @SuppressWarnings("varargs")
    public final boolean remove(String id, Map<String, Object>... guards) {
        return Values.flag(calls.call("queue.remove", Values.with(at, "id", id),
                WriteOptions.merge(guards)), "removed");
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
        calls.call("queue.add", item(data), WriteOptions.merge(guards));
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
        calls.call("queue.add", Values.with(item(data), "priority", priority), WriteOptions.merge(guards));
    }

    /** {@return the source of claims, for items that must survive the failure of their consumer} */
    public Acquirable<Claim> claims() {
        return claims(calls, null, null);
    }

    /**
     * {@return the source of claims that are lost after a lease, unless they are {@linkplain Claim#extend extended}}
     *
     * @param lease at least 100 milliseconds
     */
    @CheckReturnValue
    public Acquirable<Claim> claims(Duration lease) {
        return claims(calls, Calls.millis(lease), null);
    }

    private Acquirable<Claim> claims(Calls through, Long leaseMs, Integer maxAttempts) {
        return new Acquirable<>(through, KIND, "queue.claim",
                Values.with(Values.with(at, "lease", leaseMs), "max_attempts", maxAttempts),
                hold -> new Claim(through, hold, leaseMs == null ? 0 : leaseMs));
    }

    /**
     * Starts a worker that handles one item at a time.
     *
     * @param handler processes an item
     * @return the worker, which runs until it is closed
     */
    public Worker work(Worker.Handler handler) {
        return work(new Worker.Options(), handler);
    }

    /**
     * Starts a worker.
     *
     * @param options the concurrency, the limits and the delay after a failure
     * @param handler processes an item
     * @return the worker, which runs until it is closed
     */
    public Worker work(Worker.Options options, Worker.Handler handler) {
        return Worker.start(claims(calls.forLoop(), options.leaseMs, options.maxAttempts), options, handler);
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
     * Waits for the next item and removes it. If the session expires during the removal, the item is returned and may
     * also be delivered again. Use {@link #work} if an item must survive a crash of its consumer.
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
        Scope.released(claim.hold);
        claim.checkEnclosing();
        try {
            return claim.finish(Math.min(limitNanos, calls.timeoutNanos()));
        } catch (TidelockException.Timeout | TidelockException.SessionExpired | TidelockException.Closed e) {
            return true;
        }
    }

    /** Keeps an abandoned, untyped call of queue.take from losing the item that it has removed. */
    static void putBackIfTaken(Cleanups cleanups, Request call, Object result) {
        if (call.function.equals("queue.take") && call.path != null && result != null) {
            int priority = Integer.parseInt(Values.text(result, "item").substring(0, 3));
            Threads.finishBeforeExit(cleanups.send(call.session, Ending.repeated("queue.add", "added"),
                    Map.of("path", call.path, "value", Values.bytes(result, "value"), "priority", priority)));
        }
    }

    /** {@return the number of items that await delivery, including those that were given back} */
    public long size() {
        Object state = calls.query("queue.state", at);
        return state == null ? 0 : Values.number(state, "size") + Values.number(state, "abandoned");
    }
}
