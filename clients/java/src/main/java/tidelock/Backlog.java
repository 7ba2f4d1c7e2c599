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
    /** Above this number, even the first acquisition on a path is deferred. */
    private static final int LINES_ACTIVE_MAX = 4080;

    private final Set<Request> queue = new LinkedHashSet<>();
    /** Requests that precede the queue: deferred calls whose turn has come, and probes. */
    private final Set<Request> ahead = new LinkedHashSet<>();
    private final Map<List<String>, Line> lines = new HashMap<>();
    /** The lines that have deferred calls but no active call. */
    private final Set<Line> starved = new LinkedHashSet<>();
    private int inFlight;
    private long inFlightBytes;
    private int waitingCalls;

    /** The calls of one function on one path. A long line does not delay the others. */
    private static final class Line {
        final Set<Request> deferred = new LinkedHashSet<>();
        int active;
        /** The active calls that were sent, oldest first. */
        final Set<Request> sent = new LinkedHashSet<>();
    }

    private static List<String> lineOf(Request call) {
        return Arrays.asList(call.function, call.path);
    }

    void add(Request request) {
        queue.add(request);
    }

    void addAhead(Request request) {
        ahead.add(request);
    }

    /** Returns the next request that may be sent, or null. */
    Request poll() {
        if (ahead.isEmpty() && (inFlight >= IN_FLIGHT_MAX || inFlightBytes >= IN_FLIGHT_BYTES_MAX)) {
            return null;
        }
        Request request = ahead.isEmpty() ? pollQueue() : removeFirst(ahead);
        if (request != null && request.mayWait) {
            lines.get(lineOf(request)).sent.add(request);
        } else if (request != null) {
            inFlight++;
            inFlightBytes += request.message.size();
        }
        return request;
    }

    private static <T> T removeFirst(Set<T> elements) {
        T first = elements.iterator().next();
        elements.remove(first);
        return first;
    }

    private Request pollQueue() {
        while (!queue.isEmpty() && blocker() == null) {
            Request request = removeFirst(queue);
            if (!request.mayWait) {
                return request;
            }
            Line line = lines.computeIfAbsent(lineOf(request), key -> new Line());
            if (line.active == 0 && waitingCalls >= LINES_ACTIVE_MAX && request.waits) {
                starved.add(line);
            } else if (!isFull(line)) {
                line.active++;
                waitingCalls++;
                return request;
            }
            request.wasDeferred = true;
            line.deferred.add(request);
        }
        return null;
    }

    private boolean isFull(Line line) {
        return line != null && line.active > 0 && (waitingCalls >= WAITING_CALLS_MAX || !line.deferred.isEmpty());
    }

    /**
     * Later writes may overtake a call only if its function waits for other clients. Returns the call in flight that
     * has yet to show this for the first request in the queue, or null.
     */
    Request blocker() {
        Request first = queue.isEmpty() ? null : queue.iterator().next();
        Line line = first == null || !first.mayWait || first.waits ? null : lines.get(lineOf(first));
        Request oldest = isFull(line) && line.deferred.isEmpty() && !line.sent.isEmpty()
                ? line.sent.iterator().next() : null;
        return oldest == null || oldest.wasOvertaken() ? null : oldest;
    }

    boolean isDeferred(Request call) {
        Line line = lines.get(lineOf(call));
        return line != null && line.deferred.contains(call);
    }

    /** Forgets a request that was added, whether or not it was sent. */
    void remove(Request request) {
        if (request.copies == 0 && queue.remove(request)) {
            return;
        }
        boolean wasAhead = request.copies == 0 && ahead.remove(request);
        if (request.mayWait) {
            removeCall(request, lines.get(lineOf(request)));
        } else if (!wasAhead) {
            inFlight--;
            inFlightBytes -= request.message.size();
        }
    }

    private void removeCall(Request call, Line line) {
        line.sent.remove(call);
        if (!line.deferred.remove(call)) {
            line.active--;
            waitingCalls--;
        }
        if (line.active == 0 && line.deferred.isEmpty()) {
            starved.remove(line);
            lines.remove(lineOf(call));
        } else if (line.active == 0 && !starved.contains(line)) {
            activate(line);
        }
        while (!starved.isEmpty() && waitingCalls < LINES_ACTIVE_MAX) {
            activate(removeFirst(starved));
        }
        while (!line.deferred.isEmpty() && waitingCalls < WAITING_CALLS_MAX) {
            activate(line);
        }
    }

    private void activate(Line line) {
        ahead.add(removeFirst(line.deferred));
        line.active++;
        waitingCalls++;
    }

    boolean isEmpty() {
        return queue.isEmpty() && ahead.isEmpty();
    }

    List<Request> unsent() {
        var all = new ArrayList<>(queue);
        all.addAll(ahead);
        lines.values().forEach(line -> all.addAll(line.deferred));
        return all;
    }
}
