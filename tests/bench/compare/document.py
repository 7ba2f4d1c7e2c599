"""document.py -- where the tables and the chart of a comparison go."""
import json
import os
from collections import Counter

import chart
import figures
from rows import LOADS, SECURED

TITLE = "Three servers and the load on one machine, every write synced, 100-byte values"
DOC_BEGIN, DOC_END = "<!-- compare.sh: begin -->", "<!-- compare.sh: end -->"


def warmup_line(warmups):
    return ("ZooKeeper first ran the loads for at least %.0f s. By then, its JIT compilers used at "
            "most %.0f %% of its CPU time." % (min(w["seconds"] for w in warmups),
                                               100 * max(w["compiler_share"] for w in warmups)))


def conditions(data):
    """What was measured, where and how. Older results lack the warm-ups and the failures."""
    machine, options = data["machine"], data["options"]
    lines = ["Versions: %s." % ", ".join(sorted(data["versions"].values(), key=str.lower)),
             "Machine: %d cores (%s)." % (machine["cores"], machine["processor"])]
    if data["limits"]:
        sync = figures.median([limits.get("sync_p50_us") for limits in data["limits"]])
        rounds = max(len(found) for row in LOADS + SECURED
                     for found in data["results"].get(row.key, {"": []}).values())
        lines += ["A disk sync takes %s." % figures.show("sync_us", sync),
                  "Each load shows the median of %d rounds of %d s." % (rounds, options["seconds"])]
    if data.get("jvm_warmups"):
        lines.append(warmup_line(data["jvm_warmups"]))
    if data.get("failures"):
        lines.append("Attempts without a result: " + "; ".join(
            "%s (%d)" % item for item in sorted(Counter(data["failures"]).items())) + ".")
    return "".join("- %s\n" % line for line in lines)


def tables(data, show, targets=True):
    """`targets`: whether to include the project's own goals, the machine's limits and the CPU
    times, which the manual omits."""
    results = data["results"]
    parts = [("Throughput, latency and resource use", figures.comparison(results)),
             ("With TLS and permissions, as an ordinary user without a rate limit", figures.secured(results)),
             ("The same ZooKeeper requests to both systems", figures.port(results))]
    if targets:
        parts.append(("Targets", figures.judgement(results, data["machine"]["cores"])))
    if targets and data["limits"]:
        parts.append(("Tidelock compared with the limits of the machine", figures.limits(results, data["limits"])))
    if targets:
        parts.append(("CPU time per operation in microseconds (all three servers / the load generator)", figures.costs(results)))
    return "\n".join([conditions(data)] + ["%s:\n\n%s" % (title, show(lines))
                                           for title, lines in parts if len(lines) > 1])


def replace_between(text, begin, end, content):
    """What stands between the lines `begin` and `end`; both stay."""
    before, rest = text.split(begin + "\n", 1)
    return before + begin + "\n" + content + end + rest.split(end, 1)[1]


def write_doc(path, data):
    """Puts the tables into a document, where it says so; the chart and the figures that
    both are made from stand beside it."""
    with open(path, encoding="utf-8") as file:
        text = file.read()
    content = tables(data, figures.markdown, targets=False)
    with open(path, "w", encoding="utf-8") as file:
        file.write(replace_between(text, DOC_BEGIN, DOC_END, content))
    base = os.path.splitext(path)[0]
    with open(base + ".svg", "w", encoding="utf-8") as file:
        file.write(chart.draw(data["results"], TITLE))
    with open(base + ".json", "w", encoding="utf-8") as file:
        file.write(kept(data))


def kept(data):
    return json.dumps(data, indent=1, sort_keys=True) + "\n"


def replace(path, content):
    """As a whole: an interruption leaves the old file or the new one, and no other."""
    new = path + ".new"
    try:
        with open(new, "w", encoding="utf-8") as file:
            file.write(content)
        os.replace(new, path)
    finally:
        if os.path.exists(new):
            os.unlink(new)


def write(folder, data):
    os.makedirs(folder, exist_ok=True)
    for name, content in (("results.json", kept(data)),
                          ("table.md", tables(data, figures.markdown)),
                          ("chart.svg", chart.draw(data["results"], TITLE))):
        replace(os.path.join(folder, name), content)
