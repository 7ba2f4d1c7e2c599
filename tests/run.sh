#!/bin/sh
# Installs what is missing, builds, and runs tests through prove. tests/README.md has the details.
#   sh tests/run.sh                    the default selection, which takes a few minutes
#   sh tests/run.sh all                everything; `rest` is what the default selection leaves out
#   sh tests/run.sh unit cluster/api   these directories of tests/
#   sh tests/run.sh t_paxos session    these tests
# The build goes to ./build (TIDELOCK_BUILD names another). SIM_SEEDS: how many seeds.
set -eu
cd "$(dirname "$0")/.."

marked() { sh tests/lib/marked.sh "$@"; }

all_tests() {
    for file in tests/sim/*.sh tests/cluster/*/*.sh tests/cluster/*/*.py tests/project/*.sh \
        tests/unit/*/*.sh tests/unit/*/t_*.c; do
        # A script in Python that needs something prepared is run by the one in sh beside it.
        [ -f "${file%.py}.sh" ] || echo "$file"
    done
}

select_tests() {
    case "$1" in
    all) all_tests ;;
    default) all_tests | marked default | marked rest -v ;;
    rest) all_tests | grep -vxF "$(select_tests default)" ;;
    *) all_tests | awk -v name="${1%/}" '
            { path = $0; sub(/\.[a-z]+$/, "", path) }
            index("/" path "/", "/" name "/") || $0 == name { print; found = 1 }
            END { exit !found }' || {
        echo "run.sh: no test or directory of tests is named '$1'; see tests/README.md" >&2
        exit 2
    } ;;
    esac
}

build() {
    export CMAKE_GENERATOR="${CMAKE_GENERATOR:-Ninja}" # of a new build; a quarter faster than make
    # shellcheck disable=SC2086  # options are words
    cmake -S . -B "$TIDELOCK_BUILD" ${TIDELOCK_CMAKE:-} >/dev/null
    # A C test is a target of its own. A script may use any program.
    targets=$(echo "$files" | sed -n 's|.*/\(.*\)\.c$|\1|p')
    ! echo "$files" | grep -qv '\.c$' || targets="$targets test-programs"
    # shellcheck disable=SC2086  # a list of targets
    cmake --build "$TIDELOCK_BUILD" -j "$(nproc)" --target $targets >"$TIDELOCK_BUILD/build.log" 2>&1 || {
        cat "$TIDELOCK_BUILD/build.log"
        exit 1
    }
}

# Compilers would starve the tests of processes. Where one of these builds fails, its tests say why.
build_others() {
    if echo "$files" | grep '/cluster/upgrade/' | grep -qv upgrade_old_data; then
        sh tests/upgrade/released.sh || true
    fi
    if echo "$files" | grep -qE '/cluster/clients/(conformance|random_grants)'; then
        for language in python javascript go java; do "tests/clients/$language/run" driver & done
        wait
    fi
}

run_tests() { # JOBS FILES
    [ -n "$2" ] || return 0
    # shellcheck disable=SC2046  # the paths contain no spaces
    prove --jobs "${TIDELOCK_TEST_JOBS:-$1}" --timer --exec tests/lib/exec.sh \
        $(echo "$2" | marked long) $(echo "$2" | marked long -v)
}

[ $# -gt 0 ] || set -- default
files=$(for name; do select_tests "$name"; done)
[ -z "${TIDELOCK_TEST_EXCEPT:-}" ] || files=$(echo "$files" | grep -vE "$TIDELOCK_TEST_EXCEPT")
part=${TIDELOCK_TEST_PART:-1/1}
files=$(echo "$files" | awk -v k="${part%/*}" -v n="${part#*/}" '!seen[$0]++ && ++count % n == k % n')

[ -n "${TIDELOCK_SKIP_PACKAGES:-}" ] || sh .ci/packages build test
export TIDELOCK_BUILD="${TIDELOCK_BUILD:-$PWD/build}"
echo "building in $TIDELOCK_BUILD"
build
build_others >>"$TIDELOCK_BUILD/build.log" 2>&1

TIDELOCK_TEST_RESULTS=$(mktemp -d)
export TIDELOCK_TEST_RESULTS
trap 'rm -rf "$TIDELOCK_TEST_RESULTS"' EXIT
trap 'exit 130' INT TERM HUP
status=0
# The third phase has no compiler beside it. Its tests mostly wait, so two fit on a core.
processes=$(echo "$files" | marked computing -v | marked alone -v)
run_tests $(($(nproc) + 1)) "$(echo "$files" | marked computing)" || status=1
run_tests "$(nproc)" "$(echo "$processes" | marked toolchains)" || status=1
run_tests $(($(nproc) * 2)) "$(echo "$processes" | marked toolchains -v)" || status=1
run_tests 1 "$(echo "$files" | marked alone)" || status=1
echo
[ "$*" != default ] ||
    echo "$(select_tests rest | wc -l) longer test files did not run. To run them: sh tests/run.sh rest"
sh tests/lib/summary.sh "$TIDELOCK_TEST_RESULTS" >"$TIDELOCK_BUILD/summary.log" || status=1
cat "$TIDELOCK_BUILD/summary.log"
exit "$status"
