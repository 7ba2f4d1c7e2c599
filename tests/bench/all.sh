#!/bin/sh
# Runs every measurement of docs/internals/benchmarks.md with one release build.
#   sh tests/bench/peers.sh      once: downloads ZooKeeper and etcd
#   sh tests/bench/all.sh DIR    use an idle machine
# The output of each step goes to DIR/STEP.txt. The first steps also update their tables on the page.
# The exit status is 1 if a script failed or missed its own threshold; later steps still run.
# The build is ./build, or TIDELOCK_BUILD.
set -eu
[ $# -eq 1 ] || {
    echo "usage: sh tests/bench/all.sh DIR (the directory for the results)" >&2
    exit 2
}
mkdir -p "$1"
out=$(cd "$1" && pwd)
cd "$(dirname "$0")/../.."

TIDELOCK_BUILD=${TIDELOCK_BUILD:-$PWD/build}
TIDELOCK_PEERS=${TIDELOCK_PEERS:-$TIDELOCK_BUILD/peers}
export TIDELOCK_BUILD TIDELOCK_PEERS
page=docs/internals/benchmarks.md
status=0

step() {
    name=$1
    shift
    echo "$(date +%T) $name"
    "$@" >"$out/$name.txt" 2>&1 || {
        echo "$name exited with status $?: see $out/$name.txt" >&2
        status=1
    }
}

step compare sh tests/bench/compare.sh --rounds 3 --seconds 2 --warmup 1 --outages 3 --out "$out/compare"
step compare-tables sh tests/bench/compare.sh --from "$out/compare/results.json" --doc $page
step round-trips sh tests/bench/delay.sh --doc $page
step many-clients python3 tests/bench/many_clients.py --doc $page
step many-clients-leader python3 tests/bench/many_clients.py --kill-leader --doc $page
step many-clients-tls python3 tests/bench/many_clients.py --tls --clients 10000 --doc $page
step client-libraries python3 tests/clients/bench.py --rounds 3 --update

# Copy the figures of these steps to the page by hand.
step timers python3 tests/bench/timers.py
step zookeeper-port sh tests/bench/compare_zookeeper.sh --rounds 3 --seconds 2
step explorer python3 tests/bench/explore.py
step mirrors python3 tests/bench/mirror_leases.py
step import python3 tests/bench/zookeeper_import.py local
step isolation python3 tests/bench/shares.py "$TIDELOCK_BUILD"
step security python3 tests/bench/secure.py "$TIDELOCK_BUILD" --rounds 3 --seconds 2
step instructions python3 tests/bench/instructions.py "$TIDELOCK_BUILD" \
    --rows set,create,get,zookeeper-set,locks,handoffs
step recipe-instructions python3 tests/bench/recipe_instructions.py --counts 1000,10000,20000
exit $status
