import os
import queue
import threading

import pytest

import tidelock
from tidelock import State


def test_an_expiry_fails_writes_and_one_read_until_connect(server, path):
    client = server.client(reopen_session=False)
    server.expire_session(client)
    with pytest.raises(tidelock.SessionExpired):
        client.get("/")
    client.get("/")
    with pytest.raises(tidelock.SessionExpired):
        client.create(path)
    client.connect()
    client.create(path)


def test_connect_acknowledges_the_ephemeral_nodes_of_an_expired_session(server, client, path):
    client.write("multi", [["create", path, "", {"ephemeral": True}]])
    server.expire_session(client)
    with pytest.raises(tidelock.SessionExpired, match=path):
        client.create(path + "-data")
    client.connect()
    client.create(path + "-data")


def test_listeners_see_an_outage_and_a_new_session(tidelock_server):
    client, states = tidelock_server.client(), queue.Queue()
    client.add_listener(states.put)
    lock = client.lock("/lock")
    tidelock_server.stop()
    assert states.get(timeout=20) is State.SUSPENDED
    with pytest.raises(tidelock.Timeout) as caught:
        client.create("/never", timeout=0.01)
    tidelock_server.start()
    assert states.get(timeout=20) is State.CONNECTED
    assert lock.held and not caught.value.maybe_done and not client.exists("/never")
    first = client.session_id
    tidelock_server.expire_session(client)
    lock.release()
    client.create("/later")
    assert client.session_id != first and not lock.held
    client.close()
    assert [states.get(timeout=20) for _ in range(3)] == [State.EXPIRED, State.CONNECTED,
                                                          State.CLOSED]


def test_close_ends_waiting_calls_threads_and_descriptors(server, other, path, eventually):
    def resources():
        return set(threading.enumerate()) | set(os.listdir("/dev/fd"))

    other.lock(path)
    before = resources()
    with tidelock.Client(server.address) as client:
        pending = client.start_write("call", "lock.acquire", {"path": path})
        watch = client.watch("/")
        client.get("/")
    for call in (pending.result, lambda: list(watch), lambda: client.get("/")):
        with pytest.raises(tidelock.Closed):
            call()
    eventually(lambda: len(resources()) <= len(before))


def test_a_burst_beyond_the_window_is_applied_in_order(client, path):
    client.create(path)
    burst = [client.start_write("set", path, b"x") for _ in range(5000)]
    assert [pending.result()["stat"]["version"] for pending in burst] == list(range(1, 5001))


def test_the_constructor_gives_up_at_its_timeout(tmp_path):
    with pytest.raises(tidelock.Unavailable, match="absent"):
        tidelock.Client(f"unix:{tmp_path}/absent", timeout=2)  # it names a failed attempt
