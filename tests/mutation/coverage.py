"""Measures the line and branch coverage of the C code that was added after the first release."""
import argparse
import functools
import glob
import json
import os
import re
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from fnmatch import fnmatch

import suite
from areas import AREAS, sources_of

TIMEOUT_S = 400
DATA_FILES = threading.Lock()  # all tests share the .gcda files
# In a .gcda file, a record of counters that are all zero has a negative length.
NONZERO_COUNTERS = re.compile(rb"\x00\x00\xa1\x01...[\x00-\x7f]", re.S)


def data_file(source):
    return os.path.join(suite.BUILD, suite.compile_commands()[source][1][:-2] + ".gcda")


def remove_data_files():
    for path in glob.glob(f"{suite.BUILD}/CMakeFiles/**/*.gcda", recursive=True):
        os.unlink(path)


def has_run(source):
    if not os.path.exists(data_file(source)):
        return False
    with open(data_file(source), "rb") as file:
        return NONZERO_COUNTERS.search(file.read()) is not None


def write_data_files(counters):
    """Converts the counters of each binary to .gcda files. Returns the programs among them."""
    remove_data_files()
    environment = dict(os.environ, COUNTERS_DIR=counters, COUNTERS_DUMP="1")
    programs = []
    for name in sorted(os.listdir(counters)):
        for program in (f"bin/{name}", f"tests/{name}"):
            if os.path.isfile(f"{suite.BUILD}/{program}"):
                subprocess.run([f"{suite.BUILD}/{program}"], env=environment, check=True)
                programs.append(program)
        if ".so" in name and os.path.isfile(f"{suite.BUILD}/{name}"):
            subprocess.run(["true"], env=dict(environment, LD_PRELOAD=f"{suite.BUILD}/{name}"))
    return programs


def branches_of(lines, only_taken):
    return [f"{line['line_number']}.{number}" for line in lines
            for number, branch in enumerate(line["branches"])
            if branch["count"] > 0 or not only_taken]


@functools.cache
def counter_ranges(binary):
    """For each instrumented function of a program, its name and its part of the counter file."""
    paths = [f"{suite.BUILD}/{directory}/{binary}" for directory in ("bin", "tests")]
    rows = [line.split() for path in filter(os.path.isfile, paths)
            for line in suite.output_of("nm", "-S", "--defined-only", path).splitlines()]
    counters = [(int(row[0], 16), int(row[1], 16), row[3].removeprefix("__gcov0."))
                for row in rows if row[-1].startswith("__gcov0.")]
    first = min(counters)[0] if counters else 0
    return [(name, slice(start - first, start - first + size)) for start, size, name in counters]


class RuleRecorder:
    """Notes the duration of each rule and the functions that it executes."""

    def __init__(self, counters):
        self.counters, self.previous, self.started = counters, {}, time.monotonic()
        self.name, self.rules = "", {}  # the name "" stands for the code before the first rule

    def next_rule(self, name):
        rule = self.rules.setdefault(self.name, {"seconds": 0, "functions": []})
        rule["seconds"] += time.monotonic() - self.started
        for binary in os.listdir(self.counters):
            with open(os.path.join(self.counters, binary), "rb") as file:
                now = file.read()
            before = self.previous.get(binary) or bytes(len(now))
            if now != before:
                rule["functions"] += [function for function, part in counter_ranges(binary)
                                      if now[part] != before[part]]
            self.previous[binary] = now
        self.name, self.started = name, time.monotonic()


def record(test):
    with suite.scratch_directory() as scratch:
        counters = os.path.join(scratch, "counters")
        os.mkdir(counters)
        recorder = RuleRecorder(counters)
        run = suite.run(test, suite.BUILD, TIMEOUT_S, scratch, on_rule=recorder.next_rule,
                        COUNTERS_DIR=counters)
        recorder.next_rule(None)
        print(f"{run.outcome:7} {run.seconds:6.1f} s  {test}", flush=True)
        if run.outcome != "passed":
            print("\n".join("    " + line for line in run.output.splitlines()[-8:]))
            return
        with DATA_FILES:
            programs = write_data_files(counters)
            executed = suite.gcov(list(filter(has_run, suite.new_sources())))
    files = {source: {"digest": suite.digest(source), "branches": branches_of(lines, True),
                      "lines": [line["line_number"] for line in lines if line["count"] > 0]}
             for source, lines in executed.items()}
    with open(suite.record_path(test), "w") as file:
        json.dump({"rules": recorder.rules, "programs": programs, "files": files}, file)


def report(by_file):
    remove_data_files()
    records = suite.load_records()
    counts = {}
    for source, lines in suite.gcov(suite.new_sources()).items():
        executed = [r["files"][source] for r in records.values() if source in r["files"]]
        counts[source] = (len({line for e in executed for line in e["lines"]}),
                          len({line["line_number"] for line in lines}),
                          len({branch for e in executed for branch in e["branches"]}),
                          len(set(branches_of(lines, False))))
    groups = {source: [source] for source in counts} if by_file else {}
    groups |= {area: sources_of(area) for area in AREAS}
    groups["all six areas"] = [source for area in AREAS for source in groups[area]]
    groups["all new code"] = list(counts)
    print(f"{len(records)} of {len(suite.all_tests())} test files are recorded")
    for name, sources in groups.items():
        run, lines, taken, branches = map(sum, zip(*(counts[source] for source in sources)))
        print(f"lines {run:5}/{lines:<5} {run / max(lines, 1):6.1%}   "
              f"branches {taken:5}/{branches:<5} {taken / max(branches, 1):6.1%}   {name}")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("patterns", nargs="*", metavar="PATTERN",
                        help="run only the tests whose paths match, such as 'tests/unit/*'")
    parser.add_argument("--report", action="store_true", help="run no tests")
    parser.add_argument("--files", action="store_true", help="also report each source file")
    parser.add_argument("--jobs", type=int, default=3, help="tests at a time (default: 3)")
    options = parser.parse_args()
    suite.lock()
    tests = [test for test in suite.all_tests()
             if any(fnmatch(test, pattern) for pattern in options.patterns or ["*"])]
    if not tests:
        parser.error("no test matches: a pattern must match a whole path below the project's root")
    if not options.report:
        programs = [suite.program_of(test) for test in tests if suite.program_of(test)]
        suite.build(["tidelockd", "tidelock", "tidelock-sim", "tidelock-tls", "tidelock-lua",
                     "tidelock-local", "bad_disk", *programs] if options.patterns else [])
        if any(test.startswith("tests/cluster/upgrade/") for test in tests):
            suite.output_of("env", f"TIDELOCK_BUILD={suite.BUILD}",
                            "sh", "tests/upgrade/released.sh")
        with ThreadPoolExecutor(options.jobs) as pool:
            list(pool.map(record, tests))
    report(options.files)


if __name__ == "__main__":
    main()
