#!/usr/bin/env python3
"""One BookKeeper bookie. BookKeeperDriver.java writes ledgers, whose IDs come from the sequence
counter of a node without children, and reads them all back."""
import tempfile

from harness import (FOLDER, JAVA, Driver, Process, Servers, class_path, free_port, main, migrate,
                     note, start_zookeeper)

CONFIG = """metadataServiceUri={uri}
bookiePort={port}
advertisedAddress=127.0.0.1
listeningInterface=lo
allowLoopback=true
journalDirectories={folder}/journal
ledgerDirectories={folder}/ledgers
journalPreAllocSizeMB=1
zkTimeout=30000
"""


def uri_of(zookeeper):
    return "zk+hierarchical://%s/ledgers" % zookeeper.replace(",", ";")


class BookKeeper:
    def __init__(self, zookeeper):
        self.port, self.folder = free_port(), tempfile.mkdtemp(dir=FOLDER)
        self.driver = Driver("bookkeeper", "BookKeeperDriver.java")
        self.driver.ask("format", uri_of(zookeeper))
        self.start(zookeeper)

    def start(self, zookeeper):
        with open(self.folder + "/bookie.conf", "w") as file:
            file.write(CONFIG.format(uri=uri_of(zookeeper), **vars(self)))
        self.bookie = Process("bookie", [*JAVA, "-cp", class_path("bookkeeper"),
                                         "org.apache.bookkeeper.server.Main", "-c", file.name])
        self.driver.ask("connect", uri_of(zookeeper))
        self.bookie.wait_until(lambda: self.driver.ask("bookies") == "1", "the bookie registers")
        self.driver.ask("start")
        self.wait_progress()

    def wait_progress(self):
        self.driver.wait_progress(20)

    def stop(self):
        note("read %s ledgers back" % self.driver.ask("stop"))
        self.bookie.stop()


def ledgers_survive_leader_kills():
    servers = Servers()
    bookkeeper = BookKeeper(servers.address)
    servers.kill_leader(bookkeeper.wait_progress)
    bookkeeper.stop()


def a_migration_keeps_ledgers_and_their_id_counter():
    zookeeper = start_zookeeper()
    bookkeeper = BookKeeper(zookeeper.address)
    servers = migrate(zookeeper, "", bookkeeper.wait_progress, bookkeeper.stop)
    bookkeeper.start(servers.address)
    servers.kill_leader(bookkeeper.wait_progress)
    bookkeeper.stop()


main(ledgers_survive_leader_kills, a_migration_keeps_ledgers_and_their_id_counter)
