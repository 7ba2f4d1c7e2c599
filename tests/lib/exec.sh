#!/bin/sh
# Runs one test file for prove: a script by its interpreter, a program as it is. All that a failed one
# has written goes to standard error, too: prove shows only that. So do the rules that were skipped,
# which fail the test if TIDELOCK_TEST_NO_SKIP is set.
out=$(mktemp)
trap 'rm -f "$out"' EXIT
python=/usr/bin/python3 # Debian's has the packages that .ci/packages installs
[ -x "$python" ] || python=python3
# On a busy machine a loopback server can look distant, and tests count connections. The tests of
# the nearest server remove this variable.
export TIDELOCK_IGNORE_DISTANCE=1
export TIDELOCK_TEST_SEGMENT_BYTES=8388608 # see with_small_log() in tidelock.py
[ -z "${TIDELOCK_TEST_LAG:-}" ] || export LD_PRELOAD="$TIDELOCK_BUILD/tests/liblagging_server.so"
test=$1
case "$test" in
*.sh) set -- sh "$test" ;;
*.py) set -- "$python" -B "$test" ;;
esac

# `timeout` gives the test its own process group. Under nohup, a shared group is orphaned, and the
# kernel can then send SIGHUP to all tests because one of them has stopped a process.
env --default-signal timeout --kill-after 10 3000 "$@" >"$out" &
trap 'kill "$!"; wait "$!"; exit 130' INT TERM HUP
wait "$!"
status=$?

[ "$status" = 0 ] || sed "s|^|$test: |" "$out" >&2
if grep -E '^(ok |1\.\.0).*# SKIP' "$out" | sed "s|^|$test: |" | grep . >&2 && [ -n "${TIDELOCK_TEST_NO_SKIP:-}" ]; then
    echo "$test: failed, because TIDELOCK_TEST_NO_SKIP is set" >&2
    status=1
fi
if [ "$status" != 0 ] && [ -n "${TIDELOCK_TEST_FAILURES:-}" ]; then
    { grep -E -m 3 -A 40 '^not ok|# SKIP' "$out" || tail -n 12 "$out"; } | grep -vE '^ok [^#]*(# [0-9]+ ms)?$|^#[ ~^]*$' |
        cut -c 1-300 | sed "s|^|$test: |" >>"$TIDELOCK_TEST_FAILURES"
fi
cat "$out"
exit "$status"
