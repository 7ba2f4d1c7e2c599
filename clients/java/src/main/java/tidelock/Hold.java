package tidelock;

import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicReference;

/** The client's state of one acquisition. A {@link Tidelock.Grant} is the application's view of it. */
final class Hold {
    final Session session;
    final String path;
    /** All nodes of the grant. */
    final List<String> paths;
    final long token;
    /** The whole result of the acquisition. */
    final Map<String, Object> result;
    final GrantKind kind;
    final Ending release;
    /** The arguments of the release function. */
    final Map<String, Object> releaseArgs;
    /** Completes with the cause of the loss, or with null after a release. Dependents run under the engine's lock. */
    final CompletableFuture<TidelockException> ended = new CompletableFuture<>();
    /** Completes when the holder is asked to stop. */
    final CompletableFuture<Void> recalled = new CompletableFuture<>();
    /** Completes when a server has checked the grant, or the grant has ended. */
    final CompletableFuture<Void> verified = new CompletableFuture<>();
    /** When the maximum hold time or the lease ends, by System.nanoTime(), or null. */
    volatile Long deadline;
    Future<?> timer;
    /** Whether a release was sent. */
    boolean releasing;
    /** A loss that only the response to the release has shown. */
    volatile TidelockException lateLoss;
    /** Null without telemetry, and until the application has the grant. */
    volatile Meter.Stopwatch stopwatch;
    /** The unfinished calls that delete the node if they succeed. Only their results can tell a loss. */
    volatile int conversions;
    /** The thread that runs {@link Tidelock.Grant#call}, or null. */
    final AtomicReference<Thread> runner = new AtomicReference<>();
    /** No code of the application runs under the grant, so its loss fences nothing. */
    volatile boolean isManaged;
    /** The release was requested, so it concerns what the grant's task has started as a loss does. */
    volatile boolean isHandedOver;
    /** The work that the grant guards. */
    final List<Scope.Entry> entries = new CopyOnWriteArrayList<>();
    /** The nodes that no server has checked yet. */
    final Set<String> unverified;
    /** The threads that have acquired the grant or wait for its loss, and so are presumed to work under it. */
    private final Set<Thread> workers = Collections.newSetFromMap(new WeakHashMap<>(2));

    Hold(Request request, Map<String, Object> grant) {
        session = request.session;
        path = Values.text(grant, "path");
        paths = pathsOf(grant);
        unverified = new HashSet<>(paths);
        token = Values.number(grant, "token");
        result = Collections.unmodifiableMap(grant);
        kind = request.kind;
        release = kind.releaseOf(grant);
        releaseArgs = kind.releaseArgs(grant);
    }

    /** Returns the nodes of a grant, given as its result or as the arguments of its release. */
    static List<String> pathsOf(Map<String, Object> grant) {
        return grant.get("paths") instanceof List<?> all && !all.isEmpty() ? all.stream().map(String::valueOf).toList()
                : List.of(Values.text(grant, "path"));
    }

    /** Returns the grant's nodes as a client lists them in the options fence and holding. */
    List<List<?>> entriesFor(Engine client) {
        return paths.stream().<List<?>>map(node -> client == session.engine ? List.of(node, token)
                : List.of(node, token, Long.toHexString(session.engine.endpoints.founding))).toList();
    }

    boolean wasGivenUp() {
        return ended.isDone() && ended.join() == null && lateLoss == null && !isHandedOver;
    }

    void measure(Meter.Stopwatch held) {
        if (held.isRunning()) {
            stopwatch = held;
            ended.thenAccept(cause -> {
                held.stopLater(Telemetry.Type.HOLD, null);
                measureLoss(cause);
            });
        }
    }

    void measureLoss(TidelockException cause) {
        if (stopwatch != null && cause != null) {
            stopwatch.stopLater(Telemetry.Type.LOSS, cause);
        }
    }

    boolean runsBlockOn(Thread thread) {
        return entries.stream().anyMatch(entry -> entry.isBlock && entry.thread == thread);
    }

    synchronized void addWorker() {
        workers.add(Thread.currentThread());
    }

    synchronized List<Thread> workers() {
        return new ArrayList<>(workers);
    }
}
