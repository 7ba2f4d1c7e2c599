"""self_contained.py -- the release's tarball and image work without any file of a distribution.

Method: the programs run in a root directory of their own, in private network and mount namespaces.
"""
import hashlib
import json
import os
import shutil
import socket
import struct
import subprocess
import sys
import threading

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
import machines  # noqa: E402
from release_root import Root, SecuredCluster, release_file, unpack, unpack_tarball  # noqa: E402
from tidelock import begin, free_port, make_folder, rule, run, same, wait_for  # noqa: E402

if machines.missing():
    print("1..0 # SKIP " + machines.missing())
    sys.exit(0)
machines.enter()
begin(900)
subprocess.run(["ip", "link", "set", "lo", "up"], check=True)

OPENSSL_WITH_MODULE = """openssl_conf = start
[start]
providers = providers
[providers]
fips = fips
[fips]
module = /lib/libnss_trap.so.2
activate = 1
"""


def tarball_root():
    return Root(unpack_tarball(), "/bin", "/")


def foreign_root():
    """Its configuration names a module that crashes any program that loads it."""
    root = tarball_root()
    subprocess.run(["cc", "-shared", "-nostdlib", "-xc", "-", "-o",
                    root.directory + "/lib/libnss_trap.so.2"], check=True,
                   input=b"__attribute__((constructor)) void trap(void) { __builtin_trap(); }")
    root.write("/etc/nsswitch.conf", "hosts: trap\npasswd: trap\ngroup: trap\n")
    root.write("/usr/lib/ssl/openssl.cnf", OPENSSL_WITH_MODULE)
    return root


def survives_leader_kill(root, hosts=("127.0.0.1",) * 3):
    cluster = SecuredCluster(root, hosts, [free_port() for _ in range(6)])
    try:
        cluster.survive_leader_kill("/kept")
        without_key = root.run("tidelock", "--servers", ",".join(cluster.clients.values()),
                               "--timeout", "60s", "get", "/kept", TIDELOCK_TLS="ca.pem")
        same(without_key.returncode, 6, "the exit status without a key")
    finally:
        cluster.close()


def answer_dns(listener):
    """Every name has the IPv4 address 127.0.0.1."""
    record = b"\xc0\x0c" + struct.pack(">HHIH", 1, 1, 0, 4) + socket.inet_aton("127.0.0.1")
    while True:
        query, client = listener.recvfrom(512)
        answers = [record] if query.endswith(b"\0\1\0\1") else []
        listener.sendto(query[:2] + struct.pack(">5H", 0x8180, 1, len(answers), 0, 0) + query[12:]
                        + b"".join(answers), client)


@rule
def the_tarball_runs_a_secured_cluster_in_an_empty_root():
    survives_leader_kill(tarball_root(), ("localhost",) * 3)


@rule
def the_image_runs_a_secured_cluster_as_its_user():
    layout = unpack(release_file("tidelock-*-image-@.tar"))

    def blob(descriptor):
        path = os.path.join(layout, "blobs", *descriptor["digest"].split(":"))
        with open(path, "rb") as file:
            data = file.read()
        same(("sha256:" + hashlib.sha256(data).hexdigest(), len(data)),
             (descriptor["digest"], descriptor["size"]))
        return path, data

    with open(layout + "/index.json", encoding="utf-8") as file:
        entry, = json.load(file)["manifests"]
    same(entry["annotations"]["io.containerd.image.name"],
         "docker.io/library/" + entry["annotations"]["org.opencontainers.image.ref.name"])
    manifest = json.loads(blob(entry)[1])
    config = json.loads(blob(manifest["config"])[1])["config"]
    layer, = manifest["layers"]
    volume, = config["Volumes"]
    root = unpack(blob(layer)[0])
    same(os.stat(root + "/var/tmp").st_mode & 0o7777, 0o1777, "the mode of the spool directory")
    survives_leader_kill(Root(root, os.path.dirname(config["Entrypoint"][0]), volume,
                              config["User"]))


@rule
def the_npm_package_installs_beside_that_of_another_platform():
    project, own = make_folder(), release_file("tidelock-server-*-linux-@.tgz")
    other = unpack(own, "--exclude=package/bin")
    subprocess.run(["sed", "-i", "-E", r's/(x64|arm64)"/armv6"/', "package/package.json"],
                   cwd=other, check=True)
    subprocess.run(["sh", "-ec", """tar czf other.tgz -C "$1" package; echo {} >package.json
        npm install -D --offline --no-audit --silent --cache cache ./other.tgz "$0"
        node_modules/.bin/tidelockd --version >/dev/null""", own, other], cwd=project, check=True)


@rule
def names_resolve_and_tls_works_without_the_modules_of_the_host():
    root = foreign_root()
    root.write("/etc/hosts", "127.0.0.2 from-file\n")
    root.write("/etc/resolv.conf", "nameserver 127.0.0.53\nsearch cluster.test\n")
    listener = socket.socket(type=socket.SOCK_DGRAM)
    listener.bind(("127.0.0.53", 53))
    threading.Thread(target=answer_dns, args=[listener], daemon=True).start()
    survives_leader_kill(root, ("from-file", "from-dns", "from-dns.cluster.test"))


@rule
def users_are_found_without_the_modules_of_the_host():
    root = foreign_root()
    root.write("/etc/passwd", "ann:x:7401:7401::/:/bin/sh\n")
    root.write("/etc/group", "ann:x:7401:\n")
    os.mkdir(root.directory + "/data", 0o500)
    os.chown(root.directory + "/data", 7401, 7401)
    done = root.run("tidelockd", "--check-config", "--id", "1", "--data", "/data")
    assert done.returncode == 2 and "ann" in done.stdout + done.stderr, done


@rule
def sasl_works_on_both_sides():
    root, native, zookeeper = foreign_root(), *("127.0.0.1:%d" % free_port() for _ in range(2))
    root.write("/jaas.conf", 'Server { DigestLoginModule required user_bob="secret"; };\n')
    server = root.start("--dev", "--data", "/data", "--client", native, "--zookeeper", zookeeper,
                        "--zookeeper-sasl-users", "/jaas.conf")
    command = ("tidelock", "--servers", native, "--timeout", "60s")
    wait_for(lambda: root.run(*command, "get", "/").returncode == 0, "it serves", 60)
    root.do(*command, "create", "/a", "1")
    verify = (*command, "import", "zookeeper", zookeeper, "/a", "--verify")
    root.do(*verify, TIDELOCK_ZOOKEEPER_SASL="bob:secret")
    same(root.run(*verify, TIDELOCK_ZOOKEEPER_SASL="bob:wrong").returncode, 6, "the exit status")
    server.kill()


@rule
def the_relink_kit_links_a_server_that_runs():
    kit = unpack(release_file("tidelock-*-relink-@.tar.gz"), "--strip-components=1")
    subprocess.run(["sh", "link.sh", ".", "bin"], cwd=kit, check=True)
    assert "tidelockd" in Root(kit, "/bin", "/").do("tidelockd", "--version")


@rule
def the_install_script_can_be_repeated_while_the_server_runs():
    release, system = unpack_tarball(), make_folder()
    shutil.copytree("/etc", system + "/etc", symlinks=True)
    for name in ("local", "run", "tmp"):
        os.mkdir(os.path.join(system, name))
    script = """
        mount --bind "$1/etc" /etc; mount --bind "$1/local" /usr/local; mount --bind "$1/run" /run
        sed -i '/^tidelock:/d' /etc/passwd /etc/group /etc/shadow /etc/gshadow
        chmod 711 "$1"; chmod 777 "$1/tmp"; export TMPDIR="$1/tmp"; umask 077
        "$0/install.sh"
        setpriv --reuid tidelock --regid tidelock --clear-groups \\
            /usr/local/bin/tidelockd --dev --admin off 2>/dev/null &
        until /usr/local/bin/tidelock --servers 127.0.0.1:7400 get /; do kill -0 $!; sleep 0.1; done
        "$0/install.sh"
        /usr/local/bin/tidelock --servers 127.0.0.1:7400 --timeout 60s create /a 1
        grep -q '^ExecStart=/usr/local/bin/' /usr/local/lib/systemd/system/tidelockd.service
    """
    done = subprocess.run(["unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc",
                           "sh", "-ec", script, release, system], text=True, timeout=120,
                          env={"PATH": "/usr/bin:/bin"}, capture_output=True, check=False)
    assert done.returncode == 0, done.stderr


run()
