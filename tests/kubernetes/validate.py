"""validate.py -- the chart's guide works, and no Helm operation loses the quorum or the backups.

Method: the commands run against control_plane.py, in namespaces that enforce the `restricted` Pod
Security Standard. No container runs, so the commands that need one are left to
tests/cluster/operations/kubernetes.py. The rules build on each other.
"""
import json
import os
import re
import shutil
import sys
import time

import yaml

import generate

os.environ.setdefault("TIDELOCK_BUILD", str(generate.BUILD))
sys.path.insert(0, str(generate.HERE.parent / "lib"))
from control_plane import TOOLS, ControlPlane, is_ready  # noqa: E402
from tidelock import begin, make_folder, rule, run, same, wait_for  # noqa: E402

for tool in TOOLS:
    if shutil.which(tool) is None:
        sys.exit(tool + " is missing: see tests/kubernetes/README.md")
begin(1800)
folder = make_folder()
shutil.copytree(generate.EXAMPLE, folder, dirs_exist_ok=True)
plane = ControlPlane(folder)
attempt, do = plane.attempt, plane.do
PREVIOUS_RELEASE = "6181e57f"
TEMPLATE = "helm template tidelock chart --set image=a "
UPGRADE = "helm upgrade tidelock ./chart -f values.yaml "
namespace = ""


def refused(script, words):
    status, output = attempt(script)
    assert status != 0 and words in output, (script, output)


def rendered(flags):
    return {o["kind"] + "/" + o["metadata"]["name"]: o
            for o in yaml.safe_load_all(do(TEMPLATE + flags)) if o}


def follow(heading):
    section = (generate.EXAMPLE / "README.md").read_text().split("# " + heading + "\n")[1]
    lines = section.split("```console\n")[1].split("```")[0].splitlines()
    return do("\n".join(line.replace("sh operate", "echo yes | sh operate") for line in lines
                        if not re.match("kubectl (exec|logs) ", line)))


def use_namespace(name):
    global namespace
    namespace = name
    do(f"""kubectl create namespace {name}; kubectl config set-context test --namespace {name}
        kubectl label namespace {name} pod-security.kubernetes.io/enforce=restricted \
            pod-security.kubernetes.io/warn=restricted""")


def listed(kind, query=""):
    items = plane.request("GET", f"/api/v1/namespaces/{namespace}/{kind}{query}")["items"]
    return {item["metadata"]["name"]: item for item in items}


def servers():
    return listed("pods", "?labelSelector=app%3Dtidelock")


def uids(objects):
    return {name: o["metadata"]["uid"] for name, o in objects.items()
            if "deletionTimestamp" not in o["metadata"]}


def claims():
    return uids(listed("persistentvolumeclaims"))


def await_servers(ready, total=None):
    def are_there():
        time.sleep(0.3)
        pods = servers().values()
        return (sum(map(is_ready, pods)), len(pods)) == (ready, total or ready)
    wait_for(are_there, "%d servers are ready" % ready, 120)


def keeps_servers(action):
    """Gives the controller time to react, because nothing shows that it has decided to wait."""
    before = uids(servers())
    action()
    time.sleep(4)
    same(uids(servers()), before, "the servers' pods")


def break_pods(*names):
    plane.is_broken = lambda pod: pod["metadata"]["name"] in names


@rule
def the_chart_passes_lint_and_the_manifests_are_its_output():
    do("helm lint --strict chart --set image=" + generate.IMAGE)
    for path in generate.MANIFESTS:
        assert path.read_text() == generate.render(path), "%s is outdated" % path


@rule
def mistaken_values_are_rejected():
    for values, words in (
            ("image=", "set `image`"), ("replica=5", "replica"), ("replicas=0", "replicas"),
            ("backup.every=1d", "every"), ("backup.archive=true", "ReadWriteMany"),
            ("storage.size=10GB", "size"), ("storage.size=10", "at least"),
            ("podLabels.app=x", "managed by"), ("settings.access=open", "managed by"),
            ("settings.Advertise_Peer=a:1", "managed by"), ("settings.zookeeper=7400", "other"),
            ("settings.zookeeper=127.0.0.1:2181", "zookeeper"),
            ("settings.cache-bytes=4Gi", "raise the limit"),
            ("settings.lease-ms=1,settings.lease_ms=2", "twice"),
            ("recover.pod=0", "sh operate recover"), ("restore.backup=a", "sh operate restore")):
        refused(TEMPLATE + "--set " + values, words)


@rule
def the_chart_accepts_the_same_settings_as_the_server():
    do("mkdir check; cd check; tidelock cert new tidelock")
    check = ("tidelockd --check-config --id 1 --data $PWD/check --tls $PWD/check/server.pem "
             "--members 1=127.0.0.1:7401 --client 127.0.0.1:7400 --admin off ")
    for setting in ("cache-byte=1M", "cache-bytes=1K", "cache-bytes=64MB", "cache-bytes=-1",
                    "cache-bytes=256M", "heartbeat-ms=51", "heartbeat-ms=1s", "heartbeat-ms=20ms",
                    "election-max-ms=149", "election-max-ms=2s", "lease-ms=101", "audit=writes",
                    "audit=all", "admin-data=maybe", "admin-data=On", "scrub-interval=7d",
                    "scrub-interval=366d", "zone=a/b", "zookeeper-require-sasl=true",
                    "zookeeper-session-min-ms=41s", "log-level=verbose", "tree-nodes-max=90000000"):
        same(attempt(TEMPLATE + "--set settings." + setting)[0] == 0,
             attempt(check + "--" + setting)[0] == 0, "the chart accepts " + setting)


@rule
def units_and_the_zookeeper_port_reach_the_server_the_services_and_the_policy():
    objects = rendered("--set storage.size=18Gi --set-json 'settings={\"cache-bytes\": \"1.5Gi\", "
                       "\"tree-nodes-max\": 90000000, \"zookeeper\": \"0.0.0.0:2181\"}'")
    lines = objects["ConfigMap/tidelock"]["data"]["tidelockd.conf"].splitlines()
    same(lines[-4:], ["cache-bytes = %d" % (3 << 29), "tree-bytes-max = %d" % (4 << 30),
                      "tree-nodes-max = 90000000", "zookeeper = [::]:2181"])
    for ports in (objects["Service/tidelock"]["spec"], objects["Service/tidelock-peers"]["spec"],
                  objects["NetworkPolicy/tidelock"]["spec"]["ingress"][0]):
        assert 2181 in [port["port"] for port in ports["ports"]], ports


@rule
def the_chart_ships_the_alert_rules():
    objects = rendered("--set monitoring.rules=true,monitoring.podMonitor=true,"
                       "monitoring.docsUrl=https://docs.example/")
    same(objects["PrometheusRule/tidelock"]["spec"], yaml.safe_load(
        generate.ALERTS.read_text().replace("url: docs/", "url: https://docs.example/")))
    assert "PodMonitor/tidelock" in objects


@rule
def the_control_plane_starts():
    plane.start()
    for number in range(5):
        plane.add_node("node-%d" % number, "small" if number < 2 else "large")
    plane.add_node("tainted", "small", [{"key": "control-plane", "effect": "NoSchedule"}])
    same(len(plane.request("GET", "/api/v1/nodes")["items"]), 6, "nodes")


@rule
def deleting_the_plain_manifest_keeps_the_data_and_the_backups():
    use_namespace("plain")
    do("kubectl apply --validate=strict -f backup-volume.yaml -f tidelock.yaml")
    await_servers(3)
    before = claims()
    do("kubectl delete -f tidelock.yaml")
    await_servers(0)
    same((len(before), claims()), (4, before))


@rule
def servers_share_a_node_only_on_request_and_a_tainted_node_does_not_hold_them_up():
    use_namespace("small")
    install = "helm upgrade --install tidelock chart --set image=a,nodeSelector.pool=small"
    assert "its own node" in do(install)
    await_servers(2, 3)
    wait_for(lambda: "anti-affinity" in json.dumps([p["status"] for p in servers().values()]),
             "the pending pod names the reason")
    do(install + ",shareNodes=true; sh operate restart")
    await_servers(3)
    refused(install, "share the node")
    do("helm uninstall tidelock")


@rule
def a_release_of_the_previous_chart_is_upgraded_with_its_values_and_without_a_restart():
    do(f"git -C {generate.ROOT} archive {PREVIOUS_RELEASE} examples/kubernetes/chart | tar x")
    upgrade = "helm upgrade tidelock chart --reuse-values --set image=b"
    for server_side in "false", "true":
        use_namespace("previous-" + server_side)
        do("helm install tidelock examples/kubernetes/chart --server-side=%s "
           "--set image=a,settings.cache-bytes=128M" % server_side)
        await_servers(3)
        if server_side == "true":
            do(re.search("kubectl patch .*'", attempt(upgrade)[1])[0])
        keeps_servers(lambda: do(upgrade))
        do("helm upgrade tidelock chart -f examples/kubernetes/chart/values.yaml --set image=c")
        do("helm uninstall tidelock")


@rule
def the_platform_values_are_accepted():
    use_namespace("platform")
    other = {"weight": 1, "podAffinityTerm": {"topologyKey": "pool", "labelSelector": {}}}
    with open(folder + "/platform.json", "w", encoding="utf-8") as file:
        json.dump({
            "image": "a", "imagePullPolicy": "Always", "imagePullSecrets": [{"name": "pull"}],
            "priorityClassName": "high", "serviceAccountName": "own", "tlsSecret": "own",
            "podLabels": {"team": "a"}, "podAnnotations": {"note": "b"},
            "podSecurityContext": {"runAsUser": 5000}, "securityContext": {"runAsGroup": 5000},
            "tolerations": [{"operator": "Exists"}], "extraEnv": [{"name": "A", "value": "b"}],
            "extraVolumes": [{"name": "jaas", "secret": {"secretName": "jaas"}}],
            "extraVolumeMounts": [{"name": "jaas", "mountPath": "/etc/jaas"}],
            "topologySpreadConstraints": [
                {"topologyKey": "pool", "maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule"}],
            "affinity": {"podAntiAffinity": {
                "preferredDuringSchedulingIgnoredDuringExecution": [other]}},
            "service": {"type": "NodePort", "annotations": {"note": "c"}},
            "settings": {"zookeeper": 2181},
            "backup": {"archive": True, "accessMode": "ReadWriteMany"}}, file)
    do("""kubectl create priorityclass high --value 1000; kubectl create serviceaccount own
        helm install tidelock chart -f platform.json""")
    await_servers(3)
    pod = servers()["tidelock-0"]
    same((pod["spec"]["priority"], pod["metadata"]["annotations"]["note"],
          len(pod["spec"]["affinity"]["podAntiAffinity"])), (1000, "b", 2))
    do("sh operate --yes restore a --pod 2 --to-time 2026-01-31T14:04:59Z --accept-loss")
    arguments = recovery_jobs()[-1][0]["spec"]["containers"][0]["args"]
    assert {"--to-time=2026-01-31T14:04:59Z", "--accept-loss", "--id=3"} < set(arguments), arguments
    do("helm uninstall tidelock")


def recovery_jobs():
    return [(pod, beside) for pod, beside in plane.finished
            if pod["metadata"]["labels"]["app"] == "tidelock-recovery"]


@rule
def the_installation_finishes_although_claims_bind_late():
    use_namespace("shop")
    follow("Install")
    steps = re.findall(r"(?m)^\d\. `(.*)`$", (generate.EXAMPLE / "README.md").read_text())
    do("mkdir new; cd new; tidelock cert new tidelock")
    do("\n".join(steps).replace(" *.access", ""))
    follow("Replace the CA")
    await_servers(3)
    same(len({pod["spec"]["nodeName"] for pod in servers().values()}), 3, "nodes")
    same(listed("persistentvolumeclaims")["tidelock-backup"]["status"]["phase"], "Bound")


@rule
def no_server_is_stopped_while_another_is_down():
    break_pods("tidelock-0")
    await_servers(2, 3)
    plane.fewest_ready[namespace] = 2
    keeps_servers(lambda: do(UPGRADE + "--set settings.cache-bytes=128Mi"))
    keeps_servers(lambda: do("helm rollback tidelock 1"))
    do(UPGRADE + "--set image=b")
    before = uids(servers())
    restart = plane.spawn("sh operate restart")
    wait_for(lambda: uids(servers()).get("tidelock-0") not in (None, before["tidelock-0"]),
             "the server that is down is restarted", 60)
    keeps_servers(lambda: None)
    break_pods()
    same(restart.wait(120), 0, "the status of the restart")
    same({pod["spec"]["containers"][0]["image"] for pod in servers().values()}, {"b"})
    same(plane.fewest_ready[namespace], 2, "the fewest ready servers")
    keeps_servers(lambda: do("sh operate restart"))


@rule
def an_image_that_does_not_start_costs_one_server_until_the_rollback():
    plane.is_broken = lambda pod: pod["spec"]["containers"][0]["image"] == "broken"
    do(UPGRADE + "--set image=broken")
    restart = plane.spawn("sh operate restart")
    wait_for(lambda: any(map(plane.is_broken, servers().values())), "the broken image runs", 60)
    keeps_servers(lambda: None)
    restart.kill()
    do("helm rollback tidelock; sh operate restart")
    same(plane.fewest_ready[namespace], 2, "the fewest ready servers")


@rule
def no_upgrade_or_rollback_drops_a_server_or_renames_the_cluster():
    def mistakes():
        refused(UPGRADE + "--set replicas=1", "would stop the server tidelock-1")
        refused("helm upgrade tidelock chart --set image=b", "would stop the server tidelock-3")
        refused(UPGRADE + "--set replicas=5,cluster=other", "another name")
        refused(UPGRADE + "--set replicas=5,storage.size=20Gi", "Enlarge the volumes")
        for _ in range(2):  # the first failure must not remove the guard
            refused("helm rollback tidelock 1", "has-more-servers-than-3")
        do("kubectl delete secret -l name=tidelock,status=pending-rollback")
        do(UPGRADE + "--set replicas=5")
    do(UPGRADE + "--set replicas=5")
    await_servers(5)
    keeps_servers(mistakes)


@rule
def the_cluster_shrinks_once_the_servers_are_removed():
    break_pods("tidelock-3", "tidelock-4")  # a removed server exits
    await_servers(3, 5)
    refused(UPGRADE, "would stop the server tidelock-3")
    follow("Shrink to three servers")
    await_servers(3)
    wait_for(lambda: len(listed("persistentvolumeclaims")) == 4, "the claims are deleted", 60)
    do("helm rollback tidelock 1")


@rule
def the_volumes_are_enlarged_with_a_quorum():
    follow("Enlarge the volumes")
    same(plane.fewest_ready[namespace], 2, "the fewest ready servers")


def rebuilds_from(action, container, kept):
    before = claims()
    action()
    await_servers(3)
    pod, beside = recovery_jobs()[-1]
    same((pod["spec"]["containers"][0]["name"], beside), (container, []), "the Job and its company")
    same(pod["spec"]["volumes"][0]["persistentVolumeClaim"]["claimName"], kept)
    same({name for name, _ in before.items() & claims().items()}, {kept, "tidelock-backup"})


@rule
def a_mistaken_restore_or_recovery_changes_nothing():
    def mistakes():
        refused("sh operate restore FILE", "nothing was changed")
        refused("sh operate --yes restore FILE --pod 3", "numbered from 0")
        refused("sh operate --yes restore FILE --to-time latest", "needs the archive")
        refused("sh operate --yes restore ../FILE", "name of a file")
        refused("sh operate --yes recover 1 --accept-loss", "has a quorum")
        refused("sh operate --yes restore FILE", "not a usable backup")
    plane.is_broken = lambda pod: pod["spec"]["containers"][0]["name"] == "verify"
    keeps_servers(mistakes)


@rule
def a_failed_restore_keeps_all_claims_and_helm_cannot_start_the_servers():
    plane.is_broken = lambda pod: pod["spec"]["containers"][0]["name"] == "restore"
    before = claims()
    refused("sh operate --yes restore FILE", "stay stopped")
    do(UPGRADE + "--set settings.log-level=warn; helm rollback tidelock")
    refused("sh operate restart", "unfinished")
    do("kubectl delete pod -l app=tidelock")
    await_servers(0, 3)
    assert all(pod["spec"]["schedulingGates"] for pod in servers().values())
    do("sh operate start")
    same(claims(), before)
    break_pods()


@rule
def a_restore_runs_while_all_servers_are_stopped_and_helm_never_repeats_it():
    rebuilds_from(lambda: follow("Restore a backup"), "restore", "data-tidelock-0")
    jobs = len(recovery_jobs())
    keeps_servers(lambda: do("helm upgrade tidelock chart; helm rollback tidelock"))
    same(len(recovery_jobs()), jobs, "Jobs")


@rule
def a_recovery_keeps_the_volume_of_the_survivor():
    lost = {uids(servers())[name] for name in ("tidelock-0", "tidelock-2")}
    plane.is_broken = lambda pod: pod["metadata"]["uid"] in lost
    await_servers(1, 3)
    rebuilds_from(lambda: follow("Lost quorum"), "recover", "data-tidelock-1")


@rule
def the_claims_outlive_the_release_and_a_new_one_needs_all_their_servers():
    before = claims()
    do(UPGRADE + "--set backup.enabled=false; helm uninstall tidelock")
    await_servers(0)
    refused("helm install tidelock chart -f values.yaml --set replicas=1", "would stop the server")
    do("helm install tidelock chart -f values.yaml --wait")
    await_servers(3)
    same(claims(), before)


def show_logs():
    print(re.sub(r"(?m)^", "# ", attempt("tail -n 3 *.log; kubectl get pods,pvc")[1][-3000:]))


run(show_logs)
