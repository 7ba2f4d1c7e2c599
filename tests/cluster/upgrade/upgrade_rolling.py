"""upgrade_rolling.py -- the previous release is upgraded to this build one server at a time, and
rolled back.

Method: clients write, read, lock, wait and watch throughout, and no request may fail. The slowest
request of each step is printed.
"""
import contextlib
import os
import sys
from typing import Iterator, List

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from mixed import NEW, Load, Mixed, released  # noqa: E402
from old_data import OldCluster  # noqa: E402
from tidelock import begin, rule, run, wait_for  # noqa: E402

begin(400)
OLD = released()


class Upgrade:
    """Replaces the servers of a cluster under load."""

    def __init__(self, cluster: Mixed) -> None:
        self.cluster, self.load = cluster, Load(cluster)

    def replace(self, programs: str, *nodes: int) -> None:
        for node in nodes:
            self.cluster.roll(node, programs)
            self.check_load("server %d replaced" % node)

    def check_load(self, step: str) -> None:
        self.load.get_on(10)
        print("# %s: no request failed, the slowest took %.3f s" % (step, self.load.slowest()))

    def stored_levels(self) -> List[int]:
        return [(self.cluster.told(node) or {}).get("level_stored") for node in self.cluster.nodes]

    def expect_level(self, level: int) -> None:
        wait_for(lambda: self.stored_levels() == [level] * 3, "all store level %d" % level)
        self.check_load("at level %d" % level)

    def return_and_finish(self, level: int) -> None:
        self.replace(NEW, 1, 2, 3)
        self.expect_level(level)
        self.replace(OLD, 1, 2, 3)
        self.replace(NEW, 1, 2, 3)
        self.cluster.succeed(NEW, "upgrade", "finish")
        self.expect_level(4)


@contextlib.contextmanager
def under_load(cluster: Mixed) -> Iterator[Upgrade]:
    upgrade = Upgrade(cluster)
    try:
        yield upgrade
        upgrade.load.end()
    except BaseException:
        cluster.log_tails()
        raise
    finally:
        for client in upgrade.load.all:
            client.go_on = False
        cluster.close()


@rule
def a_cluster_of_the_previous_release_upgrades_and_can_return() -> None:
    with under_load(Mixed([OLD] * 3)) as upgrade:
        upgrade.return_and_finish(4)


@rule
def an_unfinished_earlier_upgrade_is_finished_only_on_request() -> None:
    cluster = OldCluster("0.4.0")
    cluster.start_all(OLD)
    with under_load(cluster) as upgrade:
        upgrade.return_and_finish(3)


run()
