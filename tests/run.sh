#!/bin/sh
# Installs what is missing, builds, and runs tests through prove. tests/README.md has the details.
#   sh tests/run.sh                    everything
#   sh tests/run.sh quick              a selection that takes less than two minutes
#   sh tests/run.sh unit cluster/api   these directories of tests/
#   sh tests/run.sh t_paxos session    these tests
# The build goes to ./build (TIDELOCK_BUILD names another). SIM_SEEDS: how many seeds.
set -eu
cd "$(dirname "$0")/.."

all_tests() {
    for file in tests/sim/*.sh tests/cluster/*/*.sh tests/cluster/*/*.py tests/project/*.sh \
        tests/unit/*/*.sh tests/unit/*/t_*.c; do
        # A script in Python that needs something prepared is run by the one in sh beside it.
        [ -f "${file%.py}.sh" ] || echo "$file"
    done
}

quick_tests() {
    all_tests | grep '^tests/\(unit\|sim\)/' |
        grep -vE '/(t_exhaust|t_log_flips|t_guardian|t_state_crash|t_disk_sweep|endless_input)\.'
    all_tests | grep -E '/(project/(layers|links|reference)|api/(waiting|protocol_basics)|clients/lua)\.'
}

# These are long, only compute and have no deadlines. In the whole suite they run at a low priority
# beside the others, in the time in which the tests of processes wait.
computing='^tests/sim/|/(find_library|guide|explore_built_in|t_exhaust|t_paxos_storm)\.'

run_tests() { # JOBS FILES
    jobs=$1 list=$2
    set --
    for file in $list; do
        case "$file" in
        *.c) set -- "$@" "$TIDELOCK_BUILD/tests/$(basename "$file" .c)" ;;
        *) set -- "$@" "$file" ;;
        esac
    done
    # shellcheck disable=SC2086  # a command, or nothing
    ${launcher:-} prove --jobs "$jobs" --timer --exec tests/lib/exec.sh "$@"
}

select_tests() {
    case "$1" in
    all) all_tests ;;
    quick) quick_tests ;;
    *) all_tests | awk -v name="${1%/}" '
            { path = $0; sub(/\.[a-z]+$/, "", path) }
            index("/" path "/", "/" name "/") || $0 == name { print; found = 1 }
            END { exit !found }' || {
        echo "run.sh: no test or directory of tests is named '$1'; see tests/README.md" >&2
        exit 2
    } ;;
    esac
}

[ "$*" != quick ] || export SIM_SEEDS="${SIM_SEEDS:-100}" SCENARIO_SEEDS="${SCENARIO_SEEDS:-1}"
[ $# -gt 0 ] || set -- all
files=$(for name; do select_tests "$name"; done)
[ -z "${TIDELOCK_TEST_EXCEPT:-}" ] || files=$(echo "$files" | grep -vE "$TIDELOCK_TEST_EXCEPT")
part=${TIDELOCK_TEST_PART:-1/1}
files=$(echo "$files" | awk -v k="${part%/*}" -v n="${part#*/}" '!seen[$0]++ && ++count % n == k % n')

[ -n "${TIDELOCK_SKIP_PACKAGES:-}" ] || sh .ci/packages build test
TIDELOCK_BUILD=${TIDELOCK_BUILD:-$PWD/build}
export TIDELOCK_BUILD
export CMAKE_GENERATOR="${CMAKE_GENERATOR:-Ninja}" # of a new build; a quarter faster than make
# shellcheck disable=SC2086  # options are words
cmake -S . -B "$TIDELOCK_BUILD" ${TIDELOCK_CMAKE:-} >/dev/null
# A C test is a target of its own. A script may use any program.
targets=all
echo "$files" | grep -qv '\.c$' || targets=$(echo "$files" | sed 's|.*/||; s|\.c$||')
# shellcheck disable=SC2086  # a list of targets
cmake --build "$TIDELOCK_BUILD" -j "$(nproc)" --target $targets >"$TIDELOCK_BUILD/build.log" 2>&1 || {
    cat "$TIDELOCK_BUILD/build.log"
    exit 1
}

# What servers are exchanged with is built before anything is timed. Where that fails, its tests say why.
case "$files" in
*tests/cluster/upgrade/*) sh tests/upgrade/released.sh >/dev/null || true ;;
esac

# The failed rules are repeated at the end, where the reader of a long log looks first.
export TIDELOCK_TEST_FAILURES="$TIDELOCK_BUILD/failures.log"
: >"$TIDELOCK_TEST_FAILURES"
status=0 beside=""
if [ "$*" = all ] && echo "$files" | grep -qE "$computing" && echo "$files" | grep -qvE "$computing"; then
    # A background job would ignore Ctrl-C without --default-signal.
    launcher="env --default-signal nice" run_tests 1 "$(echo "$files" | grep -E "$computing")" \
        >"$TIDELOCK_BUILD/computing.log" 2>&1 &
    beside=$!
    files=$(echo "$files" | grep -vE "$computing")
fi
# Tests of real processes mostly wait, so three of them fit on two cores.
run_tests "${TIDELOCK_TEST_JOBS:-3}" "$files" || status=1
if [ -n "$beside" ]; then
    wait "$beside" || status=1
    cat "$TIDELOCK_BUILD/computing.log"
fi
[ "$status" = 0 ] || cat "$TIDELOCK_TEST_FAILURES" >&2
exit "$status"
