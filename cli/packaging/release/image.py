"""Writes an OCI image archive that has the two programs and no operating system."""
import hashlib
import json
import time
from typing import Any, Dict

from archives import DATE, VERSION, Entry, Files, below, tar

USER = 999  # as in the Containerfile, so that either image can use a volume
TAG = f"tidelock:{VERSION}"
MEDIA = "application/vnd.oci.image."

SYSTEM = {
    "etc/passwd": Entry(b"root:x:0:0::/:/nonexistent\n"
                        b"tidelock:x:%d:%d::/var/lib/tidelock:/nonexistent\n" % (USER, USER)),
    "etc/group": Entry(b"root:x:0:\ntidelock:x:%d:\n" % USER),
    "etc/tidelock/": Entry(mode=0o755),
    "tmp/": Entry(mode=0o1777),
    "var/tmp/": Entry(mode=0o1777),
    "var/lib/tidelock/": Entry(mode=0o700, owner=USER),
}
CONFIG = {
    "User": f"{USER}:{USER}",
    "Env": ["PATH=/usr/bin"],
    "Entrypoint": ["/usr/bin/tidelockd"],
    "Cmd": ["--config", "/etc/tidelock/tidelockd.conf"],
    "ExposedPorts": {"7400/tcp": {}, "7401/tcp": {}, "7402/tcp": {}},
    "Volumes": {"/var/lib/tidelock": {}},
    "StopSignal": "SIGTERM",
    "Labels": {"org.opencontainers.image.version": VERSION},
}


def encoded(value: object) -> bytes:
    return json.dumps(value, sort_keys=True).encode()


def path_of(descriptor: Dict[str, Any]) -> str:
    return "blobs/" + descriptor["digest"].replace(":", "/")


def add_blob(files: Files, kind: str, data: bytes) -> Dict[str, Any]:
    descriptor = {"mediaType": MEDIA + kind, "size": len(data),
                  "digest": "sha256:" + hashlib.sha256(data).hexdigest()}
    files[path_of(descriptor)] = Entry(data)
    return descriptor


def image(programs: Files, notices: Files, architecture: str) -> bytes:
    files = {"oci-layout": Entry(encoded({"imageLayoutVersion": "1.0.0"}))}
    platform = {"architecture": architecture, "os": "linux"}
    # An uncompressed layer has the same digest with every version of zlib.
    layer = add_blob(files, "layer.v1.tar", tar(
        {**SYSTEM, **below("usr/bin", programs), **below("usr/share/doc/tidelock", notices)}))
    config = add_blob(files, "config.v1+json", encoded({
        **platform, "created": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(DATE)),
        "config": CONFIG, "rootfs": {"type": "layers", "diff_ids": [layer["digest"]]}}))
    manifest = add_blob(files, "manifest.v1+json", encoded({
        "schemaVersion": 2, "mediaType": MEDIA + "manifest.v1+json", "config": config,
        "layers": [layer]}))
    # containerd stores the name as it is, but Docker and the kubelet look up the qualified one.
    names = {"org.opencontainers.image.ref.name": TAG,
             "io.containerd.image.name": "docker.io/library/" + TAG}
    files["index.json"] = Entry(encoded({
        "schemaVersion": 2, "mediaType": MEDIA + "index.v1+json",
        "manifests": [{**manifest, "platform": platform, "annotations": names}]}))
    # Docker's classic image store reads only this file.
    files["manifest.json"] = Entry(encoded(
        [{"Config": path_of(config), "RepoTags": [TAG], "Layers": [path_of(layer)]}]))
    return tar(files)
