package tidelock;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Stores a directory of recipes, by the algorithm in clients/WRITING.md. */
final class Deployment {
    private static final String RECIPES = "/tidelock/recipes/";
    private static final String MIGRATIONS = "/tidelock/migrations/";
    private static final int ATTEMPTS = 3;
    private static final long POLL_MS = 50;
    private static final Pattern LUA_TOKEN = Pattern.compile(String.join("|",
            "(?<ignored>--\\[(?<a>=*)\\[.*?(?:]\\k<a>]|\\z)|--[^\\n]*|[\\s(]+)",
            "\\[(?<b>=*)\\[(?<long>.*?)(?:]\\k<b>]|\\z)",
            "\"(?<double>(?:\\\\z\\s*|\\\\\\r\\n|\\\\.|[^\"\\\\\\n])*+)\"?",
            "'(?<single>(?:\\\\z\\s*|\\\\\\r\\n|\\\\.|[^'\\\\\\n])*+)'?",
            "\\w+|."), Pattern.DOTALL);
    // Another instance of the program may be storing the same files.
    private static final Set<String> RACES = Set.of("bad_version", "node_exists", "no_node", "refused");

    private final Tidelock client;
    private final long limitNanos;
    private final long start = System.nanoTime();
    private final Map<String, byte[]> sources = new LinkedHashMap<>(); // libraries first

    Deployment(Tidelock client, Path directory, long limitNanos) {
        this.client = client;
        this.limitNanos = limitNanos;
        var files = read(directory);
        var visited = new HashSet<String>();
        files.keySet().forEach(name -> order(name, files, visited));
        if (sources.isEmpty()) {
            throw Values.rejected("there is no recipe file (NAME.lua) in " + directory);
        }
    }

    /** Returns the names that follow the word require, except in comments and strings. */
    private static List<String> required(byte[] source) {
        var names = new ArrayList<String>();
        var token = LUA_TOKEN.matcher(new String(source, StandardCharsets.ISO_8859_1));
        boolean followsRequire = false;
        while (token.find()) {
            if (token.group("ignored") != null) {
                continue;
            }
            if (followsRequire) {
                Stream.of("long", "double", "single").map(token::group).filter(Objects::nonNull).forEach(names::add);
            }
            followsRequire = token.group().equals("require");
        }
        return names;
    }

    private static Map<String, byte[]> read(Path directory) {
        var files = new TreeMap<String, byte[]>();
        try (DirectoryStream<Path> entries = Files.newDirectoryStream(directory, "[!.]*.[lL][uU][aA]")) {
            for (Path entry : entries) {
                String file = entry.getFileName().toString();
                String name = file.substring(0, file.length() - ".lua".length());
                boolean isTest = name.toLowerCase(Locale.ROOT).endsWith("_test");
                if (!isTest && files.put(name, Files.readAllBytes(entry)) != null) {
                    throw Values.rejected("two files have the recipe name " + name + ": rename or remove one");
                }
            }
        } catch (IOException e) {
            throw Values.rejected("the recipes cannot be read: " + e);
        }
        files.values().removeIf(source -> required(source).contains("tidelock"));
        return files;
    }

    private void order(String name, Map<String, byte[]> files, Set<String> visited) {
        if (files.containsKey(name) && visited.add(name)) {
            required(files.get(name)).forEach(library -> order(library, files, visited));
            sources.put(name, files.get(name));
        }
    }

    List<String> run(Log log) {
        try {
            return storeAndMigrate();
        } catch (TidelockException.Refused e) {
            if (!isReplaced(e)) {
                throw e;
            }
            log.event(System.Logger.Level.WARNING, "recipes_kept", "cause", e.getMessage());
            return List.of();
        }
    }

    /** Whether the files are those of an older release. */
    private static boolean isReplaced(TidelockException error) {
        return error instanceof TidelockException.Refused refused && "replaced".equals(refused.code());
    }

    private List<String> storeAndMigrate() {
        List<String> stored = storeWithRetries();
        for (String name : changed().keySet()) {
            client.find(MIGRATIONS + name + ".failed").ifPresent(failure -> {
                throw TidelockException.of("refused", String.format(
                        "the data migration of recipe %s failed and was undone: %s",
                        name, new String(failure.data(), StandardCharsets.UTF_8)));
            });
        }
        return stored;
    }

    private List<String> storeWithRetries() {
        for (int attempt = 1;; attempt++) {
            try {
                return store();
            } catch (TidelockException e) {
                if (!RACES.contains(e.name) || isReplaced(e) || attempt == ATTEMPTS) {
                    throw e;
                }
            }
        }
    }

    private List<String> store() {
        var changed = changed();
        if (changed.isEmpty()) {
            return List.of();
        }
        List<?> builtIn = Values.list(client.read("status").get("shipped"));
        var writes = new ArrayList<List<?>>();
        changed.forEach((name, node) -> {
            if (node.isEmpty() && builtIn.contains(name)) {
                throw TidelockException.of("refused", String.format("%s is a built-in recipe: rename your file. To "
                        + "override the built-in recipe instead, deploy your file once with `tidelock recipe put "
                        + "--shipped` (shipped means built-in)", name));
            }
            writes.add(node.isPresent() ? List.of("set", RECIPES + name, sources.get(name), node.get().version())
                    : List.of("create", RECIPES + name, sources.get(name), WriteOptions.parents()));
        });
        client.write("multi", List.of(writes));
        return List.copyOf(changed.keySet());
    }

    /** Waits for migrations, and then returns the node of each recipe whose stored source differs. */
    private Map<String, Optional<Tidelock.Node>> changed() {
        sources.keySet().forEach(this::awaitMigration);
        var changed = new LinkedHashMap<String, Optional<Tidelock.Node>>();
        sources.forEach((name, source) -> {
            var node = client.find(RECIPES + name);
            if (node.isEmpty() || !Arrays.equals(node.get().data(), source)) {
                changed.put(name, node);
            }
        });
        return changed;
    }

    private void awaitMigration(String name) {
        while (client.find(MIGRATIONS + name).isPresent()) {
            if (System.nanoTime() - start > limitNanos) {
                throw TidelockException.of("timeout",
                        String.format("the data migration of recipe %s is still running", name));
            }
            try {
                Thread.sleep(POLL_MS);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw Calls.interrupted();
            }
        }
    }
}
