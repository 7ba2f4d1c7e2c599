package tidelock;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Requests that have not been sent yet, in order. They have no sequence number, so removing one has no effect.
 *
 * <p>The backlog limits the requests in flight, so that a burst delays no renewal and exceeds no server limit.
 */
final class Backlog {
    private static final int IN_FLIGHT_MAX = 1024;
    private static final int IN_FLIGHT_BYTES_MAX = 4 << 20;
    /** A server allows 4,096 waiting calls per session. The rest is left for calls on other paths. */
    private static final int WAITING_CALLS_MAX = 4000;

    private final Set<Request> queue = new LinkedHashSet<>();
    private final Map<List<String>, Line> lines = new HashMap<>();
    private int inFlight;
    private long inFlightBytes;
    private int waitingCalls;

    /** The calls of one function on one path. At least one of them is active, so a line always makes progress. */
    private static final class Line {
        final Set<Request> deferred = new LinkedHashSet<>();
        int active;
    }

    private static List<String> lineOf(Request call) {
        return Arrays.asList(call.function, call.path);
    }

    void add(Request request) {
        if (request.mayWait) {
            Line line = lines.computeIfAbsent(lineOf(request), key -> new Line());
            line.deferred.add(request);
            activate(line);
        } else {
            queue.add(request);
        }
    }

    private void activate(Line line) {
        for (var calls = line.deferred.iterator();
                calls.hasNext() && (line.active == 0 || waitingCalls < WAITING_CALLS_MAX);) {
            queue.add(calls.next());
            calls.remove();
            line.active++;
            waitingCalls++;
        }
    }

    /** Returns the next request that may be sent, or null. */
    Request poll() {
        if (queue.isEmpty() || inFlight >= IN_FLIGHT_MAX || inFlightBytes >= IN_FLIGHT_BYTES_MAX) {
            return null;
        }
        Request request = queue.iterator().next();
        queue.remove(request);
        if (!request.mayWait) {
            inFlight++;
            inFlightBytes += request.message.size();
        }
        return request;
    }

    /** Forgets a request that was added, whether or not it was sent. */
    void remove(Request request) {
        boolean wasQueued = request.copies == 0 && queue.remove(request);
        if (request.mayWait) {
            Line line = lines.get(lineOf(request));
            if (!line.deferred.remove(request)) {
                line.active--;
                waitingCalls--;
                activate(line);
            }
            if (line.active == 0) {
                lines.remove(lineOf(request));
            }
        } else if (!wasQueued) {
            inFlight--;
            inFlightBytes -= request.message.size();
        }
    }

    boolean isEmpty() {
        return queue.isEmpty();
    }

    List<Request> unsent() {
        var all = new ArrayList<>(queue);
        lines.values().forEach(line -> all.addAll(line.deferred));
        return all;
    }
}
