"""cli_inputs.py -- the command line gives the results of input_table.py, as the libraries do."""
import json
import os
import shlex
import subprocess
import sys
from typing import List

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lib"))
from input_table import DATA, VALUES, Case, shows_key, table  # noqa: E402
from tidelock import TIDELOCK, begin, rule, run, same  # noqa: E402

# The command line prints causes instead of error names.
WORDS = {"unreachable": "certificate", "wrong_cluster": "cluster", "config": ""}


def check(cases: List[Case]) -> None:
    wrong = []
    for case in cases:
        word = case.word or WORDS.get(case.error, "")
        for timeout_ms in (300, 10000) if case.error else (10000,):  # the first may be too short
            command = shlex.join([TIDELOCK, "stat", "/", "--access", case.access,
                                  "--timeout", "%dms" % timeout_ms])
            done = subprocess.run(table().with_hosts(command), shell=True, capture_output=True,
                                  text=True, stdin=subprocess.DEVNULL, check=False)
            if word in done.stderr:
                break
        if bool(done.returncode) != bool(case.error) or word not in done.stderr \
                or shows_key(case, done.stderr):
            wrong.append("%s: status %d, %s" % (case.what, done.returncode, done.stderr))
    assert not wrong, "\n".join(wrong)


def tidelock(*words: str, data: bytes = b"") -> bytes:
    return subprocess.run([TIDELOCK, *words, "--servers", table().server.servers], input=data,
                          stdout=subprocess.PIPE, check=True).stdout


@rule
def certificates_and_host_names() -> None:
    check(table().certificates)


@rule
def access_files() -> None:
    check(table().access_files)


@rule
def values() -> None:
    """JSON has no form for the table's binary values."""
    tidelock("create", "/node")
    for data in DATA:
        tidelock("set", "/node", "-", data=data)
        same(tidelock("get", "/node"), data, "the data")
    result = json.loads(tidelock("call", "echo.back", "-", data=json.dumps(VALUES).encode()))
    same(repr(result), repr(VALUES), "the result")


begin(600)
run()
