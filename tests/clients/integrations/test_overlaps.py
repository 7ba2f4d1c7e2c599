"""Shows that overlaps.py rejects each kind of wrong history."""
import sys
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "lib"))
import overlaps  # noqa: E402
from tidelock import rule, run  # noqa: E402

PAUSED = "enter a 1, pause a, enter b 2, exit b 2, resume a, exit a 1"


def accepts(history, polls=False):
    """Each line takes a second."""
    try:
        return bool(overlaps.judge(list(enumerate(map(str.split, history.split(",")))), polls))
    except AssertionError:
        return False


@rule
def holds_without_a_fault_must_not_conflict():
    assert accepts("enter a 1 shared, enter b 2 shared, exit a 1, exit b 2, enter c 3, exit c 3")
    assert not accepts("enter a 1, enter b 2, exit a 1, exit b 2")
    assert not accepts("enter a 1 shared, enter b 2, exit b 2, exit a 1")
    assert not accepts("enter a 2, exit a 2, enter b 1, exit b 1")
    assert not accepts("enter a 1, exit a 1, enter b 1, exit b 1")


@rule
def a_fault_explains_a_stale_hold_of_its_worker_for_a_short_time():
    assert accepts(PAUSED)
    assert not accepts(PAUSED.replace("pause a", "pause c").replace("resume a", "resume c"))
    assert not accepts(PAUSED + ", enter a 1, exit a 1")
    assert accepts(PAUSED + ", enter a 1, exit a 1", polls=True)
    assert not accepts(PAUSED + ", enter a 1, exit a 1" * 2, polls=True)


run()
