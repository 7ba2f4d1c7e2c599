#!/bin/sh
# The explorations of multi-locks, maximum hold times, tracked queue items and health timeouts.
cd "$(dirname "$0")/../../.." || exit 1
tidelock=${TIDELOCK_BUILD:-$PWD/build}/bin/tidelock
. tests/lib/tap.sh

for name in lock_many lock_max_hold queue_retries registry_health; do
    "$tidelock" recipe explore "tests/recipes/$name.lua" > "$dir/out" 2>&1
    result $? "the exploration of $name finds no failure" "$dir/out"
done
finish
