"""zookeeper_containers.py -- `zookeeper-container-delay-ms` in a real server.

t_zookeeper_writes checks the exact times. Here, the container must go long before the default.
"""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import Connection, Server, begin, free_port, rule, run, same, wait_for  # noqa: E402
import zk_client as zk  # noqa: E402

CONTAINER = 4

begin(180)
native, address = ("127.0.0.1:%d" % free_port() for _ in range(2))
Server("--dev", "--client", native, "--admin", "off", "--zookeeper", address,
       "--zookeeper-container-delay-ms", "50").wait_serving(native)
client = zk.Client([address], 40000)


def empty_new_container(path, before_the_delete):
    same(client.do(zk.CREATE, zk.create(path, b"x", CONTAINER))[0], zk.OK)
    same(client.do(zk.CREATE, zk.create(path + "/child"))[0], zk.OK)
    before_the_delete()
    same(client.do(zk.DELETE, zk.at(path + "/child"))[0], zk.OK)
    wait_for(lambda: client.get(path) is None, "the container is deleted", 40)


@rule
def an_emptied_container_is_deleted_after_the_configured_delay():
    empty_new_container("/box", lambda: None)


@rule
def many_ttl_nodes_neither_hide_the_container_nor_expire_with_it():
    with Connection(native) as c:
        empty_new_container("/crowded", lambda: c.call(
            "multi", [["create", "/ttl-%d" % i, b"", {"ttl_ms": 55000}] for i in range(300)]))
        same(sum(name.startswith("ttl-") for name in c.call("children", "/")["children"]), 300)


run()
