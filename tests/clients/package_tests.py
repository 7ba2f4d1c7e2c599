"""package_tests.py LANGUAGE -- runs a library's own tests, its packaging test and the examples of
its manual page, and merges their results into one TAP stream."""
import os
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from typing import List

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lib"))
from commands import HERE, TOOL_MISSING  # noqa: E402


def results(language: str, suite: str) -> List[str]:
    """One TAP result for each test, with %d in the place of its number."""
    done = subprocess.run([os.path.join(HERE, language, "run"), suite], stdout=subprocess.PIPE,
                          text=True, stdin=subprocess.DEVNULL, check=False)
    skipped = re.search(r"^1\.\.0 # SKIP(.*)", done.stdout, re.M | re.I)
    if done.returncode == TOOL_MISSING or skipped:
        reason = " ".join((skipped[1] if skipped else done.stdout).split())
        return ["ok %%d - %s # SKIP %s" % (suite, reason)]
    tests = re.findall(r"^(ok|not ok)\b *\d* *-? *(.*)", done.stdout, re.M)
    lines = ["%s %%d - %s: %s" % (outcome, suite, name) for outcome, name in tests]
    plans = re.findall(r"^1\.\.(\d+)", done.stdout, re.M)
    if done.returncode != 0 or plans != [str(len(tests))]:
        lines.append("not ok %%d - %s: exit status %d, %d tests, plan %s" % (
            suite, done.returncode, len(tests), ", ".join(plans) or "missing"))
    if any(line.startswith("not ok") for line in lines):
        lines[-1] += "".join("\n# " + line for line in done.stdout.splitlines())
    return lines


def main() -> None:
    # The suites mostly wait. Those of a compiled language share their build directory.
    with ThreadPoolExecutor(3 if sys.argv[1] in ("python", "javascript") else 1) as pool:
        suites = pool.map(lambda suite: results(sys.argv[1], suite), ("test", "package", "docs"))
        lines = [line for suite in suites for line in suite]
    print("1..%d" % len(lines))
    for number, line in enumerate(lines, 1):
        print(line.replace("%d", str(number), 1))
    sys.exit(any(line.startswith("not ok") for line in lines))


main()
