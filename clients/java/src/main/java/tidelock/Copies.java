package tidelock;

/**
 * Detects a statement such as {@code mutex.maxHold(limit);}, whose result is dropped. The object to which it was
 * applied is then used, although its latest copy never was. Each such object has one instance of this class.
 */
final class Copies {
    private volatile Unused latest;
    private volatile Copies original;

    private record Unused(Copies copy, String option, Thread thread) { }

    /** Records that an option has made a copy of this object. */
    void add(Copies copy, String option) {
        markUsed();
        copy.original = this;
        latest = new Unused(copy, option, Thread.currentThread());
    }

    /** Precedes each use that an option would affect. Another thread may be just about to use its own copy. */
    void use() {
        markUsed();
        Unused unused = latest;
        if (unused == null) {
            return;
        }
        var error = TidelockException.of("bad_option", unused.option + "() returns a copy, which has never been "
                + "used, and leaves this object unchanged: use its result, or create each variant from the client");
        if (unused.thread == Thread.currentThread()) {
            throw error;
        }
        latest = null;
        Threads.logUnhandled("an option", error);
    }

    private void markUsed() {
        Copies from = original;
        if (from != null) {
            original = null;
            Unused unused = from.latest;
            if (unused != null && unused.copy == this) {
                from.latest = null;
            }
        }
    }
}
