"""upgrade_rolling.py -- the previous release is upgraded to this build one server at a time, and
rolled back.

Method: clients write, read, lock, wait and watch throughout, and no request may fail. The slowest
request of each step is printed; with SLOW_S it must be shorter than that many seconds.
"""
import contextlib
import os
import sys
from typing import Iterator, List

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from mixed import NEW, Load, Mixed, released  # noqa: E402
from tidelock import begin, rule, run, same, wait_for  # noqa: E402

begin(400)
V4 = released("0.4.0")
SLOW_S = float(os.environ.get("SLOW_S", "0"))


class LoadedCluster(Mixed):
    """Three servers under load."""

    def __init__(self, programs: str) -> None:
        super().__init__([programs] * 3)
        self.load = Load(self)

    def replace(self, programs: str, *nodes: int) -> None:
        for node in nodes:
            self.roll(node, programs)
            self.check_load("server %d replaced" % node)

    def check_load(self, step: str) -> None:
        self.load.get_on(10)
        slowest = self.load.slowest()
        print("# %s: no request failed, the slowest took %.3f s" % (step, slowest))
        assert SLOW_S == 0 or slowest < SLOW_S, slowest

    def stored_levels(self) -> List[int]:
        return [(self.told(node) or {}).get("level_stored", 1) for node in self.nodes]

    def expect_level(self, level: int) -> None:
        wait_for(lambda: self.stored_levels() == [level] * 3, "all store level %d" % level, 60)
        self.check_load("at level %d" % level)


@contextlib.contextmanager
def loaded_cluster(programs: str) -> Iterator[LoadedCluster]:
    cluster = LoadedCluster(programs)
    try:
        yield cluster
        cluster.load.end()
    except BaseException:
        cluster.log_tails()
        raise
    finally:
        for client in cluster.load.all:
            client.go_on = False
        cluster.close()


@rule
def release_0_4_0_upgrades_and_can_return_until_the_upgrade_is_finished() -> None:
    with loaded_cluster(V4) as cluster:
        cluster.replace(NEW, 1, 2, 3)
        cluster.expect_level(3)
        cluster.replace(V4, 1, 2, 3)
        cluster.replace(NEW, 1, 2)
        same(cluster.command(NEW, "upgrade", "finish").returncode, 5, "with an old member")
        cluster.expect_level(3)
        cluster.replace(NEW, 3)
        cluster.succeed(NEW, "upgrade", "finish")
        cluster.expect_level(4)
        cluster.stop(3)
        old = cluster.start(3, V4).process
        wait_for(lambda: old.poll() is not None, "0.4.0 exits")
        assert "level 4" in cluster.text(3)[-2000:], cluster.text(3)[-2000:]
        cluster.replace(NEW, 3)


run()
