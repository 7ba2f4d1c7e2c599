"""Runs pytest and reports in TAP. Everything else that pytest prints is a comment."""
import contextlib
import io
import sys

import pytest


class Tap:
    def __init__(self):
        self.results = {}

    def pytest_runtest_logreport(self, report):
        if report.failed:
            self.results[report.nodeid] = "not ok", ""
        elif report.skipped:
            self.results[report.nodeid] = "ok", " # SKIP " + report.longrepr[2]
        else:
            self.results.setdefault(report.nodeid, ("ok", ""))


tap, output = Tap(), io.StringIO()
with contextlib.redirect_stdout(output):
    status = pytest.main(["-q", "-p", "no:cacheprovider", *sys.argv[1:]], plugins=[tap])
print(f"1..{len(tap.results)}")
for number, (name, (outcome, note)) in enumerate(tap.results.items(), 1):
    print(f"{outcome} {number} - {name}{note}")
for line in output.getvalue().splitlines():
    print("# " + line)
sys.exit(status)
