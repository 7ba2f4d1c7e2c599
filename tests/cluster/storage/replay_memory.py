"""replay_memory.py -- a server that replays its log at startup keeps its cache within its limit."""
import os
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from lua_process import sanitizer  # noqa: E402
from tidelock import Connection, Server, Skip, begin, free_port, make_folder, rule, run  # noqa: E402

NODES, MIB = 200, 1 << 20

begin(120)
address = "127.0.0.1:%d" % free_port()
FLAGS = ("--id", "1", "--data", make_folder(), "--client", address, "--admin", "off",
         "--cache-bytes", str(MIB))


def start():
    server = Server(*FLAGS)
    server.wait_serving(address)
    return server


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
    with open("/proc/%d/status" % server.pid, encoding="ascii") as status:
        peak_mib = next(int(line.split()[1]) for line in status if "VmHWM" in line) // 1024
    print("# peak: %d MiB" % peak_mib)
    assert peak_mib < NODES * 2 // 3
    with Connection(address) as c:
        c.call("delete", "/large")  # which fails unless it is empty
    server.end()


run()
