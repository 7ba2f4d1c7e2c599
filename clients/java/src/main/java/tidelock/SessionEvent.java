package tidelock;

/**
 * A change of a client's connection or session.
 *
 * @see Tidelock#onSessionEvent
 */
public enum SessionEvent {
    /** The connection was lost. Grants stay valid until the session's deadline, and requests wait. */
    DISCONNECTED,
    /** The client is connected again. If no {@link #EXPIRED} came in between, it has kept its session. */
    RECONNECTED,
    /** The session has ended. Its grants and ephemeral nodes are lost. Reads, watches and followers continue. */
    EXPIRED,
    /** A new session has replaced an expired one. Create ephemeral nodes again. */
    OPENED
}
