#!/bin/sh
# alerts.sh -- each alert fires for a fault that servers really have; see alerts.py.
cd "$(dirname "$0")/../../.." || exit 1
PROMTOOL=$(sh .ci/promtool "${TIDELOCK_BUILD:-$PWD/build}/promtool") || exit 1
export PROMTOOL
exec python3 -B tests/cluster/operations/alerts.py
