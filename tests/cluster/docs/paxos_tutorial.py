"""paxos_tutorial.py -- every command of examples/learn/README.md gives what the page shows.

Method: all commands run in one shell; see tests/lib/console.py.
"""
import os
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../../lib"))
from console import check_page, matches  # noqa: E402
from tidelock import BIN, TIDELOCK, begin, make_folder, rule, run  # noqa: E402

PAGE = os.path.join(HERE, "../../../examples/learn/README.md")

begin(120)


@rule
def a_page_is_compared_word_by_word() -> None:
    assert matches("a 17 b\n", "a ... b\n") and matches("1\n2\n3\n", "...\n3\n")
    assert not matches("a 17 c\n", "a ... b\n") and not matches("ab", "a")


@rule
def what_the_page_shows_happens() -> None:
    folder = make_folder()
    try:
        count = check_page(PAGE, folder, 100, PATH=BIN + os.pathsep + os.environ["PATH"])
    finally:  # on success, the page has already cleaned up
        subprocess.run([TIDELOCK, "dev", "stop", "--dir", folder + "/learn"], check=False,
                       capture_output=True, timeout=60)
    assert count > 30, "%d commands" % count


run()
