"""listings.py [NODES] -- the CPU time of reading a whole subtree, at two sizes.

One durable server holds NODES nodes (default 1,000,000) of 100 bytes, and another a tenth of that.
They are in one directory, or in directories of 1,000 or of 10. Each figure is the CPU time of the
server and the command together, and the lowest of several rounds. Ten times the nodes should cost
at most 15 times as much.
"""
import os
import subprocess
import sys
from typing import Dict, List, Tuple

from measure import cpu_s, head, row
from tidelock import TIDELOCK, Connection, Server, begin, free_port, make_folder

NODES = int(sys.argv[1]) if len(sys.argv) > 1 else 1000000
ROUNDS, BATCH = 3, 500
SHAPES = {"one directory": 0, "directories of 1,000": 1000, "directories of 10": 10}
COMMANDS = (["ls"], ["tree"], ["watch", "--recursive", "--snapshot", "--value"], ["export", "json"])
FILLER = """
local listings <const> = {}
function listings.fill(tx, args)
  local data <const>, width <const> = ("v"):rep(100), args.width
  for n = args.first, args.last do
    local name <const> = width > 0 and ("%07d/%03d"):format(n // width, n % width)
    tx:create("/bench/" .. (name or ("%07d"):format(n)), data, { parents = true })
  end
end
return listings
"""


def fill(address: str, nodes: int, width: int) -> None:
    with Connection(address, 60) as c:
        c.call("create", "/tidelock/recipes/listings", FILLER.encode(), parents=True)
        for first in range(0, nodes, BATCH):
            c.call("call", "listings.fill",
                   {"first": first, "last": min(first + BATCH, nodes) - 1, "width": width})


def run(address: str, words: List[str]) -> float:
    """The command's CPU time. A watch is stopped at the end of its snapshot."""
    with subprocess.Popen([TIDELOCK, *words, "/bench", "--servers", address],
                          stdout=subprocess.PIPE) as process:
        assert process.stdout is not None
        tail = b""
        while b" ready " not in tail and (chunk := os.read(process.stdout.fileno(), 1 << 20)):
            tail = (tail + chunk)[-100:]
        if words[0] == "watch":
            process.kill()
        _, status, usage = os.wait4(process.pid, 0)
    assert b" ready " in tail if words[0] == "watch" else status == 0, "%s failed" % words[0]
    return usage.ru_utime + usage.ru_stime


def measure(nodes: int, width: int) -> Dict[str, Tuple[float, float]]:
    """For each command, the seconds in all and those of the server."""
    address = "127.0.0.1:%d" % free_port()
    server = Server("--id", "1", "--data", make_folder(), "--client", address, "--admin", "off")
    server.wait_serving(address)
    fill(address, nodes, width)

    def cost(words: List[str]) -> Tuple[float, float]:
        began = cpu_s(server.pid)
        client = run(address, words)
        used = cpu_s(server.pid) - began
        return client + used, used

    costs = {" ".join(words): min(cost(words) for _ in range(ROUNDS))
             for words in COMMANDS if words != ["ls"] or not width}
    server.end()
    return costs


def main() -> None:
    begin(1200)
    head("Nodes in", "Command", *("%s nodes: ms (server)" % format(n, ",")
                                  for n in (NODES // 10, NODES)), "Ratio")
    for shape, width in SHAPES.items():
        small, large = measure(NODES // 10, width), measure(NODES, width)
        for name in small:
            row(shape, "`%s`" % name,
                *("%.0f (%.0f)" % (s * 1000, server * 1000)
                  for s, server in (small[name], large[name])),
                "%.1f" % (large[name][0] / small[name][0]))


if __name__ == "__main__":
    main()
