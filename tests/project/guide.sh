#!/bin/sh
# guide.sh -- the Lua examples in docs/recipes work: each block that starts with a file name is saved
# under that name, and each recipe must pass its tests.
# The API references in docs/reference must mention every function.
cd "$(dirname "$0")/../.." || exit 1
tidelock=${TIDELOCK_BUILD:-$PWD/build}/bin/tidelock
. tests/lib/tap.sh

awk -v dir="$dir" '
    /^```/ { file = ""; inside = !inside; first = inside && $0 == "```lua"; next }
    first { first = 0; if ($1 == "--" && $2 ~ /\.lua$/) file = dir "/" $2 }
    inside && file != "" { print > file }
' docs/recipes/*.md docs/recipes/examples/*.md

for tests in "$dir"/*_test.lua; do
    recipe=${tests%_test.lua}.lua
    "$tidelock" recipe test "$recipe" > "$dir/out" 2>&1
    result $? "the guide's $(basename "$recipe"): $(grep -c '^ok' "$dir/out")" "$dir/out"
    "$tidelock" recipe check "$recipe" > "$dir/out" 2>&1
    result $? "the guide's $(basename "$recipe") is in order" "$dir/out"
done

# A directory activates the triggers of all its recipes.
mkdir "$dir/scale"
cp tests/docs/scale.lua tests/docs/scale_test.lua "$dir/scale"
cp examples/recipes/features.lua examples/recipes/workflow.lua "$dir/scale"
for name in drafts gpus offers shifts wallet; do
    cp "$dir/$name.lua" "$dir/scale"
done
"$tidelock" recipe test "$dir/scale" > "$dir/out" 2>&1
result $? "the guide's examples work with 100,000 nodes: $(grep -c '^ok' "$dir/out")" "$dir/out"

for tests in examples/recipes/*_test.lua; do
    "$tidelock" recipe check "${tests%_test.lua}.lua" > "$dir/out" 2>&1
    result $? "${tests%_test.lua}.lua is in order" "$dir/out"
done

# named WHAT PREFIX PAGE: each name in $dir/names appears in docs/reference/PAGE, after PREFIX.
named() {
    [ -s "$dir/names" ] || echo "no names were found in the source" > "$dir/names"
    while read -r name; do
        grep -q -- "$2$name\b" docs/reference/$3 || echo "$name is missing"
    done < "$dir/names" > "$dir/out"
    [ ! -s "$dir/out" ]
    result $? "$3 documents $1" "$dir/out"
}

grep -o '"[a-z_]*", tx_object_' lua/api/tx.c | cut -d '"' -f 2 > "$dir/names"
named "every method of tx" "tx:" "recipe-api*.md"
sed -n 's/^ \*     \(array\|math\|string\|table\|utf8\) *\(.*\)/\2/p' lua/sandbox/library.h |
    tr ' ' '\n' | grep -E '^[a-z]+$' > "$dir/names"
named "every function of the sandbox" "" recipe-api.md
sed -n 's/^function \([a-z]*\.[a-z][a-z_]*\)(tx, args.*/\1/p' recipes/*.lua |
    grep -v '\.cancel$' | sort -u > "$dir/names"
named "every function of the built-in recipes" "[|#] \`" built-in-recipes.md
grep -o '\btl_[a-z_]*;' core/client/tidelock.map | tr -d ';' |
    sed '/^tl_registry_page/!s/_async$//; s/_as$//' > "$dir/names"
named "every exported function" "\`" c-api.md
sed -n 's/^\(-- @\)\?function \(client\|lock\|election\|leadership\|config\):\([a-z][a-z_]*\).*/\2:\3/p' \
    lua/client/*.lua | sed 's/^client:/c:/' > "$dir/names"
named "every method" "\`" lua-api.md
finish
