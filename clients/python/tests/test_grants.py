import os
import queue
import signal
import threading

import pytest

import tidelock
from tidelock._core import backlog


def waiting(client, path):
    return (client.query("lock.state", {"path": path}) or {}).get("waiting", 0)


def test_a_loss_is_signalled_and_raised_at_the_end_of_the_block(client, other, path):
    reasons = queue.Queue()
    with pytest.raises(tidelock.LockLost) as caught:
        with client.lock(path) as lock:
            lock.on_lost(lambda error: reasons.put((error.name, client.exists(lock.path))))
            other.delete(lock.path)
            assert lock.lost.wait(20) and not lock.held
    assert isinstance(caught.value.__cause__, tidelock.NoNode)
    assert reasons.get(timeout=20) == ("no_node", False)
    lock.close()


def test_a_loss_does_not_hide_the_exception_of_the_block(server, client, path):
    with pytest.raises(KeyError), client.lock(path):
        server.expire_session(client)
        raise KeyError


def test_a_deletion_that_overtakes_the_response_is_detected(client, other, path, monkeypatch):
    client.lock(path + "-first")
    grants = client._driver.engine.grants
    add = grants.add
    monkeypatch.setattr(grants, "node_deleted", lambda *_: None)
    monkeypatch.setattr(grants, "add", lambda hold: (other.delete(hold.path), add(hold)))
    with pytest.raises(tidelock.LockLost), client.lock(path) as lock:
        monkeypatch.undo()
        assert lock.wait(20)


def test_a_release_is_not_a_loss(client, path):
    with client.lock(path) as lock:
        lock.check()
    assert (lock.held, lock.lost.is_set(), lock.error) == (False, True, None)
    with pytest.raises(tidelock.LockLost):
        lock.check()


def test_releasing_twice_keeps_the_outer_reentrant_hold(client, other, path):
    with client.lock(path, reentrant=True) as outer:
        with client.lock(path, reentrant=True) as inner:
            inner.release()
        assert outer.held and other.try_lock(path) is None
    assert other.try_lock(path)


def test_held_stays_false_after_the_local_deadline(client, path):
    lock = client.lock(path)
    session = lock._hold.session
    until, session.until = session.until, 0
    assert not lock.held
    session.until = until  # as a late renewal would
    assert not lock.held and lock.error.name == "session_expired"


def test_an_error_names_the_operation_and_the_path(client, other, path):
    with client.lock(path), pytest.raises(TimeoutError) as caught:
        other.lock(path, wait=0.01)
    error = caught.value
    assert str(error).endswith(f"(lock.acquire {path})")
    assert (error.operation, error.path, error.message) == ("lock.acquire", path, "timeout")
    rebuilt = type(error)(*error.args)
    assert (rebuilt.name, str(rebuilt)) == ("timeout", str(error))


def test_a_read_lock_can_be_upgraded_and_downgraded(client, other, path):
    with client.read_lock(path) as reader:
        with other.read_lock(path), pytest.raises(tidelock.Timeout):
            reader.upgrade(wait=0.01)
        writer = reader.upgrade()
        assert not reader.held and other.try_read_lock(path) is None
        with writer.downgrade():
            assert other.try_write_lock(path) is None
    assert other.try_write_lock(path)


def test_any_built_in_grant_can_be_acquired_by_name(client, other, path):
    with client.try_acquire("semaphore.acquire", {"path": path, "limit": 1}) as grant:
        assert grant.held and other.try_acquire("semaphore.acquire", {"path": path}) is None
    with other.acquire("id.lease", {"path": path + "-id", "size": 1}) as lease:
        assert lease.result["number"] == 0 and other.try_semaphore(path)


def test_a_scope_cancels_a_waiting_thread_but_not_a_release(client, other, path, eventually):
    other.lock(path)
    scope = tidelock.CancelScope()
    threading.Thread(target=lambda: (eventually(lambda: waiting(other, path)),
                                     scope.cancel())).start()
    with pytest.raises(tidelock.Cancelled), scope, client.lock(path + "-outer"):
        client.lock(path)
    with pytest.raises(tidelock.Cancelled), scope:
        client.create(path + "-never")
    eventually(lambda: not waiting(other, path))
    assert other.try_lock(path + "-outer") and not other.exists(path + "-never")


def test_keyboard_interrupt_withdraws_the_call(client, other, path, eventually):
    other.lock(path)
    previous = signal.signal(signal.SIGUSR1, signal.default_int_handler)
    threading.Thread(target=lambda: (eventually(lambda: waiting(other, path)),
                                     os.kill(os.getpid(), signal.SIGUSR1))).start()
    try:
        with pytest.raises(KeyboardInterrupt):
            client.lock(path)
    finally:
        signal.signal(signal.SIGUSR1, previous)
    eventually(lambda: not waiting(other, path))


def test_identical_acquisitions_beyond_the_limit_wait_in_the_client(client, other, path,
                                                                    monkeypatch):
    monkeypatch.setattr(backlog, "IDENTICAL_MAX", 3)
    held = other.lock(path)
    calls = [client.start_write("call", "lock.acquire", {"path": path}) for _ in range(8)]
    calls.pop(4).cancel()
    client.lock(path + "-free").release()
    assert waiting(other, path) == 3
    held.release()
    for call in calls:
        client.call("lock.release", call.result(20)["value"])
    assert other.try_lock(path)


def test_the_leader_loop_survives_its_session(server, client, other, path):
    tokens = []

    def lead(term):
        tokens.append(term.token)
        if len(tokens) == 1:
            server.expire_session(client)
            client.create(path + "-plan", guard=term)
        elif len(tokens) == 2:
            other.call("election.resign", {"path": path, "token": term.token})
            client.create(path + "-plan", guard=term)
        else:
            client.close()

    client.while_leading(path, "me", lead)
    assert len(tokens) == 3 and tokens == sorted(set(tokens))
    assert not other.exists(path + "-plan")


def test_leaving_the_leader_loop_resigns(client, other, path):
    for term in client.terms(path, "one"):
        term.proclaim("two")
        assert other.leader(path).value == "two"
        break
    other.lead(path, wait=20)


def test_the_first_look_at_stopping_sees_an_earlier_request(client, other, path, eventually):
    other.create("/tidelock/recipes/evict", """return {
        now = function(tx, args) return tx:revoke(args.path, { grace = 3600000 }) end }""",
                 parents=True)
    with client.lock(path) as lock:
        assert other.call("evict.now", {"path": lock.path})
        eventually(lambda: lock._hold.is_recalled)
        assert lock.stopping.is_set() and lock.held
