#!/bin/sh
# Runs one test file for prove, as tests/suite.txt describes it: a script by its interpreter, and a
# C file as the program that was built from it. All that a failed one has written goes to standard error,
# too: prove shows only that. A skipped rule fails the test if TIDELOCK_TEST_NO_SKIP is set.
test=$1
is_marked() {
    [ -n "$(echo "$test" | sh "$(dirname "$0")/marked.sh" "$1")" ]
}

# A sync on a shared disk can stall for seconds, so only the tests of storage use one. In a container,
# /dev/shm is often too small, or forbids programs.
has_memory_disk() {
    [ -w /dev/shm ] && [ "$(df -Pk /dev/shm | awk 'NR == 2 { print $4 }')" -gt 2000000 ] &&
        ! grep -q ' /dev/shm .*noexec' /proc/self/mounts
}
if ! is_marked disk && has_memory_disk; then export TMPDIR=/dev/shm; fi
is_marked elections || export TIDELOCK_TEST_STEADY=1 # see launch_flags() in tidelock.py
export TIDELOCK_TEST_SEGMENT_BYTES=8388608
export TIDELOCK_TEST_INIT=1 # see tidelock.py
# On a busy machine a loopback server can look distant, and tests count connections. The tests of
# the nearest server remove this variable.
export TIDELOCK_IGNORE_DISTANCE=1
[ -z "${TIDELOCK_TEST_LAG:-}" ] || export LD_PRELOAD="$TIDELOCK_BUILD/tests/liblagging_server.so"

# Once a test has written to standard error, prove waits for its first result, and starts no other test.
out=$(mktemp) errors=$(mktemp)
trap 'rm -f "$out" "$errors"' EXIT
python=/usr/bin/python3 # Debian's has the packages that .ci/packages installs
[ -x "$python" ] || python=python3
case "$test" in
*.sh) set -- sh "$test" ;;
*.py) set -- "$python" -B "$test" ;;
*.c) set -- "$TIDELOCK_BUILD/tests/$(basename "$test" .c)" ;;
esac

# `timeout` gives the test its own process group. Under nohup, a shared group is orphaned, and the
# kernel can then send SIGHUP to all tests because one of them has stopped a process.
env --default-signal --unset TIDELOCK_TEST_RESULTS timeout --kill-after 10 3000 "$@" >"$out" 2>"$errors" &
trap 'kill "$!"; wait "$!"; exit 130' INT TERM HUP
wait "$!"
status=$?

cat "$errors" >&2
[ "$status" = 0 ] || sed "s|^|$test: |" "$out" >&2
skipped='^(ok |1\.\.0).*# SKIP'
if [ -n "${TIDELOCK_TEST_NO_SKIP:-}" ] && grep -E "$skipped" "$out" >&2; then
    echo "$test: failed, because TIDELOCK_TEST_NO_SKIP is set" >&2
    status=1
fi
if [ -n "${TIDELOCK_TEST_RESULTS:-}" ]; then # see summary.sh
    { echo "# $test $status" && cat "$out"; } >"$TIDELOCK_TEST_RESULTS/$(echo "$test" | tr / -)"
fi
cat "$out"
exit "$status"
