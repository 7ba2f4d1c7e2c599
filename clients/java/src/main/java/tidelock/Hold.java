package tidelock;

import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/** The client's state of one acquisition. A {@link Tidelock.Grant} is the application's view of it. */
final class Hold {
    final Session session;
    final String path;
    /** All nodes of the grant. Only {@code lock.acquire_all} returns more than one. */
    final List<String> paths;
    final long token;
    final String releaseFunction;
    /** The arguments of the release function. */
    final Map<String, Object> releaseArgs;
    /** Completes with the cause of the loss, or with null after a release. Dependents run under the engine's lock. */
    final CompletableFuture<TidelockException> ended = new CompletableFuture<>();
    /** Completes when a server has checked the grant, or the grant has ended. */
    final CompletableFuture<Void> verified = new CompletableFuture<>();
    /** Detects the deletion on servers without the feature grant_watch. */
    Watcher watcher;
    /** When the maximum hold time ends, by System.nanoTime(), or null. */
    volatile Long deadline;
    /** Whether a release was sent. */
    boolean releasing;

    Hold(Request request, Map<String, Object> grant) {
        session = request.session;
        path = Values.text(grant, "path");
        paths = grant.get("paths") instanceof List<?> all ? all.stream().map(String::valueOf).toList() : List.of(path);
        token = Values.number(grant, "token");
        releaseFunction = Recipes.releaseOf(request.function);
        // With the item's name, the queue does not have to search its claims.
        releaseArgs = Values.with(Values.with(Map.of("path", path, "token", token), "item", grant.get("item")),
                "paths", grant.get("paths"));
    }
}
