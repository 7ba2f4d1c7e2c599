"""heap_gaps.py -- a server returns freed memory that lies between small, lasting allocations.

Method: waiting calls grow from round to round, so that none fits into the gaps of earlier ones.
Each is replaced by a slightly smaller call, and the paths of new watches fill the difference.
"""
import itertools
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (PATIENT, Cluster, Refused, Skip, begin, memory_kb, refusal,  # noqa: E402
                      rule, run, same, wait_for)

ROUNDS, CALLS, CALL_BYTES, GAP_BYTES, PATH_BYTES = 30, 20, 600000, 960, 916
GROWTH_KB_MAX = 128 << 10
RECIPE = b'return { wait = function(tx) return tx:wait("/never") end }'

begin(300)


class Caller:
    def __init__(self, connection):
        self.c, self.seqs, self.waiting = connection, itertools.count(1), {}
        self.session = connection.call("session.open", timeout_ms=600000)["id"]

    def start(self, size):
        seq = next(self.seqs)
        self.waiting[seq] = self.c.send("call", "gaps.wait", bytes(size), session=self.session,
                                        seq=seq, ack=min(self.waiting, default=seq) - 1)
        return seq

    def cancel(self, seq):
        wait_for(lambda: refusal(self.c, "call.cancel", self.session, seq) == "ok",
                 "the call waits")
        try:
            self.c.answer(self.waiting.pop(seq))
        except Refused as error:
            same(error.name, "cancelled")
        else:
            raise AssertionError("the call did not wait")


@rule
def memory_between_watches_is_returned():
    cluster = Cluster(3, *PATIENT)
    follower = cluster.follower()  # the leader's other allocations would fill the gaps
    pid = cluster.pid(follower)
    with open("/proc/%d/maps" % pid, encoding="utf-8") as maps:
        if "san.so" in maps.read():
            raise Skip("a sanitizer has its own allocator")
    with cluster.connect(follower, 60) as c:
        c.call("create", "/tidelock/recipes/gaps", RECIPE, parents=True)
        caller, ids, before = Caller(c), itertools.count(1), memory_kb(pid)
        for size in range(CALL_BYTES, CALL_BYTES + 64 * ROUNDS, 64):
            for seq in [caller.start(size) for _ in range(CALLS)]:
                caller.cancel(seq)
                caller.start(size - GAP_BYTES)
                for watch in itertools.islice(ids, 2):
                    c.call("watch", ("/%d" % watch).ljust(PATH_BYTES, "x"), watch)
            for seq in list(caller.waiting):
                caller.cancel(seq)
        print("# grew by %d MiB" % ((memory_kb(pid) - before) >> 10))
        wait_for(lambda: memory_kb(pid) - before < GROWTH_KB_MAX, "the memory is returned", 20)


run()
