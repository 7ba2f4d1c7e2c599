package tidelock;

import java.util.function.BooleanSupplier;

/** The grant of one partition, for a task of a {@link PartitionLoop}. */
public final class Partition extends Tidelock.Grant {
    private final int number;
    private final BooleanSupplier stopping;

    Partition(Calls calls, Hold hold, int number, BooleanSupplier stopping) {
        super(calls, hold);
        this.number = number;
        this.stopping = stopping;
    }

    /** {@return the partition's number, from 0 to count - 1} */
    public int number() {
        return number;
    }

    /** {@return whether the task must return, because the partition moves or is lost, or the loop stops} */
    public boolean isStopping() {
        return stopping.getAsBoolean() || !held();
    }
}
