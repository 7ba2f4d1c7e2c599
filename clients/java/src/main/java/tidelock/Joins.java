package tidelock;

import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Undoes abandoned calls of registry.join. All joins of a session with one ID share the member's node and token, so
 * only the last one to finish can tell whether a caller has the member. Callers hold the engine's lock.
 */
final class Joins {
    private final Engine engine;
    private final Map<List<String>, Member> members = new HashMap<>();

    /** The unfinished joins of one member. */
    static final class Member {
        private int open;
        /** The result of an abandoned call that has created the member, or null. */
        private Object orphan;
        private Session orphanSession;
        /** The token that a caller has received. */
        private long kept;
    }

    Joins(Engine engine) {
        this.engine = engine;
    }

    /** Returns the registry and the ID of any call of registry.join, also an untyped one, and otherwise null. */
    static List<String> keyOf(String function, String path, Map<?, ?> args) {
        return function.equals("registry.join") ? Arrays.asList(path, String.valueOf(Request.member(args, "id")))
                : null;
    }

    void begin(Request request) {
        if (request.memberKey != null && request.member == null) {
            request.member = members.computeIfAbsent(request.memberKey, key -> new Member());
            request.member.open++;
        }
    }

    void received(Request request, Object value) {
        if (request.member != null) {
            request.member.kept = Values.number(value, "token");
            end(request);
        }
    }

    void abandoned(Request request, Object value) {
        if (request.member == null) { // the result was delivered, but its future was cancelled
            begin(request);
            request.member.kept = 0;
        }
        if (Values.number(value, "token") == Values.number(value, "version")) { // otherwise it was only an update
            request.member.orphan = value;
            request.member.orphanSession = request.session;
        }
        end(request);
    }

    void end(Request request) {
        Member member = request.member;
        request.member = null;
        if (member == null || --member.open > 0) {
            return;
        }
        members.remove(request.memberKey);
        long token = member.orphan == null ? 0 : Values.number(member.orphan, "token");
        if (token != 0 && token != member.kept && !engine.holds.hasToken(token)) {
            engine.cleanups.send(member.orphanSession, ServiceRegistry.KIND.release(),
                    Map.of("path", Values.text(member.orphan, "path"), "token", token));
        }
    }
}
