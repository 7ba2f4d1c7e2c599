package tidelock.shedlock;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.Map;
import java.util.OptionalLong;
import java.util.UUID;
import net.javacrumbs.shedlock.core.ClockProvider;
import net.javacrumbs.shedlock.support.Utils;
import tidelock.Tidelock;
import tidelock.TidelockException;
import tidelock.Transaction;
import tidelock.WriteOptions;

/**
 * The nodes of one attempt to hold a lock.
 *
 * <ol>
 * <li>The lock is a container, whose creation gives the token. Its only child has the time to live, and the time of
 *     the lock's end as its data.
 * <li>The child's name is unique, so a change affects no other holder, and can be repeated if its outcome is unknown.
 * <li>A time to live does not count an outage, so a contender deletes an overdue child. Its own clock and the
 *     servers' clock must agree on that, so that one wrong clock does not end a lock early.
 * </ol>
 */
final class LockNode {
    /** A slower write may have been held up by an outage, which would postpone the end of its time to live. */
    private static final long PROMPT_NANOS = Duration.ofSeconds(1).toNanos();

    private final Tidelock client;
    private final String path;
    private final String child;

    LockNode(Tidelock client, String path) {
        this.client = client;
        this.path = path;
        child = path + "/" + UUID.randomUUID();
    }

    /** Returns the token, or nothing if the lock has another holder. */
    OptionalLong acquire(Instant until) {
        OptionalLong token = create(until);
        return token.isEmpty() && deleteIfOverdue() ? create(until) : token;
    }

    /** A prompt acquisition succeeds even if the lock is shorter than the round trip, as ShedLock expects. */
    private OptionalLong create(Instant until) {
        long sent = System.nanoTime();
        try {
            var create = client.transaction().create(path, Utils.getHostname(), WriteOptions.container(),
                    WriteOptions.parents());
            long token = number(withChild(create, until).commit().get(0).get("stat"), "czxid");
            return isPrompt(sent) || replaceChild(until) ? OptionalLong.of(token) : OptionalLong.empty();
        } catch (TidelockException.NodeExists | TidelockException.NoNode e) {
            return OptionalLong.empty();
        }
    }

    /** Returns whether the lock may now be free. */
    private boolean deleteIfOverdue() {
        try {
            for (String name : client.children(path)) {
                Tidelock.Node holder = client.get(path + "/" + name);
                if (!isOverdue(holder)) {
                    return false;
                }
                client.transaction().guard(path + "/" + name, holder.token()).delete(path + "/" + name).commit();
            }
            return true;
        } catch (TidelockException.NoNode | TidelockException.GuardFailed e) {
            return true;
        }
    }

    private boolean isOverdue(Tidelock.Node holder) {
        try {
            return holder.data() != null
                    && !Instant.parse(new String(holder.data(), StandardCharsets.UTF_8)).isAfter(ClockProvider.now())
                    && serverTimeMs() >= number(holder.stat(), "ctime") + number(holder.stat(), "ttl");
        } catch (DateTimeParseException e) {
            return false; // no provider has created this node
        }
    }

    private long serverTimeMs() {
        return number(client.transaction().create(child, "").delete(child).commit().get(0).get("stat"), "ctime");
    }

    /**
     * Moves the lock's end, and returns whether the lock is still held.
     *
     * @throws TidelockException.NoNode if the lock had already ended
     */
    boolean endAt(Instant until) {
        long sent = System.nanoTime();
        return replaceChild(until) && (isPrompt(sent) || replaceChild(until));
    }

    private boolean replaceChild(Instant until) {
        var change = client.transaction().delete(child);
        boolean remains = until.isAfter(ClockProvider.now());
        (remains ? withChild(change, until) : change).commit();
        return remains;
    }

    /** The servers count from a later moment than this machine, so the node never expires early. */
    private Transaction withChild(Transaction transaction, Instant until) {
        return transaction.create(child, until.toString(),
                WriteOptions.ttl(Duration.between(ClockProvider.now(), until)));
    }

    private static boolean isPrompt(long sent) {
        return System.nanoTime() - sent < PROMPT_NANOS;
    }

    private static long number(Object stat, String field) {
        return (Long) ((Map<?, ?>) stat).get(field);
    }
}
