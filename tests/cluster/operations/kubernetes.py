"""kubernetes.py -- examples/kubernetes/tidelock.yaml does what it says: pods lose addresses, nodes
and volumes, and come back by themselves.

Method: no Kubernetes. Each pod is a network, a host name and a view of files of its own, within a
network that is the test's. The servers in them get the manifest's flags, configuration, variables
and volumes; names of pods are in a file that all of them see as /etc/hosts. Probes are asked as
the manifest says, and the README's `kubectl exec` commands are run in the pods. The containers of
Jobs run in the same way. tests/kubernetes/validate.py covers Helm and the script `operate`.
"""
import http.client
import os
import re
import shutil
import signal
import subprocess
import sys
from typing import Any, Dict, List, Tuple

import yaml  # type: ignore

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../kubernetes"))
import generate  # noqa: E402
from tidelock import (BIN, TIDELOCK, adopt, begin, make_folder, rule,  # noqa: E402
                      run, same, wait_for)

MANIFEST = os.path.join(os.path.dirname(os.path.abspath(__file__)),
                        "../../../examples/kubernetes/tidelock.yaml")
NAMESPACE = "shop"
NOT_PERMITTED = 6
# In a new mount namespace, overlays /etc with the pod's files and mounts its volume below
# /var/lib.
ENTER = """set -e
hostname "$NAME"
mount -t overlay overlay -o "lowerdir=$FOLDER/etc:/etc" /etc
mount --bind "$HOSTS" /etc/hosts
mount -t tmpfs tmpfs /var/lib
for claim in $CLAIMS; do
    mkdir "${claim#*:}"
    mount --bind "${claim%:*}" "${claim#*:}"
done
read address
ip link set lo up
ip address add "$address/24" dev eth0
ip link set eth0 up
exec "$@"
"""

begin(300)
del os.environ["TIDELOCK_TEST_INIT"]
folder = make_folder()
hosts = os.path.join(folder, "hosts")
with open(MANIFEST, encoding="utf-8") as file:
    objects = {o["kind"] + "/" + o["metadata"]["name"]: o for o in yaml.safe_load_all(file)}
full_set = objects["StatefulSet/tidelock"]["spec"]
pod_spec = full_set["template"]["spec"]
container = pod_spec["containers"][0]
subprocess.run([TIDELOCK, "cert", "new", "tidelock"], cwd=folder, check=True,
               stdout=subprocess.DEVNULL)
pod_env = {"PATH": BIN + ":" + os.environ["PATH"],
           **{e["name"]: e["value"] for e in container["env"] if "value" in e}}


def settings() -> Dict[str, str]:
    lines = objects["ConfigMap/tidelock"]["data"]["tidelockd.conf"].splitlines()
    pairs = [line.split("=", 1) for line in lines if "=" in line and not line.startswith("#")]
    return {key.strip(): value.strip() for key, value in pairs}


def quietly(*command: str) -> None:
    subprocess.run(command, check=True, stdin=subprocess.DEVNULL)


def claim(name: str) -> str:
    os.makedirs(os.path.join(folder, "claims", name), exist_ok=True)
    return os.path.join(folder, "claims", name)


class Pod:
    """One pod: its volume stays, its address does not. Without `spec`, it belongs to the set."""
    addresses = 0

    def __init__(self, number: Any, spec: Any = None):
        self.name, self.spec = "tidelock-%s" % number, spec or pod_spec
        self.folder = os.path.join(folder, self.name)
        self.volume = claim("data-" + self.name)

    def words(self, what: Any) -> List[str]:
        """The image's entry point is tidelockd."""
        known = {"POD_NAME": self.name, "POD_NAMESPACE": NAMESPACE}
        known = {e["name"]: known[e["name"]] for e in what.get("env", []) if "valueFrom" in e}
        return [re.sub(r"\$\((\w+)\)", lambda m: known[str(m.group(1))], word)
                for word in what.get("command", ["tidelockd"]) + what.get("args", [])]

    def mount(self, what: Any) -> str:
        """Writes the container's files in /etc, and returns its claims as FOLDER:PATH."""
        volumes = {v["name"]: v for v in self.spec["volumes"]}
        shutil.rmtree(self.folder + "/etc", ignore_errors=True)
        os.makedirs(self.folder + "/etc/tidelock/tls")
        claims = []
        for mount in what["volumeMounts"]:
            volume, path = volumes.get(mount["name"]), mount["mountPath"]
            if volume is None:
                claims.append(self.volume + ":" + path)
            elif "emptyDir" in volume:
                continue
            elif "secret" in volume:
                shutil.copy(folder + "/server.pem", self.folder + path)
            elif "configMap" in volume:
                with open(self.folder + path, "w", encoding="utf-8") as out:
                    out.write(objects["ConfigMap/tidelock"]["data"][mount["subPath"]])
            else:
                claims.append(claim(volume["persistentVolumeClaim"]["claimName"]) + ":" + path)
        return " ".join(claims)

    def start(self, what: Any = container) -> None:
        Pod.addresses += 1
        self.address = "10.77.0.%d" % Pod.addresses
        env = {e["name"]: e["value"] for e in what.get("env", []) if "value" in e}
        env.update(PATH=pod_env["PATH"], NAME=self.name, FOLDER=self.folder, HOSTS=hosts,
                   CLAIMS=self.mount(what))
        with open(self.folder + "/log", "ab") as log:
            self.process = subprocess.Popen(
                ["unshare", "--net", "--mount", "--uts", "--propagation", "private",
                 "sh", "-c", ENTER, "sh", *self.words(what)],
                env=dict(os.environ, **env), stdin=subprocess.PIPE, stdout=log, stderr=log,
                text=True)
        adopt(self.process.pid)
        ours = os.readlink("/proc/self/ns/net")
        wait_for(lambda: os.readlink("/proc/%d/ns/net" % self.process.pid) != ours, "its network")
        cable = "pod%d" % Pod.addresses
        quietly("ip", "link", "add", cable, "type", "veth", "peer", "name", "eth0", "netns",
                str(self.process.pid))
        quietly("ip", "link", "set", cable, "master", "pods", "up")
        assert self.process.stdin
        self.process.stdin.write(self.address + "\n")
        self.process.stdin.close()
        publish()

    def end(self, signo: int = signal.SIGTERM) -> None:
        self.process.send_signal(signo)
        self.process.wait(30)

    def lose_volume(self) -> None:
        shutil.rmtree(self.volume)
        os.mkdir(self.volume)

    def answers_over_ipv6(self) -> bool:
        connect = "import socket\nfor p in 7400, 7401, 7402: socket.create_connection(('::1', p))"
        return subprocess.call(["nsenter", "-t", str(self.process.pid), "--net", sys.executable,
                                "-c", connect]) == 0

    def probe(self, kind: str) -> bool:
        """Like the kubelet, treats the statuses 200 to 399 as success."""
        get = container[kind]["httpGet"]
        port = next(p["containerPort"] for p in container["ports"] if p["name"] == get["port"])
        connection = http.client.HTTPConnection(self.address, port, timeout=2)
        try:
            connection.request("GET", get["path"])
            return 200 <= connection.getresponse().status < 400
        except OSError:
            return False
        finally:
            connection.close()


def publish() -> None:
    """Like the headless service, publishes the names of all running pods, ready or not."""
    service = full_set["serviceName"]
    with open(hosts, "w", encoding="ascii") as out:  # in place, because the file is bind-mounted
        out.write("127.0.0.1 localhost\n")
        for pod in pods:
            if hasattr(pod, "address"):
                short = pod.name + "." + service
                out.write("%s %s.%s.svc %s\n" % (pod.address, short, NAMESPACE, short))


def client(*words: str) -> str:
    """Runs the command line as in an application's pod, which is given the service's addresses."""
    done = subprocess.run([TIDELOCK, "--access", folder + "/ann.access",
                           "--servers", ",".join(p.address for p in pods), *words],
                          capture_output=True, text=True, timeout=60, check=False)
    assert done.returncode == 0, "%s: %s" % (words, done.stderr)
    return done.stdout


def run_job(spec: Any) -> Tuple[bool, str]:
    """Whether all containers succeed, and the output of the last one that ran."""
    pod = Pod("job", spec["template"]["spec"])
    for what in pod.spec.get("initContainers", []) + pod.spec["containers"]:
        shutil.rmtree(pod.folder, ignore_errors=True)
        pod.start(what)
        if pod.process.wait(120) != 0:
            break
    with open(pod.folder + "/log", encoding="utf-8") as log:
        return pod.process.returncode == 0, log.read()


def back_up() -> str:
    succeeded, output = run_job(objects["CronJob/tidelock-backup"]["spec"]["jobTemplate"]["spec"])
    assert succeeded, output
    return output


def recovery_job(name: str, pod: int = 0, backup: str = "") -> Any:
    words = {"POD": str(pod), "ID": str(pod + 1), "FILE": backup, "FLAGS": "", "LOSS": ""}
    text = objects["ConfigMap/tidelock-recovery"]["data"][name]
    return yaml.safe_load(re.sub(r"@(\w+)@", lambda match: words[match[1]], text))


def readme_section(heading: str) -> str:
    with open(os.path.join(os.path.dirname(MANIFEST), "README.md"), encoding="utf-8") as readme:
        return readme.read().split("# " + heading + "\n")[1].split("\n##")[0]


def rebuild(job: str, kept: int, backup: str = "") -> None:
    """Does what `operate restore` and `operate recover` make Kubernetes do."""
    for pod in pods:
        pod.end()
    succeeded, output = run_job(recovery_job(job, kept, backup)["spec"])
    assert succeeded, output
    for pod in pods:
        if pod is not pods[kept]:
            pod.lose_volume()
        pod.start()
    all_ready()
    subprocess.run(["nsenter", "-t", str(pods[0].process.pid), "--net", "--mount", TIDELOCK,
                    "delete", "/tidelock/suspended-keys"], env=pod_env, check=True)
    back_up()
    wait_for(lambda: client("member", "list").count("voter") == 3, "all vote", 60)


def follow_readme(heading: str) -> None:
    """Runs the section's `kubectl exec` commands."""
    commands = re.findall(r"(?m)^kubectl exec tidelock-0 -- (.*)$", readme_section(heading))
    assert commands, heading
    enter = "nsenter -t %d --net --mount --uts " % pods[0].process.pid
    done = subprocess.run(["sh", "-ec", "\n".join(["umask 077"] + [enter + c for c in commands])],
                          cwd=folder, env=pod_env, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done


def all_ready() -> None:
    wait_for(lambda: all(p.probe("readinessProbe") for p in pods), "all pods are ready", 40)


pods: List[Pod] = []
quietly("ip", "link", "set", "lo", "up")
quietly("ip", "link", "add", "pods", "type", "bridge")
quietly("ip", "address", "add", "10.77.0.254/24", "dev", "pods")
quietly("ip", "link", "set", "pods", "up")
open(hosts, "w", encoding="ascii").close()
pods += [Pod(i) for i in range(full_set["replicas"])]


@rule
def the_generated_files_are_current() -> None:
    for path in generate.MANIFESTS:
        assert generate.is_current(path), "%s: run tests/kubernetes/generate.py" % path.name
    for path, content in generate.copies().items():
        assert path.read_text() == content, "%s: run tests/kubernetes/generate.py" % path.name


@rule
def applying_or_deleting_the_manifest_restarts_no_server_and_touches_no_data() -> None:
    same(full_set["updateStrategy"]["type"], "OnDelete", "the update strategy")
    same(objects["PodDisruptionBudget/tidelock"]["spec"]["maxUnavailable"], 1, "evictions at once")
    same(set(full_set["persistentVolumeClaimRetentionPolicy"].values()), {"Retain"}, "the claims")
    same([name for name in objects if name.startswith(("PersistentVolumeClaim/", "Job/"))], [])


@rule
def each_server_needs_its_own_node() -> None:
    repelled = pod_spec["affinity"]["podAntiAffinity"]
    term, = repelled["requiredDuringSchedulingIgnoredDuringExecution"]
    same((term["topologyKey"], term["labelSelector"]["matchLabels"]),
         ("kubernetes.io/hostname", full_set["template"]["metadata"]["labels"]))


@rule
def its_parts_fit_together() -> None:
    labels = full_set["template"]["metadata"]["labels"]
    ports = {p["name"]: p["containerPort"] for p in container["ports"]}
    for name, thing in objects.items():
        selector: Any = thing.get("spec", {}).get("selector", {})
        selector = selector.get("matchLabels", selector)
        assert selector.items() <= labels.items(), name
        if thing["kind"] == "Service":
            same([ports[p["targetPort"]] for p in thing["spec"]["ports"]],
                 [p["port"] for p in thing["spec"]["ports"]], "ports of " + name)
    for job in [objects["CronJob/tidelock-backup"]["spec"]["jobTemplate"],
                *map(recovery_job, objects["ConfigMap/tidelock-recovery"]["data"])]:
        assert job["spec"]["template"]["metadata"]["labels"] != labels, "a Job is in the Services"
    volumes = {v["name"] for v in pod_spec["volumes"]} | {
        c["metadata"]["name"] for c in full_set["volumeClaimTemplates"]}
    same({m["name"] for m in container["volumeMounts"]}, volumes, "volumes that are mounted")
    keys = settings()
    same({k: int(keys[k].rpartition(":")[2]) for k in ports}, ports, "ports that are listened at")
    same(keys["members"], ", ".join("%d=%s.%s:7401" % (i + 1, p.name, full_set["serviceName"])
                                    for i, p in enumerate(pods)), "members")


@rule
def the_pods_create_a_cluster_after_init() -> None:
    pods[0].start()
    wait_for(lambda: pods[0].probe("livenessProbe"), "the first one lives")
    same(pods[0].probe("readinessProbe"), False, "it is ready alone")
    pods[1].start()
    pods[2].start()
    subprocess.run(["nsenter", "-t", str(pods[0].process.pid), "--net", "--mount", TIDELOCK,
                    "init"], env=pod_env, check=True, stdout=subprocess.DEVNULL)
    all_ready()
    same(pods[0].answers_over_ipv6(), True, "it listens on IPv6 too")
    follow_readme("Create users")
    follow_readme("Replace the CA")  # which lists the certificates of all pods
    client("create", "/kept", "x")


@rule
def only_users_with_a_key_get_in_and_only_where_their_rules_allow() -> None:
    def status(*words: str, **env: str) -> int:
        """In another pod, because the names in an access file resolve only there."""
        return subprocess.run(["nsenter", "-t", str(pods[1].process.pid), "--net", "--mount",
                               TIDELOCK, *words], env={"PATH": pod_env["PATH"], **env},
                              capture_output=True, timeout=60, check=False).returncode
    same(status("create", "/x", "--servers", pods[0].address, TIDELOCK_TLS=folder + "/ca.pem"),
         NOT_PERMITTED, "a client with only the CA")
    web = folder + "/web.access"
    same(status("create", "/apps/web/a", "--parents", TIDELOCK_ACCESS=web), 0, "the user's path")
    same(status("get", "/kept", TIDELOCK_ACCESS=web), NOT_PERMITTED, "another path")


@rule
def a_pod_that_comes_back_elsewhere_is_found() -> None:
    for pod in pods:
        pod.end()
        client("set", "/kept", pod.name)
        pod.start()
        all_ready()
    same(client("get", "/kept").strip(), pods[-1].name, "what was written")


@rule
def all_pods_may_come_back_elsewhere_at_once() -> None:
    for pod in pods:
        pod.end(signal.SIGKILL)
    for pod in pods:
        pod.start()
    all_ready()
    same(client("get", "/kept").strip(), pods[-1].name, "what was written")


@rule
def a_pod_without_its_volume_and_address_votes_again() -> None:
    pods[1].end(signal.SIGKILL)
    pods[1].lose_volume()
    pods[1].start()
    all_ready()
    wait_for(lambda: client("member", "list").count("voter") == 3, "all vote")


def doctor_accepts_the_backups() -> bool:
    report = subprocess.run(["nsenter", "-t", str(pods[0].process.pid), "--net", "--mount",
                             TIDELOCK, "doctor", "-o", "json"], env=pod_env, text=True,
                            capture_output=True, check=False).stdout
    return re.search(r'"level":"ok"[^{}]*"check":"backup"', report) is not None


def lock_token() -> int:
    return int(client("lock", "/locks/a", "--", "sh", "-c", "echo $TIDELOCK_LOCK_TOKEN"))


@rule
def a_missing_backup_fails_its_verification() -> None:
    same(run_job(recovery_job("verify", backup="missing")["spec"])[0], False, "the Job succeeds")


@rule
def a_scheduled_backup_is_restored() -> None:
    client("set", "/kept", "good")
    name = re.findall(r"[\w.-]+\.backup", back_up())[0]
    wait_for(doctor_accepts_the_backups, "the backup counts as scheduled")
    client("set", "/kept", "mistake")
    token = lock_token()
    same(run_job(recovery_job("verify", backup=name)["spec"])[0], True, "the backup is valid")
    rebuild("restore", 0, name)
    same(client("get", "/kept").strip(), "good", "the restored value")
    assert lock_token() > token


@rule
def one_survivor_recovers_the_cluster() -> None:
    client("set", "/kept", "latest")
    token = lock_token()
    wait_for(lambda: subprocess.run(
        ["nsenter", "-t", str(pods[1].process.pid), "--mount", TIDELOCK, "get", "/kept", "--any"],
        env=pod_env, capture_output=True, check=False).stdout.strip() == b"latest", "it caught up")
    for pod in pods[0], pods[2]:
        pod.end(signal.SIGKILL)
    rebuild("recover", 1)
    same(client("get", "/kept").strip(), "latest", "the recovered value")
    assert lock_token() > token


@rule
def a_set_that_grows_gets_more_servers() -> None:
    """README.md: members first, then replicas."""
    text = objects["ConfigMap/tidelock"]["data"]["tidelockd.conf"]
    more = ", 4=tidelock-3.tidelock-peers:7401, 5=tidelock-4.tidelock-peers:7401"
    objects["ConfigMap/tidelock"]["data"]["tidelockd.conf"] = re.sub(
        r"(?m)^(members = .*)$", r"\1" + more, text)
    pods.extend([Pod(3), Pod(4)])
    pods[3].start()
    pods[4].start()
    all_ready()
    wait_for(lambda: client("member", "list").count("voter") == 5, "all vote")
    pods[0].end()  # an old one comes back with the new configuration
    pods[0].start()
    all_ready()


@rule
def a_set_that_shrinks_can_grow_again_once_the_claims_are_deleted() -> None:
    follow_readme("Shrink to three servers")
    for pod in pods[3:]:
        pod.end()
        pod.lose_volume()
    same(client("member", "list").count("voter"), 3, "voters")
    follow_readme("Grow again")
    for pod in pods[3:]:
        pod.start()
    wait_for(lambda: client("member", "list").count("voter") == 5, "all vote", 40)


def tails() -> None:
    for pod in pods:
        if os.path.exists(pod.folder + "/log"):
            with open(pod.folder + "/log", encoding="utf-8", errors="replace") as log:
                for line in log.read().splitlines()[-12:]:
                    print("# %s: %s" % (pod.name, line))


run(tails)
