#!/usr/bin/env python3
"""ClickHouse with two replicas of a ReplicatedMergeTree table. Each insert has one new number, so
a lost, discarded or repeated insert shows in the table's contents."""
import glob
import http.client
import os
import signal
import tempfile
import threading
import time

from harness import (FOLDER, Process, Servers, directory_of, free_port, main, migrate, note, same,
                     start_zookeeper, wait_for)

ROOT = directory_of("clickhouse")
CONFIG = """<yandex>
<logger><level>warning</level><console>1</console></logger>
<listen_host>127.0.0.1</listen_host><http_port>{port}</http_port><tcp_port>{tcp_port}</tcp_port>
<interserver_http_host>127.0.0.1</interserver_http_host>
<interserver_http_port>{interserver_port}</interserver_http_port>
<path>{folder}/</path><mark_cache_size>67108864</mark_cache_size>
<users_config>users.xml</users_config>
<zookeeper>{nodes}</zookeeper>
</yandex>"""
USERS = """<yandex>
<profiles><default><background_pool_size>4</background_pool_size></default></profiles>
<users><default><password/><networks><ip>127.0.0.1</ip></networks>
<profile>default</profile><quota>default</quota></default></users>
<quotas><default/></quotas>
</yandex>"""


class QueryError(Exception):
    pass


class Replica:
    def __init__(self, name, zookeeper):
        self.name, self.folder = name, tempfile.mkdtemp(dir=FOLDER)
        self.port, self.tcp_port, self.interserver_port = free_port(), free_port(), free_port()
        self.start(zookeeper)
        self.query("CREATE TABLE t (n UInt64) ENGINE = ReplicatedMergeTree("
                   "'/clickhouse/tables/t', '%s') ORDER BY n" % name)

    def start(self, zookeeper):
        nodes = "".join("<node><host>%s</host><port>%s</port></node>" % tuple(address.split(":"))
                        for address in zookeeper.split(","))
        for name, text in (("config", CONFIG.format(nodes=nodes, **vars(self))), ("users", USERS)):
            with open("%s/%s.xml" % (self.folder, name), "w") as file:
                file.write(text)
        self.server = Process(
            "clickhouse-" + self.name,
            [ROOT + "/usr/sbin/clickhouse-server", "--config-file=%s/config.xml" % self.folder],
            env={**os.environ, "LD_LIBRARY_PATH": ":".join(glob.glob(ROOT + "/usr/lib/*"))})
        self.server.wait_until(lambda: self.attempt("SELECT 1") is not None, "ClickHouse starts")

    def query(self, sql):
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=120)
        try:
            connection.request("POST", "/", sql)
            response = connection.getresponse()
            text = response.read().decode()
        finally:
            connection.close()
        if response.status != 200:
            raise QueryError(text)
        return text.strip()

    def attempt(self, sql):
        """None if the query fails. A table is read-only while ClickHouse replaces its session."""
        try:
            return self.query(sql)
        except (QueryError, OSError):
            return None

    def insist(self, sql):
        wait_for(lambda: self.attempt(sql) is not None, sql)


class Table:
    """Inserts 0, 1, 2, ... on alternating replicas. A failed insert is repeated, and ClickHouse's
    deduplication must then keep exactly one copy."""

    def __init__(self, zookeeper):
        self.replicas = [Replica(name, zookeeper) for name in "ab"]
        self.rows, self.deleted, self.inserting = 0, set(), False

    def start_inserts(self):
        def insert():
            while self.inserting:
                replica = self.replicas[self.rows % len(self.replicas)]
                replica.insist("INSERT INTO t VALUES (%d)" % self.rows)
                self.rows += 1
                time.sleep(0.05)
        self.inserting, self.thread = True, threading.Thread(target=insert, daemon=True)
        self.thread.start()

    def stop_inserts(self):
        self.inserting = False
        self.thread.join()

    def wait_progress(self):
        target = self.rows + 20
        wait_for(lambda: self.rows >= target, "inserts make progress")

    def delete(self, row):
        self.replicas[0].insist("ALTER TABLE t DELETE WHERE n = %d" % row)
        self.deleted.add(row)

    def check(self):
        expected = "\n".join(str(n) for n in range(self.rows) if n not in self.deleted)
        for replica in self.replicas:
            wait_for(lambda: replica.attempt("SELECT n FROM t ORDER BY n") == expected,
                     "replica %s has each of %d rows once" % (replica.name, self.rows))
        note("%d replicas have each of %d inserts once" % (len(self.replicas), self.rows))

    def survive_failovers(self, servers):
        self.start_inserts()
        self.wait_progress()
        servers.kill_leader(self.wait_progress)
        self.stop_inserts()
        self.check()
        self.replicas[0].insist("OPTIMIZE TABLE t")
        self.delete(7)
        self.replicas.append(Replica("c", servers.address))
        self.check()


def replicated_tables_survive_leader_kills():
    servers = Servers()
    table = Table(servers.address)
    table.survive_failovers(servers)
    for replica in table.replicas:
        replica.query("DROP TABLE t")
    same(table.replicas[0].query("SELECT name FROM system.zookeeper "
                                 "WHERE path = '/clickhouse/tables'"), "", "what DROP left behind")


def a_migration_keeps_rows_block_numbers_and_deduplication():
    def stop_clients():
        table.stop_inserts()
        table.check()
        for replica in table.replicas:
            replica.server.stop(signal.SIGTERM)

    zookeeper = start_zookeeper()
    table = Table(zookeeper.address)
    table.start_inserts()
    table.wait_progress()
    table.delete(3)
    table.replicas[0].insist("OPTIMIZE TABLE t")
    servers = migrate(zookeeper, "", table.wait_progress, stop_clients)
    for replica in table.replicas:
        replica.start(servers.address)
    table.replicas[0].insist("INSERT INTO t VALUES (%d)" % (table.rows - 1))  # a duplicate
    table.check()
    table.survive_failovers(servers)


main(replicated_tables_survive_leader_kills, a_migration_keeps_rows_block_numbers_and_deduplication)
