"""upgrade_health.py -- during an upgrade from 0.2.0, health checks say what they did not check.

Method: three servers are upgraded one at a time, while `doctor` and the admin page are read.
"""
import json
import os
import sys
import urllib.request
from typing import Any, List

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from mixed import NEW, Mixed, Node, released  # noqa: E402
from tidelock import begin, free_port, rule, run, same, wait_for  # noqa: E402

OLD = released("0.2.0")
ADMIN = {node: "127.0.0.1:%d" % free_port() for node in (1, 2, 3)}


class Monitored(Mixed):
    def start(self, node: int, programs: str) -> Node:
        self.flags = ["--admin", ADMIN[node]]
        return super().start(node, programs)


def page(node: int) -> Any:
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open("http://%s/api/cluster" % ADMIN[node], timeout=20) as response:
        return json.load(response)


def unchecked(node: int) -> List[str]:
    return [f["what"] for f in page(node)["findings"] if f["check"] == "connection"]


begin(120)
cluster = Monitored([OLD, OLD, OLD])


@rule
def doctor_does_not_guess_what_older_servers_do_not_report() -> None:
    text = cluster.command(NEW, "doctor").stdout
    assert "all reachable servers run" in text and "backup" not in text, text


@rule
def no_health_reports_are_sent_before_the_upgrade_is_finished() -> None:
    cluster.roll(1, NEW)
    cluster.roll(2, NEW)
    wait_for(lambda: page(2)["uptime_ms"] > 2500, "two reports would have been due")
    wait_for(lambda: unchecked(1) == [
        "server %d has sent no health report, so its health is unknown" % node for node in (2, 3)],
        "the page lists both as not checked")
    assert "no scheduled backup" in cluster.command(NEW, "doctor").stdout


@rule
def every_page_covers_all_servers_after_the_upgrade() -> None:
    cluster.roll(3, NEW)
    wait_for(lambda: cluster.command(NEW, "upgrade", "finish").returncode == 0, "it is finished")
    for node in ADMIN:
        wait_for(lambda i=node: not unchecked(i), "server %d has all reports" % node)
        same(page(node)["level"], 3, "the format level")


run()
