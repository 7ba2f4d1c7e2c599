/**
 * Locks, elections, configuration, queues and service discovery on a Tidelock cluster.
 *
 * <p>{@link tidelock.Tidelock} is the entry point. Every class is safe for concurrent use unless its documentation
 * states otherwise, and every failure is an unchecked {@link tidelock.TidelockException}.
 */
package tidelock;
