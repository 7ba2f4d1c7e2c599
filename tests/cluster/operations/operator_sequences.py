"""operator_sequences.py -- no order of an operator's actions loses a write or creates two clusters.

Method: a seed chooses actions on three deployed hosts, including mistaken and interrupted ones. An
action may fail. After each one, all servers that serve must belong to one cluster, and have every
acknowledged write. At the end, the documented procedures must bring the cluster back.

SEED is the first seed, and SEQUENCES is the number of seeds.
"""
import json
import os
import random
import re
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
import machines  # noqa: E402
from packaged_machines import Machine, Site  # noqa: E402
from tidelock import BIN, begin, rule, run, same, wait_for  # noqa: E402

WHY = machines.missing()
if WHY:
    print("1..0 # SKIP " + WHY)
    sys.exit(0)
machines.enter()
FIRST, SEQUENCES = int(os.environ.get("SEED", "1")), int(os.environ.get("SEQUENCES", "2"))
begin(200 * SEQUENCES)

ACTIONS, NUMBERS = 12, (1, 2, 3)
site = Site()


class Deployment:
    """The operator's directory, and all earlier versions of it, are on the shared /backup."""

    def __init__(self, seed):
        self.random, self.folder = random.Random(seed), "/backup/%d" % seed
        self.hosts = {number: Machine(site, number).install(BIN) for number in NUMBERS}
        self.acknowledged, self.writes, self.versions = set(), 0, 0
        self.hosts[1].do("mkdir " + self.folder)
        self.deploy("new prod 10.0.0.1 10.0.0.2 10.0.0.3")
        self.hosts[1].do("cd %s; echo 'log-segment-bytes = 256K' >>prod/cluster.conf" % self.folder)
        self.deploy("update prod")
        for number in NUMBERS:
            self.hosts[number].do(self.installer(number, limit="60s"))
        self.hosts[1].do("tidelock create /written")

    def deploy(self, words):
        status = self.hosts[1].run("cd %s; tidelock deploy %s\ncp -r prod %d"
                                   % (self.folder, words, self.versions))[0]
        self.versions += status == 0
        return status == 0

    def installer(self, number, version="prod", limit="4s"):
        return "tidelock deploy install %s/%s/10.0.0.%d.bundle --timeout %s" % (
            self.folder, version, number, limit)

    def ask(self, number, words):
        status, output = self.hosts[number].run("tidelock %s -o json --timeout 1s" % words)
        return json.loads(output) if status == 0 else None

    def is_healthy(self):
        status, output = self.hosts[1].run("tidelock member list --timeout 1s")
        return status == 0 and output.count("voter") == 3 and len(self.serving()) == 3

    def serving(self):
        """The written nodes that each serving server has."""
        found = {}
        for number, host in self.hosts.items():
            status, output = host.run("tidelock ls /written --timeout 500ms")
            assert status != 4, "%s serves an empty cluster" % host.address
            if status == 0:
                found[number] = {name.split("/")[-1] for name in output.split()}
        return found

    def write(self, number):
        self.writes += 1
        if self.ask(number, "create /written/%d" % self.writes):
            self.acknowledged.add(str(self.writes))

    def stop(self, number):
        self.hosts[number].run("systemctl stop tidelockd")

    def start(self, number):
        self.hosts[number].run("systemctl start tidelockd")

    def back_up(self, number):
        if self.ask(number, "get /"):
            self.hosts[number].run("systemctl start tidelock-backup")

    def empty(self, number):
        """The loss of a second disk could rightly lose writes."""
        if self.is_healthy():
            self.hosts[number].do("systemctl stop tidelockd; rm -r /var/lib/tidelock/*\n"
                                  "systemctl start tidelockd")

    def change_setting(self, number):
        self.hosts[1].do("echo 'zone = z%d' >%s/zone; cd %s; sed -i /^zone/d prod/cluster.conf\n"
                         "cat zone >>prod/cluster.conf" % (self.versions, self.folder, self.folder))
        self.deploy("update prod")
        self.install(number)

    def install(self, number):
        self.hosts[number].run(self.installer(number))

    def install_old(self, number):
        self.hosts[number].run(self.installer(number, self.random.randrange(self.versions)))

    def install_wrong(self, number):
        assert self.hosts[number].run(self.installer(number % 3 + 1))[0] != 0

    def install_interrupted(self, number):
        self.hosts[number].run("timeout -s KILL %.3f %s"
                               % (self.random.uniform(0.005, 0.3), self.installer(number)))

    def hosts_from(self, number):
        order = [number] + [other for other in NUMBERS if other != number]
        return order, " ".join("10.0.0.%d" % other for other in order)

    def restore(self, number):
        """The operator believes that the cluster is lost, and may be wrong."""
        for other in self.random.sample(NUMBERS, self.random.randint(1, 3)):
            self.stop(other)
        self.deploy("restore prod " + self.hosts_from(number)[1])
        self.install(number)

    def check(self):
        found = self.serving()
        for number, names in found.items():
            same(self.acknowledged - names, set(), "the writes that host %d lacks" % number)
        if len(found) > 1:
            first = min(found)
            self.write(first)
            for number, names in self.serving().items():
                same(self.acknowledged - names, set(), "the new writes that host %d lacks" % number)

    def install_all(self, order):
        """Returns the hosts that refused because they have later writes."""
        ahead = []
        for number in order:
            status, output = self.hosts[number].run(self.installer(number, limit="60s"))
            print("# install %d: %s" % (number, output.splitlines()[-1:] if status else "ok"))
            self.check()
            if "has writes that the rebuilt cluster would lack" in output:
                ahead.append(number)
            if status != 0 and number == order[0]:
                break
        return ahead

    def rebuild(self, how, first):
        print("# final %s %d" % (how, first), flush=True)
        order, addresses = self.hosts_from(first)
        for number in order:
            self.stop(number)
        assert self.deploy("%s prod %s%s" % (how, addresses, " --accept-loss" * (how == "recover")))
        return self.install_all(order)

    def applied(self, number):
        def asked():
            return re.search(r'"applied":(\d+)', self.hosts[number].run(
                "tidelock status -o json --timeout 1s")[1])
        self.start(number)
        return int(wait_for(asked, "the server answers").group(1))

    def is_back(self, limit=1):
        try:
            wait_for(lambda: len(self.serving()) == 3, "all servers serve", limit)
        except AssertionError:
            return False
        return True

    def repair(self):
        """A recovery accepts a loss, so it needs the survivor that the manual prescribes."""
        for number in NUMBERS:
            self.start(number)
        for first in NUMBERS:
            if self.is_back():
                return
            ahead = self.rebuild("restore", first)
            if ahead:
                self.rebuild("recover", max(ahead, key=self.applied))
        assert self.is_back(120), "no procedure brings the cluster back"

    def act(self):
        actions = [self.write, self.write, self.stop, self.start, self.start, self.back_up,
                   self.empty, self.change_setting, self.install, self.install, self.install_old,
                   self.install_wrong, self.install_interrupted, self.restore, self.restore]
        action, number = self.random.choice(actions), self.random.choice(NUMBERS)
        began = time.monotonic()
        action(number)
        print("# %s %d (%.1f s)" % (action.__name__, number, time.monotonic() - began), flush=True)


@rule
def every_sequence_keeps_one_cluster_with_all_writes():
    for seed in range(FIRST, FIRST + SEQUENCES):
        print("# SEED=%d" % seed, flush=True)
        deployment = Deployment(seed)
        deployment.write(1)
        for _ in range(ACTIONS):
            deployment.act()
            deployment.check()
        deployment.repair()
        deployment.check()
        for host in deployment.hosts.values():
            host.destroy()


try:
    run()
finally:
    site.close()
