package tidelock;

/** The grant of one partition, for a task of a {@link PartitionLoop}. */
public final class Partition extends Tidelock.Grant {
    private final int number;

    Partition(Calls calls, Hold hold, int number) {
        super(calls, hold);
        this.number = number;
    }

    /** {@return the partition's number, from 0 to count - 1} */
    public int number() {
        return number;
    }
}
