#!/bin/sh
# Runs the unit tests and the simulator for arm64 under qemu-user.
#   sh tests/release/arm64_units.sh WORK [TEST...]
# WORK is the --work directory of cli/packaging/release/build.py. SIM_SEEDS: how many seeds.
set -eu
work=$(cd "${1:?usage: $0 WORK [TEST...]}" && pwd)
shift
cd "$(dirname "$0")/../.."
build=$work/build-aarch64
# shellcheck disable=SC2046  # a list of names
[ $# -gt 0 ] || set -- $(basename -s .c tests/unit/*/t_*.c)

cmake --build "$build" -j "$(nproc)" --target tidelock-sim "$@" >"$build/build.log" || {
    cat "$build/build.log"
    exit 1
}
export QEMU_LD_PREFIX="$work/sysroot-aarch64" TIDELOCK_BUILD="$build"
qemu-aarch64 "$build/bin/tidelock-sim" --seeds "${SIM_SEEDS:-100}"
printf '%s\n' "$@" | sed "s|^|$build/tests/|" | prove --jobs "$(nproc)" --timer --exec qemu-aarch64 -
