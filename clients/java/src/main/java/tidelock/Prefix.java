package tidelock;

import java.lang.reflect.Array;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;

/**
 * The path prefix. Inside the client every path is complete, and the public methods convert their paths.
 *
 * @param root the prefix, or the empty string
 */
record Prefix(String root) {
    static final Prefix NONE = new Prefix("");
    /** The protocol methods, and the operations of multi, whose first argument is a path. */
    private static final Set<String> WITH_PATH = Set.of("create", "set", "delete", "touch", "delete_tree", "copy",
            "get", "stat", "children", "tree", "check", "absent", "sequence", "acl", "restore", "watch",
            "put", "mirror.enable", "mirror.disable", "quota.set", "history", "history.get", "history.erase");

    static Prefix of(String root) {
        if (root == null || root.isEmpty()) {
            return NONE;
        }
        try {
            NodePaths.check(root + "/x");
        } catch (TidelockException e) {
            throw TidelockException.of("config", "the prefix must be a path such as \"/a/b\", without \".\" or \"..\" "
                    + "components or a trailing slash");
        }
        return new Prefix(root);
    }

    /** A relative path stays invalid. Appended to the prefix, it would name a sibling. */
    String add(String path) {
        return root.isEmpty() || path == null || !path.startsWith("/") ? path : path.equals("/") ? root : root + path;
    }

    private boolean contains(String path) {
        return (path + "/").startsWith(root + "/");
    }

    String strip(String path) {
        if (root.isEmpty() || path == null || !contains(path)) {
            return path;
        }
        return path.equals(root) ? "/" : path.substring(root.length());
    }

    Request read(String method, Object[] params) {
        return Request.read(method, root.isEmpty() ? params : arguments(method, listOf(params), null).toArray());
    }

    Request write(String method, List<?> args, Map<String, Object> options) {
        return Request.write(method, root.isEmpty() ? args : arguments(method, listOf(args), options), guards(options));
    }

    /** Adds the prefix to the guards that the application has built itself. */
    Map<String, Object> guards(Map<String, Object> options) {
        return root.isEmpty() || options.get("guard") == null ? options
                : Values.with(options, "guard", eachList(options.get("guard"), this::addToGuard));
    }

    /** Returns the result of a protocol method, without the prefix in its paths. */
    Map<String, Object> result(String method, Request.Reply reply) {
        var result = reply.result();
        if (root.isEmpty()) {
            return result;
        }
        String field = method.equals("multi") ? "results" : method.equals("tree") ? "nodes"
                : method.equals("history") ? "changes" : null;
        if (field != null) {
            return Values.with(result, field, Values.list(result.get(field)).stream().map(this::stripEntry).toList());
        }
        return method.equals("create") ? stripEntry(result) : result;
    }

    private Map<String, Object> stripEntry(Object entry) {
        var fields = Values.map(entry);
        return fields.get("path") instanceof String path ? Values.with(fields, "path", strip(path)) : fields;
    }

    private List<Object> arguments(String method, List<Object> args, Map<?, ?> given) {
        if (args.isEmpty()) {
            return args;
        }
        Map<?, ?> options = given != null ? given : args.get(args.size() - 1) instanceof Map<?, ?> map ? map : Map.of();
        if (("call".equals(method) || "query".equals(method)) && args.size() > 1) {
            checkRecipePaths(args.get(0), args.get(1));
        } else if ("guard".equals(method)) {
            addToGuard(args);
        } else if ("multi".equals(method)) {
            args.set(0, eachList(args.get(0), one -> arguments(textOf(one.get(0)), one.subList(1, one.size()), null)));
        } else if ("/".equals(textOf(args.get(0))) && Boolean.TRUE.equals(options.get("sequential"))) {
            args.set(0, root + "/"); // the number is the whole name
        } else if (method != null && WITH_PATH.contains(method)) {
            addAt(args, 0);
        }
        if ("copy".equals(method) && args.size() > 1) {
            addAt(args, 1);
        } else if ("tree".equals(method) && given == null && options.get("after") != null) {
            var converted = new LinkedHashMap<Object, Object>(options);
            converted.put("after", add(textOf(options.get("after"))));
            args.set(args.size() - 1, converted);
        }
        return args;
    }

    /** Rejects a call that has forgotten the prefix, and so would use another lock. */
    void checkRecipePaths(Object function, Object args) {
        Map<?, ?> named = args instanceof Map<?, ?> map ? map : Map.of();
        List<Object> paths = listOf(Request.member(named, "paths"));
        paths.add(Request.member(named, "path"));
        for (Object value : paths) {
            String path = textOf(value);
            if (!root.isEmpty() && !path.isEmpty() && !contains(path)) {
                throw TidelockException.of("bad_path", path + " is outside the prefix " + root
                        + ": a recipe takes the full path, which fullPath() returns (" + function + ")");
            }
        }
    }

    /** A guard may also have the full path that a recipe has returned. */
    private void addToGuard(List<Object> guard) {
        if (!contains(textOf(guard.get(0)))) {
            addAt(guard, 0);
        }
    }

    private void addAt(List<Object> values, int index) {
        String path = textOf(values.get(index));
        if (path.startsWith("/")) {
            values.set(index, add(path));
        }
    }

    /** Accepts every type that is sent as a string or as bytes. Returns the empty string for any other value. */
    static String textOf(Object value) {
        ByteBuffer bytes = value instanceof byte[] array ? ByteBuffer.wrap(array)
                : value instanceof ByteBuffer buffer ? buffer.duplicate() : null;
        return bytes != null ? StandardCharsets.UTF_8.decode(bytes).toString()
                : Values.isText(value) ? value.toString() : "";
    }

    /** Converts a copy of each list in a list. A grant's guard is already complete. */
    private static Object eachList(Object value, Consumer<List<Object>> convert) {
        List<Object> lists = listOf(value);
        lists.replaceAll(element -> {
            List<Object> list = element instanceof Guard ? List.of() : listOf(element);
            if (list.isEmpty()) {
                return element;
            }
            convert.accept(list);
            return list;
        });
        return lists.isEmpty() ? value : lists;
    }

    static List<Object> listOf(Object value) {
        var list = new ArrayList<Object>(value instanceof Collection<?> elements ? elements : List.of());
        for (int i = 0; value instanceof Object[] && i < Array.getLength(value); i++) {
            list.add(Array.get(value, i));
        }
        return list;
    }
}
