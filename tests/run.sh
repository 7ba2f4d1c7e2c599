#!/bin/sh
# Installs what is missing, builds, and runs every test through prove.
#   sh tests/run.sh              everything
#   sh tests/run.sh unit         only unit tests (also: sim, cluster, project; several may be named)
# The build goes to ./build (TIDELOCK_BUILD names another). SIM_SEEDS: how many seeds.
set -eu
cd "$(dirname "$0")/.."

[ -n "${TIDELOCK_SKIP_PACKAGES:-}" ] || sh .ci/packages build test
TIDELOCK_BUILD=${TIDELOCK_BUILD:-$PWD/build}
export TIDELOCK_BUILD
export CMAKE_GENERATOR="${CMAKE_GENERATOR:-Ninja}" # of a new build; a quarter faster than make
# shellcheck disable=SC2086  # options are words
cmake -S . -B "$TIDELOCK_BUILD" ${TIDELOCK_CMAKE:-} >/dev/null
cmake --build "$TIDELOCK_BUILD" -j "$(nproc)" >"$TIDELOCK_BUILD/build.log" 2>&1 || {
    cat "$TIDELOCK_BUILD/build.log"
    exit 1
}

# What servers are exchanged with is built before anything is timed. Where that fails, its tests say why.
case " ${*:-cluster} " in
*" cluster "*) sh tests/upgrade/released.sh >/dev/null || true ;;
esac

files=""
# The simulator first: it uses every core while the tests of processes wait.
for kind in ${*:-sim cluster unit project}; do
    case "$kind" in
    unit)
        for file in tests/unit/*/t_*.c; do files="$files $TIDELOCK_BUILD/tests/$(basename "$file" .c)"; done
        directories="tests/unit/*"
        ;;
    cluster) directories="tests/cluster/*" ;;
    sim | project) directories=tests/$kind ;;
    *) echo "run.sh: unknown kind of test '$kind': use unit, sim, cluster or project" >&2; exit 2 ;;
    esac
    for file in $directories/*.sh $directories/*.py; do
        # A script in Python that needs something prepared is run by the one in sh beside it.
        if [ -f "$file" ] && [ ! -f "${file%.py}.sh" ]; then files="$files $file"; fi
    done
done
# shellcheck disable=SC2086  # a list of files
exec prove --jobs 2 --timer --exec tests/lib/exec.sh $files
