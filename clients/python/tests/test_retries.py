import pytest

from tidelock._core import session
from tidelock._core.request import Write
from tidelock.errors import make_error


@pytest.fixture
def abandoned_at(monkeypatch):
    """Rejects a call with `busy` at each of the times, and returns when it is abandoned."""
    def reject(*seconds):
        call = Write("call", ("lock.acquire", {"path": "/lock"}), {})
        for second in seconds:
            monkeypatch.setattr(session, "clock", lambda: second)
            if session._should_abandon(call, make_error("busy", "rejected")):
                return second
    return reject


def test_slow_rejections_do_not_extend_the_retry_period(abandoned_at):
    assert abandoned_at(0, 9, 18, 27) == 18


def test_a_call_that_has_waited_gets_a_new_retry_period(abandoned_at):
    assert abandoned_at(0, 10, 19, 20, 21) == 20
