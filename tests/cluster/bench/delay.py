"""delay.py -- tests/bench/delay.sh measures Tidelock through its relays and updates a document.

Only lower limits are checked, because a busy machine can add any amount of time.
"""
import os
import re
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../../lib"))
from tidelock import begin, make_folder, rule, run, same  # noqa: E402

BEFORE, AFTER = "# Page\n<!-- delay.sh: begin -->\n", "<!-- delay.sh: end -->\nThe rest.\n"

begin(180)
page, work = os.path.join(make_folder(), "page.md"), make_folder()


def delay(page_text, *flags):
    with open(page, "w", encoding="utf-8") as file:
        file.write(page_text)
    return subprocess.run(
        ["sh", os.path.join(HERE, "../../bench/delay.sh"), "--doc", page, "--dir", work, *flags],
        capture_output=True, text=True, timeout=150)


@rule
def writes_cross_the_relays_and_the_table_replaces_the_old_one():
    done = delay(BEFORE + "old table\n" + AFTER, "--systems", "tidelock", "--samples", "1",
                 "--round-trip-ms", "20", "--no-throughput")
    same(done.returncode, 0, done.stderr[-2000:])
    with open(page, encoding="utf-8") as file:
        text = file.read()
    assert text.startswith(BEFORE) and text.endswith(AFTER) and "old table" not in text, text
    trips = {title: float(value)
             for title, value in re.findall(r"^\| (.+) \| ([\d.]+) \|$", text, re.MULTILINE)}
    same(len(trips), 10, "the number of rows")
    assert trips["write at the leader"] >= 1 and trips["lock and unlock at a follower"] >= 2, text
    same(os.listdir(work), [], "the files that were left")


@rule
def a_document_without_markers_is_rejected_before_anything_is_measured():
    done = delay("# Page\n")
    same(done.returncode, 2, done.stderr)
    assert "delay.sh: begin" in done.stderr, done.stderr


run()
