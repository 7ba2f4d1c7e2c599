"""client_metrics.py -- the metrics behind the alerts count refused keys and expired sessions."""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from secured import Secured  # noqa: E402
from tidelock import Refused, Session, begin, rule, run, same, wait_for  # noqa: E402

begin(60)
cluster = Secured(1)


@rule
def only_a_refused_key_is_counted():
    cluster.add_user("ann")
    cluster.connect("ann").close()
    same(cluster.metric("keys_refused_total"), 0)
    cluster.cli("user", "remove", "ann", check=True)
    try:
        cluster.connect("ann")
    except Refused as refused:
        same(refused.name, "bad_key")
    same(cluster.metric("keys_refused_total"), 1)


@rule
def only_a_session_that_expires_is_counted():
    cluster.cli("create", "/closes-its-session", check=True)
    Session([cluster.socket_of(0)], 1000)
    wait_for(lambda: cluster.metric("sessions") == 0, "the session expires")
    same(cluster.metric("sessions_expired_total"), 1)


run()
