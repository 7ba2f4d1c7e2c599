/** The Java client of the Tidelock coordination service. Start at {@link tidelock.Tidelock}. */
@SuppressWarnings("requires-automatic") // msgpack-core has no module descriptor
module tidelock {
    requires java.naming;
    requires msgpack.core;
    requires jdk.unsupported; // for msgpack-core, which cannot declare it
    requires static org.junit.jupiter.api;

    exports tidelock;
    exports tidelock.junit;
}
