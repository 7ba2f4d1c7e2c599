package tidelock;

import java.util.Map;

/** A fair lock with any number of readers or one writer. */
public final class DistributedReadWriteLock {
    static final Ending RELEASE = Ending.deleting("rwlock.release");

    private final Calls calls;
    private final Map<String, Object> args;
    private final Copies copies = new Copies();

    DistributedReadWriteLock(Calls calls, Map<String, Object> args) {
        this.calls = calls;
        this.args = args;
    }

    /** {@return a lock that the holder's session can acquire again} See {@link DistributedLock#reentrant}. */
    @CheckReturnValue
    public DistributedReadWriteLock reentrant() {
        var copy = new DistributedReadWriteLock(calls, Values.with(args, "reentrant", true));
        copies.add(copy.copies, "reentrant");
        return copy;
    }

    /** {@return this lock as a java.util.concurrent.locks.ReadWriteLock, which is re-entrant for each thread} */
    @CheckReturnValue
    public ThreadLock.Pair perThread() {
        copies.use();
        var plain = new DistributedReadWriteLock(calls, Values.with(args, "reentrant", false));
        return new ThreadLock.Pair(new ThreadLock(plain.readLock(), true), new ThreadLock(plain.writeLock(), false));
    }

    /** {@return the shared side of the lock} */
    public Acquirable<Tidelock.Grant> readLock() {
        return side("rwlock.read");
    }

    /** {@return the exclusive side of the lock} */
    public Acquirable<Tidelock.Grant> writeLock() {
        return side("rwlock.write");
    }

    private Acquirable<Tidelock.Grant> side(String function) {
        copies.use();
        return Acquirable.plain(calls, GrantKind.of(RELEASE), function, args);
    }
}
