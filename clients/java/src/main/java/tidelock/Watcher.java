package tidelock;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * One watch and its unread events. Its own monitor guards the events, and the engine's lock guards the registration.
 * A signalling watcher stores no events; it only reports that something may have changed.
 */
final class Watcher implements Tidelock.Watch {
    /** Above this, the watch is removed from the server and later resumed where it stopped. */
    private static final long UNREAD_BYTES_MAX = 64 << 20;
    private static final int EVENT_OVERHEAD_BYTES = 128;

    final String path;
    final boolean recursive;
    final boolean storesEvents;
    /** The watch's number on the current connection, or 0. */
    long number;
    /** Whether the server has confirmed the registration. */
    boolean armed;
    /** The zxid up to which all events have arrived, or 0 before the end of the snapshot. */
    long since;
    /** Whether the application has received anything that a new snapshot would invalidate. */
    boolean hasDelivered;
    volatile boolean suspended;

    private final Engine engine;
    private final Runnable signal;
    private final ArrayDeque<Tidelock.Event> events = new ArrayDeque<>();
    private long unreadBytes;
    private volatile TidelockException end;

    private Watcher(Engine engine, String path, boolean recursive, boolean storesEvents, Runnable signal) {
        if (path == null) {
            throw Values.rejected("the path must not be null");
        }
        Message.read("watch", List.of(path, new byte[256])); // the request must fit with its options
        this.engine = engine;
        this.path = path;
        this.recursive = recursive;
        this.storesEvents = storesEvents;
        this.signal = signal;
    }

    /** The signal runs under the engine's lock after each event and at the end. */
    static Watcher storing(Engine engine, String path, boolean recursive, Runnable signal) {
        return new Watcher(engine, path, recursive, true, signal);
    }

    /** The signal runs under the engine's lock after each registration, after each event and at the end. */
    static Watcher signalling(Engine engine, String path, boolean recursive, Runnable signal) {
        return new Watcher(engine, path, recursive, false, signal);
    }

    void deliver(String kind, String eventPath, byte[] data, long zxid) {
        if (storesEvents) {
            hasDelivered = true;
            var event = new Tidelock.Event(kind, engine.settings.prefix().strip(eventPath), data, zxid);
            synchronized (this) {
                events.add(event);
                unreadBytes += sizeOf(event);
                notifyAll();
            }
        }
        signal.run();
    }

    private static long sizeOf(Tidelock.Event event) {
        return EVENT_OVERHEAD_BYTES + event.path().length() + (event.data() == null ? 0 : event.data().length);
    }

    /** Marks the watch as suspended if too many events are unread. */
    synchronized boolean overflows() {
        suspended |= unreadBytes > UNREAD_BYTES_MAX;
        return suspended;
    }

    void end(TidelockException cause) {
        synchronized (this) {
            end = cause;
            notifyAll();
        }
        signal.run();
    }

    /** Returns the error that has ended the watch, or null. */
    TidelockException failure() {
        return end;
    }

    @Override
    public Tidelock.Event next(Duration wait) throws InterruptedException {
        long deadline = System.nanoTime() + Calls.nanos(wait);
        synchronized (this) {
            while (events.isEmpty() && end == null && deadline - System.nanoTime() > 0) {
                TimeUnit.NANOSECONDS.timedWait(this, deadline - System.nanoTime());
            }
        }
        return poll();
    }

    /** Returns the next event or null. After the last event, throws the error that has ended the watch. */
    Tidelock.Event poll() {
        Tidelock.Event event;
        boolean resume;
        synchronized (this) {
            event = events.poll();
            if (event == null && end != null) {
                throw end.copy();
            }
            unreadBytes -= event == null ? 0 : sizeOf(event);
            resume = suspended && unreadBytes < UNREAD_BYTES_MAX / 2;
        }
        if (resume) {
            engine.watches.resume(this);
        }
        return event;
    }

    @Override
    public void close() {
        engine.watches.remove(this, TidelockException.of("closed", "the watch was closed"));
    }
}
