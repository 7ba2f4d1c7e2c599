package tidelock;

import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** Sends releases and other calls that must take effect, and gives back the results of abandoned calls. */
final class Cleanups {
    private static final long RESUBMIT_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    private final Engine engine;

    Cleanups(Engine engine) {
        this.engine = engine;
    }

    /** Calls the function until the servers have the capacity for it, without blocking later writes meanwhile. */
    CompletableFuture<Object> send(Session session, Ending how, Map<String, Object> args) {
        var done = new CompletableFuture<Object>();
        send(session, how, args, done);
        return done;
    }

    private void send(Session session, Ending how, Map<String, Object> args, CompletableFuture<Object> done) {
        Runnable repeat = () -> engine.later(RESUBMIT_NANOS, () -> send(session, how, args, done));
        Request call = Request.call(how.function(), args, Map.of()).immediate();
        call.insists = how.onFullDisk() == Ending.OnFullDisk.SUCCEEDS;
        submit(session, call).whenComplete((reply, error) -> {
            boolean isTemporary = error instanceof TidelockException.Unavailable;
            if (error == null) {
                done.complete(reply.value());
            } else if (mayDelete(how, args, (TidelockException) error)) { // after the call's abandonment
                engine.later(0, () -> deleteNodes(session, args).whenComplete((deleted, failure) -> {
                    if (failure == null && Loop.isTransient(error)) {
                        done.complete(deleted);
                    } else if (isTemporary) {
                        repeat.run();
                    } else { // the deletion must not hide a defect of the recipe
                        done.completeExceptionally(error);
                    }
                }));
            } else if (isTemporary) {
                repeat.run();
            } else {
                done.completeExceptionally(error);
            }
        });
    }

    /** A re-entrant grant shares its node, and a closing client no longer lists the grants of its running work. */
    private boolean mayDelete(Ending how, Map<String, Object> args, TidelockException error) {
        boolean isFinal = !(error instanceof TidelockException.Unavailable
                || error instanceof TidelockException.SessionExpired);
        return how.onFullDisk() != Ending.OnFullDisk.REPEAT && (isFinal || error.name.equals("disk_full"))
                && !engine.stopping && !engine.holds.hasToken(Values.number(args, "token"));
    }

    /** Ends a grant as the end of its session would. The result is whether all its nodes still existed. */
    private CompletableFuture<Boolean> deleteNodes(Session session, Map<String, Object> grant) {
        var all = CompletableFuture.completedFuture(true);
        for (String path : Hold.pathsOf(grant)) {
            Map<String, Object> guard = Map.of("guard", List.of(List.of(path, grant.get("token"))));
            var deleted = submit(session, Request.write("delete", List.of(path), guard)).thenApply(reply -> true)
                    .exceptionallyCompose(error -> error.getCause() instanceof TidelockException.GuardFailed
                            ? CompletableFuture.completedFuture(false) : CompletableFuture.failedFuture(error));
            all = all.thenCombine(deleted, Boolean::logicalAnd);
        }
        return all;
    }

    /** Submits a write that is meaningless in any other session. */
    private CompletableFuture<Request.Reply> submit(Session session, Request request) {
        engine.sessions.checkDeadline();
        if (engine.sessions.current != session) {
            return CompletableFuture.failedFuture(engine.closing ? Engine.closed()
                    : TidelockException.of("session_expired", "the session has ended"));
        }
        try {
            engine.requests.submit(request);
        } catch (TidelockException e) {
            return CompletableFuture.failedFuture(e);
        }
        return request.outcome;
    }

    /** Gives back what a call has acquired, because its caller has left. This includes untyped calls. */
    void undo(Request request, Request.Reply reply) {
        synchronized (engine) {
            Ending release = GrantKind.DECLARED.releaseOf(reply.value());
            if (request.memberKey != null) {
                if (reply.hold() != null) {
                    engine.holds.forget(reply.hold());
                }
                engine.joins.abandoned(request, reply.value());
            } else if (reply.hold() != null) {
                Threads.finishBeforeExit(engine.holds.release(reply.hold(), reply.hold().release, true));
            } else if (release != null && request.isWrite) {
                Threads.finishBeforeExit(send(request.session, release,
                        GrantKind.DECLARED.releaseArgs(Values.map(reply.value()))));
            } else {
                WorkQueue.putBackIfTaken(this, request, reply.value());
            }
        }
    }
}
