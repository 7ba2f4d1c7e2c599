"""The Python worker, for one client. workers.py describes its input and output."""
import functools
import sys
from time import monotonic_ns as now
from typing import Callable, Tuple

import etcd3
import kazoo.client
import psycopg2
import redis

import tidelock

VALUE = bytes(100)
REDIS_GUARDED_SET = """
if redis.call('get', KEYS[1]) ~= ARGV[1] then return redis.error_reply('the lock was lost') end
redis.call('hset', KEYS[2], 'data', ARGV[2])
return redis.call('hincrby', KEYS[2], 'version', 1)
"""

Section = Tuple[int, int, int]  # entered, left, version
Client = Callable[[], Section]


def three_calls(address: str, lock: str, node: str) -> Client:
    client = tidelock.Client(address)

    def section() -> Section:
        with client.lock(lock):
            entered = now()
            version = client.set(node, VALUE)
            return entered, now(), version
    return section


def combined(address: str, lock: str, node: str) -> Client:
    client = tidelock.Client(address)

    def section() -> Section:
        with client.lock(lock) as grant:
            entered = now()
            results = client.commit([["set", node, VALUE]], release=grant)
            return entered, entered, results[0]["stat"]["version"]
    return section


def with_kazoo(address: str, lock: str, node: str) -> Client:
    client = kazoo.client.KazooClient(address)
    client.start()
    mutex = client.Lock(lock)

    def section() -> Section:
        with mutex:
            entered = now()
            version = client.set(node, VALUE).version
            return entered, now(), version
    return section


def with_etcd3(address: str, lock: str, node: str) -> Client:
    client = etcd3.client(*address.split(":"))
    mutex = client.lock(lock)
    is_held = client.transactions.value(mutex.key) == mutex.uuid
    put = client.transactions.put(node, VALUE)

    def section() -> Section:
        with mutex:
            entered = now()
            succeeded, responses = client.transaction([is_held], [put], [])
            if not succeeded:
                sys.exit("the lock was lost")
            return entered, now(), responses[0].response_put.header.revision
    return section


def with_redis(address: str, lock: str, node: str) -> Client:
    client = redis.Redis.from_url(f"redis://{address}")
    mutex = client.lock(lock, timeout=10)
    guarded_set = client.register_script(REDIS_GUARDED_SET)

    def section() -> Section:
        with mutex:
            entered = now()
            version = guarded_set([lock, node], [mutex.local.token, VALUE])
            return entered, now(), version
    return section


def with_postgresql(address: str, _: str, node: str) -> Client:
    connection = psycopg2.connect(f"postgresql://bench@{address}/postgres")
    connection.autocommit = True
    cursor = connection.cursor()
    cursor.execute("SELECT id FROM nodes WHERE path = %s", [node])
    key, = cursor.fetchone()

    def section() -> Section:
        cursor.execute("SELECT pg_advisory_lock(%s)", [key])
        entered = now()
        cursor.execute("UPDATE nodes SET data = %s, version = version + 1 WHERE id = %s "
                       "RETURNING version", [VALUE, key])
        done = entered, now(), cursor.fetchone()[0]
        cursor.execute("SELECT pg_advisory_unlock(%s)", [key])
        return done
    return section


VARIANTS = {"tidelock": three_calls, "combined": combined, "zookeeper": with_kazoo,
            "etcd": with_etcd3, "redis": with_redis, "postgresql": with_postgresql}


@functools.lru_cache(None)
def connect(variant: str, address: str, name: str) -> Client:
    return VARIANTS[variant](address, f"/locks/{name}", f"/{name}")


def main() -> None:
    for line in sys.stdin:
        variant, address, seconds, name = line.split()
        section, numbers = connect(variant, address, name), []
        end = now() + float(seconds) * 1e9
        while now() < end:
            numbers += section()
        print(" ".join(map(str, numbers)), flush=True)


main()
