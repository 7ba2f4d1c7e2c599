package tidelock;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.BiFunction;

/** Reads all pages of a listing, which show one moment. The client's timeout applies to all of them together. */
final class Listing {
    private static final int ATTEMPTS = 10;

    private final Calls calls;
    private final long deadline;
    /** Takes the previous page, which is null at first, and the options to send. */
    private final BiFunction<Map<String, Object>, Map<String, Object>, Request> next;

    private Listing(Calls calls, BiFunction<Map<String, Object>, Map<String, Object>, Request> next) {
        this.calls = calls;
        this.deadline = System.nanoTime() + calls.timeoutNanos();
        this.next = next;
    }

    /** Returns the names of all children. The path is complete. */
    static List<String> children(Calls calls, String path) {
        var listing = new Listing(calls, (previous, options) -> {
            List<?> listed = previous == null ? List.of() : Values.list(previous.get("children"));
            return Request.read("children", path,
                    Values.with(options, "after", listed.isEmpty() ? null : listed.get(listed.size() - 1)));
        });
        var names = new ArrayList<String>();
        listing.pages(path).forEach(page -> Values.list(page.get("children")).forEach(n -> names.add((String) n)));
        return names;
    }

    /** Returns the entries in one field of all pages of a built-in recipe's listing. */
    static List<Object> query(Calls calls, String function, Map<String, Object> at, String field) {
        var listing = new Listing(calls, (previous, options) -> Request.read("query", function,
                Values.with(at, "after", previous == null ? null : member(previous, "value", "after")), options));
        var entries = new ArrayList<Object>();
        try {
            listing.pages(at.get("path")).forEach(page -> entries.addAll(Values.list(member(page, "value", field))));
        } catch (TidelockException e) {
            throw e.explainDenial(function, function.substring(0, function.indexOf('.')), at.get("path"));
        }
        return entries;
    }

    private static Object member(Map<String, Object> page, String map, String name) {
        return page.get(map) instanceof Map<?, ?> fields ? fields.get(name) : null;
    }

    /** Starts again if the server no longer has the snapshot of the first page, as after a reconnection. */
    private List<Map<String, Object>> pages(Object path) {
        for (int attempt = 0; attempt < ATTEMPTS; attempt++) {
            var pages = new ArrayList<>(List.of(read(null, Map.of())));
            if (readRest(pages)) {
                return pages;
            }
        }
        throw TidelockException.of("busy", "the snapshot for the listing of " + path + " ended too often: retry");
    }

    private boolean readRest(List<Map<String, Object>> pages) {
        var first = pages.get(0);
        var options = Values.with(Map.of(), "snapshot", first.get("snapshot"));
        for (var page = first; hasMore(page); pages.add(page)) {
            try {
                page = read(page, options);
            } catch (TidelockException e) {
                if (e.name.equals("bad_option")) {
                    return false;
                }
                throw e;
            }
        }
        return true;
    }

    private static boolean hasMore(Map<String, Object> page) {
        return Values.flag(page, "more") || Boolean.TRUE.equals(member(page, "value", "more"));
    }

    private Map<String, Object> read(Map<String, Object> previous, Map<String, Object> options) {
        var limited = new Calls(calls.engine(), Math.max(0, deadline - System.nanoTime()), true);
        return limited.run(next.apply(previous, options)).result();
    }
}
