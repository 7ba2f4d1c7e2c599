package tidelock;

/** Something that calls the application until it is closed. */
public interface Subscription extends AutoCloseable {
    /** Ends the subscription. Closing it twice has no effect. */
    @Override
    void close();
}
