#!/bin/sh
# The explorations of the built-in recipes find no failure. tests/mutation/recipes.py shows which
# planted bugs they find.
cd "$(dirname "$0")/../../.." || exit 1
tidelock=${TIDELOCK_BUILD:-$PWD/build}/bin/tidelock
. tests/lib/tap.sh

for tests in recipes/*_test.lua; do
    # Without these limits, the generated steps would take several seconds for each recipe.
    { cat "$tests"; echo 'explore("generated", { depth = 1, seeds = 30 })'; } > "$dir/tests.lua"
    "$tidelock" recipe explore "${tests%_test.lua}.lua" "$dir/tests.lua" > "$dir/out" 2>&1 &&
        [ "$(grep -c '^ok' "$dir/out")" -gt 1 ]
    result $? "the explorations of $(basename "$tests" _test.lua): $(grep -c '^ok' "$dir/out")" "$dir/out"
done
finish
