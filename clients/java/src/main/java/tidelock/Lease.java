package tidelock;

import java.util.List;
import java.util.Map;

/** A lease that {@link Tidelock#renewLease} has renewed. */
public final class Lease {
    /** The highest fencing token of the lease's grants. */
    public final long token;

    private final List<?> guards;

    Lease(Object description) {
        token = Values.number(description, "token");
        guards = Values.list(Values.map(description).get("guards"));
    }

    /** {@return the option that makes a write fail once the lease has ended or has lost a grant} */
    public Map<String, Object> guard() {
        return Map.of("guard", guards);
    }
}
