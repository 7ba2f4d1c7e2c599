package tidelock;

import java.nio.charset.StandardCharsets;
import java.util.regex.Pattern;

/** Checks the path of a background task in the caller's thread, because the server's rejection would come too late. */
final class NodePaths {
    private static final int BYTES_MAX = 1024;
    private static final Pattern BAD_NAME = Pattern.compile("/\\.{0,2}(/|\\z)");

    private NodePaths() { }

    static void check(String path) {
        if (path.getBytes(StandardCharsets.UTF_8).length > BYTES_MAX) {
            throw TidelockException.of("too_large", "the path is longer than " + BYTES_MAX + " bytes");
        }
        if (!path.startsWith("/")) {
            throw invalid(path, "a path must start with a slash");
        }
        if (path.length() > 1 && BAD_NAME.matcher(path).find()) {
            throw invalid(path, "a path must not contain an empty, \".\" or \"..\" component");
        }
        if (path.codePoints().anyMatch(NodePaths::isForbidden)) {
            throw invalid(path, "a path must not contain control characters or reserved Unicode characters");
        }
    }

    private static boolean isForbidden(int c) {
        return Character.isISOControl(c) || c >= 0xd800 && c <= 0xf8ff || c >= 0xfff0 && c <= 0xffff;
    }

    private static TidelockException invalid(String path, String reason) {
        return TidelockException.of("bad_path", String.format("\"%s\" is not a valid path: %s", path, reason));
    }
}
