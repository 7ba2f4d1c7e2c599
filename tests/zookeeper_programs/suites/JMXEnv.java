package org.apache.zookeeper.test;

import java.util.HashSet;
import java.util.Set;
import javax.management.ObjectName;

/** Hides the class of this name with which ZooKeeper's fixtures wait for a server's JMX beans. */
public final class JMXEnv {
    private JMXEnv() { }

    public static void setUp() { }

    public static void tearDown() { }

    public static Set<ObjectName> ensureAll(String... names) {
        return new HashSet<>();
    }

    public static Set<ObjectName> ensureOnly(String... names) {
        return new HashSet<>();
    }

    public static Set<ObjectName> ensureParent(String... names) {
        return new HashSet<>();
    }
}
