package tidelock;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.function.Function;

/**
 * Decides on which grants the requests of a client object depend.
 *
 * @param grant the only grant of a guarded view, or null
 * @param isUnguarded whether every request has the opt-out
 */
record View(Tidelock.Grant grant, boolean isUnguarded) {
    static final String OPT_OUT = "(unguarded)";
    static final View PLAIN = new View(null, false);
    static final View UNGUARDED = new View(null, true);

    /** Fails if a grant that would guard a write is known to have been taken away. */
    void check(Engine engine) {
        enclosing(engine, false);
    }

    private List<Scope.Entry> enclosing(Engine engine, boolean acquires) {
        if (grant != null && !grant.held()) {
            throw Scope.refusal(engine, grant);
        }
        List<Scope.Entry> entries = Scope.active(engine); // before the check, which a concurrent loss then fails
        if (grant == null && !isUnguarded) {
            Scope.check(engine, acquires);
        }
        return entries;
    }

    /** Encodes a write. If it may wait, it also names the grants that stay held meanwhile. */
    Request write(Engine engine, Map<String, Object> options, boolean mayWait, boolean takesGuards,
            Function<Map<String, Object>, Request> encode) {
        if (isUnguarded || options.containsKey(OPT_OUT)) {
            var others = new LinkedHashMap<>(options);
            others.remove(OPT_OUT);
            return encode.apply(others);
        }
        List<Scope.Entry> entries = enclosing(engine, false);
        Map<String, Object> sent = mayWait ? withHolding(engine, options, entries) : options;
        List<Hold> others = List.of();
        if (takesGuards && (grant != null || !entries.isEmpty())) {
            var guards = new LinkedHashSet<>(Prefix.listOf(options.get("guard")));
            if (grant == null) {
                others = Scope.addGuards(engine, entries, guards);
            } else {
                guards.addAll(grant.guards());
            }
            sent = Values.with(sent, "guard", guards.isEmpty() ? null : List.copyOf(guards));
        }
        Request request = encode.apply(sent);
        request.isBare = !sent.containsKey("guard");
        request.reliesOn = grant == null && takesGuards ? others : null;
        return request;
    }

    /** Returns the options of an acquisition, which may be waiting for the end of an enclosing grant. */
    Map<String, Object> acquisition(Engine engine, Map<String, Object> options) {
        Map<String, Object> sent = isUnguarded ? options : withHolding(engine, options, enclosing(engine, true));
        return grant == null ? sent : Values.with(sent, "guard", grant.guards());
    }

    private Map<String, Object> withHolding(Engine engine, Map<String, Object> options, List<Scope.Entry> entries) {
        if (entries.isEmpty() && grant == null && engine.fence.outerLocks.isEmpty()) {
            return options;
        }
        var holding = new LinkedHashSet<>(engine.fence.outerLocks);
        entries.forEach(entry -> holding.addAll(entry.grant.hold.entriesFor(engine)));
        holding.addAll(grant == null ? List.of() : grant.hold.entriesFor(engine));
        return Values.with(options, "holding", new ArrayList<>(holding));
    }
}
