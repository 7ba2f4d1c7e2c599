package tidelock;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;

/** One session: its identity, its local deadline, and the sequence numbers of its writes. */
final class Session {
    // Limits for the results that no write has acknowledged. The overhead also limits their number.
    private static final int ACK_SOON_BYTES = 8 << 10;
    private static final int ACK_NOW_BYTES = 1 << 20;
    private static final int RESULT_OVERHEAD_BYTES = 128;
    private static final int ACK_EXCEPT_MAX = 8192;
    private static final long ACK_DELAY_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    final Engine engine;
    final long id;
    final Object secret;
    final long timeoutNanos;
    /** When the last successful renewal was sent. The session is valid for one timeout from then. */
    volatile long renewedAt;
    long newestAnswered;

    private final TreeSet<Long> unanswered = new TreeSet<>();
    private long lastSeq;
    private long unacknowledgedBytes;
    private boolean ackScheduled;

    Session(Engine engine, Map<String, Object> opened, long sentAt) {
        this.engine = engine;
        id = Values.number(opened, "id");
        secret = opened.get("secret");
        timeoutNanos = TimeUnit.MILLISECONDS.toNanos(Values.number(opened, "timeout_ms"));
        renewedAt = sentAt;
    }

    long nanosLeft() {
        return renewedAt + timeoutNanos - System.nanoTime();
    }

    long nextSeq() {
        unanswered.add(++lastSeq);
        return lastSeq;
    }

    Message.Stamp stamp(Request write) {
        long oldest = unanswered.first();
        if (oldest > newestAnswered) {
            unacknowledgedBytes = 0;
        }
        return new Message.Stamp(id, write.seq, oldest - 1, write.abandonedFor != null, write.remainingWaitMs(),
                write.fence);
    }

    void answered(long seq, int resultBytes) {
        unanswered.remove(seq);
        newestAnswered = Math.max(newestAnswered, seq);
        unacknowledgedBytes += RESULT_OVERHEAD_BYTES + resultBytes;
        if (unacknowledgedBytes >= ACK_NOW_BYTES) {
            acknowledge();
        } else if (unacknowledgedBytes >= ACK_SOON_BYTES && !ackScheduled) {
            ackScheduled = true;
            engine.later(ACK_DELAY_NANOS, () -> { // the next write usually makes a separate request unnecessary
                ackScheduled = false;
                acknowledge();
            });
        }
    }

    /** Lets the servers discard the results that follow a waiting call or the last write. */
    void acknowledge() {
        Connection link = engine.link;
        if (unacknowledgedBytes < ACK_SOON_BYTES || engine.sessions.current != this || link == null) {
            return;
        }
        unacknowledgedBytes = 0;
        List<Long> waiting = new ArrayList<>(unanswered.headSet(newestAnswered));
        long through = waiting.size() > ACK_EXCEPT_MAX ? waiting.get(ACK_EXCEPT_MAX) - 1 : newestAnswered;
        engine.control(link, "session.ack", (result, error) -> { }, id, through,
                waiting.subList(0, Math.min(waiting.size(), ACK_EXCEPT_MAX)));
    }

    /** Repeats an acknowledgement that may have been lost with the previous connection. */
    void reattached() {
        if (!unanswered.isEmpty() && unanswered.first() < newestAnswered) {
            unacknowledgedBytes = Math.max(unacknowledgedBytes, ACK_SOON_BYTES);
        }
        acknowledge();
    }
}
