package tidelock;

import java.time.Duration;
import java.util.List;

/**
 * A client's state, for health checks.
 *
 * @param state the state of the connection and the session
 * @param server the server's address, or the empty string while the client is not connected
 * @param session the ID of the live session, or 0
 * @param sessionRemaining the time until the session expires unless it is renewed
 * @param grants the number of grants that are held
 * @param lastError why the last connection failed, or the empty string while the client is connected
 * @param loops the background tasks that have not ended
 * @see Tidelock#status
 */
public record Status(State state, String server, long session, Duration sessionRemaining, int grants,
        String lastError, List<Loop> loops) {
    /** The state of a client. */
    public enum State {
        /** The client is looking for a server. */
        CONNECTING,
        /** The client has a connection. */
        CONNECTED,
        /** The session has expired, and the client opens no new session. */
        EXPIRED,
        /** The client was closed. */
        CLOSED
    }

    /** The state of a background task. */
    public enum LoopState {
        /** It is starting, or waits to be elected. */
        WAITING,
        /** It leads, is registered or is up to date. */
        ACTIVE,
        /** Its last attempt has failed. */
        RETRYING
    }

    /**
     * A background task.
     *
     * @param kind {@code leader}, {@code worker}, {@code partitions}, {@code registration}, {@code follower} or
     *     {@code mirror}
     * @param path its path
     * @param state its state
     * @param error its last failure, or the empty string once it is active again
     */
    public record Loop(String kind, String path, LoopState state, String error) { }
}
