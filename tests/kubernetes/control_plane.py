"""control_plane.py -- a private Kubernetes control plane on loopback, with simulated nodes.

etcd, the API server, the scheduler and the controller manager are real. A thread stands in for the
kubelets and for a storage class that binds a claim only once a pod needs it. The nodes have no
addresses, so the API server connects to nothing but etcd.
"""
import atexit
import http.client
import json
import os
import secrets
import ssl
import subprocess
import threading

from tidelock import BIN, adopt, free_port, wait_for

TOOLS = ("helm", "kubectl", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "etcd")
CONTROLLERS = ("statefulset,job,disruption,serviceaccount,pvc-protection,persistentvolume-binder,"
               "garbagecollector")
LONG_AGO = "2020-01-01T00:00:00Z"  # so that minReadySeconds has passed


def is_ready(pod):
    return "deletionTimestamp" not in pod["metadata"] and any(
        (c["type"], c["status"]) == ("Ready", "True") for c in pod["status"].get("conditions", []))


class ControlPlane:
    def __init__(self, folder):
        self.folder, self.port, self.token = folder, free_port(), secrets.token_hex(16)
        self.env = {"PATH": BIN + ":" + os.environ["PATH"], "HOME": folder,
                    "KUBECONFIG": folder + "/kubeconfig"}
        self.is_broken = lambda pod: False  # such a server is not ready, and such a Job fails
        self.finished = []  # the pods of Jobs, each with the servers that ran beside it
        self.fewest_ready = {}  # by namespace
        self.is_over = threading.Event()

    def attempt(self, script):
        done = subprocess.run(["sh", "-ec", script], cwd=self.folder, env=self.env, text=True,
                              timeout=300, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, check=False)
        return done.returncode, done.stdout

    def do(self, script):
        status, output = self.attempt(script)
        assert status == 0 and "would violate" not in output, script + "\n" + output
        return output

    def spawn(self, command):
        words = command.split()
        with open("%s/%s.log" % (self.folder, os.path.basename(words[0])), "wb") as log:
            process = subprocess.Popen(words, cwd=self.folder, env=self.env, stdout=log, stderr=log)
        adopt(process.pid)
        return process

    def request(self, method, path, body=None):
        connection = http.client.HTTPSConnection("127.0.0.1", self.port, context=self.tls)
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        connection.request(method, path, body and json.dumps(body),
                           {"Authorization": "Bearer " + self.token, "Content-Type": kind})
        try:
            return json.load(connection.getresponse())
        finally:
            connection.close()

    def start(self):
        etcd, peer = ("http://127.0.0.1:%d" % free_port() for _ in range(2))
        self.do(f"""mkdir keys; (cd keys; tidelock cert new api 127.0.0.1)
            echo {self.token},admin,1,system:masters >tokens
            kubectl config set-cluster test --server https://127.0.0.1:{self.port} \
                --certificate-authority keys/ca.pem
            kubectl config set-credentials test --token {self.token}
            kubectl config set-context test --cluster test --user test
            kubectl config use-context test""")
        self.tls = ssl.create_default_context(cafile=self.folder + "/keys/ca.pem")
        self.spawn(f"etcd --data-dir etcd --listen-client-urls {etcd} --unsafe-no-fsync "
                   f"--advertise-client-urls {etcd} --listen-peer-urls {peer} "
                   f"--initial-advertise-peer-urls {peer} --initial-cluster default={peer}")
        self.spawn(f"kube-apiserver --etcd-servers {etcd} --bind-address 127.0.0.1 "
                   f"--secure-port {self.port} --advertise-address 127.0.0.1 "
                   "--endpoint-reconciler-type none --token-auth-file tokens "
                   "--tls-cert-file keys/server.pem --tls-private-key-file keys/server.pem "
                   "--service-account-key-file keys/ca.key --service-account-issuer test "
                   "--service-account-signing-key-file keys/ca.key "
                   "--service-cluster-ip-range 10.96.0.0/24 "
                   "--disable-admission-plugins TaintNodesByCondition")
        wait_for(lambda: self.attempt("sleep 1; kubectl get --raw /readyz")[1] == "ok", "API", 180)
        options = " --kubeconfig kubeconfig --secure-port 0 --leader-elect=false"
        self.spawn("kube-controller-manager --controllers " + CONTROLLERS + options)
        self.spawn("kube-scheduler" + options)
        self.request("POST", "/apis/storage.k8s.io/v1/storageclasses", {
            "metadata": {"name": "late", "annotations": {
                "storageclass.kubernetes.io/is-default-class": "true"}},
            "provisioner": "test/late", "volumeBindingMode": "WaitForFirstConsumer",
            "allowVolumeExpansion": True})
        thread = threading.Thread(target=self.simulate, daemon=True)
        thread.start()
        atexit.register(lambda: (self.is_over.set(), thread.join()))

    def add_node(self, name, pool, taints=()):
        room = {"cpu": "64", "memory": "256Gi", "pods": "100"}
        self.request("POST", "/api/v1/nodes", {
            "metadata": {"name": name, "labels": {"kubernetes.io/hostname": name, "pool": pool}},
            "spec": {"taints": list(taints)}, "status": {"capacity": room, "allocatable": room}})

    def simulate(self):
        while not self.is_over.wait(0.5):
            for claim in self.request("GET", "/api/v1/persistentvolumeclaims")["items"]:
                self.provision(claim)
            pods = self.request("GET", "/api/v1/pods")["items"]
            for namespace, fewest in list(self.fewest_ready.items()):
                ready = sum(is_ready(p) for p in pods if p["metadata"]["namespace"] == namespace)
                self.fewest_ready[namespace] = min(fewest, ready)
            for pod in pods:
                if pod["spec"].get("nodeName"):
                    self.run_pod(pod, pods)

    def provision(self, claim):
        about, spec = claim["metadata"], claim["spec"]
        if "volume.kubernetes.io/selected-node" in about.get("annotations", {}) \
                and not spec.get("volumeName"):
            self.request("POST", "/api/v1/persistentvolumes", {
                "metadata": {"name": about["uid"]},
                "spec": {"capacity": spec["resources"]["requests"], "hostPath": {"path": "/none"},
                         "accessModes": spec["accessModes"], "storageClassName": "late",
                         "claimRef": {key: about[key] for key in ("name", "namespace", "uid")}}})

    def run_pod(self, pod, pods):
        about, is_broken = pod["metadata"], self.is_broken(pod)
        path = "/api/v1/namespaces/%(namespace)s/pods/%(name)s" % about
        status = None
        if "deletionTimestamp" in about:
            self.request("DELETE", path, {"gracePeriodSeconds": 0,
                                          "preconditions": {"uid": about["uid"]}})
        elif pod["spec"]["restartPolicy"] == "Always":
            if pod["status"]["phase"] != "Running" or is_ready(pod) == is_broken:
                status = {"phase": "Running", "conditions": [{
                    "type": "Ready", "status": str(not is_broken), "lastTransitionTime": LONG_AGO}]}
        elif pod["status"]["phase"] == "Pending":
            status = {"phase": "Failed" if is_broken else "Succeeded"}
            self.finished.append((pod, [p for p in pods if p["status"]["phase"] == "Running"
                                        and p["metadata"]["namespace"] == about["namespace"]]))
        if status:
            self.request("PATCH", path + "/status", {"metadata": {"uid": about["uid"]},
                                                     "status": status})
