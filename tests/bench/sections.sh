#!/bin/sh
# Measures a whole critical section from Python, Go and Java, on Tidelock and its peers.
# tests/bench/README.md describes the method. A full run takes under five minutes.
#   sh .ci/packages ci bench && sh tests/bench/peers.sh      once
#   sh tests/bench/sections.sh --doc docs/internals/benchmarks.md
# The build is ./build, or TIDELOCK_BUILD. PYTHON selects an interpreter instead of Debian's.
exec "${PYTHON:-/usr/bin/python3}" -B "$(dirname "$0")/sections" "$@"
