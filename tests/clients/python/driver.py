"""Lets the conformance suite drive the Python library. ../README.md defines the commands.

It uses `AsyncClient`. With --blocking, it uses `Client` and runs each call in its own thread.
"""
import asyncio
import contextlib
import contextvars
import inspect
import logging
import queue
import sys
import threading

import tidelock

BLOCKING = "--blocking" in sys.argv
timeout = contextvars.ContextVar("timeout", default=None)
printing = threading.Lock()


def seconds(ms):
    return None if ms is None else ms / 1000


def emit(*event):
    send(0, None, list(event))


def send(*response):
    with printing:
        print(tidelock.pack(list(response)).hex(), flush=True)


async def invoke(method, *args, **options):
    """Calls a method of either client, within the limit of an enclosing `within` command."""
    if timeout.get() is not None:
        accepted = inspect.signature(method).parameters
        options["timeout" if "timeout" in accepted else "wait"] = timeout.get()
    if not BLOCKING:
        return await method(*args, **options)
    loop, scope = asyncio.get_running_loop(), tidelock.CancelScope()
    outcome = loop.create_future()

    def run():
        try:
            with scope:
                loop.call_soon_threadsafe(outcome.set_result, method(*args, **options))
        except Exception as error:
            loop.call_soon_threadsafe(outcome.set_exception, error)

    threading.Thread(target=contextvars.copy_context().run, args=(run,), daemon=True).start()
    while not outcome.done():
        try:
            await asyncio.wait([outcome])
        except asyncio.CancelledError:
            scope.cancel()
    return outcome.result()


class Stream:
    """Items that the driver itself produces, in any thread."""

    def __init__(self):
        self.loop, self.items, self.task = asyncio.get_running_loop(), asyncio.Queue(), None

    def put(self, *item):
        self.loop.call_soon_threadsafe(self.items.put_nowait, list(item))

    async def next(self, wait):
        with contextlib.suppress(asyncio.TimeoutError):
            return await asyncio.wait_for(self.items.get(), max(wait, 0.001))

    async def stop(self):
        self.task.cancel()
        await asyncio.wait([self.task])


class WatchStream:
    def __init__(self, source, describe):
        self.source, self.describe = source, describe

    async def next(self, wait):
        with contextlib.suppress(tidelock.Timeout):
            item = await invoke(self.source.next, wait)
            return item and self.describe(item)

    async def stop(self):
        self.source.close()


class Registered:
    def __init__(self, registration):
        self.registration = registration

    async def stop(self):
        await invoke(self.registration.close)


class Thrown(Exception):
    """The error of a body."""


class Body:
    """The code of a block or of a leader's task. It ends only when the suite tells it to."""

    def __init__(self, number, client):
        self.number, self.client = number, client
        self.tells = queue.Queue() if BLOCKING else asyncio.Queue()
        self.is_interrupted = self.is_cancelled = False

    @contextlib.contextmanager
    def running(self, grant):
        self.is_interrupted, self.context = False, contextvars.copy_context()
        self.context.run(tidelock.cancel.active_scopes.set, ())
        emit("entered", self.number, grant.token)
        try:
            yield
        finally:
            emit("left", self.number)

    def interrupted(self):
        if not self.is_interrupted:
            self.is_interrupted = True
            emit("interrupted", self.number)

    def next_tell(self, grant):
        while not self.is_interrupted and self.tells.empty():
            with contextlib.suppress(tidelock.Cancelled):
                if not grant.wait(0.005):
                    continue
            self.interrupted()
        return self.tells.get()

    def run_blocking(self, grant):
        with self.running(grant):
            while (what := self.next_tell(grant)) == "close":
                self.client.close()
                emit("closed", self.number)
            if what == "throw":
                raise Thrown

    async def absorbing(self, function):
        while True:
            try:
                return await function()
            except asyncio.CancelledError:
                if sys.stdin.closed:
                    raise
                self.interrupted()

    async def run(self, grant):
        with self.running(grant):
            while (what := await self.absorbing(self.tells.get)) == "close":
                await self.absorbing(self.client.close)
                emit("closed", self.number)
            if what == "throw":
                raise Thrown
            if self.is_cancelled:  # an application lets its own cancellation through
                raise asyncio.CancelledError


class LogEvents(logging.Handler):
    is_enabled = False

    def emit(self, record):
        if self.is_enabled:
            emit("log", record.tidelock_event, record.tidelock_fields)


log_events = LogEvents()
logging.getLogger("tidelock").addHandler(log_events)


class Commands:
    def __init__(self):
        self.client, self.grants, self.streams, self.running = None, {}, {}, {}
        self.mirrored, self.bodies, self.body_of_task = None, {}, {}

    async def connect(self, where):
        options = dict(servers=where.get("servers", ""), access=where.get("access", ""),
                       cluster=where.get("cluster", ""), session=seconds(where["session_ms"]),
                       timeout=seconds(where["timeout_ms"]),
                       prefix=where.get("prefix", ""),
                       ignore_distance=where.get("ignore_distance", False))
        if "reopen" in where:
            options["reopen_session"] = where["reopen"]
        if "lease_ms" in where:
            options["lease"] = seconds(where["lease_ms"])
        log_events.is_enabled, self.bodies = where.get("log", False), {}
        logging.getLogger("tidelock").setLevel("DEBUG" if log_events.is_enabled else "WARNING")
        if BLOCKING:
            self.client = await invoke(tidelock.Client, **options)
        else:
            self.client = await tidelock.AsyncClient(**options).__aenter__()
        events, expired = Stream(), False
        self.grants, self.streams = {}, {"session": events}

        def changed(state):
            nonlocal expired
            if state is tidelock.State.EXPIRED or expired and state is tidelock.State.CONNECTED:
                expired = not expired
                events.put("expired" if expired else "opened")

        self.client.add_listener(changed)

    async def close(self, key=None):
        client, closed = self.client, Stream()
        if key is None:
            return await invoke(client.close)

        async def close_async():
            await client.close()
            closed.put()

        self.grants[key].on_lost(lambda _: (client.close(), closed.put()) if BLOCKING
                                 else asyncio.ensure_future(close_async()))
        await closed.items.get()

    async def keep(self):
        return await invoke(self.client.keep)

    async def renew_lease(self, handle):
        lease = self.grants["lease"] = await invoke(self.client.renew_lease, handle)
        return lease.token

    async def release_lease(self, handle):
        return await invoke(self.client.release_lease, handle)

    def new_body(self, number):
        body = self.bodies[number] = Body(number, self.client)
        self.body_of_task[asyncio.current_task()] = body
        asyncio.current_task().add_done_callback(self.body_of_task.pop)
        return body

    async def block(self, number, key):
        body, grant = self.new_body(number), self.grants[key]

        def run_blocking():
            with grant:
                body.run_blocking(grant)

        if BLOCKING:
            return await invoke(run_blocking)
        async with grant:
            await body.run(grant)

    async def loop(self, number, path):
        body, grants = self.new_body(number), self.grants

        def lead(term):
            grants[path] = term
            return body.run_blocking(term) if BLOCKING else body.run(term)

        await invoke(self.client.while_leading, path, "", lead)

    async def work(self, path, options):
        client, bodies = self.client, self.bodies

        def handle(claim):
            body = bodies[int(claim.data)] = Body(int(claim.data), client)
            return body.run_blocking(claim) if BLOCKING else body.run(claim)

        await invoke(client.queue(path).work, handle, options["concurrency"],
                     lease=seconds(options.get("lease_ms")),
                     retry_delay=seconds(options.get("retry_delay_ms", 1000)),
                     timeout=seconds(options.get("timeout_ms")),
                     max_attempts=options.get("max_attempts"))

    async def partitions(self, path, options):
        client, bodies, grants = self.client, self.bodies, self.grants

        def task(partition):
            body = bodies[partition.number] = Body(partition.number, client)
            grants["partition-%d" % partition.number] = partition
            return body.run_blocking(partition) if BLOCKING else body.run(partition)

        await invoke(client.run_partitions, path, options["count"], task)

    async def inside(self, number, name, *args):
        task = self.bodies[number].context.run(asyncio.ensure_future, self.execute(name, args))
        self.running.update({n: task for n, t in self.running.items()
                             if t is asyncio.current_task()})
        return await task

    async def tell(self, number, what):
        self.bodies[number].tells.put_nowait(what)

    async def status(self):
        status = self.client.status()
        return {"state": status.state, "server": status.server, "session": status.session,
                "session_remaining_ms": int(status.session_remaining * 1000),
                "grants": status.grants, "last_error": status.last_error,
                "loops": [loop._asdict() for loop in status.loops]}

    async def register(self, path, options):
        self.streams[path] = Registered(self.client.registry(path).register(**options))

    async def register_update(self, path, data, state):
        await invoke(self.streams[path].registration.update, data=data, state=state)

    async def give_back_unused(self, key):
        await invoke(self.grants[key].give_back, unused=True)

    async def within(self, ms, name, *args):
        timeout.set(seconds(ms))
        return await getattr(self, name)(*args)

    async def cancel(self, number):
        if number in self.running:
            if self.running[number] in self.body_of_task:
                self.body_of_task[self.running[number]].is_cancelled = True
            self.running[number].cancel()

    async def tasks(self):
        return len(asyncio.all_tasks()) + threading.active_count()

    async def create(self, path, data, options):
        return await invoke(self.client.create, path, data, **options)

    async def get(self, path):
        return (await invoke(self.client.get, path))[:2]

    async def set(self, path, data, version, guard):
        return await invoke(self.view(guard).set, path, data, -1 if version is None else version,
                            **self.guarded(guard))

    async def put(self, path, data, ttl, guard):
        return await invoke(self.view(guard).put, path, data, ttl_ms=ttl, **self.guarded(guard))

    def view(self, key):
        return self.grants[key[5:]].guarded if key and key.startswith("view:") else self.client

    def guarded(self, key):
        guards = {"unguarded": tidelock.UNGUARDED, "null": None, **self.grants}
        return {"guard": guards[key]} if key in guards else {}

    async def delete(self, path):
        await invoke(self.client.delete, path)

    async def children(self, path):
        return await invoke(self.client.children, path)

    async def call(self, function, args, guard=None):
        return await invoke(self.view(guard).call, function, args, **self.guarded(guard))

    async def mirror(self, path, staleness_ms, max_bytes, linearizable):
        self.mirrored = self.client.mirror(path, max_staleness=seconds(staleness_ms),
                                           max_bytes=max_bytes, linearizable=linearizable)

    async def mirror_close(self):
        self.mirrored.close()

    async def mirror_get(self, path):
        return list(await invoke(self.mirrored.get, path))

    async def mirror_exists(self, path):
        return await invoke(self.mirrored.exists, path)

    async def mirror_children(self, path):
        return await invoke(self.mirrored.children, path)

    async def mirror_sizes(self, path):
        sizes = set()
        if BLOCKING:
            await invoke(lambda: sizes.update(map(len, iter(
                lambda: self.mirrored.children(path), []))))
        else:
            while names := await self.mirrored.children(path):
                sizes.add(len(names))
                await asyncio.sleep(0)
        return [min(sizes), max(sizes)]

    async def mirror_stats(self):
        return list(self.mirrored.stats)

    async def unencodable(self):
        return await self.call("echo.back", {"value": object()})

    async def lock(self, path, wait_ms):
        return await self.acquire("lock", path, {"wait_ms": wait_ms})

    async def lead(self, path, value, wait_ms):
        return self.store(path, await invoke(self.client.lead, path, value, wait=seconds(wait_ms)))

    async def acquire(self, kind, path, options):
        key, wait = options.pop("as", path), seconds(options.pop("wait_ms", None))
        for name in ("delay", "max_hold", "min_hold", "lease", "health_timeout"):
            if name + "_ms" in options:
                options[name] = seconds(options.pop(name + "_ms"))
        if kind == "upgrade":
            return self.store(key, await invoke(self.grants[path].upgrade, wait=wait))
        if kind == "join":
            return self.store(key, await invoke(self.client.registry(path).join, **options))
        path = options.pop("paths", path)
        if "." in kind:
            kind, path = "acquire", kind
        name = {"read": "read_lock", "write": "write_lock", "locks": "lock_all"}.get(kind, kind)
        if options.pop("try", False):
            name = "try_" + name
        else:
            options["wait"] = wait
        if kind != "claim":
            return self.store(key, await invoke(getattr(self.client, name), path, **options))
        claim = await invoke(getattr(self.client.queue(path), name), **options)
        return claim and [*self.store(key, claim), claim.data]

    def store(self, key, grant):
        if grant:
            self.grants[key] = grant
        return grant and [grant.path, grant.token]

    async def release(self, key):
        await invoke(self.grants[key].release)

    async def done(self, key):
        await invoke(self.grants[key].done)

    async def field(self, key, name):
        return self.grants[key].result[name]

    async def item(self, key):
        return [self.grants[key].id, self.grants[key].attempts]

    async def extend(self, key):
        await invoke(self.grants[key].extend)

    async def retry(self, key, delay_ms, error):
        return await invoke(self.grants[key].retry, seconds(delay_ms), error)

    async def give_up(self, key, error):
        await invoke(self.grants[key].give_up, error)

    async def heartbeat(self, key):
        await invoke(self.grants[key].heartbeat)

    async def held(self, key):
        return self.grants[key].held

    async def lost(self, key, ms):
        grant = self.grants[key]
        if BLOCKING:
            await invoke(grant.lost.wait, seconds(ms))
        else:
            with contextlib.suppress(asyncio.TimeoutError):
                await asyncio.wait_for(grant.lost.wait(), seconds(ms))
        return grant.error.name if grant.lost.is_set() and grant.error else None

    async def stopping(self, key):
        await invoke(self.grants[key].stopping.wait)

    async def queue_add(self, path, data, priority):
        await invoke(self.client.queue(path).add, data, priority=priority)

    async def queue_add_once(self, path, name, data, options):
        return await invoke(self.client.queue(path).add_once, name, data,
                            delay=seconds(options["delay_ms"]),
                            max_attempts=options["max_attempts"], again=options.get("again"))

    async def queue_dead(self, path):
        return await invoke(self.client.queue(path).dead_letters)

    async def queue_requeue(self, path, name):
        return await invoke(self.client.queue(path).requeue, name)

    async def queue_remove(self, path, name):
        return await invoke(self.client.queue(path).remove, name)

    async def queue_size(self, path):
        return await invoke(self.client.queue(path).size)

    async def queue_take(self, path, wait_ms):
        return await invoke(self.client.queue(path).take, wait=seconds(wait_ms))

    async def config_put(self, path, data, version):
        return await invoke(self.client.config(path).put, data, version=version)

    async def config_get(self, path):
        found = await invoke(self.client.config(path).get)
        if not found:
            raise tidelock.NoNode("no_node", path)
        return [found.data, found.version]

    async def counter_add(self, path, by):
        return await invoke(self.client.counter(path).add, by)

    async def put_recipes(self, directory):
        return len(await invoke(self.client.put_recipes, directory))

    async def counter_get(self, path):
        return await invoke(self.client.counter(path).get)

    async def members(self, path):
        return [member[:3] for member in await invoke(self.client.registry(path).members)]

    async def watch(self, path, recursive):
        self.streams[path] = WatchStream(self.client.watch(path, recursive), lambda e: e[:3])

    async def follow(self, path):
        self.read_ahead(path, self.client.config(path).follow(),
                        lambda v: ("deleted", path) if v.deleted
                        else ("version", path, v.data, v.version, v.skipped, v.anew))

    async def follow_members(self, path):
        self.read_ahead(path, self.client.registry(path).follow(),
                        lambda members: ("members", [member[:3] for member in members]))

    def read_ahead(self, path, follower, describe):
        """A follower queries only while it is read."""
        stream = Stream()

        async def read():
            try:
                while True:
                    stream.put(*describe(await invoke(follower.next)))
            except tidelock.Error as error:
                stream.items.put_nowait(error)
            finally:
                follower.close()

        stream.task, self.streams[path] = asyncio.ensure_future(read()), stream

    async def while_leading(self, path, value, call=None):
        own = {"call": call, "args": {"zone": "far"}} if call else {}
        stream = self.streams[path] = Stream()

        @contextlib.contextmanager
        def reported(term):
            stream.put("elected", path, self.store(path, term)[1])
            try:
                yield
            finally:
                stream.put("deposed", path, term.error and term.error.name)

        async def lead(term):
            with reported(term):
                await term.lost.wait()

        def lead_blocking(term):
            with reported(term):
                term.wait()

        async def loop():
            with contextlib.suppress(tidelock.Cancelled):
                await invoke(self.client.while_leading, path, value,
                             lead_blocking if BLOCKING else lead, **own)

        stream.task = asyncio.ensure_future(loop())

    async def next(self, key, ms):
        item = await self.streams[key].next(seconds(ms))
        if isinstance(item, Exception):
            raise item
        return item

    async def stop(self, key):
        await self.streams.pop(key).stop()

    async def execute(self, name, args):
        if not hasattr(self, name):
            raise tidelock.Error("unknown_order", f"this driver has no command '{name}'")
        return await getattr(self, name)(*args)

    def start(self, number, name, *args):
        self.running[number] = asyncio.ensure_future(self.execute(name, args))
        self.running[number].add_done_callback(lambda task: self.respond(number, task))

    def respond(self, number, task):
        error = value = None
        del self.running[number]
        try:
            value = task.result()
        except asyncio.CancelledError:
            error = ["cancelled", "the task was cancelled"]
        except Thrown:
            error = ["thrown", "the body raised its own error"]
        except tidelock.Refused as refused:
            error = [refused.name, str(refused), refused.code]
        except tidelock.Error as failure:
            error = [failure.name, str(failure)]
        send(number, error, value)


async def main():
    commands, lines = Commands(), asyncio.StreamReader(1 << 26)
    await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines),
                                                       sys.stdin)
    async for line in lines:
        commands.start(*tidelock.unpack(bytes.fromhex(line.decode()))[0])
    sys.stdin.close()
    for task in asyncio.all_tasks() - {asyncio.current_task()}:
        task.cancel()


asyncio.run(main())
