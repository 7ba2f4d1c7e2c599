#!/usr/bin/env python3
"""Curator's recipes, with three contending clients. CuratorDriver.java has the load and checks."""
from harness import Driver, Servers, main, migrate, note, start_zookeeper


def survive_failovers(driver, servers):
    driver.ask("start", servers.address)
    driver.wait_progress(5)
    servers.kill_leader(lambda: driver.wait_progress(10), times=5)
    note(driver.ask("stop"))


def recipes_survive_leader_kills_and_an_expired_session():
    driver, servers = Driver("curator", "CuratorDriver.java"), Servers()
    survive_failovers(driver, servers)
    note(driver.ask("expire-leader", servers.address))


def a_migration_keeps_counters_queues_and_versions():
    driver, zookeeper = Driver("curator", "CuratorDriver.java"), start_zookeeper()
    driver.ask("start", zookeeper.address)
    driver.wait_progress(5)
    driver.ask("save", zookeeper.address)
    servers = migrate(zookeeper, "", lambda: driver.wait_progress(5),
                      lambda: note(driver.ask("stop")))
    driver.ask("check-saved", servers.address)
    survive_failovers(driver, servers)


main(recipes_survive_leader_kills_and_an_expired_session,
     a_migration_keeps_counters_queues_and_versions)
