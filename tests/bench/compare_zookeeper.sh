#!/bin/sh
# Runs the same ZooKeeper clients against Tidelock's ZooKeeper port and against ZooKeeper. Each
# system has three servers on this machine, and they take turns. Prints medians and ratios.
#   sh tests/bench/peers.sh               once: downloads ZooKeeper without installing it
#   sh tests/bench/compare_zookeeper.sh   8 minutes; --rounds 1 --seconds 2 is a quick run
# TIDELOCK_BUILD selects the build. Default: ./build.
set -eu
cd "$(dirname "$0")/../.."

TIDELOCK_BUILD=${TIDELOCK_BUILD:-$PWD/build}
TIDELOCK_PEERS=${TIDELOCK_PEERS:-$TIDELOCK_BUILD/peers}
export TIDELOCK_BUILD TIDELOCK_PEERS
exec python3 tests/bench/compare/port.py "$@"
