package tidelock;

import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;

/** An application's request, from its encoding to its final response. The engine's lock guards its mutable fields. */
final class Request {
    final String method;
    final Message message;
    final boolean isWrite;
    /** The recipe function of a call, or the empty string. */
    final String function;
    /** The recipe's path argument, or null. */
    final String path;
    final boolean mayWait;
    /** The option timeout_ms, or 0. */
    final long waitMs;
    /** Completes under the engine's lock, so application code must not depend on it directly. */
    final CompletableFuture<Reply> outcome = new CompletableFuture<>();
    private final int hash = ThreadLocalRandom.current().nextInt();

    /** Whether the result is a grant that the client tracks. */
    boolean acquires;
    /** Whether the client opens a new session for this request if the previous one has expired. */
    boolean opensSession;

    /** When the request times out, on the clock of System.nanoTime(). Valid while needsTimer is set. */
    long deadline;
    boolean needsTimer;

    Session session;
    long seq;
    long firstSentAt;
    int copies;
    /** Whether a copy is waiting for its response on the current connection. */
    boolean inFlight;
    /** Whether a copy without a response may still take effect. */
    boolean unsure;
    /** Whether the caller has stopped waiting. */
    boolean withdrawn;
    Long firstRejectedAt;
    /** The rejection that ended the retries, or null. */
    TidelockException abandonedFor;

    /** A successful response. The hold is null unless the request acquired a grant. */
    record Reply(Map<String, Object> result, Hold hold) {
        Object value() {
            return result.get("value");
        }
    }

    @Override
    public boolean equals(Object other) {
        return this == other;
    }

    /** An object's first identity hash code needs a slow call into the virtual machine. */
    @Override
    public int hashCode() {
        return hash;
    }

    private Request(String method, Message message, List<?> writeArgs, Map<String, Object> options) {
        this.method = method;
        this.message = message;
        isWrite = writeArgs != null;
        boolean isCall = isWrite && method.equals("call") && writeArgs.size() == 2;
        function = isCall ? String.valueOf(writeArgs.get(0)) : "";
        Map<?, ?> args = isCall && writeArgs.get(1) instanceof Map<?, ?> given ? given : Map.of();
        path = isCall && member(args, "path") instanceof CharSequence text ? text.toString() : null;
        mayWait = isCall && Recipes.mayWait(function) && !Boolean.TRUE.equals(member(args, "try"));
        waitMs = options.get("timeout_ms") instanceof Number limit ? Math.max(0, limit.longValue()) : 0;
    }

    /** Unlike Map.get, works for sorted maps whose keys are not strings. */
    private static Object member(Map<?, ?> args, String name) {
        for (var entry : args.entrySet()) {
            if (name.equals(entry.getKey())) {
                return entry.getValue();
            }
        }
        return null;
    }

    static Request read(String method, Object... params) {
        Message message = "get".equals(method) && params.length == 1 && params[0] instanceof String path
                ? Message.get(path) : Message.read(method, Arrays.asList(params));
        return new Request(method, message, null, Map.of());
    }

    static Request write(String method, List<?> args, Map<String, Object> options) {
        return new Request(method, Message.write(method, args, options), args, options);
    }

    static Request call(String function, Object args, Map<String, Object> options) {
        return write("call", Arrays.asList(function, args), options);
    }
}
