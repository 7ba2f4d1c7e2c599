"""promtool.py -- evaluates the packaged alerts on metrics that were scraped from real servers.

A fault lasts seconds in a test, and alerts wait for minutes. The scrape from before the fault is
therefore repeated for 5 minutes, and the scrape during the fault for another 35. Counters keep
growing at the pace between the two scrapes.
"""
import json
import os
import re
import subprocess
import time
import urllib.request
from typing import Dict, Iterator, Optional, Set, Tuple

from tidelock import make_folder

ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../..")
RULES = os.path.join(ROOT, "cli/packaging/monitoring/alerts.yml")
SAMPLE = re.compile(r"^(\w+)(\{.*\})? (\S+)$", re.M)
SLOW_MACHINE = {"TidelockStalls", "TidelockDiskIsSlow"}  # they may be true on any test machine

Samples = Dict[Tuple[str, str], float]
Scrapes = Dict[int, Optional[Samples]]  # by server; None: the scrape failed

PROMTOOL = subprocess.run(
    ["sh", os.path.join(ROOT, ".ci/promtool"),
     os.path.join(os.environ["TIDELOCK_BUILD"], "promtool")],
    stdout=subprocess.PIPE, text=True, check=True).stdout.strip()


def scrape(address: str, timeout: float = 5) -> Optional[Samples]:
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with opener.open("http://%s/metrics" % address, timeout=timeout) as response:
            text = response.read().decode()
    except OSError:
        return None
    return {(name, labels): float(value) for name, labels, value in SAMPLE.findall(text)}


def with_up(samples: Optional[Samples]) -> Samples:
    """Prometheus adds `up`, and promtool's clock starts at 0."""
    now = time.time()
    shifted = {key: value - now if key[0].endswith("_time_seconds") else value
               for key, value in (samples or {}).items() if not key[0].endswith("_bucket")}
    return {("up", ""): float(samples is not None), **shifted}


def series_of(server: int, before: Samples, during: Samples) -> Iterator[Dict[str, str]]:
    for key in before.keys() | during.keys():
        name, labels = key
        values = "%rx4" % before[key] if key in before else "_x5"
        if key in during:
            grows = name.endswith("_total") and key in before
            values += " %r+%rx35" % (during[key], max(0, during[key] - before[key]) if grows else 0)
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
    done = subprocess.run([PROMTOOL, "test", "rules", path], text=True, env=env, timeout=60,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    names = set(re.findall(r'alertname=\\*"(\w+)', done.stdout))
    assert done.returncode == 0 or ("got:" in done.stdout and names), done.stdout
    return names
