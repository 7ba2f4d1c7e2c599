package tidelock;

import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;

/** Stores a directory of recipes, by the algorithm in clients/WRITING.md. */
final class Deployment {
    private static final int ATTEMPTS = 3;
    private static final long POLL_MS = 50;
    // Another instance of the program may be storing the same files.
    private static final Set<String> RACES = Set.of("bad_version", "node_exists", "no_node", "refused");

    private final Tidelock client;
    private final long limitNanos;
    private final long start = System.nanoTime();
    private final List<List<Object>> files = new ArrayList<>(); // pairs of a name and a source

    Deployment(Tidelock client, Path directory, long limitNanos) {
        this.client = client;
        this.limitNanos = limitNanos;
        try (DirectoryStream<Path> entries = Files.newDirectoryStream(directory, "[!.]*.[lL][uU][aA]")) {
            for (Path entry : entries) {
                String file = entry.getFileName().toString();
                String name = file.substring(0, file.length() - ".lua".length());
                if (!name.toLowerCase(Locale.ROOT).endsWith("_test")) {
                    files.add(List.of(name, Files.readAllBytes(entry)));
                }
            }
        } catch (IOException e) {
            throw Values.rejected("the recipes cannot be read: " + e);
        }
    }

    List<String> run() {
        for (int attempt = 1;; attempt++) {
            var plan = awaitPlan(false);
            var changed = Values.list(plan.get("changed")).stream().map(String::valueOf).toList();
            if (changed.isEmpty()) {
                return changed;
            }
            try {
                client.write("multi", List.of(plan.get("ops")));
            } catch (TidelockException e) {
                if (!RACES.contains(e.name) || attempt == ATTEMPTS) {
                    throw e;
                }
                continue;
            }
            awaitPlan(true);
            return changed;
        }
    }

    private Map<String, Object> plan(boolean verify) {
        return client.read("recipe.plan", files, Map.of("verify", verify));
    }

    /** Returns the first plan in which no migration is running. */
    private Map<String, Object> awaitPlan(boolean verify) {
        while (true) {
            var plan = plan(verify);
            List<?> migrating = Values.list(plan.get("migrating"));
            if (migrating.isEmpty()) {
                return plan;
            }
            if (System.nanoTime() - start > limitNanos) {
                throw TidelockException.of("timeout",
                        String.format("the data migration of recipe %s is still running", migrating.get(0)));
            }
            try {
                Thread.sleep(POLL_MS);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw Calls.interrupted();
            }
        }
    }
}
