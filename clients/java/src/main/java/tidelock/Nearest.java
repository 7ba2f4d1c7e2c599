package tidelock;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * Moves the client to a much nearer server. clients/WRITING.md has the rules. The engine's lock guards
 * all state.
 */
final class Nearest {
    /** The shortest of so many round trips counts. */
    private static final int PINGS = 5;
    /** No server is much nearer than one that responds within this time. */
    private static final long GAIN_NANOS = TimeUnit.MILLISECONDS.toNanos(2);
    /** The times between checks, which get a random factor of 1 to 2. */
    private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final long PERIOD_NANOS = TimeUnit.MINUTES.toNanos(2);
    private static final long SURVEY_NANOS = TimeUnit.SECONDS.toNanos(10);
    private static final int OTHERS_MAX = 7;

    private final Engine engine;
    /** The first probe measures the current server. Empty between surveys. */
    private final List<Probe> probes = new ArrayList<>();
    private Endpoints.Target target;
    private Future<?> timer;
    private long waitNanos;
    /** The shortest round trip on the current connection. */
    private long roundTrip;

    Nearest(Engine engine) {
        this.engine = engine;
    }

    void connected(Connection link, Endpoints.Target connectedTarget) {
        target = connectedTarget;
        roundTrip = Long.MAX_VALUE;
        if (!engine.settings.ignoreDistance() && link.mayHaveNearer && target.listed().size() > 1
                && !link.address.isUnix() && !others().isEmpty()) {
            checkLater(link, false);
        }
    }

    void stop() {
        if (timer != null) {
            timer.cancel(false);
        }
        probes.forEach(probe -> probe.connection.close("the latency measurement has ended"));
        probes.clear();
    }

    private List<Address> others() {
        return target.listed().stream().filter(other -> !other.isUnix() && !other.equals(target.address())).toList();
    }

    private void checkLater(Connection link, boolean isSettled) {
        long wait = isSettled ? PERIOD_NANOS : waitNanos;
        waitNanos = isSettled ? RETRY_NANOS : Math.min(Math.max(2 * wait, RETRY_NANOS), PERIOD_NANOS);
        timer = engine.later(wait + ThreadLocalRandom.current().nextLong(wait + 1), () -> ping(link, PINGS));
    }

    private void ping(Connection link, int left) {
        if (link != engine.link) {
            return;
        }
        long sentAt = System.nanoTime();
        link.send("ping", (result, error) -> {
            roundTrip = Math.min(roundTrip, link.receivedAt - sentAt);
            if (roundTrip < GAIN_NANOS) {
                waitNanos = RETRY_NANOS;
            } else if (left > 1) {
                ping(link, left - 1);
            } else {
                survey(link);
            }
        });
    }

    /** Ends when the current server is measured, because the servers that need longer are not nearer. */
    private void survey(Connection link) {
        var others = new ArrayList<>(others());
        Collections.shuffle(others);
        others.add(0, link.address);
        try {
            for (Address address : others.subList(0, Math.min(others.size(), 1 + OTHERS_MAX))) {
                probes.add(new Probe(new Connection(address), target));
            }
        } catch (IOException e) {
            stop();
            checkLater(link, false);
            return;
        }
        Probe current = probes.get(0);
        timer = engine.later(SURVEY_NANOS, () -> finished(current));
        probes.forEach(probe -> Threads.start("tidelock-probe", probe::run));
    }

    private void finished(Probe current) {
        if (probes.isEmpty() || probes.get(0) != current) {
            return;
        }
        var usable = probes.stream().skip(1).filter(probe -> probe.canReplace(current)).toList();
        boolean isComplete = usable.size() == probes.size() - 1;
        long here = Math.min(roundTrip, current.shortest);
        long best = usable.stream().mapToLong(probe -> probe.shortest).min().orElse(Long.MAX_VALUE);
        var nearer = usable.stream()
                .filter(probe -> isMuchNearer(probe.shortest, here) && !isMuchNearer(best, probe.shortest)).toList();
        stop();
        if (nearer.isEmpty() || !engine.canMove()) {
            checkLater(engine.link, isComplete && nearer.isEmpty());
        } else {
            engine.move(nearer.get(ThreadLocalRandom.current().nextInt(nearer.size())).connection.address);
        }
    }

    private static boolean isMuchNearer(long nanos, long otherNanos) {
        return nanos <= otherNanos / 2 && nanos <= otherNanos - GAIN_NANOS;
    }

    /**
     * Measures one server. It sends no key, so that it does not count as a connection of the user. With one small
     * request at a time, its connection needs no writing thread.
     */
    private final class Probe {
        final Connection connection;
        Map<String, Object> hello = Map.of();
        long shortest = Long.MAX_VALUE;
        private final Endpoints.Target credentials;

        Probe(Connection connection, Endpoints.Target credentials) {
            this.connection = connection;
            this.credentials = credentials;
        }

        boolean canReplace(Probe current) {
            return Boolean.TRUE.equals(hello.get("ready")) && shortest != Long.MAX_VALUE
                    && Stream.of("cluster", "founding", "recoveries")
                            .allMatch(name -> Objects.equals(hello.get(name), current.hello.get(name)));
        }

        void run() {
            try {
                connection.open(credentials.tls(), credentials.round());
                connection.send("hello", this::greeted, 2);
                connection.readUntilClosed(this::receive);
            } catch (IOException | RuntimeException e) {
                connection.close(e.toString());
            }
            synchronized (engine) {
                finished(this);
            }
        }

        private void receive(List<Inbox.Received> batch) {
            synchronized (engine) {
                batch.stream().map(Inbox.Received::message).filter(message -> message.get(0).equals(1L))
                        .forEach(connection::dispatch);
            }
        }

        private void greeted(Map<String, Object> result, TidelockException error) {
            if (error != null) {
                throw error;
            }
            hello = result;
            measure(PINGS);
        }

        private void measure(int left) {
            long sentAt = System.nanoTime();
            connection.send("ping", (result, error) -> {
                shortest = Math.min(shortest, connection.receivedAt - sentAt);
                if (left > 1) {
                    measure(left - 1);
                } else {
                    connection.close("the latency measurement has ended");
                }
            });
        }
    }
}
