#!/bin/sh
# The explorations of the built-in recipes find no failure. tests/mutation/recipes.py shows which
# planted bugs they find.
cd "$(dirname "$0")/../../.." || exit 1
tidelock=${TIDELOCK_BUILD:-$PWD/build}/bin/tidelock
. tests/lib/tap.sh

for tests in recipes/*_test.lua; do
    "$tidelock" recipe explore "${tests%_test.lua}.lua" > "$dir/out" 2>&1 && ! grep -q "generated steps" "$dir/out"
    result $? "the explorations of $(basename "$tests" _test.lua): $(grep -c '^ok' "$dir/out")" "$dir/out"
done
finish
