package tidelock;

import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/** Passes the failures of a background task to the application's handler, and logs them if there is none. */
final class Failures {
    /** The application sets its handler after the task has started, so an early failure waits this long for it. */
    private static final long HANDLER_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    private final long handlerDueAt = System.nanoTime() + HANDLER_NANOS;
    private final String subject;
    private Consumer<Throwable> handler;
    private Throwable unhandled;

    /** The subject names the task in the log. */
    Failures(String subject) {
        this.subject = subject;
    }

    void setHandler(Consumer<Throwable> newHandler) {
        Throwable earlier;
        synchronized (this) {
            handler = newHandler;
            earlier = unhandled;
            unhandled = null;
            notifyAll();
        }
        if (earlier != null) {
            report(earlier);
        }
    }

    void report(Throwable failure) {
        try {
            handlerFor(failure).accept(failure);
        } catch (RuntimeException e) {
            Threads.logUnhandled(subject, e);
        }
    }

    private synchronized Consumer<Throwable> handlerFor(Throwable failure) {
        try {
            while (handler == null && handlerDueAt - System.nanoTime() > 0) {
                TimeUnit.NANOSECONDS.timedWait(this, handlerDueAt - System.nanoTime());
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        if (handler != null) {
            return handler;
        }
        unhandled = failure;
        return cause -> Threads.logUnhandled(subject, cause);
    }
}
