package tidelock;

import java.util.concurrent.TimeUnit;

/**
 * Decides which thread may read from a connection. A thread that makes one blocking call after another reads its own
 * responses, which saves waking it from the reading thread for each of them.
 *
 * <ol>
 * <li>At most one thread has the turn, and only that thread uses the connection's input.
 * <li>The turn is vacant only while the client expects no message. The connection ensures this.
 * <li>After {@link #GAP_NANOS} of vacancy, the reading thread takes the turn back. This limits the delay of an
 * unexpected message, such as the loss of a grant.
 * </ol>
 */
final class ReadTurn {
    static final long GAP_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    private enum Owner { READER, CALLER, NOBODY }

    private final long gapNanos;
    private Owner owner = Owner.READER;
    private boolean isWanted;
    private long vacatedAt;

    ReadTurn(long gapNanos) {
        this.gapNanos = gapNanos;
    }

    /** Takes a vacant turn for a caller. After a failure, the next {@link #offer} vacates the turn. */
    synchronized boolean borrow() {
        isWanted = owner != Owner.NOBODY;
        if (!isWanted) {
            owner = Owner.CALLER;
        }
        return !isWanted;
    }

    /** Ends a caller's turn. Unless the connection is idle, the reading thread continues immediately. */
    synchronized void giveBack(boolean isIdle) {
        vacate();
        if (!isIdle) {
            recall();
        }
    }

    /** Vacates the reading thread's turn if a caller has tried to borrow it. That thread must then call await. */
    synchronized void offer() {
        if (owner == Owner.READER && isWanted) {
            vacate();
        }
    }

    /** Returns a vacant turn to the reading thread. */
    synchronized void recall() {
        if (owner == Owner.NOBODY) {
            owner = Owner.READER;
            notifyAll();
        }
    }

    /** Blocks the reading thread until it has the turn. An interrupt cannot shorten a caller's turn. */
    synchronized void await() {
        while (owner != Owner.READER) {
            long left = owner == Owner.CALLER ? gapNanos : vacatedAt + gapNanos - System.nanoTime();
            if (left <= 0) {
                owner = Owner.READER;
            }
            try {
                TimeUnit.NANOSECONDS.timedWait(this, left);
            } catch (InterruptedException e) {
                recall();
            }
        }
    }

    private void vacate() {
        owner = Owner.NOBODY;
        isWanted = false;
        vacatedAt = System.nanoTime();
    }
}
