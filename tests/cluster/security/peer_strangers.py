"""peer_strangers.py -- whoever reaches a secured peer port without a certificate changes nothing."""
import os
import socket
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from secured import Secured  # noqa: E402
from tidelock import (PATIENT, Connection, Server, begin, free_port, make_folder,  # noqa: E402
                      rule, run, same, wait_for)

begin(120)


def survives_being_added(*flags):
    cluster, address = Secured(1, *flags), "127.0.0.1:%d" % free_port()
    other = Server("--id", "2", "--members", "2=127.0.0.1:%d" % free_port(),
                   "--data", make_folder(), "--client", address, "--admin", "off")
    other.wait_serving(address)
    with cluster.root() as root, Connection(address) as mistaken:
        mistaken.call("member.add", cluster.peer_ports[0], id=1, learner=True)
        wait_for(lambda: "peer refused" in cluster.servers[0].text(), "the hello is rejected")
        root.call("create", "/still-here", b"")
    assert "this server stops" not in cluster.servers[0].text()
    other.end()


@rule
def a_single_server_goes_on_when_another_cluster_adds_its_address():
    survives_being_added()
    survives_being_added("--bootstrap", "auto")


@rule
def idle_connections_do_not_displace_a_member():
    cluster = Secured(3, *PATIENT)
    leader = cluster.leader()
    follower = cluster.servers[(leader + 1) % 3]
    follower.end()
    idle = [socket.create_connection(cluster.peer_ports[leader].split(":"), 30) for _ in range(63)]
    follower = Server(*follower.process.args[1:])
    for one in idle:
        same(one.recv(1), b"")
        one.close()
    assert "peer lost" not in follower.text(), follower.text()


run()
