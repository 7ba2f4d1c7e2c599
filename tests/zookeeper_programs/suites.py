#!/usr/bin/env python3
"""Runs the test suites of Curator and of ZooKeeper's Java client against Tidelock.

usage: suites.py [CLASS[#METHOD]...]    such as TestCreate or ClientTest#testPing. Default: all
"""
import collections
import glob
import os
import re
import signal
import subprocess
import sys
import tempfile
import zipfile

from harness import BUILD, FOLDER, HERE, JAVA, class_path, directory_of

CLASS_TIMEOUT_S = 1800
LOGS = os.path.join(BUILD, "suites")
SUPERUSER = "super:D/InIHSb7yEEbrWz8b9l71RjZJU="  # The tests log in as super:test.
SETTINGS = ("-ea", "-Xmx512m", "-Dzookeeper.serverCnxnFactory=suites.TidelockFactory",
            "-Dzookeeper.DigestAuthenticationProvider.superDigest=" + SUPERUSER,
            "--add-opens=java.base/java.lang=ALL-UNNAMED")


def read_list():
    """The lines of suites/classes.txt, by their first word."""
    lines = collections.defaultdict(list)
    with open(HERE + "/suites/classes.txt", encoding="utf-8") as file:
        for kind, *words in (line.split() for line in file if line.strip() and line[0] != "#"):
            lines[kind].append(words)
    return lines


def all_classes(lines):
    """Full names by short name."""
    names = ["org.apache.zookeeper." + name for words in lines["zookeeper"] for name in words]
    for jar in sorted(glob.glob(directory_of("suites") + "/curator-*-tests.jar")):
        names += [name[:-6].replace("/", ".") for name in sorted(zipfile.ZipFile(jar).namelist())
                  if re.search(r"/Test\w+\.class$", name)]
    omitted = {words[0] for words in lines["omit"]}
    return {name.split(".")[-1]: name for name in names if name.split(".")[-1] not in omitted}


def run_java(selector):
    """Returns (status, method, message) for each test."""
    log_path = "%s/%s.log" % (LOGS, selector.split(".")[-1])
    with tempfile.TemporaryDirectory() as work, open(log_path, "w+", errors="replace") as log:
        java = subprocess.Popen(
            [*JAVA, *SETTINGS, "-Djava.io.tmpdir=" + work, "-Dbuild.test.dir=" + work,
             "-cp", FOLDER + ":" + class_path("suites"), "suites.Runner", selector],
            cwd=LOGS, stdout=log, stderr=log, start_new_session=True,
            env={**os.environ, "TIDELOCK_BUILD": os.path.abspath(BUILD)})
        try:
            java.wait(CLASS_TIMEOUT_S)
        except subprocess.TimeoutExpired:
            pass
        finally:
            if java.poll() is None:
                os.killpg(java.pid, signal.SIGKILL)
        log.seek(0)
        results = re.findall(r"^RESULT (\w+) (\S+) (.*)$", log.read(), re.MULTILINE)
    return results + ([] if java.wait() == 0 else [("FAILED", "*", "the JVM did not finish")])


def verdicts(short, full, only, expected):
    """Many of these tests assume a quiet machine, so a failed test runs once more by itself."""
    for status, method, message in run_java(full + only):
        name = "%s#%s" % (short, method)
        if status == "SUCCESSFUL":
            yield "passed", name
        elif status == "ABORTED":
            yield "skipped", name + " # SKIP " + message
        elif name in expected:
            yield "expected failures", name + " # TODO " + expected[name]
        elif method != "*" and {r[0] for r in run_java(full + "#" + method)} == {"SUCCESSFUL"}:
            yield "passed on the second attempt", name + " (second attempt)"
        else:
            yield "failed", "%s: %s" % (name, message[:200])


def main():
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    lines = read_list()
    classes, counts = all_classes(lines), collections.Counter()
    expected = {words[0]: " ".join(words[1:]) for words in lines["fails"]}
    selected = [word.partition("#") for word in sys.argv[1:] or classes]
    for short, _, _ in selected:
        if short not in classes:
            sys.exit("no test class is named %s: see suites/classes.txt" % short)
    os.makedirs(LOGS, exist_ok=True)
    subprocess.run(["javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-d", FOLDER, "-cp",
                    class_path("suites"), *glob.glob(HERE + "/suites/*.java")], check=True)
    for short, mark, method in selected:
        for verdict, text in verdicts(short, classes[short], mark + method, expected):
            counts[verdict] += 1
            print("%s %d - %s" % ("not ok" if "fail" in verdict else "ok", sum(counts.values()),
                                  text), flush=True)
    print("1..%d\n# %s; the logs are in %s" % (
        sum(counts.values()), ", ".join("%s: %d" % item for item in counts.items()), LOGS))
    return 1 if counts["failed"] or not counts else 0


sys.exit(main())
