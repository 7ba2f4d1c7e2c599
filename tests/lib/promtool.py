"""promtool.py -- evaluates the packaged alerts on metrics that were scraped from real servers.

A fault lasts seconds in a test, and alerts wait for minutes. The scrape from before the fault is
therefore repeated for 5 minutes, and the scrape during the fault for another 35. Counters keep
growing at the pace between the two scrapes. This also turns a moment of a handover into a lasting
state, so a test must pass on only scrapes that is_settled() accepts.
"""
import json
import os
import re
import subprocess
import time
import urllib.request
from typing import Dict, Iterator, List, Optional, Set, Tuple

from tidelock import Skip, make_folder

ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../..")
RULES = os.path.join(ROOT, "cli/packaging/monitoring/alerts.yml")
SAMPLE = re.compile(r"^(\w+)(\{.*\})? (\S+)$", re.M)
SLOW_MACHINE = {"TidelockStalls", "TidelockDiskIsSlow"}  # they may be true on any test machine
LEADER_CHANGES = ("tidelock_leader_changes_total", "")
LEADER_CHANGES_MINUTES = 15  # the window of TidelockLeadersChange

Samples = Dict[Tuple[str, str], float]
Scrapes = Dict[int, Optional[Samples]]  # by server; None: the scrape failed

_found = subprocess.run(["sh", os.path.join(ROOT, ".ci/promtool"),
                         os.path.join(os.environ["TIDELOCK_BUILD"], "promtool")],
                        stdout=subprocess.PIPE, text=True, check=False)
if _found.returncode == 77:
    raise Skip("promtool is not installed, and cannot be downloaded")
_found.check_returncode()
PROMTOOL = _found.stdout.strip()


def scrape(address: str, timeout: float = 5) -> Optional[Samples]:
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with opener.open("http://%s/metrics" % address, timeout=timeout) as response:
            text = response.read().decode()
    except OSError:
        return None
    return {(name, labels): float(value) for name, labels, value in SAMPLE.findall(text)}


def value(scrapes: Scrapes, name: str, labels: str = "") -> List[float]:
    """Of each server that exports the metric."""
    key = ("tidelock_" + name, labels)
    return [samples[key] for samples in scrapes.values() if samples and key in samples]


def is_settled(scrapes: Scrapes, tolerated: int, absent: int = 0) -> bool:
    """Whether the scrapes show one leader, which all servers but `absent` many follow.

    Servers are scraped one after the other, so a handover can show as two leaders or as none. On a
    busy machine, a healthy server can also miss heartbeats for a moment.
    """
    responding = [number for samples in scrapes.values() for (name, _), number
                  in (samples or {}).items() if name == "tidelock_peer_responding"]
    return (value(scrapes, "has_leader") == [1] * (len(scrapes) - absent)
            and sum(value(scrapes, "is_leader")) == 1 and responding.count(0) == absent
            and value(scrapes, "failures_tolerated") == [tolerated])


def with_up(samples: Optional[Samples]) -> Samples:
    """Prometheus adds `up`, and promtool's clock starts at 0."""
    now = time.time()
    shifted = {key: value - now if key[0].endswith("_time_seconds") else value
               for key, value in (samples or {}).items() if not key[0].endswith("_bucket")}
    return {("up", ""): float(samples is not None), **shifted}


def growth_per_minute(key: Tuple[str, str], before: Samples, during: Samples) -> float:
    """An election can happen in any test. The alert sees it once, not once in every minute."""
    if not key[0].endswith("_total") or key not in before:
        return 0
    return max(0, during[key] - before[key]) / (
        LEADER_CHANGES_MINUTES if key == LEADER_CHANGES else 1)


def series_of(server: int, before: Samples, during: Samples) -> Iterator[Dict[str, str]]:
    for key in before.keys() | during.keys():
        name, labels = key
        values = "%rx4" % before[key] if key in before else "_x5"
        if key in during:
            values += " %r+%fx35" % (during[key], growth_per_minute(key, before, during))
        else:
            values += " stale"
        # The job's name does not mention Tidelock, as with Kubernetes service discovery.
        own = labels[1:-1] + "," if labels else ""
        yield {"series": '%s{%sjob="pods",instance="%d"}' % (name, own, server), "values": values}


def firing(before: Scrapes, during: Scrapes) -> Set[str]:
    """The names of the alerts that fire in the end."""
    series = [one for server in during
              for one in series_of(server, with_up(before[server]), with_up(during[server]))]
    query = {"eval_time": "40m", "expr": 'ALERTS{alertstate="firing"}', "exp_samples": []}
    path = os.path.join(make_folder(), "test.json")
    with open(path, "w", encoding="utf-8") as file:
        json.dump({"rule_files": [RULES], "evaluation_interval": "1m", "tests": [
            {"interval": "1m", "input_series": series, "promql_expr_test": [query]}]}, file)
    env = {k: v for k, v in os.environ.items() if k != "LD_PRELOAD"}
    done = subprocess.run([PROMTOOL, "test", "rules", path], text=True, env=env, timeout=300,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    names = set(re.findall(r'alertname=\\*"(\w+)', done.stdout))
    assert done.returncode == 0 or ("got:" in done.stdout and names), done.stdout
    return names
