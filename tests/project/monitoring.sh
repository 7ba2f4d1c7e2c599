#!/bin/sh
# The packaged Prometheus files match the servers: the rules are valid, fire for their faults and
# use existing metrics, and the manual's table matches the program's.
cd "$(dirname "$0")/../.." || exit 1
build=${TIDELOCK_BUILD:-$PWD/build}
rules=cli/packaging/monitoring/alerts.yml
. tests/lib/tap.sh

promtool=$(sh .ci/promtool "$build/promtool" 2>"$dir/out")
status=$?
[ "$status" != 77 ] || { echo "1..0 # SKIP promtool is not installed, and cannot be downloaded" && exit; }
result "$status" "promtool is there"

"$promtool" check rules "$rules" >"$dir/out" 2>&1
result $? "the alerts are sound"

grep -v '^ *\(description\|runbook_url\):' "$rules" >"$dir/alerts.yml"
cp tests/project/monitoring/alerts_test.yml "$dir"
"$promtool" test rules "$dir/alerts_test.yml" >"$dir/out" 2>&1
result $? "each alert fires for what it is about, and for nothing else"

python3 - "$rules" <<'PYTHON' >"$dir/out" 2>&1
import re, sys
page = "docs/operations/alerts.md"
entries = dict(re.findall(r"(?m)^## (\w+)\n\n\*(\w+)\.\* \S", open(page, encoding="utf-8").read()))
for alert in open(sys.argv[1], encoding="utf-8").read().split("- alert: ")[1:]:
    name = alert.split()[0]
    assert re.search(r"description: (Check|Delete|Find|Fix|Free|Postpone|Read|Repair|Replace|Run|Set|Stop|Take) ", alert), name
    assert "runbook_url: %s#%s\n" % (page, name.lower()) in alert, name
    assert "severity: " + entries.pop(name).lower() in alert, name
assert not entries, entries
PYTHON
result $? "each alert names an action, and links to its entry in the runbook"

# promtool cannot read dashboards, so each dashboard query is checked as a rule.
python3 - "$dir/rules.yml" <<'PYTHON' >"$dir/out" 2>&1
import json, sys
panels = json.load(open("cli/packaging/monitoring/dashboard.json", encoding="utf-8"))["panels"]
asked = [t["expr"] for p in panels for t in p.get("targets", [])]
# A fixed range is empty if it does not cover two scrapes.
assert all("[$__rate_interval]" in expr for expr in asked if "rate(" in expr), "a rate has a fixed range"
asked = [expr.replace("$job", "tidelock").replace("$__rate_interval", "4m") for expr in asked]
rules = [{"record": "asked:%d" % i, "expr": expr} for i, expr in enumerate(asked)]
json.dump({"groups": [{"name": "dashboard", "rules": rules}]}, open(sys.argv[1], "w", encoding="utf-8"))
PYTHON
"$promtool" check rules "$dir/rules.yml" >>"$dir/out" 2>&1
result $? "what the dashboard asks is sound"

"$build/bin/tidelockd" --print-metrics >"$dir/metrics"
grep -oh 'tidelock_[a-z_]*' "$rules" cli/packaging/monitoring/dashboard.json | sed 's/_bucket$//' |
    sort -u | while read -r name; do
    case $name in tidelock_ | tidelock_cluster) continue ;; esac # a pattern and a label
    grep -q "^| \`$name\` " "$dir/metrics" || echo "$name is no metric"
done >"$dir/out"
[ ! -s "$dir/out" ]
result $? "alerts and dashboard name metrics that there are"

finish
