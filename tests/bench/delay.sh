#!/bin/sh
# Counts the round trips that Tidelock, ZooKeeper and etcd need when their servers are far
# apart. tests/bench/README.md describes the method. A full run takes about two minutes.
#   sh tests/bench/peers.sh           once: fetches the peers (nothing is installed)
#   sh tests/bench/delay.sh
#   sh tests/bench/delay.sh --doc docs/internals/benchmarks.md
# The build is ./build (TIDELOCK_BUILD names another); it is made if it is not there.
set -eu
cd "$(dirname "$0")/../.."

TIDELOCK_BUILD=${TIDELOCK_BUILD:-$PWD/build}
TIDELOCK_PEERS=${TIDELOCK_PEERS:-$TIDELOCK_BUILD/peers}
export TIDELOCK_BUILD TIDELOCK_PEERS
if [ ! -x "$TIDELOCK_BUILD/bin/bench-load" ]; then
    [ -n "${TIDELOCK_SKIP_PACKAGES:-}" ] || sh .ci/packages build
    cmake -S . -B "$TIDELOCK_BUILD" >/dev/null
    cmake --build "$TIDELOCK_BUILD" -j "$(nproc)" --target tidelockd bench-load >/dev/null
fi
exec python3 -B tests/bench/delay "$@"
