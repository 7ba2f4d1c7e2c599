package tidelock;

import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Sends the application's requests until they have a final response.
 *
 * <ol>
 * <li>A write gets its sequence number when it is first sent, and belongs to that session.
 * <li>On every connection, writes are sent in the order of their numbers.
 * <li>A write with a number is resent until it has a response, even if its caller has left.
 * </ol>
 */
final class Requests {
    /** How long a write is retried after these rejections. */
    private static final Map<String, Long> RETRY_MS = Map.of("busy", 10_000L, "disk_full", 5_000L);
    /** After this long without a rejection, a call has been waiting, and its retry period restarts. */
    private static final long REJECTION_GAP_NANOS = TimeUnit.SECONDS.toNanos(10);
    private static final long CANCEL_REPEAT_NANOS = TimeUnit.SECONDS.toNanos(1);
    /** A grant that took longer than this may have been deleted while its response was in transit. */
    private static final long FRESH_GRANT_NANOS = TimeUnit.MILLISECONDS.toNanos(250);
    private static final long TIMER_DELAY_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final long PROBE_NANOS_MIN = TimeUnit.MILLISECONDS.toNanos(10);

    private final Engine engine;
    private final Backlog writes = new Backlog();
    private final Backlog reads = new Backlog();
    private final Set<Request> sent = new LinkedHashSet<>();
    /** Writes that wait for their retry. New writes wait behind them. */
    private final TreeSet<Request> rejected = new TreeSet<>(Comparator.comparingLong(write -> write.seq));
    /** The last write whose only purpose was to overtake the calls that wait. */
    private Request probe;
    private long timersStartedAt = System.nanoTime();

    Requests(Engine engine) {
        this.engine = engine;
    }

    boolean isEmpty() {
        return sent.isEmpty() && writes.isEmpty() && reads.isEmpty();
    }

    void submit(Request request) {
        synchronized (engine) {
            engine.activate();
            if (engine.stopping && request.kind != null) {
                throw Engine.closed();
            }
            if (request.isWrite) {
                engine.sessions.admit(request.opensSession);
                engine.fence.apply(request); // admit may just have noticed the expiry
                engine.joins.begin(request);
            }
            backlogOf(request).add(request);
            drain();
        }
    }

    /** Submits a request for which no thread waits, so that a timer has to enforce its time limit. */
    void submit(Request request, long limitNanos) {
        request.deadline = System.nanoTime() + limitNanos;
        synchronized (engine) {
            submit(request);
            if (limitNanos < 2 * TIMER_DELAY_NANOS || request.kind != null) { // it leaves sent before its check
                startTimer(request);
            } else {
                request.needsTimer = true;
            }
        }
    }

    /** Starts the timers that submit has postponed. Most requests complete before they need one. */
    void tick() {
        if (System.nanoTime() - timersStartedAt < TIMER_DELAY_NANOS) {
            return;
        }
        timersStartedAt = System.nanoTime();
        pending().filter(request -> request.needsTimer).forEach(this::startTimer);
    }

    private void startTimer(Request request) {
        request.needsTimer = false;
        long left = request.deadline - System.nanoTime();
        var timer = request.isLimitProvisional ? engine.later(Math.max(left / 2, PROBE_NANOS_MIN), () -> test(request))
                : engine.later(left, () -> timeOut(request));
        request.outcome.whenComplete((reply, error) -> timer.cancel(false));
    }

    /** Finds out before a provisional time limit ends whether the call waits for other clients. */
    private void test(Request call) {
        if (call.outcome.isDone() || call.wasOvertaken() || writes.isDeferred(call)) {
            call.hasTimeLimit = false;
        } else if (System.nanoTime() - call.deadline >= 0) {
            timeOut(call);
        } else {
            probeAfter(call);
            drain();
            startTimer(call);
        }
    }

    /** Queues a write without an effect, unless such a write already follows the call. */
    private void probeAfter(Request call) {
        if (call != null && call.inFlight && (probe == null || probe.outcome.isDone() || probe.seq != 0
                && probe.seq < call.seq)) {
            probe = Request.write("multi", List.of(List.of(List.of("check", "/", -1))), Map.of());
            writes.addAhead(probe);
        }
    }

    boolean hasTimeLimits() {
        return pending().anyMatch(request -> request.hasTimeLimit && !request.withdrawn);
    }

    private Stream<Request> pending() {
        return Stream.of(sent, writes.unsent(), reads.unsent()).flatMap(Collection::stream);
    }

    void withdrawAll(Predicate<Request> isAffected, TidelockException reason) {
        var affected = pending().filter(isAffected).toList();
        for (int i = affected.size() - 1; i >= 0; i--) { // the unsent ones first, so that none is sent
            withdraw(affected.get(i), reason);
        }
    }

    /** Whether closing the session now could skip a release, or the return of a late result. */
    boolean hasCallsToFinish() {
        synchronized (engine) {
            return pending().anyMatch(request -> request.isWrite && !request.function.isEmpty()
                    && (request.withdrawn || !request.mayWait));
        }
    }

    void timeOut(Request request) {
        synchronized (engine) {
            String cause = engine.link == null || request.firstRejectedAt != null ? " (" + engine.trouble + ")" : "";
            String text = request.operation() + " did not complete in time" + cause;
            withdraw(request, TidelockException.of("timeout", text));
        }
    }

    /** Fails the request for its caller and undoes what can be undone. Has no effect if the result came first. */
    void withdraw(Request request, TidelockException reason) {
        synchronized (engine) {
            if (!request.outcome.completeExceptionally(reason)) {
                return;
            }
            request.withdrawn = true;
            if (request.copies == 0 || !request.isWrite) {
                finish(request);
                engine.joins.end(request);
                drain();
            } else if (request.inFlight) {
                cancel(request, request.copies);
            }
        }
    }

    private Backlog backlogOf(Request request) {
        return request.isWrite ? writes : reads;
    }

    void drain() {
        if (engine.link != null && engine.sessions.current != null && rejected.isEmpty()) {
            for (Request write = nextWrite(); write != null; write = nextWrite()) {
                if (write.wasDeferred && write.fence != null) {
                    engine.fence.encode(write);
                }
                write.session = engine.sessions.current;
                write.seq = write.session.nextSeq();
                write.firstSentAt = System.nanoTime();
                sent.add(write);
                transmit(write);
            }
        }
        if (engine.link != null) {
            for (Request read = reads.poll(); read != null; read = reads.poll()) {
                sent.add(read);
                transmit(read);
            }
        }
    }

    private Request nextWrite() {
        Request write = writes.poll();
        if (write != null || writes.isEmpty()) {
            return write;
        }
        probeAfter(writes.blocker());
        return writes.poll();
    }

    void connected() {
        if (engine.closing) {
            return;
        }
        sent.forEach(this::transmit);
        drain();
    }

    void disconnected() {
        rejected.clear();
        for (Request request : sent) {
            request.unsure |= request.inFlight;
            request.inFlight = false;
        }
    }

    private void transmit(Request request) {
        Connection link = engine.link;
        var stamp = request.isWrite ? request.session.stamp(request) : null;
        request.copies++;
        request.inFlight = true;
        link.send(request.message, stamp, (result, error) -> received(link, request, result, error), false);
        if (request.withdrawn && request.abandonedFor == null) {
            cancel(request, request.copies);
        }
    }

    /** A server ignores a cancellation for a call that it has not started, so the cancellation is repeated. */
    private void cancel(Request call, int copy) {
        if (call.mayWait && call.inFlight && call.copies == copy && !engine.closing) {
            engine.control(engine.link, "call.cancel", (result, error) -> {
                if (call.inFlight) {
                    engine.later(CANCEL_REPEAT_NANOS, () -> cancel(call, copy));
                }
            }, call.session.id, call.seq);
        }
    }

    private void received(Connection link, Request request, Map<String, Object> result, TidelockException error) {
        if (!request.inFlight) {
            return; // a withdrawn read, or a write of an expired session
        }
        request.inFlight = false;
        if (error != null && (request.isWrite ? error.isRetryable() : error.isTemporary())) {
            retry(link, request, error);
            return;
        }
        finish(request);
        if (request.isWrite) {
            request.session.answered(request.seq, link.receivedBytes);
        }
        if (error == null) {
            succeed(request, result);
        } else {
            fail(request, error);
        }
        drain();
    }

    private void succeed(Request request, Map<String, Object> result) {
        if (!request.isWrite) {
            request.outcome.complete(new Request.Reply(result, null));
            return;
        }
        engine.ephemerals.succeeded(request, result);
        boolean fresh = request.copies == 1 && System.nanoTime() - request.firstSentAt < FRESH_GRANT_NANOS;
        boolean isGrant = request.kind != null && request.kind.releaseOf(result.get("value")) != null;
        Hold hold = isGrant ? engine.holds.add(request, result, fresh) : null;
        var reply = new Request.Reply(result, hold);
        Runnable deliver = () -> {
            if (request.outcome.complete(reply)) {
                engine.joins.received(request, reply.value());
            } else {
                engine.cleanups.undo(request, reply);
            }
        };
        if (hold != null && !fresh && !request.withdrawn) {
            hold.verified.thenRun(deliver);
        } else {
            deliver.run();
        }
    }

    private void fail(Request request, TidelockException error) {
        boolean sessionEnded = request.isWrite && error instanceof TidelockException.SessionExpired;
        boolean cancelled = error.name.equals("cancelled");
        if (sessionEnded) {
            engine.sessions.endedByServer(request.session.id);
        }
        engine.joins.end(request);
        if (engine.closing && (sessionEnded || cancelled)) {
            request.outcome.completeExceptionally(Engine.closed());
        } else if (request.abandonedFor != null && cancelled) {
            request.outcome.completeExceptionally(request.abandonedFor);
        } else {
            request.outcome.completeExceptionally(error);
        }
    }

    private void retry(Connection link, Request request, TidelockException error) {
        if (!request.isWrite) {
            engine.retry(link, request.operation(), request.path, error, () -> {
                if (sent.contains(request)) {
                    transmit(request);
                }
            });
            return;
        }
        rejected.add(request);
        if (!RETRY_MS.containsKey(error.name)) {
            request.unsure = true;
        } else if (shouldAbandon(request, error, System.nanoTime())) {
            request.abandonedFor = error;
            if (!request.unsure) { // otherwise only the final response shows what happened
                request.outcome.completeExceptionally(error);
            }
            resendRejected();
            return;
        }
        engine.retry(link, request.operation(), request.path, error, () -> {
            if (rejected.contains(request)) {
                resendRejected();
            }
        });
    }

    private void resendRejected() {
        while (!rejected.isEmpty()) {
            transmit(rejected.pollFirst());
        }
        drain();
    }

    static boolean shouldAbandon(Request write, TidelockException error, long now) {
        if (write.firstRejectedAt == null || now - write.lastRejectedAt >= REJECTION_GAP_NANOS) {
            write.firstRejectedAt = now;
        }
        write.lastRejectedAt = now;
        // The user methods lack the option abandon.
        if (write.abandonedFor != null || write.insists || write.method.startsWith("user.")) {
            return false;
        }
        boolean late = write.waitMs > 0 && TimeUnit.NANOSECONDS.toMillis(now - write.firstSentAt) >= write.waitMs;
        if (!error.isTemporary() || write.withdrawn || late) {
            return true;
        }
        return (write.kind == null || !write.kind.is(GrantKind.Trait.PATIENT))
                && TimeUnit.NANOSECONDS.toMillis(now - write.firstRejectedAt) >= RETRY_MS.get(error.name);
    }

    private void finish(Request request) {
        request.inFlight = false;
        sent.remove(request);
        backlogOf(request).remove(request);
    }

    /** Fails every pending write, because none may continue in another session. */
    void failWrites(TidelockException error) {
        rejected.clear();
        failEach(sent.stream().filter(request -> request.isWrite).toList(), error);
        failEach(writes.unsent(), error);
    }

    void failUnsent(TidelockException error) {
        failEach(writes.unsent(), error);
        failEach(reads.unsent(), error);
    }

    void failAll(TidelockException error) {
        failWrites(error);
        failEach(new ArrayList<>(sent), error);
    }

    private void failEach(Iterable<Request> requests, TidelockException error) {
        for (Request request : requests) {
            finish(request);
            engine.joins.end(request);
            request.outcome.completeExceptionally(error);
        }
    }
}
