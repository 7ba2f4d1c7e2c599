package tidelock;

import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * A write without a guard may rely on any grant that the application has not released. It lists them all in the option
 * fence, so the leader rejects it after a loss that the client has yet to notice.
 */
final class Fence {
    private static final Pattern OUTER_LOCK = Pattern.compile("([0-9a-f]{1,16}) ([0-9]{1,18}) (/.*)", Pattern.DOTALL);

    /** The grants of the commands, such as {@code tidelock lock}, under which the process runs. */
    final List<List<?>> outerLocks = new ArrayList<>();
    private final Engine engine;

    Fence(Engine engine, String variable) {
        this.engine = engine;
        for (String line : variable == null || variable.isEmpty() ? new String[0] : variable.split("\n")) {
            var fields = OUTER_LOCK.matcher(line);
            if (!fields.matches()) {
                throw TidelockException.of("config", "TIDELOCK_GUARDS is damaged: pass it on unchanged, or unset it");
            }
            outerLocks.add(List.of(fields.group(3), Long.valueOf(fields.group(2)), fields.group(1)));
        }
    }

    /**
     * Completes a write's option, or fails the write if it may rely on something that is lost. This runs in the
     * critical section that queues the write, so a later release is also applied later.
     */
    void apply(Request write) {
        List<Hold> unreleased = write.isBare ? engine.holds.unreleased() : List.of();
        for (Hold hold : unreleased) {
            if (!hold.isManaged && !engine.holds.isHeld(hold)) {
                throw refusal(hold);
            }
        }
        if (write.isBare) {
            engine.ephemerals.check(write);
        }
        if (write.reliesOn != null && write.reliesOn.size() + unreleased.size() + outerLocks.size() > 0) {
            Set<Hold> all = new LinkedHashSet<>(write.reliesOn);
            all.addAll(unreleased);
            write.reliesOn = List.copyOf(all);
            encode(write);
        }
    }

    /** Omits the grants that the application has given up, or is converting. It is repeated if a write is overtaken. */
    void encode(Request write) {
        var entries = new ArrayList<>(outerLocks);
        for (Hold hold : write.reliesOn) {
            if (!hold.isManaged && hold.conversions == 0 && !hold.wasGivenUp()) {
                entries.addAll(hold.entriesFor(engine));
            }
        }
        write.fence = entries.isEmpty() ? null : write.message.encodeOption(entries);
    }

    private TidelockException refusal(Hold hold) {
        TidelockException cause = hold.ended.join();
        boolean hasExpired = cause instanceof TidelockException.SessionExpired
                && hold.entries.stream().noneMatch(entry -> entry.isBlock);
        return engine.stopping ? Engine.closed() : TidelockException.of(hasExpired ? "session_expired" : "guard_failed",
                "the grant " + engine.settings.prefix().strip(hold.path) + " was lost (" + cause.getMessage()
                + "), and this write may rely on it: release that grant first, write through the guarded() view of "
                + "another grant, or pass WriteOptions.unguarded()");
    }
}
