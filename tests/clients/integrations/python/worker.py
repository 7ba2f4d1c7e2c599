"""A worker for ../faults.py: worker.py threads|asyncio|gunicorn|celery|fastapi|fastapi-leader

The last three run the examples of clients/python/examples, with their work replaced by a step that
prints the lines of the driver.
"""
import asyncio
import contextlib
import os
import signal
import socket
import sys
import threading
import time
import urllib.request

import tidelock

STEP_S = 0.05


@contextlib.contextmanager
def traced(token):
    os.write(1, f"enter {os.environ['WORKER']} {token}\n".encode())
    try:
        yield
    finally:
        os.write(1, f"exit {os.environ['WORKER']} {token}\n".encode())


def step(token):
    with traced(token):
        time.sleep(STEP_S)


async def async_step(token):
    with traced(token):
        await asyncio.sleep(STEP_S)


def repeat(action, pause=0.02):
    """Runs an action again and again on a new thread. Faults are expected to make it fail."""
    def run():
        while True:
            with contextlib.suppress(tidelock.Error, OSError):
                action()
            time.sleep(pause)

    threading.Thread(target=run, daemon=True).start()


def listen():
    """Returns a listening socket, and a function that sends a request to it."""
    listener = socket.create_server(("127.0.0.1", 0))
    url = "http://127.0.0.1:%d/reports" % listener.getsockname()[1]
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    return listener, lambda: opener.open(url, b"", 60).close()


def lazy_mutex():
    client = tidelock.Client(lazy=True, reopen_after_fork=True, reopen_session=True, session=4)
    return client.mutex("/locks/report", delay=1, reentrant=True)


def run_threads():
    def plain():
        if mutex.acquire(timeout=1):
            try:
                with mutex as lock:
                    step(lock.token)
            finally:
                mutex.release()

    mutex = lazy_mutex()
    repeat(plain)
    repeat(mutex(lambda: step(mutex.grant.token)))
    threading.Event().wait()


def run_asyncio():
    client = tidelock.AsyncClient(lazy=True, reopen_session=True, session=4)
    mutex = client.mutex("/locks/report", delay=1)

    @mutex
    async def work():
        await async_step(mutex.grant.token)

    async def loop():
        while True:
            with contextlib.suppress(tidelock.Error):
                await work()

    async def main():
        await asyncio.gather(loop(), loop())

    asyncio.run(main())


def run_gunicorn():
    """Like --preload: the master has used the client and the mutex before it forks."""
    from gunicorn.app.base import BaseApplication

    def application(_environment, respond):
        try:
            with mutex as lock:
                step(lock.token)
            respond("200 OK", [])
        except tidelock.Error:
            respond("503 Service Unavailable", [])
        return []

    class Service(BaseApplication):
        def load_config(self):
            self.cfg.set("bind", "fd://%d" % os.dup(listener.fileno()))
            self.cfg.set("workers", 2)
            self.cfg.set("timeout", 600)
            self.cfg.set("post_worker_init", lambda _: repeat(send))
            if "control_socket_disable" in self.cfg.settings:
                self.cfg.set("control_socket_disable", True)

        def load(self):
            return application

    (listener, send), mutex = listen(), lazy_mutex()
    with mutex as lock:
        step(lock.token)
    Service().run()


def run_celery():
    """Each worker has a broker in its own memory, and feeds it."""
    import celery_app
    from celery.signals import worker_process_init, worker_ready

    celery_app.build_report = step
    celery_app.app.conf.update(broker_url="memory://", worker_enable_remote_control=False,
                               broker_transport_options={"polling_interval": 0.1})
    # The driver signals the whole group, but Celery's pool must be stopped by its main process.
    worker_process_init.connect(lambda **_: signal.signal(signal.SIGTERM, signal.SIG_IGN),
                                weak=False)
    worker_ready.connect(lambda **_: repeat(celery_app.nightly_report.delay, 0.2), weak=False)
    celery_app.app.worker_main(["--quiet", "worker", "--pool=prefork", "--concurrency=2",
                                "--without-gossip", "--without-mingle", "--without-heartbeat"])


def run_fastapi(replaced="build_report"):
    import fastapi_app
    import uvicorn

    setattr(fastapi_app, replaced, async_step)
    listener, send = listen()
    if replaced == "build_report":
        repeat(send)
    uvicorn.Server(uvicorn.Config(fastapi_app.app, log_level="warning")).run([listener])


{"threads": run_threads, "asyncio": run_asyncio, "gunicorn": run_gunicorn, "celery": run_celery,
 "fastapi": run_fastapi, "fastapi-leader": lambda: run_fastapi("plan")}[sys.argv[1]]()
