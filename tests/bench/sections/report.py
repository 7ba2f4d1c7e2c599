"""Formats the results. A ratio is the median of the ratios within each round."""
from statistics import median
from typing import Dict, List, NamedTuple, Sequence

from workers import Sample

OURS = ("tidelock", "combined")
REPLICATED = ("zookeeper", "etcd")
SINGLE = ("redis", "postgresql")


class Cell(NamedTuple):
    language: str
    load: str
    variant: str


Results = Dict[Cell, List[Sample]]  # one sample for each round
Row = Dict[str, List[Sample]]  # by variant


def rates(row: Row, variants: Sequence[str]) -> List[str]:
    return [f"{float('%.3g' % median(sample.rate for sample in row[variant])):,.0f}"
            if variant in row else "" for variant in variants]


def ratios(row: Row, peers: Sequence[str]) -> str:
    """Both of Tidelock's variants, relative to the fastest of these peers."""
    best = [max(sample.rate for sample in samples)
            for samples in zip(*(row[peer] for peer in peers if peer in row))]
    return " / ".join(f"{median(ours.rate / rate for ours, rate in zip(row[variant], best)):.2f}x"
                      for variant in OURS)


def cpu(row: Row) -> str:
    return " / ".join(f"{median(sample.cpu_us for sample in row[variant]):.0f}" for variant in OURS)


def table(headings: Sequence[str], lines: Sequence[Sequence[str]]) -> str:
    rule = ["---", *["--:"] * (len(headings) - 1)]
    return "".join(f"| {' | '.join(line)} |\n" for line in (headings, rule, *lines))


def tables(results: Results) -> List[str]:
    rows: Dict[str, Row] = {}
    for cell, samples in results.items():
        rows.setdefault(f"{cell.language.title()}, {cell.load}", {})[cell.variant] = samples
    replicated = table(
        ["Sections per second", "Tidelock, three calls", "Tidelock, combined", "ZooKeeper", "etcd",
         "Advantage over the better peer", "Tidelock's client CPU (µs)"],
        [[title, *rates(row, OURS + REPLICATED), ratios(row, REPLICATED), cpu(row)]
         for title, row in rows.items()])
    single = [[title, *rates(row, SINGLE), *(ratios(row, [peer]) for peer in SINGLE)]
              for title, row in rows.items() if SINGLE[0] in row]
    if not single:
        return [replicated]
    return [replicated, table(["Not replicated", "One Redis", "One PostgreSQL",
                               "Tidelock relative to Redis", "Relative to PostgreSQL"], single)]
