"""The coverage build and its tests: shared by coverage.py and mutate.py."""
import fcntl
import functools
import glob
import hashlib
import json
import math
import os
import re
import select
import shlex
import shutil
import subprocess
import sys
import tempfile
import time
from collections import namedtuple

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
BUILD = os.path.join(ROOT, "build-coverage")
RECORDS = os.path.join(BUILD, "records")
FILE_BYTES_MAX = 4 << 30  # a mutant may write in an endless loop
MEMORY_BYTES_MAX = 6 << 30
OUTPUT_BYTES_MAX = 1 << 20
FEWER_SEEDS = {"SIM_SEEDS": "40", "SCENARIO_SEEDS": "1"}
PASS = re.compile(rb"^ok \d", re.M)
FAILURE = re.compile(rb"^(not ok \d+.*\n|Bail out!)", re.M)
NEXT_RULE = re.compile(rb"# next rule: (.*)\n")

Run = namedtuple("Run", "outcome seconds rules_passed output")  # outcome: passed, failed or timeout


def output_of(*command, cwd=ROOT):
    return subprocess.run(command, cwd=cwd, check=True, stdout=subprocess.PIPE, text=True).stdout


@functools.cache
def new_sources():
    """The product's C files that were added after the first release."""
    return [file for file in output_of("sh", ".ci/lint", "--list").split()
            if file.endswith(".c") and file.startswith(("core/", "lua/", "cli/"))]


def lock():
    """Two runs would overwrite each other's files. The lock is held until this process exits."""
    os.makedirs(RECORDS, exist_ok=True)
    try:
        fcntl.flock(os.open(RECORDS, os.O_RDONLY), fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        sys.exit(f"another run is using {BUILD}: wait until it has finished")


def build(targets):
    listed, counters = os.path.join(BUILD, "instrumented"), os.path.join(BUILD, "counters.o")
    with open(listed, "w") as file:
        file.writelines(os.path.join(ROOT, source) + "\n" for source in new_sources())
    output_of("cc", "-c", "-fPIC", "-D_GNU_SOURCE", f"{HERE}/counters.c", "-o", counters)
    linker = "-fuse-ld=mold" if shutil.which("mold") else ""
    output_of("cmake", "-G", "Ninja", "-S", ROOT, "-B", BUILD, "-DCMAKE_BUILD_TYPE=Coverage",
              "-DCMAKE_C_FLAGS_COVERAGE=-O1 -g1",
              f"-DCMAKE_C_COMPILER_LAUNCHER=sh;{HERE}/compile.sh;{listed}",
              f"-DCMAKE_C_STANDARD_LIBRARIES={counters} --coverage -Wl,--wrap=__gcov_exit {linker}")
    subprocess.run(["ninja", "--quiet", "-j1", "-C", BUILD, *targets], check=True)


def all_tests():
    """The path of each test file. The parts of the slow recipes.sh also count as tests."""
    scripts = [file for kind in ("unit/*", "cluster/*") for suffix in ("sh", "py")
               for file in glob.glob(f"tests/{kind}/*.{suffix}", root_dir=ROOT)]
    prepared = {file[:-2] + "py" for file in scripts if file.endswith(".sh")}
    programs = [file for pattern in ("tests/unit/*/t_*.c", "tests/recipes/*_test.lua",
                                     "recipes/*_test.lua")
                for file in glob.glob(pattern, root_dir=ROOT)]
    return sorted(programs + [file for file in scripts if file not in prepared]) + [
        "tests/sim/seeds.sh", "tests/sim/scenarios.sh"]


def program_of(test):
    return os.path.basename(test)[:-2] if test.endswith(".c") else None


def command_of(test, build_directory):
    if program_of(test):
        return [os.path.join(build_directory, "tests", program_of(test))]
    if test.endswith("_test.lua"):
        return [f"{build_directory}/bin/tidelock", "recipe", "test", test.replace("_test.", ".")]
    python = "/usr/bin/python3" if os.path.exists("/usr/bin/python3") else "python3"
    return ["sh", test] if test.endswith(".sh") else [python, "-B", "-u", test]


def read_output(process, deadline, is_decided, on_rule):
    """Returns the output so far, and whether the deadline has passed."""
    output, scanned = b"", 0
    while select.select([process.stdout], [], [], max(0, deadline - time.monotonic()))[0]:
        piece = os.read(process.stdout.fileno(), 1 << 16)
        output += piece
        for match in NEXT_RULE.finditer(output, scanned):
            scanned = match.end()
            on_rule(match.group(1).decode())
        scanned = max(0, scanned - max(0, len(output) - OUTPUT_BYTES_MAX))
        output = output[-OUTPUT_BYTES_MAX:]
        if not piece or is_decided(output):
            return output, False
        if time.monotonic() > deadline:
            break
    return output, True


def run(test, build_directory, timeout_s, scratch, rules=None, on_rule=None, **variables):
    """Runs a test until its first failure, or until it has passed `rules` rules.

    If `on_rule` is given, the test pauses before each rule while `on_rule(name)` runs."""
    def is_decided(output):
        return FAILURE.search(output) or len(PASS.findall(output)) >= (rules or math.inf)

    def record_and_resume(name):
        on_rule(name)
        os.write(resume, b".")

    started = time.monotonic()
    pause, resume = os.pipe()
    environment = dict(os.environ, TIDELOCK_BUILD=build_directory, **FEWER_SEEDS, **variables)
    if on_rule and not test.endswith(".sh"):
        environment["TIDELOCK_TEST_RECORDER"] = str(pause)
    command = ["prlimit", "--core=0", f"--fsize={FILE_BYTES_MAX}", f"--data={MEMORY_BYTES_MAX}",
               "sh", f"{HERE}/isolate.sh", scratch, *command_of(test, build_directory)]
    with subprocess.Popen(command, cwd=ROOT, env=environment, pass_fds=[pause] if on_rule else [],
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT) as process:
        output, timed_out = read_output(process, started + timeout_s, is_decided, record_and_resume)
        if timed_out or is_decided(output):
            process.kill()
            outcome = "timeout" if timed_out else "failed" if FAILURE.search(output) else "passed"
        else:
            outcome = "passed" if process.wait() == 0 else "failed"
    os.close(pause)
    os.close(resume)
    return Run(outcome, time.monotonic() - started, len(PASS.findall(output)),
               output.decode(errors="replace"))


def scratch_directory():
    return tempfile.TemporaryDirectory(prefix="m", ignore_cleanup_errors=True)


@functools.cache
def digest(file):
    with open(os.path.join(ROOT, file), "rb") as text:
        return hashlib.sha256(text.read()).hexdigest()


def record_path(test):
    return os.path.join(RECORDS, test.replace("/", "-") + ".json")


def load_records():
    """What each passing test executed. Omits source files that have changed since."""
    records = {}
    for test in all_tests():
        if os.path.exists(record_path(test)):
            with open(record_path(test)) as file:
                record = json.load(file)
            record["files"] = {source: executed for source, executed in record["files"].items()
                               if os.path.exists(os.path.join(ROOT, source))
                               and executed["digest"] == digest(source)}
            records[test] = record
    return records


@functools.cache
def compile_commands():
    """For each source file, its compiler command and its object file."""
    with open(os.path.join(BUILD, "compile_commands.json")) as file:
        commands = [(os.path.relpath(entry["file"], ROOT), shlex.split(entry["command"]))
                    for entry in json.load(file)]
    # The Lua module is compiled once for each version of Lua. The first one counts.
    return {source: (words, words[words.index("-o") + 1]) for source, words in reversed(commands)}


def gcov(sources):
    """For each source file, gcov's entries for the lines that contain code."""
    objects = [compile_commands()[source][1] for source in sources]
    if not objects:
        return {}
    text = subprocess.run(["gcov", "--json-format", "--stdout", "--branch-probabilities", *objects],
                          cwd=BUILD, check=True, capture_output=True, text=True).stdout
    files = {os.path.relpath(os.path.join(BUILD, file["file"]), ROOT): file["lines"]
             for line in text.splitlines() for file in json.loads(line)["files"]}
    return {source: files.get(source, []) for source in sources}
