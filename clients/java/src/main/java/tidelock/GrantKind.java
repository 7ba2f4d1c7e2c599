package tidelock;

import java.util.Map;
import java.util.Set;

/**
 * What is particular to the grants of one function.
 *
 * @param release null if the result names it
 * @param remaining the function that reads the remaining time, or null for FUNCTION._remaining
 */
record GrantKind(Ending release, String remaining, Set<Trait> traits) {
    static final GrantKind DECLARED = of(null);

    enum Trait {
        /** The acquisition never waits for other clients. */
        IMMEDIATE,
        /** The acquisition retries temporary rejections without a time limit. */
        PATIENT,
        /** A repeated acquisition returns the same grant, which one release ends. It protects no work. */
        SHARED,
        /** The release takes the result's item, and unused if the application never saw that item. */
        HAS_ITEM
    }

    static GrantKind of(Ending release, Trait... traits) {
        return new GrantKind(release, null, Set.of(traits));
    }

    boolean is(Trait trait) {
        return traits.contains(trait);
    }

    /** Returns the release of the grant in a function's result, or null if that result is no grant. */
    Ending releaseOf(Object result) {
        if (!(result instanceof Map<?, ?> fields && fields.get("path") instanceof String
                && fields.get("token") instanceof Long)) {
            return null;
        }
        return release == null && fields.get("release_with") instanceof String named ? Ending.declared(named) : release;
    }

    Map<String, Object> releaseArgs(Map<String, Object> grant) {
        var args = Values.with(Map.of("path", grant.get("path"), "token", grant.get("token")), "paths",
                grant.get("paths"));
        // With the item's name, a queue does not have to search its claims.
        return is(Trait.HAS_ITEM) ? Values.with(args, "item", grant.get("item")) : args;
    }
}
