#!/bin/sh
# Runs the measurements of docs/internals/benchmarks.md with one build, and writes their tables.
#   sh .ci/packages ci bench               once: installs Redis, PostgreSQL and client libraries
#   sh tests/bench/peers.sh                once: fetches ZooKeeper and etcd
#   sh tests/bench/all.sh DIR [STEP...]    use an idle machine; default: all steps, in about 30 minutes
# The output of each step goes to DIR/STEP.txt. The exit status is 1 if a script failed or missed
# its own threshold; later steps still run. The build is ./build, or TIDELOCK_BUILD.
set -eu
[ $# -ge 1 ] || {
    echo "usage: sh tests/bench/all.sh DIR [STEP...], where DIR is the directory for the results" >&2
    exit 2
}
mkdir -p "$1"
out=$(cd "$1" && pwd)
shift
selected=$*
TIDELOCK_BUILD=$(cd "${TIDELOCK_BUILD:-$(dirname "$0")/../../build}" && pwd)
TIDELOCK_PEERS=$(realpath -m "${TIDELOCK_PEERS:-$TIDELOCK_BUILD/peers}")
export TIDELOCK_BUILD TIDELOCK_PEERS
cd "$(dirname "$0")/../.."
page=docs/internals/benchmarks.md
steps="compare sections round-trips many-clients client-libraries instructions"

count_instructions() {
    counts=$(python3 -B tests/bench/instructions.py "$TIDELOCK_BUILD" --rounds 3 \
        --rows set,create,get,zookeeper-set,locks,handoffs) || return
    echo "$counts"
    TABLE=$(echo "$counts" | sed '1s/.*/| Load | Event loop + other threads |/') perl -0pi -e \
        's/(<!-- instructions.py: begin -->\n).*?(<!-- )/$1$ENV{TABLE}\n$2/s' $page
}

run_step() {
    case $1 in
    compare) sh tests/bench/compare.sh --out "$out/compare" --doc $page ;;
    sections) sh tests/bench/sections.sh --doc $page ;;
    round-trips) sh tests/bench/delay.sh --samples 3 --doc $page ;;
    many-clients) python3 -B tests/bench/many_clients.py --kill-leader --doc $page ;;
    client-libraries) python3 -B tests/clients/bench.py --rounds 3 --seconds 0.3 --update ;;
    instructions) count_instructions ;;
    *) echo "unknown step: use $steps" && return 2 ;;
    esac
}

status=0
for step in ${selected:-$steps}; do
    echo "$(date +%T) $step"
    run_step "$step" >"$out/$step.txt" 2>&1 || {
        echo "$step exited with status $?: see $out/$step.txt" >&2
        status=1
    }
done
exit $status
