package tidelock;

import java.io.Serializable;
import java.util.AbstractMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * A node's metadata. Building a HashMap would cost as much as the rest of a get, and most callers look up a few
 * members at most. This map therefore becomes a HashMap only when it is iterated, changed or serialized.
 */
final class Stat extends AbstractMap<String, Object> implements Serializable {
    /** The members, in the order of a packed stat. */
    static final List<String> NAMES = List.of("czxid", "mzxid", "pzxid", "ctime", "mtime", "version", "cversion",
            "aversion", "ephemeralOwner", "dataLength", "numChildren", "ttl", "container");
    private static final Map<String, Integer> INDEXES = new HashMap<>();
    private static final long serialVersionUID = 1;

    static {
        NAMES.forEach(name -> INDEXES.put(name, INDEXES.size()));
    }

    private final long[] numbers;
    private transient volatile Map<String, Object> expanded;

    Stat(long[] numbers) {
        this.numbers = numbers;
    }

    @Override
    public Object get(Object name) {
        if (expanded != null) {
            return expanded.get(name);
        }
        Integer index = INDEXES.get(name);
        return index == null ? null : numbers[index];
    }

    @Override
    public Object put(String name, Object value) {
        return expand().put(name, value);
    }

    @Override
    public Set<Entry<String, Object>> entrySet() {
        return expand().entrySet();
    }

    private Object writeReplace() {
        return expand();
    }

    private synchronized Map<String, Object> expand() {
        if (expanded == null) {
            var members = new HashMap<String, Object>();
            INDEXES.forEach((name, index) -> members.put(name, numbers[index]));
            expanded = members;
        }
        return expanded;
    }
}
