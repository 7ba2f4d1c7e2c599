package tidelock;

import java.lang.System.Logger.Level;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/** Tracks the grants of the current session, detects their loss, and releases them. */
final class Holds {
    private static final long WATCH_DELAY_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    private final Engine engine;
    private final List<Hold> unwatched = new ArrayList<>();
    /** Re-entrant acquisitions share a token. */
    private final Map<Long, List<Hold>> byToken = new HashMap<>();
    /** The grants, held or lost, that the application has not finished with. */
    private final Set<Hold> unreleased = new LinkedHashSet<>();

    Holds(Engine engine) {
        this.engine = engine;
    }

    /** Tracks a new grant. The check of a fresh grant is delayed, which saves it for locks that are held briefly. */
    Hold add(Request request, Map<String, Object> result, boolean fresh) {
        var hold = new Hold(request, Values.map(result.get("value")));
        byToken.computeIfAbsent(hold.token, token -> new ArrayList<>(1)).add(hold);
        unreleased.add(hold);
        engine.fence.grantArrived();
        if (engine.stopping) {
            end(hold, Engine.closed());
        } else if (!fresh) {
            watch(hold);
        } else if (unwatched.add(hold) && unwatched.size() == 1) {
            engine.later(WATCH_DELAY_NANOS, this::watchNew);
        }
        return hold;
    }

    private void watchNew() {
        var holds = List.copyOf(unwatched);
        unwatched.clear();
        holds.stream().filter(hold -> engine.link != null && !hold.ended.isDone()).forEach(this::watch);
    }

    List<Hold> unreleased() {
        synchronized (engine) {
            return unreleased.isEmpty() ? List.of() : new ArrayList<>(unreleased);
        }
    }

    int unreleasedCount() {
        return unreleased.size();
    }

    boolean hasToken(long token) {
        return byToken.containsKey(token);
    }

    List<Hold> all() {
        return byToken.values().stream().flatMap(List::stream).toList();
    }

    /** Notifications are not repeated, so each connection checks every grant. */
    void connected() {
        all().forEach(this::watch);
    }

    void watchOn(Connection auxiliary) {
        all().forEach(hold -> hold.paths.forEach(path -> watchNode(auxiliary, hold, path)));
    }

    private void watch(Hold hold) {
        engine.keepalive.connections().forEach(link -> hold.paths.forEach(path -> watchNode(link, hold, path)));
    }

    private void watchNode(Connection link, Hold hold, String path) {
        engine.control(link, "grant.watch", (result, error) -> {
            if (error instanceof TidelockException.SessionExpired) {
                engine.sessions.endedByServer(hold.session.id);
            } else if (error != null || !Values.flag(result, "held") && hold.conversions == 0) {
                end(hold, error != null ? error : deletion(hold));
            }
            if (hold.unverified.remove(path) && hold.unverified.isEmpty()) {
                hold.verified.complete(null);
            }
        }, hold.session.id, path, hold.token);
    }

    /** Ends the hold at a deadline, which is a value of System.nanoTime(). A deadline only moves forward. */
    void limit(Hold hold, long deadline) {
        synchronized (engine) {
            if (!isHeld(hold) || hold.deadline != null && deadline - hold.deadline <= 0) {
                return;
            }
            if (hold.timer != null) {
                hold.timer.cancel(false);
            }
            hold.deadline = deadline;
            engine.fence.expectLoss(deadline);
            hold.timer = engine.later(Math.max(0, deadline - System.nanoTime()), () -> isHeld(hold));
        }
    }

    private void expire(Hold hold) {
        synchronized (engine) {
            end(hold, TidelockException.of("no_node", String.format(hold.kind.is(GrantKind.Trait.HAS_ITEM)
                    ? "the lease of the claim %s has expired" : "the lock %s has reached its maximum hold time",
                    hold.path)));
        }
    }

    /** Ends a hold whose node a call of the application has deleted or replaced. */
    void forget(Hold hold) {
        Scope.released(hold);
        synchronized (engine) {
            hold.releasing = true;
            unreleased.remove(hold);
            end(hold, null);
        }
    }

    void lose(Hold hold, TidelockException cause) {
        synchronized (engine) {
            end(hold, cause);
        }
    }

    /** Handles a response that has not found the node, which an unfinished conversion may have deleted. */
    void missing(Hold hold) {
        synchronized (engine) {
            if (hold.conversions == 0) {
                end(hold, deletion(hold));
            }
        }
    }

    /** Runs a call that deletes the hold's node if it succeeds. */
    <T> T convert(Hold hold, Supplier<T> call) {
        synchronized (engine) {
            hold.conversions++;
        }
        try {
            return call.get();
        } finally {
            synchronized (engine) {
                if (--hold.conversions == 0 && !hold.ended.isDone() && engine.link != null) {
                    watch(hold);
                }
            }
        }
    }

    static TidelockException deletion(Hold hold) {
        return TidelockException.of("no_node", "the grant " + hold.path + " was deleted");
    }

    /** Handles the notification ephemeral_deleted: [session, path, token, by_owner]. */
    void deleted(List<?> params) {
        engine.ephemerals.deleted(params.get(1));
        for (Hold hold : List.copyOf(byToken.getOrDefault(params.get(2), List.of()))) {
            boolean byOwner = Boolean.TRUE.equals(params.get(3));
            if (hold.paths.contains(params.get(1)) && !(byOwner && hold.conversions > 0)) {
                end(hold, byOwner && hold.runner.get() == null ? null : deletion(hold));
            }
        }
    }

    /** Handles the notification grant_stopping: [session, path, token]. */
    void recall(List<?> params) {
        for (Hold hold : List.copyOf(byToken.getOrDefault(params.get(2), List.of()))) {
            if (hold.paths.contains(params.get(1))) {
                hold.isHandedOver = true;
                hold.recalled.complete(null);
            }
        }
    }

    /** Compares the clock, so that the result is right even if the timer is late, as after a pause. */
    boolean isHeld(Hold hold) {
        if (!hold.ended.isDone() && hold.session.nanosLeft() <= 0) {
            synchronized (engine) {
                engine.sessions.checkDeadline();
            }
        }
        if (hold.deadline != null && !hold.ended.isDone() && System.nanoTime() - hold.deadline >= 0) {
            expire(hold);
        }
        return !hold.ended.isDone();
    }

    void endAll(TidelockException cause) {
        all().forEach(hold -> end(hold, cause));
    }

    private void end(Hold hold, TidelockException cause) {
        if (!hold.ended.complete(cause)) {
            return;
        }
        if (cause != null) {
            engine.fence.expectLoss(System.nanoTime());
            logLoss(hold, cause);
        } else {
            unreleased.remove(hold);
        }
        if (hold.timer != null) {
            hold.timer.cancel(false);
        }
        byToken.computeIfPresent(hold.token, (token, holds) -> holds.remove(hold) && holds.isEmpty() ? null : holds);
        hold.verified.complete(null);
    }

    private void logLoss(Hold hold, TidelockException cause) {
        engine.log.event(cause instanceof TidelockException.Closed ? Level.DEBUG : Level.WARNING, "grant_lost",
                "path", hold.path, "token", hold.token, "cause", cause.getMessage());
    }

    /**
     * Ends the hold by calling a function. The future has the function's result, or null if the hold had ended. An
     * unused claim costs its item no attempt.
     */
    CompletableFuture<Object> release(Hold hold, Ending how, boolean isUnused) {
        synchronized (engine) {
            boolean wasHeld = isHeld(hold);
            TidelockException loss = hold.ended.getNow(null);
            unreleased.remove(hold);
            if (hold.releasing || !wasHeld && loss == null && hold.paths.size() == 1) {
                return CompletableFuture.completedFuture(null);
            }
            hold.releasing = true;
            end(hold, null); // before another client can acquire it
            if (hold.kind.is(GrantKind.Trait.SHARED)) {
                deleted(List.of(hold.session.id, hold.path, hold.token, true));
            }
            // The servers may still have a lost grant, or the other locks of a multi-lock.
            Ending sent = wasHeld ? how : hold.release;
            boolean savesAttempt = hold.kind.is(GrantKind.Trait.HAS_ITEM)
                    && (isUnused || loss instanceof TidelockException.Closed);
            var released = engine.cleanups.send(hold.session, sent,
                    savesAttempt ? Values.with(hold.releaseArgs, "unused", true) : hold.releaseArgs);
            if (wasHeld && hold.stopwatch != null) {
                var watch = hold.stopwatch.next(sent.function());
                released.whenComplete((value, error) -> watch.stopLater(Telemetry.Type.REQUEST, error));
            }
            if (wasHeld) {
                return released.whenComplete((value, error) -> checkRelease(hold, sent, value, error));
            }
            return hold.paths.size() > 1 ? released : CompletableFuture.completedFuture(null);
        }
    }

    /** The response to a release, such as {released: false}, may be the first sign of a loss. */
    private void checkRelease(Hold hold, Ending sent, Object value, Throwable error) {
        boolean hasSessionEnded = error instanceof TidelockException.SessionExpired
                || error instanceof TidelockException.Closed;
        hold.lateLoss = hasSessionEnded ? (TidelockException) error
                : sent.showsLoss(value) ? deletion(hold) : null;
        if (hold.lateLoss != null) {
            logLoss(hold, hold.lateLoss);
            hold.measureLoss(hold.lateLoss);
        }
    }
}
