import contextvars
import threading

import pytest

import tidelock
from tidelock._core import watches


def test_a_follower_delivers_every_version_as_bytes(server, client, path):
    config = client.config(path)
    assert config.get() is None
    with server.client(session=None) as reader, reader.config(path).follow() as follower:
        with pytest.raises(tidelock.Timeout):
            follower.next(0.01)
        config.put("text")
        first = follower.next(20)
        config.put(b"\xff", version=1)
        config.rollback(1)
        client.set(path, "plain write")
        later = [follower.next(20) for _ in range(3)]
        assert [v.data for v in (first, *later)] == [b"text", b"\xff", b"text", b"plain write"]
        assert reader.config(path).follow(after=first).next(20) == later[0]
    assert list(follower) == []


def test_observers_see_each_leader(client, other, path):
    leaders = other.leaders(path)
    assert next(leaders) is None
    with client.lead(path, "one") as term:
        assert next(leaders) == "one"
        term.proclaim("two")
        assert next(leaders) == "two"
    assert next(leaders) is None


def test_a_registry_follower_sees_updates_and_expiries(server, client, other, path):
    with other.registry(path).follow("up") as follower:
        assert follower.next(20) == []
        member = client.registry(path).join("a", "10.0.0.1")
        assert [m.data for m in follower.next(20)] == ["10.0.0.1"]
        member.update(state="draining")
        assert follower.next(20) == []
        member.update(state="up")
        assert len(follower.next(20)) == 1
        server.expire_session(client)
        assert follower.next(20) == [] and not member.held


def test_a_claim_is_done_only_if_its_block_succeeds(client, path):
    jobs = client.queue(path)
    jobs.add("later")
    jobs.add("first", priority=1)
    with pytest.raises(KeyError), jobs.claim():
        raise KeyError
    assert jobs.size() == 2
    with jobs.claim() as claim:
        assert claim.data == b"first"
    assert (jobs.take(), jobs.try_claim(), jobs.size()) == (b"later", None, 0)


def test_an_untyped_take_that_times_out_puts_its_item_back(tidelock_server, tidelock_client):
    tidelock_client.queue("/jobs").add("item", priority=7)
    tidelock_server.pause()
    with pytest.raises(tidelock.Timeout) as caught:
        tidelock_client.call("queue.take", {"path": "/jobs"}, timeout=0.05)
    tidelock_server.resume()
    claim = tidelock_client.queue("/jobs").claim(20)
    assert caught.value.maybe_done and (claim.data, claim.result["item"][:3]) == (b"item", "007")


def test_a_counter_respects_its_bounds(client, path):
    counter = client.counter(path)
    assert (counter.add(), counter.add(2 ** 62), counter.wait_for(5)) == (1, *[2 ** 62 + 1] * 2)
    with pytest.raises(tidelock.Refused):
        counter.add(max=5)


def test_an_unread_watch_pauses_and_misses_nothing(client, path, monkeypatch):
    monkeypatch.setattr(watches, "UNREAD_BYTES_MAX", 1000)
    client.create(path)
    with client.watch(path) as watch:
        assert [watch.next(20).kind for _ in range(2)] == ["node", "ready"]
        written = [b"%d" % i for i in range(30)]
        for pending in [client.start_write("set", path, data) for data in written]:
            pending.result()
        assert watch._items.qsize() < 10
        assert [watch.next(20).data for _ in written] == written
        assert watch.next(0) is None


def test_a_forgotten_follower_leaves_no_watch(client, path, eventually):
    for _ in client.observe(path):
        break
    eventually(lambda: not client._driver.engine.watches.all)


def test_done_fails_if_the_item_stays_in_the_queue(client, path, eventually):
    jobs = client.queue(path)
    jobs.add("item")
    for end in (lambda claim: claim.give_back(), lambda claim: client.delete(claim.path)):
        claim = jobs.claim(20)
        end(claim)
        eventually(lambda: not claim.held)
        with pytest.raises(tidelock.LockLost):
            claim.done()
    with jobs.claim(20) as claim:
        claim.give_back()
    with jobs.claim(20) as claim:
        claim.done()
    assert jobs.size() == 0


def test_the_loss_of_a_term_cancels_the_calls_of_its_block(client, other, path, eventually):
    jobs = client.queue(path + "/jobs")

    def depose(term):
        eventually(lambda: (other.query("queue.state", {"path": jobs.path}) or {}).get("waiting"))
        other.delete(term.path)

    terms = client.terms(path + "/leader")
    with next(terms) as term:
        operator = threading.Thread(target=depose, args=(term,))
        operator.start()
        jobs.claim(20)
        pytest.fail("the claim was not cancelled")
    operator.join()
    assert not term.held and jobs.size() == 0
    terms.close()


def test_a_lost_term_ends_its_wait_and_hides_no_outer_cancellation(client, other, path):
    terms, waits = client.terms(path), []
    term = next(terms)
    with pytest.raises(tidelock.Cancelled), tidelock.CancelScope() as outer, term:
        contextvars.Context().run(other.delete, term.path)  # outside the scope of the term
        waits += [term.wait(20), term.wait(20)]
        outer.cancel()
        client.exists(path)
    assert waits == [True, True]


def test_the_blocking_leader_loop_rejects_an_async_task(client, path):
    async def task(term):
        pass

    for wrong in (task, lambda term: task(term), None):
        with pytest.raises(tidelock.BadArgument, match="AsyncClient"):
            client.while_leading(path, "a", wrong)
        assert client.leader(path) is None


def test_invalid_arguments_are_reported_in_the_terms_of_the_api(server, client, path):
    for cause, call in (("a guard must be", lambda: client.create(path, guard=True)),
                        ("not dict", lambda: client.queue(path).add({"a": 1})),
                        ("not NoneType", lambda: client.config(path).put(None)),
                        ("0 to 60 seconds", lambda: client.lock(path, delay=5000)),
                        ("1 to 600 seconds", lambda: server.client(session=10000)),
                        ("1 to 600 seconds", lambda: server.client(session=0.1))):
        with pytest.raises(tidelock.BadArgument, match=cause):
            call()
    assert not client.exists(path)
    client.lock(path, wait=2 * 86400, delay=60).release()


def test_a_dead_letter_has_the_id_from_add_and_the_exception_of_the_block(client, path):
    queue = client.queue(path)
    item = queue.add("x", max_attempts=1)
    with pytest.raises(ValueError), queue.claim():
        raise ValueError("no such address")
    assert [(d.id, d.error) for d in queue.dead_letters()] == [
        (item, "ValueError: no such address")]
    assert queue.remove(item)


def test_a_negative_delay_is_zero(client, path):
    queue = client.queue(path)
    queue.add("x", delay=-0.001)
    assert not queue.claim(wait=20).retry(-1)
    assert queue.take(wait=20) == b"x"
