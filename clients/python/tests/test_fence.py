"""No write of a former holder is applied, wherever it comes from and however the lock was lost."""
import asyncio
import contextlib
import signal
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from test_asyncio import in_loop

import tidelock

PLACES = ["block", "pool", "timer", "generator", "listener", "second client",
          "pool with a second client"]
PROGRAM = """
import concurrent.futures, contextlib, contextvars, sys, threading, tidelock
address, path, cause, mode = sys.argv[1:]
client, second = tidelock.Client(address, session=60), tidelock.Client(address, session=60)
pool, started, heard = concurrent.futures.ThreadPoolExecutor(1), {}, threading.Event()

def write(place, writer=client):
    try:
        started[place] = writer.start_write("set", path, place)
    except tidelock.Error as error:
        started[place] = error

def steps():
    yield write("generator")

def live_block():
    with client.lock(path + "-live"):
        return client.counter(path + "-count").add()

pool.submit(int).result()  # its thread starts outside the block
limit = 1 if cause == "time limit" else None
lock = client.lock(path + "-lock", delay=0, max_hold=limit)
with contextlib.suppress(tidelock.LockLost), lock:
    lock.on_lost(lambda _: (write("listener"), heard.set()))
    stalled, resumed = threading.Event(), threading.Event()
    if mode == "paused":  # after SIGCONT, the writes must precede the reading of the notification
        client._driver.post(lambda: (stalled.set(), resumed.wait()))
        stalled.wait()
    print(client.session_id, lock.token, flush=True)
    sys.stdin.readline()
    assert mode == "paused" or lock.wait(60)
    write("block")
    pool.submit(write, "pool").result()
    pool.submit(write, "pool with a second client", second).result()
    timer = threading.Timer(0, write, ["timer"])
    timer.start()
    timer.join()
    contextvars.Context().run(next, steps())
    write("second client", second)
    resumed.set()
    heard.wait()
    for place, outcome in started.items():
        with contextlib.suppress(tidelock.GuardFailed, tidelock.SessionExpired):
            if isinstance(outcome, Exception):
                raise outcome
            outcome.result()
            place += " was applied"
        print(place)
    assert pool.submit(live_block).result() == 1
client.counter(path + "-count").add()
"""


@pytest.mark.parametrize("mode", ["notified", "paused"])
@pytest.mark.parametrize("cause", ["expiry", "time limit", "deletion", "revocation"])
def test_no_write_of_a_former_holder_is_applied(server, other, path, cause, mode):
    other.create(path)
    holder = subprocess.Popen([sys.executable, "-c", PROGRAM, server.address, path, cause, mode],
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
    try:
        session, token = map(int, holder.stdout.readline().split())
        if mode == "paused":
            holder.send_signal(signal.SIGSTOP)
        if cause == "expiry":
            other.read("session.end", session)
        elif cause == "deletion":
            other.delete(path + "-lock/holder")
        elif cause == "revocation":
            other.call("lock.release", {"path": path + "-lock", "token": token})
        with other.lock(path + "-lock"):
            other.set(path, "successor")
        holder.send_signal(signal.SIGCONT)
        refused = holder.communicate("\n", timeout=120)[0].splitlines()
    finally:
        holder.kill()
        holder.wait()
    assert (sorted(refused), holder.returncode) == (sorted(PLACES), 0)
    assert other.get(path).data == b"successor" and other.counter(path + "-count").get() == 2


@pytest.mark.parametrize("is_lost", [True, False])
@in_loop
async def test_only_a_loss_fences_a_job_of_a_cancelled_block(client, server, other, path, is_lost):
    started, ended, outcomes = threading.Event(), threading.Event(), []
    loop = asyncio.get_running_loop()

    def job():
        started.set()
        assert ended.wait(60)
        try:
            outcomes.append(other.create(path))
        except tidelock.GuardFailed:
            outcomes.append("refused")

    async def handler():
        async with client.lock(path + "-lock"):
            await loop.run_in_executor(pool, job)

    with ThreadPoolExecutor(1) as pool:
        pool.submit(int).result()
        task = asyncio.ensure_future(handler())
        assert await loop.run_in_executor(None, started.wait, 60)
        if is_lost:
            other.delete(path + "-lock/holder")
        else:
            task.cancel()
        with contextlib.suppress(tidelock.LockLost, asyncio.CancelledError):
            await task
        ended.set()
        await loop.run_in_executor(pool, other.create, path + "-next")
    assert outcomes == ["refused" if is_lost else path]
