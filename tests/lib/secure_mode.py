"""secure_mode.py -- TIDELOCK_TEST_SECURE=1 runs a cluster test against secured servers.

Every server then requires TLS and authentication (`access = closed`). Every client, including
the programs that the test starts, authenticates as an administrator with a certificate.
tidelock.py calls this module, so tests need no changes.

As a program, it prints a TIDELOCK_TEST_EXCEPT that leaves out the tests that the switch ignores.
"""
import atexit
import fnmatch
import functools
import http.client
import os
import shutil
import ssl
import subprocess
import sys
import tempfile

SCRIPTED = "it uses scripted servers, which have no TLS"
RELAYED = "its relays read the unencrypted peer protocol"

# These tests choose the security settings of their servers, and the switch leaves them alone.
OWN_SETTINGS = {
    "storage/restore_carries.py": "it secures its servers itself",
    "../clients/*": "the conformance suite secures its servers itself",
    "clients/*.sh": "it runs a program of ../clients",
    "../porcupine/*": RELAYED,
    "faults/porcupine.sh": RELAYED,
    "security/*": "it tests the security settings",
    "http/*": "http/users.py covers the HTTP API of secured servers",
    "upgrade/*": "it starts released servers and old data itself",
    "docs/*": "it runs the manual's commands as printed",
    "api/protocol_basics.py": "it uses third-party RPC clients that have no TLS",
    "api/history.py": "it secures its servers itself",
    "api/revert.py": "it secures its servers itself",
    "api/recipe_plan.py": "it secures its servers itself",
    "cli/json_output.py": "its ZooKeeper commands have no TLS",
    "cli/lost_lock.py": "it secures its servers itself",
    "faults/slow_links.py": "it configures TLS itself",
    "operations/admin_page.py": "health_reports.py covers the page of secured servers",
    "operations/health_reports.py": "it secures its servers itself",
    "operations/leader_changes.py": "it secures its servers itself",
    "operations/self_contained.py": "it secures its servers itself",
    "operations/kubernetes.py": "it runs the manifest, which secures its servers",
    "clients/zookeeper*": "zookeeper_acl.py covers the ZooKeeper port of secured servers",
    "storage/full_disk_expiry_keys.py": "it secures its servers itself",
    "storage/full_disk_teams.py": "it secures its servers itself",
    "storage/deleted_neighbors.py": "its ZooKeeper and HTTP clients have no TLS",
    "cli/certificate_commands.py": SCRIPTED,
    "cli/failed_requests.py": SCRIPTED,
    "cli/recipe_bundles.py": SCRIPTED,
    "cli/recipe_reports.py": SCRIPTED,
    "cli/user_commands.py": SCRIPTED,
    "storage/backup_commands.py": SCRIPTED,
    "membership/accidents.py": "it starts open servers beyond loopback, and a ZooKeeper client",
    "membership/late_initial_member.py": RELAYED,
    "api/lease.py": RELAYED,
    "faults/cut_off.py": RELAYED,
    "faults/hung_links.py": RELAYED,
    "bench/*": "it starts other coordination services, which have no TLS here",
}


def is_enabled():
    if not os.environ.pop("TIDELOCK_TEST_SECURE", ""):
        return False
    cluster_tests = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../cluster")
    test = os.path.relpath(sys.argv[0], cluster_tests)
    for pattern, reason in OWN_SETTINGS.items():
        if fnmatch.fnmatch(test, pattern):
            print("# TIDELOCK_TEST_SECURE does not apply to this test: " + reason, flush=True)
            return False
    return True


class Mode:
    """Changes nothing unless the switch applies to this test."""

    def __init__(self, tidelock):
        self.enabled = is_enabled()
        if not self.enabled:
            return
        directory = tempfile.mkdtemp(prefix="tidelock-test-keys-")
        atexit.register(shutil.rmtree, directory, ignore_errors=True)
        subprocess.run([tidelock, "cert", "new", "tidelock"], cwd=directory, check=True,
                       stdout=subprocess.DEVNULL)
        self.pem = os.environ["TIDELOCK_ACCESS"] = os.path.join(directory, "server.pem")
        self.context = ssl.create_default_context(cafile=os.path.join(directory, "ca.pem"))
        self.context.check_hostname = False
        self.context.load_cert_chain(self.pem)

    def secure(self, flags):
        """Adds to a server's flags, unless they were copied from a secured server."""
        if not self.enabled or self.pem in flags:
            return flags
        return (*flags, "--tls", self.pem, "--access", "closed")

    def wrap(self, connection):
        return self.context.wrap_socket(connection) if self.enabled else connection

    def metrics(self, address):
        """The metrics as an administrator sees them."""
        connection = (http.client.HTTPSConnection(address, timeout=10, context=self.context)
                      if self.enabled else http.client.HTTPConnection(address, timeout=10))
        try:
            connection.request("GET", "/metrics")
            return connection.getresponse().read().decode()
        finally:
            connection.close()

    def admit_dev(self, directory):
        """`tidelock dev` uses only the access file in the cluster's directory."""
        if self.enabled:
            shutil.copy(self.pem, os.path.join(directory, "dev.access"))

    def as_other_user(self, uid):
        """Environment variables for a program that runs as another user."""
        if not self.enabled:
            return {}
        copy = "%s.%d" % (self.pem, uid)
        if not os.path.exists(copy):
            os.chmod(os.path.dirname(copy), 0o711)
            os.chown(shutil.copy(self.pem, copy), uid, -1)
        return {"TIDELOCK_ACCESS": copy}

    def off(self, rule):
        """A decorator for a rule that is about open servers, and starts its own."""
        @functools.wraps(rule)
        def without_security():
            enabled, self.enabled = self.enabled, False
            os.environ.pop("TIDELOCK_ACCESS", None)
            try:
                rule()
            finally:
                self.enabled = enabled
                if enabled:
                    os.environ["TIDELOCK_ACCESS"] = self.pem
        return without_security


if __name__ == "__main__":
    # A test in Python may be listed under the name of its wrapper in sh.
    print("|".join("/cluster/" + pattern.replace(".py", ".").replace(".", "[.]").replace("*", ".*")
                   for pattern in OWN_SETTINGS))
