#!/bin/sh
# The tests of every shipped recipe, by `tidelock recipe test`; and that this command tells
# a good recipe from a bad one.
cd "$(dirname "$0")/../../.." || exit 1
tidelock=${TIDELOCK_BUILD:-$PWD/build}/bin/tidelock
. tests/lib/tap.sh

for tests in recipes/*_test.lua examples/recipes/*_test.lua tests/recipes/*_test.lua; do
    "$tidelock" recipe test "${tests%_test.lua}.lua" > "$dir/out" 2>&1
    result $? "the rules of $(basename "$tests" _test.lua): $(grep -c '^ok' "$dir/out")" "$dir/out"
done

for seed in 2 3 4 5 6 7 8 9; do
    "$tidelock" recipe test tests/recipes/chaos.lua --seed $seed
done > "$dir/out" 2>&1
[ "$(grep -c '^ok' "$dir/out")" -eq 8 ]
result $? "the rules of chaos with 8 other seeds" "$dir/out"

# says NAME STATUS TEXT: the recipe and tests in $dir end with STATUS and say TEXT.
says() {
    "$tidelock" recipe test "$dir/x.lua" > "$dir/out" 2>&1
    status=$?
    grep -qF -- "$3" "$dir/out" && [ "$status" -eq "$2" ]
    result $? "$1" "$dir/out"
}

recipe='local x = {} function x.one(tx) tx:create("/one") return 1 end return x'
echo "$recipe" > "$dir/x.lua"
cat > "$dir/x_test.lua" <<'END'
test("good", function(t) t:equal(t:call("x.one"), 1) end)
test("wrong", function(t) t:equal(t:call("x.one"), 2) end)
test("a world of its own", function(t) t:call("x.one") end)
END
says "a rule that does not hold is told with its line" 1 "x_test.lua:2: 1 is not 2"
says "the rules after it are run, each in a world of its own" 1 "ok 3 - a world of its own"
echo 'test("endless", function() while true do end end)' > "$dir/x_test.lua"
says "an endless test ends" 1 "at line 1; look for an endless loop in the test"
echo 'test("no world", function() os.exit(0) end)' > "$dir/x_test.lua"
says "a test cannot reach the machine" 1 "'os'"
echo 'test("open' > "$dir/x_test.lua"
says "tests that do not load say where" 1 "x_test.lua:1: unfinished string"
echo '' > "$dir/x_test.lua"
says "no test at all is a mistake" 2 "there is no test in"
cat > "$dir/x.lua" <<'END'
local x = { on = { { path = "/w/*", react = "_gone" } } }
function x._gone(tx, event) if event.kind == "delete" then error("lost " .. event.path) end end
function x.one(tx, args) tx:log("got", args) tx:create("/w/1", nil, { ephemeral = true, parents = true }) end
return x
END
cat > "$dir/x_test.lua" <<'END'
test("t", function(t) print("here", { 1 }) local s = t:session() s:call("x.one", { n = 1 }) s:close() end)
END
says "print writes into the output" 0 "# here {1}"
says "what a recipe logs is told in its tests" 0 '# x.one: got {"n":1}'
says "an event function that failed is told, whoever was to hear" 0 \
    "# x._gone failed for /w/1: x:2: lost /w/1, at x:2"
echo 'return { w = function(tx) tx:set("/n", tx.id) return tx:wait("/n") end }' > "$dir/x.lua"
echo 'test("t", function(t) t:create("/n") t:session():start("x.w") pcall(t.call, t:session(), "x.w") end)' \
    > "$dir/x_test.lua"
says "calls that wake each other forever fail the test" 1 "recipe's work never finishes: x.w has run"
echo 'return { on = { { version = 2, migrate = "_m" } }, _m = function() return 1 end }' \
    > "$dir/x.lua"
echo 'test("t", function(t) t:migrate("x", 1) end)' > "$dir/x_test.lua"
says "an endless migration fails the test" 1 "the migration would never finish"
echo 'return 5' > "$dir/x.lua"
echo 'test("any", function() end)' > "$dir/x_test.lua"
says "a recipe that does not load fails every test" 1 "a recipe must return a table of functions"
# check_says NAME STATUS TEXT: $dir/y.lua is checked so.
check_says() {
    "$tidelock" recipe check "$dir/y.lua" > "$dir/out" 2>&1
    status=$?
    printf '%s' "$3" | diff - "$dir/out" > "$dir/diff" && [ "$status" -eq "$2" ]
    result $? "$1" "$dir/diff"
}

# What LDoc does not understand of the file: functions without the names of their arguments.
undocumented() {
    awk -v module="-- @module $(basename "$1" .lua)" '
        $0 == module { named = 1 }
        /^--- / { about = 1; tx = args = 0 }
        /^-- @param tx$/ { tx = 1 }
        /^-- @param args$/ { args = 1 }
        /^-- @param [^ ]+,/ { print NR ": @param takes one name" }
        /^function [a-z]+\.[a-z_]+\(tx, args/ && !/\.(_|cancel\()/ {
            if (!about || !tx || !args) print NR ": document it by ---, @param tx, @param args"
        }
        !/^--/ { about = 0 }
        END { if (!named) print "there is no comment with " module }
    ' "$1"
}

for tests in examples/recipes/*_test.lua; do
    recipe=${tests%_test.lua}.lua
    undocumented "$recipe" > "$dir/out"
    [ ! -s "$dir/out" ]
    result $? "LDoc understands $(basename "$recipe")" "$dir/out"
done

for recipe in recipes/*.lua; do
    case "$recipe" in *_test.lua) continue ;; esac
    "$tidelock" recipe check "$recipe" > "$dir/out" 2>&1
    result $? "$(basename "$recipe") is in order" "$dir/out"
done

# Programs tell refusals apart by their codes, which docs/reference/built-in-recipes.md lists.
cat > "$dir/codes.lua" <<'END'
local page <const> = io.open("docs/reference/built-in-recipes.md"):read("a")
local name <const> = arg[1]:match("([%l]+)%.lua$")
local rows <const> = page:match("\n## " .. name .. "\n(.-)\n## ")
local source <const> = io.open(arg[1]):read("a")
for call in source:gmatch("tx:fail(%b())") do
  local details <const> = call:match(", ([%l_]+)%)$") -- a variable, or written down there
  local code <const> = (details and source:match("%f[%l]" .. details .. "%.code = %b\"\"") or call)
                       :match('code = "([%l_]+)"')
  if not code then print("no code: " .. call) end
  if code and code ~= "bad_argument" and code ~= "wrong_kind" and not rows:find("`" .. code .. "`", 1, true) then
    print("the page does not list " .. code)
  end
end
END
for recipe in recipes/*.lua; do
    case "$recipe" in *_test.lua) continue ;; esac
    lua5.4 "$dir/codes.lua" "$recipe" > "$dir/out" 2>&1
    [ ! -s "$dir/out" ]
    result $? "each refusal of $(basename "$recipe") has a code that is documented" "$dir/out"
done

cat > "$dir/y.lua" <<'END'
local y <const> = {}
function y.f(tx, args)
  count = os.time() -- os
  tx:nope("os")
  local t = { count = 1, other = string.dump, [ [[print]] ] = args.print }
  for k in pairs(t) do goto done end
  ::done::
  return t.os, function(x, ...) return x, zz end
end
return y
END
check_says "names that mean nothing are told with their lines" 1 \
    "y:3: count is assigned as a global: declare it with \`local\`
y:3: os is not defined in the sandbox in which recipes run
y:4: nope is not a method of tx
y:5: dump is not a library function that recipes can use
y:8: zz is not defined in the sandbox in which recipes run
"
cat > "$dir/y.lua" <<'END'
return { f = function(tx, args)
  tx.get("/a")
  tx.get "/a"
  tx.get(tx, args.tx.other)
  pcall(tx.get, tx, tx.id .. tx.session .. tx.zxid .. tx.user)
  return tx.usr
end }
END
check_says "a method of tx with a dot and an unknown field are told" 1 \
    "y:2: get is a method of tx: call it with a colon, not a dot
y:3: get is a method of tx: call it with a colon, not a dot
y:6: usr is not a field of tx: the fields are caller, id, session, user and zxid
"
cat > "$dir/y.lua" <<'END'
util = util or {}
first, second = table.unpack or unpack, math.pow or jit
function helper() return first, second, util.math.pow end
function util:get() return self, helper() end
function util.wrong() late = late or 1 end
return util
END
check_says "methods, globals of the top level and tests for features are accepted" 1 \
    "y:5: late is assigned as a global: declare it with \`local\`
y:5: late is not defined in the sandbox in which recipes run
"
printf '\377\376r\0' > "$dir/y.lua"
check_says "a file of another encoding is told as that" 1 "y:1: the file is UTF-16: save it as UTF-8
"
printf 'return {' > "$dir/y.lua"
check_says "what does not load is told" 1 "y:1: unexpected symbol near <eof>
"

# A folder: what a recipe uses of the others is there, and all of them are bound.
mkdir "$dir/folder"
echo 'return { on = { { path = "/a/*", react = "_on" } }, f = function() return 1 end,
  _on = function(tx) tx:create("/heard") end }' > "$dir/folder/hears.lua"
echo 'local h = require "hears" return { f = function(tx) tx:create("/a") tx:create("/a/1")
  return h.f() + tx:call("hears.f") end }' > "$dir/folder/calls.lua"
echo 'test("all", function(t) t:equal(t:call("calls.f"), 2) t:ok(t:exists("/heard")) end)
' > "$dir/folder/calls_test.lua"
echo 'test("its own", function(t) t:equal(t:call("hears.f"), 1) end)' > "$dir/folder/hears_test.lua"
"$tidelock" recipe test "$dir/folder" > "$dir/out" 2>&1
[ "$?$(grep -cE '^ok (1 - all|2 - its own)$|^1..2$' "$dir/out")" = 03 ]
result $? "the recipes of a folder are tested together" "$dir/out"
echo 'return { f = function() return nope end }' > "$dir/folder/odd.lua"
"$tidelock" recipe check "$dir/folder" > "$dir/out" 2>&1
[ "$?$(cat "$dir/out")" = "1odd:1: nope is not defined in the sandbox in which recipes run" ]
result $? "the recipes of a folder are checked together" "$dir/out"
"$tidelock" recipe check - < "$dir/folder/odd.lua" > "$dir/out" 2>&1
[ "$?$(cat "$dir/out")" = "1stdin:1: nope is not defined in the sandbox in which recipes run" ]
result $? "standard input is checked as any file" "$dir/out"
rm "$dir/folder/odd.lua"
"$tidelock" recipe test "$dir/folder/calls.lua" > "$dir/out" 2>&1
grep -q 'no node stands\|but got false or nil' "$dir/out"
result $? "a recipe alone may use those beside it, and these hear nothing" "$dir/out"

mkdir "$dir/team"
echo 'return { n = 1 }' > "$dir/team/a_lib.lua"
echo 'return { n = require("a_lib").n }' > "$dir/team/a_mid.lua"
echo 'local m = require "a_mid" return { f = function() return m.n end }' > "$dir/team/a_main.lua"
cat > "$dir/team/a_main_test.lua" <<'END'
for _, order in ipairs { "a_lib a_mid a_main", "a_main a_mid a_lib", "a_mid a_lib a_main" } do
  test(order, function(t)
    local team <const> = t:session { user = "a", rules = "allow own a_* /a" }
    for name in order:gmatch("%S+") do team:put(name) end
    for name in order:gmatch("%S+") do t:equal(t:get("/tidelock/owners/" .. name), "a") end
    t:equal(team:call("a_main.f"), 1)
  end)
end
test("not the dependent of another team", function(t)
  local team <const> = t:session { user = "a", rules = "allow own a_lib /a" }
  t:ok(not pcall(team.put, team, "a_lib"))
  t:equal({ t:get("/tidelock/owners/a_main"), t:call("a_main.f") }, { "", 1 })
end)
END
for target in team team/a_main.lua; do
    "$tidelock" recipe test "$dir/$target" > "$dir/out" 2>&1
    result $? "a team puts its libraries in any order in the tests of $target" "$dir/out"
done

(cd "$dir" && "$tidelock" recipe new fresh && "$tidelock" recipe check fresh.lua &&
    "$tidelock" recipe test fresh.lua) > "$dir/out" 2>&1
result $? "a new recipe is in order and passes its tests" "$dir/out"
(cd "$dir" && ! "$tidelock" recipe new fresh && grep -q hello fresh.lua) > "$dir/out" 2>&1
result $? "no file is written over" "$dir/out"
finish
