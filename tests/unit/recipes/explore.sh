#!/bin/sh
# `tidelock recipe explore` finds planted bugs, reports nothing in correct recipes, prints tests that
# reproduce its failures, and explains invalid explorations.
cd "$(dirname "$0")/../../.." || exit 1
tidelock=${TIDELOCK_BUILD:-$PWD/build}/bin/tidelock
. tests/lib/tap.sh

# explores NAME STATUS TEXT ARGUMENT...: the command exits with STATUS and prints TEXT.
explores() {
    name=$1 status=$2 text=$3
    shift 3
    "$tidelock" recipe explore "$@" > "$dir/out" 2>&1
    [ $? -eq "$status" ] && grep -qF -- "$text" "$dir/out"
    result $? "$name" "$dir/out"
}

# pasted_test_fails TEXT RECIPE: appends the tests in the latest output to the recipe's test file.
pasted_test_fails() {
    awk '/^test\(/ { inside = 1 } inside { print } previous == "  run:finish()" { inside = 0 }
         { previous = $0 }' "$dir/out" >> "${2%.lua}_test.lua"
    "$tidelock" recipe test "$2" > "$dir/out" 2>&1
    [ $? -eq 1 ] && grep -q "^# .*: $1: " "$dir/out"
    result $? "... and the printed test fails" "$dir/out"
}

pasted_test_passes() {
    "$tidelock" recipe test "$1" > "$dir/out" 2>&1
    result $? "... and passes after the fix" "$dir/out"
}

for recipe in tests/recipes/explore/*.lua; do
    bug=$(sed -n 's/^-- Bug: //p' "$recipe")
    [ -n "$bug" ] || continue
    copy=$dir/$(basename "$recipe")
    [ ! -f "${recipe%.lua}_test.lua" ] || cp "${recipe%.lua}_test.lua" "$dir"
    explores "no false alarm in $(basename "$recipe")" 0 "ok " "$recipe" --depth 3 --seeds 50
    sed 's/.*--!//' "$recipe" > "$copy"
    # The search would reach its default limits after these failures, and before its outside writes.
    case $bug:$recipe in
    leftover* | script* | *idempotent:* | */setting.lua) set -- --depth 3 --seeds 0 ;;
    *) set -- ;;
    esac
    explores "the bug in $(basename "$recipe") is found: $bug" 1 ": $bug after " "$copy" "$@"
    pasted_test_fails "$bug" "$copy"
    cp "$recipe" "$copy"
    pasted_test_passes "$copy"
done

rm "$dir/turns_test.lua"
sed 's/.*--!//' tests/recipes/explore/turns.lua > "$dir/turns.lua"
explores "the failing sequence is a shortest one" 1 "after 5 steps" "$dir/turns.lua"
explores "a smaller depth does not reach it" 0 "all up to depth 4" "$dir/turns.lua" --depth 4 --seeds 0
explores "random runs find and minimize it" 1 "after 5 steps (found in a random run" "$dir/turns.lua" --depth 0
cp "$dir/out" "$dir/first"
"$tidelock" recipe explore "$dir/turns.lua" --depth 0 | grep -v '^searched' > "$dir/second"
grep -v '^searched' "$dir/first" | diff - "$dir/second" > "$dir/diff"
result $? "the same seed gives the same report" "$dir/diff"
pasted_test_fails "lost wake-up" "$dir/turns.lua"

# --- the tutorial: the race, the report and the fix ---

mkdir "$dir/guide"
block() { awk -v first="$1" '/^```/ { inside = 0 } $0 == first { inside = 1 } inside' docs/recipes/tutorial.md; }
block "-- seats.lua" > "$dir/guide/seats.lua"
block '$ tidelock recipe explore seats.lua' | sed 1d > "$dir/expected"
(cd "$dir/guide" && "$tidelock" recipe explore seats.lua) > "$dir/out" 2>&1
grep -v '^searched ' "$dir/expected" > "$dir/first"
grep -v '^searched ' "$dir/out" | diff "$dir/first" - > "$dir/diff"
result $? "the tutorial shows the report for its recipe" "$dir/diff"
pasted_test_fails "lost wake-up" "$dir/guide/seats.lua"
fix=$(block "  -- The fix: wait for everything that the decision depends on." | sed -n 2p)
awk -v fix="$fix" '/return tx:wait/ { $0 = fix } { print }' "$dir/guide/seats.lua" > "$dir/fixed"
mv "$dir/fixed" "$dir/guide/seats.lua"
pasted_test_passes "$dir/guide/seats.lua"
explores "the tutorial's fixed recipe passes" 0 "ok seats" "$dir/guide/seats.lua" --depth 4 --seeds 50
block "-- Add this to seats_test.lua." >> "$dir/guide/seats_test.lua"
explores "the tutorial's invariant holds" 0 "ok seats are never" "$dir/guide/seats.lua" --depth 4 --seeds 50

# --- upgrades ---

mkdir "$dir/old" "$dir/new"
cat > "$dir/old/gate.lua" <<'END'
return { pass = function(tx) return tx:exists("/open") or tx:exists("/unlocked") or tx:wait("/open") end,
         open = function(tx) if not tx:exists("/open") then tx:create("/open") end end }
END
sed 's|wait("/open")|wait("/open", "/unlocked")|; /open = /s|"/open"|"/unlocked"|g' "$dir/old/gate.lua" > "$dir/new/gate.lua"
explores "the new version is correct by itself" 0 "ok gate" "$dir/new" --depth 4 --seeds 0
explores "a call that waits under the old version is not woken by the new one" 1 'run:step("upgrade")' \
    "$dir/new" --from "$dir/old"
pasted_test_fails "lost wake-up" "$dir/new/gate.lua"
explores "an upgrade needs a change" 2 "are identical" "$dir/old" --from "$dir/old"
rm "$dir/new/gate_test.lua"
sed 's|.*--!||' tests/recipes/explore/lease.lua > "$dir/lease.old"
explores "the old version's own bugs are not reported" 0 "ok lease" tests/recipes/explore/lease.lua \
    --from "$dir/lease.old" --depth 2 --seeds 0

echo 'return { add = function(tx) tx:create("/old/", nil, { parents = true, sequential = true }) end }' > "$dir/old/gate.lua"
cat > "$dir/new/gate.lua" <<'END'
return { on = { { version = 2, migrate = "_move" } }, add = function() end,
  _move = function(tx, event)
    local node <const> = event.at or tx:first("/old")
    if not node then return nil end
    tx:delete(node)
    return tx:first("/old")
  end }
END
cat > "$dir/new/gate_test.lua" <<'END'
explore("migration", { clients = 1, faults = {}, steps = {
  add = function(c) c:call("gate.add") end,
  remove = function(c, _, t)
    local names <const> = t:children("/old")
    if #names == 0 then return false end
    c:delete("/old/" .. names[1])
  end } })
END
explores "writes happen between the steps of a migration" 1 "gate._move (a migration) failed with no_node" \
    "$dir/new/gate.lua" --from "$dir/old/gate.lua" --depth 5 --seeds 0

# --- invalid explorations ---

cat > "$dir/x.lua" <<'END'
local x = {}
function x.add(tx, args)
  if args.rare then
    return 0
  end
  return tx:create("/n", nil, { sequential = true })
end
return x
END
# invalid NAME TEXT SOURCE
invalid() {
    echo "$3" > "$dir/x_test.lua"
    explores "$1" 2 "$2" "$dir/x.lua" --depth 3 --seeds 5
}
add='add = function(c) c:call("x.add", {}) end'
invalid "an unknown key" 'x_test.lua:1: explore "e": unknown key allways' 'explore("e", { allways = print })'
invalid "a key of the wrong type" "always must be a function" 'explore("e", { always = true })'
invalid "an unknown fault" 'faults: "crash" is not one of cancel' 'explore("e", { faults = { "crash" } })'
invalid "too many clients" "clients must be an integer from 1 to 16" 'explore("e", { clients = 17 })'
invalid "steps as a list" "table must map names to functions" 'explore("e", { steps = { print } })'
invalid "a repeated name" "the name is already used" 'explore("e", {}) explore("e", {})'
invalid "no enabled step" "no step is enabled" 'explore("e", { steps = { no = function() return false end } })'
invalid "a failing setup" "setup failed: " 'explore("e", { setup = function() error("no") end })'
invalid "an endless step" "spin does not finish: it was stopped at line 1" \
    'explore("e", { steps = { spin = function() while true do end end } })'
invalid "state that outlives a run" "the explorer starts over: count" \
    'local count = 0 explore("e", { steps = { add = function(c) count = count + 1 c.n = count end } })'
invalid "a global that outlives a run" "the explorer starts over: a global variable" \
    'explore("e", { steps = { add = function(c) N = (N or 0) + 1 c.n = N end } })'
invalid "a step that overwrites the session" "changed c.id" 'explore("e", { steps = { s = function(c) c.id = 1 end } })'
invalid "an unknown function in completes" "x has no function ad" 'explore("e", { completes = { "x.ad" } })'
invalid "an unknown recipe in completes" "there is no recipe y" 'explore("e", { completes = { "y.add" } })'
invalid "an unknown name in args" "args.rar, but no function has a parameter" 'explore("e", { args = { rar = { 1 } } })'
invalid "a step that calls an unknown function" "every call of x.ad in step s is invalid" \
    'explore("e", { steps = { s = function(c) c:start("x.add", {}) c:start("x.ad", {}) end } })'
invalid "a step that queries an unknown function" "every call of x.ad in step s is invalid" \
    'explore("e", { steps = { s = function(c) c:query("x.ad", {}) end } })'

# with_tests NAME RECIPE STATUS TEXT DEFINITION: explores a recipe of tests/recipes/explore with this definition.
with_tests() {
    cp "tests/recipes/explore/$2.lua" "$dir/guide"
    echo "explore('e', { $5 })" > "$dir/guide/$2_test.lua"
    explores "$1" "$3" "$4" "$dir/guide/$2.lua" --depth 2 --seeds 2
}
with_tests "a misspelled argument" weights 2 "every call of weights.acquire in step s is invalid" \
    'steps = { s = function(c) c:start("weights.acquire", { path = "/x", wieght = 1 }) end }'
with_tests "an invalid argument that the step expects" weights 0 "ok e" \
    'steps = { s = function(c, _, t) t:refused(c:start("weights.acquire", {}), "path") end }'
with_tests "an invalid path in args" weights 2 'args.path = "x", but every call rejects' 'args = { path = { "/x", "x" } }'
with_tests "a value in args that is out of range" weights 2 'args.weight = 101, but every call rejects' \
    'args = { weight = { 1, 101 } }'
with_tests "a step that is never enabled" weights 0 "note: step no was never enabled" \
    'steps = { no = function() return false end, yes = function(c) c:close() end }'
with_tests "invariants do not apply to outside writes" setting 0 "ok e (with writes to /config/max from outside the recipe)" \
    'always = function(t) return not t:exists("/config") end'
with_tests "outside writes can be turned off" setting 0 "ok e" 'ignore = { "outside_writes" }'
! grep -q "from outside the recipe" "$dir/out"
result $? "... and then do not run" "$dir/out"

# generated NAME STATUS TEXT SOURCE
generated() {
    echo "$4" > "$dir/y.lua"
    explores "$1" "$2" "$3" "$dir/y.lua" --depth 3 --seeds 5
}
generated "a function that waits without declaring it" 1 "waits = true" \
    'return { about = { _declarations = 1, f = {} }, f = function(tx) return tx:wait("/x") end }'
generated "a result that breaks the declaration" 1 "does not match its declaration" \
    'return { about = { _declarations = 1, f = { args = { v = "any" }, result = "boolean" } }, f = function() return 1 end }'
generated "a function that no client can call" 0 "ok y" 'return { f = function() end, [""] = function() end }'
generated "a function that always fails" 0 "note: the function y.f never succeeded" \
    'return { f = function(tx) tx:fail("no") end }'
generated "a guessed argument that fails after a wait" 0 "The explorer guessed the arguments" \
    'return { open = function(tx) tx:create("/open") end,
              pass = function(tx, args) return tx:exists("/open") and args.v:upper() or tx:wait("/open") end }'
generated "a node that only unreached code writes gets no outside write" 0 "ok y" \
    'local FLAG = "/y/flag"
     return { pass = function(tx) return tx:exists(FLAG) or tx:wait("/y") end,
              open = function(tx) if tx.zxid < 0 then tx:create(FLAG) end end }'
! grep "with writes to .*flag" "$dir/out"
result $? "... although a waiting call reads it" "$dir/out"
generated "nor does one that a helper writes through a table of paths" 0 "ok y" \
    'local function paths(p) return { done = p .. "/finished", bell = p .. "/bell" } end
local function put(tx, p) tx:create(p) end
return { pass = function(tx) local p = paths("/y") return tx:exists(p.done) or tx:wait(p.bell) end,
         open = function(tx) local p = paths("/y") if tx.zxid < 0 then put(tx, p.done) put(tx, p.bell) end end }'
generated "a flag that only returning runs read, through a helper" 1 'run:write("/paused", "yes")' \
    'local function is_set(tx, path) return tx:get(path) == "yes" end
local function pass(tx) return not is_set(tx, "/paused") or tx:wait("/y") end
return { pass = pass }'
generated "an outside value that the recipe cannot parse is no failure" 0 "ok y (with writes to /mode" \
    'return { pass = function(tx) assert(not tx:get("/mode")) return tx:wait("/y") end }'

echo "explore('e', { steps = { $add } }) explore('f', { steps = { $add }, keeps = {} })" > "$dir/x_test.lua"
explores "--only selects an exploration, and the coverage names missed lines" 0 "(66%); not run: 4" \
    "$dir/x.lua" --only e --depth 2 --seeds 1
explores "--coverage prints them" 0 "4  return 0" "$dir/x.lua" --only e --depth 2 --seeds 1 --coverage
explores "keeps lists all nodes that may remain" 1 "/n0000000001 was never cleaned up" "$dir/x.lua" --only f --depth 2 --seeds 1
explores "an unknown name" 2 "there is no exploration named g" "$dir/x.lua" --only g
explores "--progress reports each second" 0 "e: depth " "$dir/x.lua" --only e --seconds 2 --depth 64 --seeds 0 --progress
invalid_step() {
    echo "explore('e', { steps = { s = function(c) $3 end } })" > "$dir/x_test.lua"
    explores "$1" 1 "$2" "$dir/x.lua" --depth 2 --seeds 2
}
invalid_step "a step that sends too much" too_large "c:create('/a', ('x'):rep(1500000))"
invalid_step "a step with an option of recipes" "only a recipe can" "c:create('/a', '', { transient = true })"
echo 'return {' > "$dir/x.lua"
explores "a recipe that does not load" 2 "x:2: unexpected symbol" "$dir/x.lua"

! (cd "$dir" && "$tidelock" recipe new end) > "$dir/out" 2>&1 && [ ! -e "$dir/end.lua" ]
result $? "a Lua keyword cannot name a new recipe" "$dir/out"
(cd "$dir" && "$tidelock" recipe new fresh) > "$dir/out" 2>&1
explores "a new recipe has an exploration" 0 "ok no call is lost" "$dir/fresh.lua" --depth 3 --seeds 5
finish
