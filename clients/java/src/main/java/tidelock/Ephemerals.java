package tidelock;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The application may rely on an ephemeral node as on a lock. So a node that is lost with its session fails the writes
 * without a guard, until the application creates it again or calls {@link Tidelock#openSession}.
 */
final class Ephemerals {
    private final Prefix prefix;
    /** The path that was requested for each node. They differ for a sequential node. */
    private final Map<String, String> live = new HashMap<>();
    private final Map<String, String> lost = new HashMap<>();

    /** An operation that creates an ephemeral node, or deletes nodes. The index is its position in a transaction. */
    record Change(String method, String path, int index) { }

    Ephemerals(Prefix prefix) {
        this.prefix = prefix;
    }

    static List<Change> changesOf(String method, List<?> args, Map<?, ?> options) {
        if (args.isEmpty() || !method.equals("multi")) {
            return args.isEmpty() ? List.of() : changeOf(method, args.get(0), options, 0);
        }
        var changes = new ArrayList<Change>();
        List<Object> operations = Prefix.listOf(args.get(0));
        for (int i = 0; i < operations.size(); i++) {
            List<Object> operation = Prefix.listOf(operations.get(i));
            if (operation.size() > 1) {
                changes.addAll(changeOf(Prefix.textOf(operation.get(0)), operation.get(1),
                        operation.get(operation.size() - 1) instanceof Map<?, ?> given ? given : Map.of(), i));
            }
        }
        return changes;
    }

    private static List<Change> changeOf(String method, Object path, Map<?, ?> options, int index) {
        boolean counts = method.equals("delete") || method.equals("delete_tree")
                || method.equals("create") && Boolean.TRUE.equals(Request.member(options, "ephemeral"));
        return counts ? List.of(new Change(method, Prefix.textOf(path), index)) : List.of();
    }

    void succeeded(Request write, Map<String, Object> result) {
        for (Change change : write.changes) {
            if (change.method.equals("create")) {
                Object created = write.method.equals("multi") ? Values.list(result.get("results")).get(change.index)
                        : result;
                live.put(Values.text(created, "path"), change.path);
                lost.values().removeIf(change.path::equals);
            } else if (change.method.equals("delete")) {
                deleted(change.path);
            } else {
                live.keySet().removeIf(path -> change.path.equals("/") || (path + "/").startsWith(change.path + "/"));
            }
        }
    }

    void deleted(Object path) {
        live.remove(path);
    }

    void expire() {
        lost.putAll(live);
        live.clear();
    }

    void acknowledge() {
        lost.clear();
    }

    void check(Request write) {
        if (!lost.isEmpty() && write.changes.stream().noneMatch(change -> change.method.equals("create"))) {
            throw TidelockException.of("session_expired", "the ephemeral node "
                    + prefix.strip(lost.keySet().iterator().next()) + " was lost with its session, and this write may "
                    + "rely on it: create the node again, call openSession(), or pass WriteOptions.unguarded()");
        }
    }
}
