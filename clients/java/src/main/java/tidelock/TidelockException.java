package tidelock;

import java.util.Map;
import java.util.Set;

/**
 * A failed operation. {@link #name} is the error's name in the protocol. Errors that applications commonly handle
 * have their own subclasses.
 */
@SuppressWarnings("serial")
public class TidelockException extends RuntimeException {
    private static final Set<String> RETRY_HERE = Set.of("busy", "pending");
    private static final Set<String> RETRY_ELSEWHERE =
            Set.of("no_quorum", "stopping", "disk_full", "closed", "not_attached");

    /** The error's name in the protocol, such as {@code no_node}. */
    public final String name;
    /** The error's details, possibly empty. For a recipe's error, {@code value} has the recipe's own details. */
    public final Map<String, Object> details;

    TidelockException(String name, String message, Object details) {
        super(message.startsWith(name) ? message : name + ": " + message);
        this.name = name;
        this.details = details instanceof Map ? Values.map(details) : Map.of();
    }

    static TidelockException of(String name, String message) {
        return of(name, message, null);
    }

    static TidelockException of(String name, String message, Object details) {
        return switch (name) {
            case "no_node" -> new NoNode(name, message, details);
            case "node_exists" -> new NodeExists(name, message, details);
            case "bad_version" -> new BadVersion(name, message, details);
            case "not_empty" -> new NotEmpty(name, message, details);
            case "guard_failed" -> new GuardFailed(name, message, details);
            case "deadlock" -> new Deadlock(name, message, details);
            case "lock_lost" -> new LockLost(name, message, details);
            case "session_expired", "bad_secret" -> new SessionExpired(name, message, details);
            case "timeout" -> new Timeout(name, message, details);
            case "interrupted", "cancelled" -> new Cancelled(name, message, details);
            case "refused" -> new Refused(name, message, details);
            case "not_permitted", "bad_key" -> new NotPermitted(name, message, details);
            case "bad_params", "bad_option", "bad_path", "too_large" -> new InvalidRequest(name, message, details);
            case "unreachable", "no_quorum", "busy", "disk_full" -> new Unavailable(name, message, details);
            case "config", "wrong_cluster", "tls_required" -> new Misconfigured(name, message, details);
            case "closed" -> new Closed(name, message, details);
            default -> new TidelockException(name, message, details);
        };
    }

    /** Returns an equal exception with the current thread's stack trace. */
    final TidelockException copy() {
        return of(name, getMessage(), details);
    }

    /** Adds the permission that an action needs to a not_permitted error. Returns any other error unchanged. */
    final TidelockException explainDenial(String action, String permission, Object path) {
        return !name.equals("not_permitted") ? this : of(name,
                getMessage() + ": " + action + " needs the \"" + permission + "\" permission on " + path, details);
    }

    final boolean isRetryable() {
        return RETRY_HERE.contains(name) || RETRY_ELSEWHERE.contains(name);
    }

    /** Whether a retry can succeed before an operator frees something. */
    final boolean isTemporary() {
        return isRetryable() && !Values.flag(details, "persistent");
    }

    final boolean needsAnotherServer() {
        return isTemporary() && RETRY_ELSEWHERE.contains(name);
    }

    /** The node does not exist: {@code no_node}. */
    public static final class NoNode extends TidelockException {
        private NoNode(String name, String message, Object details) {
            super(name, message, details);
        }
    }

    /** The node already exists: {@code node_exists}. */
    public static final class NodeExists extends TidelockException {
        private NodeExists(String name, String message, Object details) {
            super(name, message, details);
        }
    }

    /** The node has a different version than the write expected: {@code bad_version}. */
    public static final class BadVersion extends TidelockException {
        private BadVersion(String name, String message, Object details) {
            super(name, message, details);
        }
    }

    /** The node has children: {@code not_empty}. */
    public static final class NotEmpty extends TidelockException {
        private NotEmpty(String name, String message, Object details) {
            super(name, message, details);
        }
    }

    /** The grant that guards the write is lost, and nothing was written: {@code guard_failed}. */
    public static final class GuardFailed extends TidelockException {
        private GuardFailed(String name, String message, Object details) {
            super(name, message, details);
        }
    }

    /** The call waited in a cycle of locks, which the message names: {@code deadlock}. */
    public static final class Deadlock extends TidelockException {
        private Deadlock(String name, String message, Object details) {
            super(name, message, details);
        }
    }

    /** A grant was lost before it was closed: {@code lock_lost}. The cause gives the reason. */
    public static final class LockLost extends TidelockException {
        private LockLost(String name, String message, Object details) {
            super(name, message, details);
        }
    }

    /** The session has ended, and a pending write may have been applied: {@code session_expired}. */
    public static final class SessionExpired extends TidelockException {
        private SessionExpired(String name, String message, Object details) {
            super(name, message, details);
        }
    }

    /** The time limit has passed, and a write that was sent may still be applied: {@code timeout}. */
    public static final class Timeout extends TidelockException {
        private Timeout(String name, String message, Object details) {
            super(name, message, details);
        }
    }

    /** The thread was interrupted ({@code interrupted}) or the call was withdrawn ({@code cancelled}). */
    public static final class Cancelled extends TidelockException {
        private Cancelled(String name, String message, Object details) {
            super(name, message, details);
        }
    }

    /** A recipe rejected the call, and nothing was written: {@code refused}. */
    public static final class Refused extends TidelockException {
        private Refused(String name, String message, Object details) {
            super(name, message, details);
        }

        /** {@return the recipe's error code, such as {@code conflict}, {@code full} or {@code taken}, or null} */
        public String code() {
            return details.get("value") instanceof Map<?, ?> value && value.get("code") instanceof String code
                    ? code : null;
        }
    }

    /** The user lacks a permission ({@code not_permitted}) or its key is invalid ({@code bad_key}). */
    public static final class NotPermitted extends TidelockException {
        private NotPermitted(String name, String message, Object details) {
            super(name, message, details);
        }
    }

    /** The request is invalid: {@code bad_params}, {@code bad_option}, {@code bad_path}, {@code too_large}. */
    public static final class InvalidRequest extends TidelockException {
        private InvalidRequest(String name, String message, Object details) {
            super(name, message, details);
        }
    }

    /** A later attempt may succeed: {@code unreachable}, {@code no_quorum}, {@code busy}, {@code disk_full}. */
    public static final class Unavailable extends TidelockException {
        private Unavailable(String name, String message, Object details) {
            super(name, message, details);
        }
    }

    /** The client's settings are wrong: {@code config}, {@code wrong_cluster}, {@code tls_required}. */
    public static final class Misconfigured extends TidelockException {
        private Misconfigured(String name, String message, Object details) {
            super(name, message, details);
        }
    }

    /** The client or the watch was closed: {@code closed}. */
    public static final class Closed extends TidelockException {
        private Closed(String name, String message, Object details) {
            super(name, message, details);
        }
    }
}
