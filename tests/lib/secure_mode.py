"""secure_mode.py -- TIDELOCK_TEST_SECURE=1 runs a cluster test against secured servers.

Every server then requires TLS and authentication (`access = closed`). Every client, including
the programs that the test starts, authenticates as an administrator with a certificate.
tidelock.py calls this module, so tests need no changes.
"""
import atexit
import fnmatch
import os
import shutil
import ssl
import subprocess
import sys
import tempfile

# These tests choose the security settings of their servers, and the switch leaves them alone.
OWN_SETTINGS = {
    "security/*": "it tests the security settings",
    "upgrade/*": "it runs release 0.1.0, which has no TLS",
    "docs/*": "it runs the manual's commands as printed",
    "bench/*": "it starts other coordination services, which have no TLS here",
}


def is_enabled():
    if not os.environ.pop("TIDELOCK_TEST_SECURE", ""):
        return False
    test = "/".join(os.path.abspath(sys.argv[0]).split("/")[-2:])
    for pattern, reason in OWN_SETTINGS.items():
        if fnmatch.fnmatch(test, pattern):
            print("# TIDELOCK_TEST_SECURE does not apply to this test: " + reason, flush=True)
            return False
    return True


class Open:
    """The default: changes nothing."""

    flags = ()

    def wrap(self, connection):
        return connection

    def admit_dev(self, directory):
        pass


class Secure:
    def __init__(self, tidelock):
        directory = tempfile.mkdtemp(prefix="tidelock-test-keys-")
        atexit.register(shutil.rmtree, directory, ignore_errors=True)
        subprocess.run([tidelock, "cert", "new", "tidelock"], cwd=directory, check=True,
                       stdout=subprocess.DEVNULL)
        self.pem = os.path.join(directory, "server.pem")
        os.chmod(directory, 0o755)  # some tests run programs as another user
        os.chmod(self.pem, 0o644)
        self.flags = ("--tls", self.pem, "--access", "closed")
        self.context = ssl.create_default_context(cafile=os.path.join(directory, "ca.pem"))
        self.context.check_hostname = False
        self.context.load_cert_chain(self.pem)
        os.environ["TIDELOCK_ACCESS"] = self.pem

    def wrap(self, connection):
        return self.context.wrap_socket(connection)

    def admit_dev(self, directory):
        """`tidelock dev` uses only the access file in the cluster's directory."""
        shutil.copy(self.pem, os.path.join(directory, "dev.access"))


def choose(tidelock):
    return Secure(tidelock) if is_enabled() else Open()
