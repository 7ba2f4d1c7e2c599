"""A cluster of three to five servers behind relays, and the faults that check.py injects."""
import collections
import os
import random
import signal
import subprocess
import time
from typing import Any, Callable, Counter, Dict, List

from relay import Cut, Relay
from tidelock import (TIDELOCK, Closed, Cluster, Connection, Refused, Server, free_port,
                      make_folder, wait_for)

HEALTHY_S = 120  # the limit for steps that run without faults


class Member:
    def __init__(self, node: int, cut: Cut) -> None:
        self.folder = make_folder()
        self.client = "127.0.0.1:%d" % free_port()
        self.relay = Relay(node, "127.0.0.1:%d" % free_port(), cut)
        self.admin = "127.0.0.1:%d" % free_port()
        self.flags: List[str] = []
        self.leaving = False

    def start(self) -> None:
        self.server = Server("--client", self.client, "--peer", self.relay.to,
                             "--advertise-peer", self.relay.address,
                             "--admin", self.admin, "--data", os.path.join(self.folder, "data"),
                             *self.flags, log=os.path.join(self.folder, "log"))

    def check_running(self) -> None:
        status = self.server.process.poll()
        assert status is None or self.leaving and status >= 0, \
            "a server exited with status %d:\n%s" % (status, self.server.text()[-3000:])


class FaultyCluster:
    def __init__(self, seed: int, fault_s: float) -> None:
        """A fault lasts for up to `fault_s` seconds."""
        self.random, self.fault_s, self.cut = random.Random(seed), fault_s, Cut()
        self.counts: Counter[str] = collections.Counter()
        self.members = [Member(node, self.cut) for node in (1, 2, 3)]
        peers = ",".join("%d=%s" % (m.relay.node, m.relay.address) for m in self.members)
        for member in self.members:
            member.flags = ["--id", str(member.relay.node), "--members", peers]
            member.start()

    def addresses(self) -> str:
        return ",".join(m.client for m in self.members if not m.leaving)

    def command(self, *words: str) -> "subprocess.Popen[bytes]":
        return subprocess.Popen([TIDELOCK, *words, "--servers", self.addresses()],
                                stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def wait(self, condition: Callable[[], Any], what: str) -> Any:
        def poll() -> Any:
            for member in self.members:
                member.check_running()
            return condition() or time.sleep(0.1)
        return wait_for(poll, what, HEALTHY_S)

    def listed(self) -> Dict[str, Any]:
        """The members by peer address, or nothing if the chosen server does not respond."""
        try:
            with Connection(random.choice(self.addresses().split(",")), 3) as connection:
                return {m["peer"]: m for m in connection.call("member.list")["members"]}
        except (Closed, Refused):
            return {}

    def victims(self) -> List[Member]:
        """Usually one server, and often the leader. Sometimes too many for a quorum."""
        order = self.random.sample(self.members, len(self.members))
        if self.random.random() < 0.5:
            order.sort(key=lambda m: (Cluster.told_at(m.client) or {}).get("role") != "leader")
        return order[:self.random.choice((1, 1, 1, 1, 2, 2, len(order)))]

    def linger(self) -> None:
        time.sleep(self.random.uniform(0.05, 1) * self.fault_s)

    def kill(self) -> None:
        victims = self.victims()
        for member in victims:
            member.check_running()
            member.server.end(signal.SIGKILL)
        self.linger()
        for member in victims:
            member.start()

    def pause(self) -> None:
        victims = self.victims()
        for member in victims:
            member.server.process.send_signal(signal.SIGSTOP)
        self.linger()
        for member in victims:
            member.server.process.send_signal(signal.SIGCONT)

    def partition(self) -> None:
        """Clients still reach the isolated servers."""
        self.cut.set(*(m.relay.node for m in self.victims()))
        self.linger()
        self.cut.set()

    def membership(self) -> None:
        """Adds or removes a server, while another fault is injected."""
        if len(self.members) < self.random.choice((4, 5)):
            self.add()
        else:
            self.remove(self.victims()[0])

    def add(self) -> None:
        used = {m.relay.node for m in self.members}
        member = Member(min(set(range(1, 7)) - used), self.cut)
        member.flags = ["--join", self.addresses()]
        member.start()
        self.members.append(member)
        self.disturb()
        self.wait(lambda: self.listed().get(member.relay.address, {}).get("kind") == "voter",
                  "the new server is a voter")

    def remove(self, member: Member) -> None:
        def is_removed() -> bool:
            self.command(*words).wait()
            listed = self.listed()
            return bool(listed) and member.relay.address not in listed
        member.leaving, words = True, ("member", "remove", str(member.relay.node), "--force")
        first_attempt = self.command(*words)
        self.disturb()
        first_attempt.wait()
        self.wait(is_removed, "the server is removed")
        member.server.end(signal.SIGKILL)
        self.members.remove(member)

    def disturb(self) -> None:
        time.sleep(self.random.uniform(0, 0.2))
        self.inject(self.random.choice(("kill", "pause", "partition")))

    def inject(self, fault: str) -> None:
        """Returns when the fault has ended."""
        self.counts[fault] += 1
        getattr(self, fault)()
        for member in self.members:
            member.check_running()
