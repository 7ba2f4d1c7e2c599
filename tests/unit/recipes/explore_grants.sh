#!/bin/sh
# `tidelock recipe explore` checks a declared grant without test code: each check finds a bug that is
# planted in a copy of a lock, and prints a test that fails only with that bug.
cd "$(dirname "$0")/../../.." || exit 1
tidelock=${TIDELOCK_BUILD:-$PWD/build}/bin/tidelock
. tests/lib/tap.sh

correct=tests/recipes/explore/mutex.lua
copy=$dir/mutex.lua
tests=$dir/mutex_test.lua

# explores STATUS TEXT
explores() {
    "$tidelock" recipe explore "$copy" --depth 4 --seeds 20 > "$dir/out" 2>&1
    [ $? -eq "$1" ] && grep -qF -- "$2" "$dir/out"
}

# finds FAILURE EDIT: the sed script EDIT plants the bug.
finds() {
    rm -f "$tests"
    sed "$2" "$correct" > "$copy"
    explores 1 ": $1 after "
    result $? "the explorer reports: $1" "$dir/out"
    sed -n '/^test(/,/^end)/p' "$dir/out" > "$tests"
    ! "$tidelock" recipe test "$copy" > "$dir/out" 2>&1 && grep -q "^# .*: $1: " "$dir/out" &&
        cp "$correct" "$copy" && "$tidelock" recipe test "$copy" > "$dir/out" 2>&1
    result $? "... and its test fails until the bug is removed" "$dir/out"
}

cp "$correct" "$copy"
explores 0 "ok mutex"
result $? "the correct lock passes" "$dir/out"
sed 's/release = "release", //' "$correct" > "$copy"
explores 0 "ok mutex"
result $? "... also with the release function that the server supplies" "$dir/out"

two_holders='s/if find(tx, line, "held") or .* then/if tx:count(line) > 2 then/'
finds "two holders" "$two_holders"
finds "script error" 's/return tx:wait(line)/tx:wait(line) return nil/'
finds "token did not rise" 's/tx:first(line)/tx:last(line)/'
finds "stale token accepted" 's/stat.czxid ~= args.token/stat.czxid < args.token - 1 or stat.czxid > args.token + 1/'
finds "release failed" '/^  tx:delete(args.path)/d'
finds "blocked by a dead session" 's|if find(tx, line, "held")|if tx:exists("/busy")|
    s|return tx:wait(line)|return tx:wait(line, "/busy")|
    s|^  tx:set(mine, "held")|& tx:create("/busy")|
    s|^  tx:delete(args.path)|& tx:delete("/busy")|'
finds "leftover node" 's|then return tx:wait(line)|then pcall(tx.create, tx, "/next", "", { ephemeral = true }) return tx:wait(line)|'

sed "$two_holders" "$correct" > "$copy"
echo 'explore("written", { steps = { s = function(c) c:start("mutex.acquire", { path = "/x" }) end } })' > "$tests"
explores 1 "FAILED written: two holders"
result $? "the checks apply to written steps" "$dir/out"
echo 'explore("written", { steps = { s = function(c) c:close() end } })' > "$tests"
explores 1 "FAILED mutex (generated steps): two holders"
result $? "generated steps run beside written ones" "$dir/out"
echo 'explore("shared", { ignore = { "exclusion", "token_order" } })' > "$tests"
explores 0 "ok shared" && ! grep -q "generated steps" "$dir/out"
result $? "an exploration without steps replaces the automatic one" "$dir/out"

# breaks EXAMPLE FAILURE EDIT: the example's own exploration, if any, supplies the arguments.
breaks() {
    copy=$dir/$1.lua
    cp "examples/recipes/$1_test.lua" "$dir"
    sed "$3" "examples/recipes/$1.lua" > "$copy"
    explores 1 ": $2 after "
    result $? "the declaration of $1 reveals: $2" "$dir/out"
}

no_turn='{ args.path .. "/holders/" .. tx.id }'
breaks ranges "two holders" "s|= tx:take_turn(args.path)|= table.unpack(args.shared and $no_turn or { tx:take_turn(args.path) })|"
breaks reboot "two holders" 's|tx:take_turn(args.path)|tx:take_turn(args.path, args.path .. "/" .. args.rack)|
    s|tx:grant(holder)|tx:grant(args.path .. "/" .. args.rack)|'
breaks pool "two holders" 's|grant.device = device|grant.device = "0001"|'
breaks zoned "served out of order" 's|= tx:take_turn(args.path, leader)|= not tx:exists(leader), tx:exists(leader) and tx:wait(leader)|'
finish
