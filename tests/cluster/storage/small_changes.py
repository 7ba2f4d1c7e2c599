"""small_changes.py -- a replay, and slots that change little, keep memory and the log bounded."""
import os
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from lua_process import sanitizer  # noqa: E402
from tidelock import (Connection, Server, Skip, begin, free_port, make_folder,  # noqa: E402
                      rule, run, same)

NODES, MIB = 200, 1 << 20

begin(120)
address = "127.0.0.1:%d" % free_port()
# The history has a limit of its own, and how much of that it uses depends on the disk's speed.
FLAGS = ("--id", "1", "--client", address, "--admin", "off", "--cache-bytes", str(MIB),
         "--history-bytes-max", "0")
data = make_folder()


def start(*flags):
    server = Server(*FLAGS, *(flags or ("--data", data)))
    server.wait_serving(address)
    return server


def peak_mib(server):
    with open("/proc/%d/status" % server.pid, encoding="ascii") as status:
        mib = next(int(line.split()[1]) for line in status if "VmHWM" in line) // 1024
    print("# peak: %d MiB" % mib)
    return mib


@rule
def replayed_deletes_of_large_nodes_do_not_pile_up_in_memory():
    if sanitizer():
        raise Skip("a sanitizer keeps freed memory")
    server = start()
    with Connection(address) as c:
        for i in range(NODES):
            c.call("create", "/large/%d" % i, bytes(1000000), parents=True)
    server.end()
    server = start()
    with Connection(address) as c:
        for i in range(NODES):
            c.call("delete", "/large/%d" % i)
    server.end(signal.SIGKILL)
    server = start()
    assert peak_mib(server) < NODES * 2 // 3
    with Connection(address) as c:
        c.call("delete", "/large")  # which fails unless it is empty
    server.end()


@rule
def a_state_that_is_rebuilt_from_the_log_does_not_pile_up_in_memory():
    if sanitizer():
        raise Skip("a sanitizer keeps freed memory")
    folder, count = make_folder(), NODES
    flags = "--data", folder, "--log-keep-bytes", str(2 * count * MIB)
    server = start(*flags)
    with Connection(address) as c:
        for i in range(count):
            c.call("create", "/large/%d" % i, bytes(1000000), parents=True)
    server.end(signal.SIGKILL)
    os.unlink(folder + "/state/CURRENT")
    server = start(*flags)
    assert peak_mib(server) < count * 3 // 4
    with Connection(address) as c:
        same(c.call("stat", "/large")["stat"]["numChildren"], count)
    server.end()


@rule
def large_results_do_not_pile_up_in_the_log():
    folder, most = make_folder(), 0
    server = start("--data", folder, "--log-segment-bytes", str(8 * MIB),
                   "--log-keep-bytes", str(8 * MIB))
    with Connection(address) as c:
        c.call("create", "/tidelock/recipes/large",
               b"return { f = function() return ('x'):rep(1000):rep(1000) end }", parents=True)
        for _ in range(NODES):
            c.call("call", "large.f", None)
            most = max(most, len(os.listdir(folder + "/log")))
    print("# at most %d files" % most)
    assert 8 * most < NODES * 2 // 3
    server.end()


run()
