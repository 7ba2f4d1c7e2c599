package tidelock;

import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;

/** An application's request, from its encoding to its final response. The engine's lock guards its mutable fields. */
final class Request {
    final String method;
    final Message message;
    final boolean isWrite;
    /** The recipe function of a call or a query, or the empty string. */
    final String function;
    /** The first path in the arguments, or null. */
    final String path;
    /** The registry and the ID of a registry.join, or null. */
    final List<String> memberKey;
    final List<Ephemerals.Change> changes;
    /** The option timeout_ms, or 0. */
    final long waitMs;
    /** Completes under the engine's lock, so application code must not depend on it directly. */
    final CompletableFuture<Reply> outcome = new CompletableFuture<>();
    private final long waitsSince;
    private final int hash = ThreadLocalRandom.current().nextInt();

    /** Any call may wait for other clients, unless it is known to be immediate. */
    boolean mayWait;
    /** Whether the call is known to be one that waits. Any other call must first show that it does. */
    boolean waits;
    /** Null unless the result is a grant that the client tracks. */
    GrantKind kind;
    /** Whether the call is retried even after a persistent rejection. */
    boolean insists;
    /** Whether the client opens a new session for this request if the previous one has expired. */
    boolean opensSession;
    /** Whether the application has given a write neither a guard nor the opt-out. */
    boolean isBare;
    /** The grants for the option fence, or null if the write never has that option. */
    List<Hold> reliesOn;
    /** The value of that option, or null. */
    byte[] fence;
    /** Whether later writes may have been sent first. */
    boolean wasDeferred;
    /** The option timeout_ms for a limit that the client enforces, or 0. A cycle through the call is no deadlock. */
    long announcedWaitMs;

    /** When the request times out, on the clock of System.nanoTime(). Valid while needsTimer is set. */
    long deadline;
    boolean needsTimer;
    boolean hasTimeLimit;
    /** Whether the time limit ends when the call turns out to wait for other clients. */
    boolean isLimitProvisional;
    Joins.Member member;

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
    /** When the current series of rejections began, or null. */
    Long firstRejectedAt;
    long lastRejectedAt;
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

    private Request(String method, Message message, boolean isWrite, List<?> params, Map<String, Object> options) {
        this.method = method;
        this.message = message;
        this.isWrite = isWrite;
        boolean isRecipe = (method.equals("call") || method.equals("query")) && params.size() >= 2;
        function = isRecipe ? String.valueOf(params.get(0)) : "";
        Map<?, ?> args = isRecipe && params.get(1) instanceof Map<?, ?> given ? given : Map.of();
        path = firstPath(isRecipe ? Arrays.asList(member(args, "path"), member(args, "paths")) : params, 3);
        mayWait = isWrite && isRecipe && !Boolean.TRUE.equals(member(args, "try"));
        memberKey = isWrite ? Joins.keyOf(function, path, args) : null;
        changes = isWrite ? Ephemerals.changesOf(method, params, options) : List.of();
        waitMs = Message.waitMs(options);
        waitsSince = waitMs > 0 ? System.nanoTime() : 0;
    }

    Request immediate() {
        mayWait = false;
        return this;
    }

    Request waiting() {
        waits = mayWait;
        return this;
    }

    Request acquiring(GrantKind grants) {
        kind = grants;
        return kind.is(GrantKind.Trait.IMMEDIATE) ? immediate() : waiting();
    }

    /** Returns the option timeout_ms for a copy that is sent now, or 0. */
    long remainingWaitMs() {
        return waitMs == 0 ? announcedWaitMs
                : Math.max(1, waitMs - TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - waitsSince));
    }

    /** Searches the first two elements of up to so many levels of lists. */
    private static String firstPath(Object value, int levels) {
        if (value instanceof CharSequence text && text.length() > 0 && text.charAt(0) == '/') {
            return text.toString();
        }
        if (levels == 0 || !(value instanceof List<?> list) || list.isEmpty()) {
            return null;
        }
        String first = firstPath(list.get(0), levels - 1);
        return first != null || list.size() == 1 ? first : firstPath(list.get(1), levels - 1);
    }

    /** A server handles a session's writes in order, so only a call that waits is answered after a later write. */
    boolean wasOvertaken() {
        return seq != 0 && session.newestAnswered > seq;
    }

    String operation() {
        return function.isEmpty() ? method : function;
    }

    /** Returns the error with this request's operation and path, and with the current thread's stack trace. */
    TidelockException explain(Throwable failure) {
        var error = (TidelockException) failure;
        String text = error.getMessage();
        boolean lacksPath = path != null && !text.contains(path);
        String subject = lacksPath ? operation() + " " + path.substring(0, Math.min(path.length(), 1024)) : operation();
        return TidelockException.of(error.name,
                lacksPath || !text.contains(operation()) ? text + " (" + subject + ")" : text, error.details);
    }

    /** Unlike Map.get, works for sorted maps whose keys are not strings. */
    static Object member(Map<?, ?> args, String name) {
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
        return new Request(method, message, false, Arrays.asList(params), Map.of());
    }

    static Request write(String method, List<?> args, Map<String, Object> options) {
        return new Request(method, Message.write(method, args, options), true, args, options);
    }

    static Request call(String function, Object args, Map<String, Object> options) {
        return write("call", Arrays.asList(function, args), options);
    }
}
