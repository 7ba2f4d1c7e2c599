#!/bin/sh
# Random requests in both protocols, some of them damaged, crash no server: tests/fuzz/requests.
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/tap.sh
first=${SEED:-1} inputs=${FUZZ_INPUTS:-300}

try "$inputs inputs from seed $first break no rule" "$TIDELOCK_BUILD/bin/tidelock-fuzz-requests" "$first" "$inputs"
finish
