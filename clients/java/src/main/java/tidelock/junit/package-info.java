/** Runs a Tidelock server in tests. Only {@link tidelock.junit.TidelockExtension} needs JUnit. */
package tidelock.junit;
