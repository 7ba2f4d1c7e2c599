#!/bin/sh
# porcupine.sh -- a short run of tests/porcupine, and the proof that it can fail.
# shellcheck source=tests/lib/tap.sh
. "$(dirname "$0")/../../lib/tap.sh"
cd "$(dirname "$0")/../../porcupine" || exit 1
command -v go >/dev/null || {
    echo "1..0 # SKIP Go is not installed: run sh .ci/packages ci"
    exit 0
}

check() {
    python3 -B check.py --fault-seconds 1 --pause-ms 40 --output "$dir" "$@"
}

bounded_mirrors_fail() { # The run ends with the first round that fails.
    check --bounded --seconds 600 | tee "$dir/log"
    grep -q '^/mirrored/.* is not linearizable' "$dir/log" && grep -q 'mirror read' "$dir"/mirrored-*.html
}

try "the model accepts exactly the correct histories" ../clients/go/run exec go test -vet=off -count=1 .
try "registers, linearizable mirrors and locks are linearizable under faults" check --seconds 1
try "bounded mirrors fail the check, and the visualization is written" bounded_mirrors_fail
finish
