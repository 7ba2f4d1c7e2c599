"""validate.py -- a real Kubernetes API server accepts the chart and the commands of its guide.

Method: etcd, kube-apiserver and kube-controller-manager run on loopback. The controllers create
the pods, which the `restricted` Pod Security Standard must admit. There is no kubelet, so the
commands that need a running container are left to tests/cluster/operations/kubernetes.py.
"""
import json
import os
import re
import secrets
import shutil
import subprocess
import sys

import generate

os.environ.setdefault("TIDELOCK_BUILD", str(generate.HERE.parents[1] / "build"))
sys.path.insert(0, str(generate.HERE.parent / "lib"))
from tidelock import (BIN, adopt, begin, free_port, make_folder, rule, run, same,  # noqa: E402
                      wait_for)

for tool in ("helm", "kubectl", "kube-apiserver", "kube-controller-manager", "etcd"):
    if shutil.which(tool) is None:
        sys.exit(tool + " is missing: see tests/kubernetes/README.md")
begin(900)
folder = make_folder()
NEEDS_KUBELET = re.compile(r"kubectl (exec|logs|wait|rollout status) ")
UPGRADE = "helm upgrade tidelock ./chart -f values.yaml"
ENV = {"PATH": BIN + ":" + os.environ["PATH"], "HOME": folder, "KUBECONFIG": folder + "/kubeconfig"}
shutil.copytree(generate.EXAMPLE, folder, dirs_exist_ok=True)


def attempt(script):
    done = subprocess.run(["sh", "-ec", script], cwd=folder, env=ENV, text=True, timeout=120,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    return done.returncode, done.stdout


def do(script):
    status, output = attempt(script)
    assert status == 0 and "would violate" not in output, script + "\n" + output
    return output


def start(command):
    words = command.split()
    with open("%s/%s.log" % (folder, words[0]), "wb") as log:
        adopt(subprocess.Popen(words, cwd=folder, env=ENV, stdout=log, stderr=log).pid)


def start_kubernetes():
    etcd, peer = ("http://127.0.0.1:%d" % free_port() for _ in range(2))
    port, token = free_port(), secrets.token_hex(16)
    do(f"""mkdir keys; (cd keys; tidelock cert new api 127.0.0.1)
        echo {token},admin,1,system:masters >tokens
        kubectl config set-cluster test --server https://127.0.0.1:{port} \
            --certificate-authority keys/ca.pem
        kubectl config set-credentials test --token {token}
        kubectl config set-context test --cluster test --user test --namespace shop
        kubectl config use-context test""")
    start(f"etcd --data-dir etcd --listen-client-urls {etcd} --advertise-client-urls {etcd} "
          f"--listen-peer-urls {peer} --initial-advertise-peer-urls {peer} "
          f"--initial-cluster default={peer} --unsafe-no-fsync")
    start(f"kube-apiserver --etcd-servers {etcd} --bind-address 127.0.0.1 --secure-port {port} "
          "--advertise-address 127.0.0.1 --endpoint-reconciler-type none --token-auth-file tokens "
          "--tls-cert-file keys/server.pem --tls-private-key-file keys/server.pem "
          "--service-account-key-file keys/ca.key --service-account-signing-key-file keys/ca.key "
          "--service-account-issuer test --service-cluster-ip-range 10.96.0.0/24")
    await_output("kubectl get --raw /readyz", "ok")
    start("kube-controller-manager --kubeconfig kubeconfig --secure-port 0 --leader-elect=false "
          "--controllers statefulset,job,serviceaccount,pvc-protection,garbagecollector")


def await_output(script, expected):
    def matches():
        seen[:] = sorted(attempt("sleep 1; " + script)[1].split())
        return seen == sorted(expected.split())
    seen = []
    try:
        wait_for(matches, script, 180)
    except AssertionError as error:
        raise AssertionError(seen) from error


def await_pods(label, field, expected):
    await_output(f"kubectl get pods -l app={label} -o 'jsonpath={{.items[*].{field}}}'", expected)


def await_servers(count):
    await_pods("tidelock", "metadata.name", " ".join("tidelock-%d" % i for i in range(count)))


def commands(heading):
    section = (generate.EXAMPLE / "README.md").read_text().split("# " + heading + "\n")[1]
    block = section.split("```console\n")[1].split("```")[0]
    return [line for line in block.splitlines() if not NEEDS_KUBELET.match(line)]


def get(name):
    return json.loads(do("kubectl get -o json " + name))


def use_namespace(name):
    do(f"""kubectl create namespace {name}; kubectl config set-context test --namespace {name}
        kubectl label namespace {name} pod-security.kubernetes.io/enforce=restricted \
            pod-security.kubernetes.io/warn=restricted""")


@rule
def the_chart_passes_lint_and_the_generated_files_are_its_output():
    do("helm lint --strict chart --set image=" + generate.IMAGE)
    for path, content in generate.contents().items():
        assert path.read_text() == content, "%s is outdated: run generate.py" % path


@rule
def mistaken_values_are_rejected():
    for values, words in (("image=", "set `image`"), ("replica=5", "replica"),
                          ("replicas=0", "replicas"), ("backup.every=1d", "every"),
                          ("backup.archive=true", "ReadWriteMany"),
                          ("settings.access=open", "managed by the chart"),
                          ("recover.pod=3", "numbered from 0"), ("recover.pod=tidelock-1", "pod"),
                          ("recover.pod=0,restore.backup=a", "not both"),
                          ("restore.toTime=latest", "needs restore.backup"),
                          ("restore.backup=a,restore.toTime=latest", "needs the archive")):
        status, output = attempt("helm template tidelock chart --set image=a --set " + values)
        assert status != 0 and words in output, (values, output)


@rule
def the_plain_manifest_is_accepted():
    start_kubernetes()
    use_namespace("plain")
    do("kubectl apply --validate=strict -f tidelock.yaml")
    await_servers(3)


@rule
def the_chart_is_installed_and_its_pods_are_admitted():
    use_namespace("shop")
    do("\n".join(commands("Install") + commands("Replace the CA")))
    await_servers(3)
    await_pods("tidelock-backup", "spec.initContainers[*].name", "save")


@rule
def the_cluster_grows_and_shrinks():
    do(UPGRADE + " --set replicas=5")
    await_servers(5)
    assert "5=tidelock-4." in get("configmap/tidelock")["data"]["tidelockd.conf"]
    do("\n".join(commands("Shrink to three servers")))
    await_servers(3)


def follow_procedure(heading, container, claim):
    start_job, *rest = commands(heading)
    assert rest[0].split("pvc")[1] in do(start_job), "the notes name other claims"
    await_servers(0)
    same(get("cronjob/tidelock-backup")["spec"]["suspend"], True, "the backups are suspended")
    await_pods("tidelock-recovery", "spec.containers[*].name", container)
    await_pods("tidelock-recovery", "spec.volumes[0].persistentVolumeClaim.claimName", claim)
    before = get("pvc/" + claim)["metadata"]["uid"]
    do("\n".join(rest))
    await_servers(3)
    await_pods("tidelock-recovery", "metadata.name", "")
    same(get("pvc/" + claim)["metadata"]["uid"], before, "the claim with the data")
    same(get("cronjob/tidelock-backup")["spec"]["suspend"], False, "the backups are suspended")


@rule
def a_restore_stops_the_servers_while_its_job_exists():
    follow_procedure("Restore a backup", "restore", "data-tidelock-0")


@rule
def a_recovery_stops_the_servers_while_its_job_exists():
    follow_procedure("Lost quorum", "recover", "data-tidelock-1")


@rule
def the_optional_values_are_accepted():
    other = ("helm upgrade --install other chart -f values.yaml --set backup.archive=true,"
             "backup.accessMode=ReadWriteMany,backup.className=nfs,storage.className=ssd,"
             "tlsSecret=own,nodeSelector.disk=ssd,tolerations[0].operator=Exists,"
             "imagePullSecrets[0].name=pull --set-json 'settings={\"tree-nodes-max\": 90000000}'")
    do(other)
    await_pods("other", "metadata.name", "other-0 other-1 other-2")
    assert "tree-nodes-max = 90000000" in get("configmap/other")["data"]["tidelockd.conf"]
    do(other + " --set restore.backup=a,restore.pod=2,restore.toTime=2026-01-31T14:04:59Z")
    await_pods("other-recovery", "spec.volumes[0].persistentVolumeClaim.claimName", "data-other-2")


@rule
def uninstalling_keeps_the_data_and_the_backups():
    do("helm uninstall tidelock")
    await_servers(0)
    for claim in ("tidelock-backup", "data-tidelock-0"):
        assert "deletionTimestamp" not in get("pvc/" + claim)["metadata"], claim


def show_logs():
    print(re.sub(r"(?m)^", "# ", attempt("tail -n 3 *.log; kubectl get events")[1][-3000:]))


run(show_logs)
