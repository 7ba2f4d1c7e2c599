#!/usr/bin/env python3
"""Three Kafka brokers in ZooKeeper mode, with a chroot, SASL, ACLs and generated broker IDs.
KafkaDriver.java produces numbered records, and checks that each is consumed exactly once."""
import re
import signal
import tempfile

from harness import (FOLDER, JAVA, Driver, Process, Servers, class_path, free_port, jaas_file, main,
                     migrate, note, same, start_zookeeper, wait_for)
import zk_client as zk

CHROOT = "/kafka"
CONFIG = """listeners=PLAINTEXT://127.0.0.1:{port}
log.dirs={folder}/data
zookeeper.connect={zookeeper}
zookeeper.connection.timeout.ms=60000
zookeeper.set.acl=true
min.insync.replicas=2
offsets.topic.num.partitions=1
group.initial.rebalance.delay.ms=0
auto.create.topics.enable=false
log.cleaner.enable=false
log.index.size.max.bytes=65536
num.network.threads=1
num.io.threads=2
"""


class Broker:
    def __init__(self, zookeeper):
        self.port, self.folder = free_port(), tempfile.mkdtemp(dir=FOLDER)
        self.start(zookeeper)

    def start(self, zookeeper):
        with open(self.folder + "/server.properties", "w") as file:
            file.write(CONFIG.format(zookeeper=zookeeper + CHROOT, **vars(self)))
        self.server = Process("broker", [
            *JAVA, "-Dorg.slf4j.simpleLogger.log.kafka.server.KafkaServer=info",
            "-Djava.security.auth.login.config=" + jaas_file(),
            "-cp", class_path("kafka"), "kafka.Kafka", file.name])

    def wait_id(self):
        def started():
            return re.search(r"\[KafkaServer id=(\d+)\] started", self.server.text())
        self.server.wait_until(started, "the broker starts")
        return int(started()[1])


class Kafka:
    def __init__(self, zookeeper):
        brokers = [Broker(zookeeper) for _ in range(3)]
        self.driver = Driver("kafka", "KafkaDriver.java",
                             ",".join("127.0.0.1:%d" % broker.port for broker in brokers))
        self.brokers = {broker.wait_id(): broker for broker in brokers}
        self.ask = self.driver.ask
        self.ask("create", "numbers")
        self.ask("start-producer")
        self.wait_progress()

    def wait_progress(self):
        self.driver.wait_progress(50)

    def wait_in_sync(self, topic, replicas):
        wait_for(lambda: self.ask("in-sync", topic) == str(replicas),
                 "%s has %d replicas in sync" % (topic, replicas))

    def change_topics(self):
        """Producing does not involve ZooKeeper, but these changes need its writes and watches."""
        topic = "topic-" + self.ask("progress")
        self.ask("create", topic)
        self.wait_in_sync(topic, 3)
        self.ask("delete", topic)
        self.wait_progress()

    def fail_controller(self, servers):
        """Kills the controller and Tidelock's leader together. The new leader must expire the
        controller's session."""
        def wait_successor():
            wait_for(lambda: int(self.ask("controller")) not in (old, -1), "a new controller")
            note("the controller moved from broker %d to %s" % (old, self.ask("controller")))
            self.wait_in_sync("numbers", 2)
            self.wait_progress()

        old = int(self.ask("controller"))
        self.brokers[old].server.stop(signal.SIGKILL)
        servers.kill_leader(wait_successor, times=1)
        self.brokers[old].start(servers.address)
        self.wait_in_sync("numbers", 3)

    def survive_failovers(self, servers):
        controller = self.ask("controller")
        servers.kill_leader(self.change_topics)
        same(self.ask("controller"), controller, "the controller after Tidelock's failovers")
        self.fail_controller(servers)
        stranger = zk.Client(servers.address.split(","))
        same(stranger.do(zk.CREATE, zk.create(CHROOT + "/brokers/ids/1"))[0], zk.NO_AUTH,
             "the result of a write without a login")
        self.ask("stop-producer")
        note("each of %s records was consumed once" % self.ask("consume"))


def kafka_survives_leader_kills_and_a_controller_failover():
    servers = Servers()
    Kafka(servers.address).survive_failovers(servers)


def a_migration_keeps_topics_offsets_and_broker_ids():
    def stop_clients():
        kafka.ask("stop-producer")
        for broker in kafka.brokers.values():
            broker.server.stop()

    zookeeper = start_zookeeper()
    kafka = Kafka(zookeeper.address)
    kafka.ask("stop-producer")
    note("consumed %s records on ZooKeeper" % kafka.ask("consume"))
    kafka.ask("start-producer")
    identity = kafka.ask("identity")
    servers = migrate(zookeeper, CHROOT, kafka.change_topics, stop_clients)
    for broker in kafka.brokers.values():
        broker.start(servers.address)
    for number, broker in kafka.brokers.items():
        same(broker.wait_id(), number, "the broker's ID")
    kafka.wait_in_sync("numbers", 3)
    same(kafka.ask("identity"), identity, "the cluster ID, topic ID and topic configuration")
    kafka.ask("start-producer")
    kafka.survive_failovers(servers)
    same(Broker(servers.address).wait_id(), max(kafka.brokers) + 1, "the next generated broker ID")


main(kafka_survives_leader_kills_and_a_controller_failover,
     a_migration_keeps_topics_offsets_and_broker_ids)
