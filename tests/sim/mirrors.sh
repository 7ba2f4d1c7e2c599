#!/bin/sh
# The simulator with linearizable mirrors: see mirror_workload.h.
seeds=$((${SIM_SEEDS:-400} / 5 + 1))
echo "1..1"
if said=$("$TIDELOCK_BUILD/bin/tidelock-sim" --mirrors --seeds "$seeds" --jobs 2 2>&1) &&
    echo "$said" | grep -q '^mirrors: reads from memory [1-9].*, leases given up [1-9]'; then
    echo "ok 1 - in $seeds seeds, mirrors read from memory and break no rule"
    status=0
else
    echo "not ok 1 - in $seeds seeds, mirrors read from memory and break no rule"
    status=1
fi
echo "$said" | sed '/^time=/d; s/^/# /'
exit $status
