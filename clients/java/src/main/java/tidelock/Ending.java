package tidelock;

import java.util.Map;

/**
 * A recipe function that the client calls until it has taken effect, such as a release.
 *
 * @param outcome the field of its result that is false if the grant was no longer held
 */
record Ending(String function, String outcome, OnFullDisk onFullDisk) {
    enum OnFullDisk {
        /** The function only deletes nodes, so it is never abandoned. */
        SUCCEEDS,
        /** The function may need space. Deleting the grant's nodes needs none, and replaces it. */
        DELETE_NODES,
        /** Nothing can replace the function, so it is repeated. */
        REPEAT
    }

    /** Returns the release of a declared grant, about which the client knows nothing else. */
    static Ending declared(String function) {
        return new Ending(function, "released", OnFullDisk.DELETE_NODES);
    }

    static Ending deleting(String function) {
        return new Ending(function, "released", OnFullDisk.SUCCEEDS);
    }

    static Ending repeated(String function, String outcome) {
        return new Ending(function, outcome, OnFullDisk.REPEAT);
    }

    boolean showsLoss(Object result) {
        return Boolean.FALSE.equals(result instanceof Map<?, ?> fields ? fields.get(outcome) : result);
    }
}
