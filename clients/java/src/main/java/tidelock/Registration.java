package tidelock;

import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Keeps an instance in a registry. After each loss of the membership, it joins again with the latest data and state,
 * in a new session if necessary. It retries every failure until it or its client is closed.
 */
public final class Registration implements Subscription {
    private static final int DATA_BYTES_MAX = 4096;

    private final ServiceRegistry registry;
    private final Loop loop;
    private final CompletableFuture<Void> finished = new CompletableFuture<>();
    private final Thread thread = Threads.daemon("tidelock-registration", this::run);
    private volatile boolean stopping;
    // This object's monitor guards the changes of these fields.
    private volatile Map<String, Object> joinArgs;
    /** Null until the member has the values of joinArgs. */
    private volatile ServiceRegistry.Membership membership;

    private Registration(ServiceRegistry registry, Map<String, Object> joinArgs) {
        this.registry = registry;
        this.joinArgs = joinArgs;
        loop = new Loop(registry.calls.engine(), "registration", (String) joinArgs.get("path"));
    }

    static Registration start(ServiceRegistry registry, Map<String, Object> joinArgs) {
        NodePaths.check(joinArgs.get("path") + "/members/" + joinArgs.get("id"));
        checkData((String) joinArgs.get("data"));
        var registration = new Registration(registry, joinArgs);
        synchronized (registry.calls.engine()) {
            registry.calls.engine().sessions.checkEnabled();
            registration.loop.onClose = registration::stop;
            registration.loop.start();
            registration.thread.start();
        }
        return registration;
    }

    private static void checkData(String data) {
        if (data != null && Values.utf8(data).length > DATA_BYTES_MAX) {
            throw Values.rejected("a member's data must have at most " + DATA_BYTES_MAX + " bytes");
        }
    }

    /** {@return whether the instance is in the registry} */
    public boolean isRegistered() {
        ServiceRegistry.Membership current = membership;
        return current != null && current.held();
    }

    /**
     * Sets the handler for rejections such as {@code taken} or {@code not_permitted}, which are otherwise logged.
     *
     * @param handler receives each failure
     * @return this registration
     */
    public Registration onError(Consumer<Throwable> handler) {
        loop.setHandler(handler);
        return this;
    }

    /**
     * Changes the instance's state. While the instance is not registered, the next join publishes it.
     *
     * @param state the new state
     */
    public void update(ServiceRegistry.State state) {
        send(store("state", state.text()), member -> member.update(state));
    }

    /**
     * Changes the instance's data. While the instance is not registered, the next join publishes it.
     *
     * @param data at most 4,096 bytes
     */
    public void update(String data) {
        checkData(data);
        send(store("data", data), member -> member.update(data));
    }

    /** Reports that the instance is healthy. It does nothing while the instance is not registered. */
    public void heartbeat() {
        send(membership, ServiceRegistry.Membership::heartbeat);
    }

    private synchronized ServiceRegistry.Membership store(String field, String value) {
        joinArgs = Values.with(joinArgs, field, value);
        return membership;
    }

    private void send(ServiceRegistry.Membership member, Consumer<ServiceRegistry.Membership> call) {
        if (stopping) {
            throw TidelockException.of("closed", "the registration in " + loop.path + " was closed");
        }
        try {
            if (member != null && member.held()) {
                call.accept(member);
            }
        } catch (TidelockException.GuardFailed | TidelockException.SessionExpired e) {
            return; // the loop joins again
        }
    }

    private void run() {
        try {
            while (!stopping) {
                TimeUnit.NANOSECONDS.sleep(joinAndStay());
            }
        } catch (InterruptedException e) {
            stopping = true;
        } finally {
            loop.end();
            finished.complete(null);
        }
    }

    /** Returns the time before the next join. */
    private long joinAndStay() throws InterruptedException {
        Map<String, Object> sent = joinArgs;
        try (var member = registry.join(sent, Acquirable::acquireInAnySession)) {
            member.hold.isManaged = true;
            for (var latest = adopt(member, sent); latest != sent; latest = adopt(member, sent)) {
                member.change(Values.with(Values.with(Map.of(), "data", latest.get("data")),
                        "state", latest.get("state")));
                sent = latest;
            }
            loop.enter(Status.LoopState.ACTIVE);
            var ended = new CountDownLatch(1);
            member.hold.ended.thenRun(ended::countDown);
            ended.await();
            throw member.lossError();
        } catch (TidelockException e) {
            membership = null;
            if (!stopping && !Loop.isTransient(e)) {
                loop.reportLogged(e);
            }
            return stopping ? 0 : loop.failed("registry.join", e, Loop.PAUSE_NANOS_MAX);
        }
    }

    /** Returns the latest arguments. If they were sent, later updates go directly to the member. */
    private synchronized Map<String, Object> adopt(ServiceRegistry.Membership member, Map<String, Object> sent) {
        membership = joinArgs == sent ? member : null;
        return joinArgs;
    }

    private void stop() {
        stopping = true;
        thread.interrupt();
    }

    /** Leaves the registry. It waits for a server for at most three seconds, and then continues in the background. */
    @Override
    public void close() {
        stop();
        Threads.awaitUninterruptibly(finished, Engine.CLOSE_NANOS);
    }
}
