"""generate.py -- writes the files in examples/kubernetes that follow from other files.

The chart gets the alert rules and the rules for the server's settings. The plain manifests are
rendered from the chart. Each carries a checksum of the chart and of its own text, so a test without
Helm notices if either was edited. Helm is needed only if that checksum is outdated.
"""
import hashlib
import json
import os
import re
import subprocess
from pathlib import Path
from typing import Any, Dict

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
BUILD = Path(os.environ.get("TIDELOCK_BUILD", ROOT / "build"))
EXAMPLE = ROOT / "examples/kubernetes"
CHART, MANIFEST = EXAMPLE / "chart", EXAMPLE / "tidelock.yaml"
ALERTS, SETTINGS = CHART / "alerts.yml", CHART / "settings.json"
IMAGE = "registry.example/tidelock:0.6.0"
# The claim has its own file, so that deleting the manifest keeps the backups.
MANIFESTS = {MANIFEST: ("--set", "backup.existingClaim=tidelock-backup,init=false"),
             EXAMPLE / "backup-volume.yaml": ("--show-only", "templates/backup-volume.yaml")}

MANAGED = ("dev id data cluster members client admin advertise peer advertise-peer join bootstrap "
           "learner rejoin archive tls access").split()
# Values that the server's table of keys describes in prose.
PATTERNS = {"client-mode": "0?[0-7]{3}", "zone": "[A-Za-z0-9._-]{1,63}",
            "zookeeper-sasl-users": r"/[^\s#$]+", "zookeeper-sasl-superuser": r"[^\s#]+",
            "tls-peers": r"[^\s#,]+(, *[^\s#,]+)*", "zookeeper": ".+"}


def setting_rule(name: str, values: str, text: str) -> Dict[str, Any]:
    limits = re.fullmatch(r"(\d+) to (\d+)", values)
    default = re.search(r"Default: (\d+)$", text)
    if name in MANAGED:
        return {"managed": True}
    if limits:
        return {"min": int(limits[1]), "max": int(limits[2]),
                **({"default": int(default[1])} if default else {})}
    if values == "yes or no":
        pattern = "(?i:yes|no|true|false|on|off)"
    elif re.fullmatch(r"\w+(, \w+)* or \w+", values):
        pattern = "|".join(re.split(", | or ", values))
    else:
        pattern = PATTERNS[name]
    return {"pattern": f"^({pattern})$", "expected": values}


def copies() -> Dict[Path, str]:
    keys = subprocess.check_output([BUILD / "bin/doc-tables", "keys"], text=True)
    rows = [line.split("\t") for line in keys.splitlines()]
    rules = ",\n".join(f'"{row[0]}": {json.dumps(setting_rule(*row))}' for row in rows)
    return {SETTINGS: "{\n" + rules + "\n}\n",
            ALERTS: (ROOT / "cli/packaging/monitoring/alerts.yml").read_text(encoding="utf-8")}


def render(path: Path) -> str:
    text = subprocess.check_output(["helm", "template", "tidelock", str(CHART), "--no-hooks",
                                    "--set", "image=" + IMAGE, *MANIFESTS[path]], text=True)
    documents = [part for part in re.split(r"(?m)^(?=---$)", text) if "`helm rollback`" not in part]
    lines = [line.rstrip() for line in "".join(documents).splitlines()]
    body = "".join(line + "\n" for line in lines if line and not line.startswith("# Source: "))
    return header(body) + body


def header(body: str) -> str:
    chart = b"".join(path.read_bytes() for path in sorted(CHART.rglob("*"))
                     if path.is_file() and path not in (ALERTS, SETTINGS))
    checksum = hashlib.sha256(chart + body.encode()).hexdigest()[:16]
    return f"# Generated from the Helm chart by tests/kubernetes/generate.py ({checksum}).\n"


def is_current(path: Path) -> bool:
    first, _, body = path.read_text(encoding="utf-8").partition("\n")
    return first + "\n" == header(body)


def main() -> None:
    for path, content in copies().items():
        path.write_text(content, encoding="utf-8")
    for path in MANIFESTS:
        if not is_current(path):
            path.write_text(render(path), encoding="utf-8")


if __name__ == "__main__":
    main()
