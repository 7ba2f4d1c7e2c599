#!/bin/sh
# The commands that use declarations and need no server, and the annotations for editors.
cd "$(dirname "$0")/../../.." || exit 1
root=$PWD
tidelock=${TIDELOCK_BUILD:-$PWD/build}/bin/tidelock
. tests/lib/tap.sh
export TIDELOCK_SERVERS="unix:$dir/no-server"

# prints NAME STATUS TEXT ARGUMENT...
prints() {
    name=$1 want=$2 text=$3
    shift 3
    "$tidelock" "$@" > "$dir/out" 2>&1
    [ $? -eq "$want" ] && grep -qF -- "$text" "$dir/out"
    result $? "$name" "$dir/out"
}

declare_f() { # DECLARATION
    echo "return { f = function() end, about = { _declarations = 1, f = { $1 } } }" > "$dir/x.lua"
}

prints "a built-in function has help without a server" 0 "at_least: integer" call counter.wait --help
prints "other functions get the usage of the command" 0 "usage: tidelock call" call mine.f --help
prints "help names a function that does not exist" 0 "has no function ad" call counter.ad --help
[ "$(wc -l < "$dir/out")" -le 4 ]
result $? "... in a few lines" "$dir/out"
echo 'explore("e", {})' > "$dir/y_test.lua"
prints "client names the recipe of a test file" 1 "pass its recipe, $dir/y.lua" recipe client "$dir/y_test.lua" --lang go
prints "so does explore" 2 "pass its recipe, $dir/y.lua" recipe explore "$dir/y_test.lua"
prints "so does test" 1 "pass its recipe, $dir/y.lua" recipe test "$dir/y_test.lua"
echo 'return { probe = function() end }' > "$dir/y_test.lua"
prints "a recipe's name may end in _test" 0 "probe" recipe doc "$dir/y_test.lua"
prints "a missing file is named" 1 "cannot read $dir/none.lua: No such file" recipe explore "$dir/none.lua"
prints "doc fails without a server" 3 "unreachable" recipe doc mine
prints "doc names a function that does not exist" 1 "has no function nope" recipe doc counter.nope
"$tidelock" recipe doc tests/clients/generated/awkward.lua > "$dir/out" &&
    ! LC_ALL=C grep -q "$(printf '[\001-\011\013-\037]')" "$dir/out" && grep -q "Role: tester" "$dir/out"
result $? "doc prints no control characters" "$dir/out"

prints "functions are completed with their summary" 0 "counter.set	Sets the counter's value." \
    completion bash -- call counter.s
prints "an empty word starts the arguments" 0 '{"path":' completion bash -- call counter.add ""
prints "a name is completed after other members" 0 '{"path":"/a,\"{", "wait":' \
    completion zsh -- call limiter.take '{"path":"/a,\"{", "w'
prints "a value is completed" 0 '{"wait": true' completion zsh -- call limiter.take '{"wait": '
"$tidelock" completion zsh -- call counter.set '{"path":"/a","value":1,' > "$dir/out"
[ "$(grep -c '^{' "$dir/out")" -eq 1 ] && grep -qF '"if_is":' "$dir/out"
result $? "an argument is offered only once" "$dir/out"

prints "a client needs a language" 2 "pass --lang" recipe client counter
prints "a package name is checked" 1 "must be a Java package" recipe client --lang java --package 'a;b' counter
echo 'return { f = function() end, about = { f = "free-form" } }' > "$dir/x.lua"
prints "a client needs declarations" 1 "has no declarations" recipe client --lang go "$dir/x.lua"
declare_f 'args = { x = "int" }'
prints "an invalid declaration is reported" 1 'about.f.args.x: unknown type' recipe doc "$dir/x.lua"
declare_f 'args = { user_id = "name", userId = "name" }'
for language in python go java; do
    prints "names that collide in $language are rejected" 1 '"userId" and "user_id" both become' \
        recipe client --lang $language "$dir/x.lua"
done
prints "TypeScript keeps such names apart" 0 "userId: string" recipe client --lang ts "$dir/x.lua"
declare_f 'result = { __proto__ = "any" }'
prints "TypeScript rejects __proto__" 1 "a built-in property" recipe client --lang ts "$dir/x.lua"

for recipe in recipes/*.lua; do
    case "$recipe" in *_test.lua) continue ;; esac
    {
        "$tidelock" recipe doc "$recipe" | grep -B1 "has no declaration\|are not declared"
        for language in python ts go java; do "$tidelock" recipe client --lang $language "$recipe" > /dev/null; done
    } > "$dir/out" 2>&1
    [ ! -s "$dir/out" ]
    result $? "$(basename "$recipe") declares every function, and has a client in every language" "$dir/out"
done

mkdir "$dir/new" && cd "$dir/new" || exit 1
"$tidelock" recipe new probe > "$dir/out" 2>&1 && grep -q '"\.tidelock"' .luarc.json &&
    "$tidelock" recipe test . >> "$dir/out" 2>&1
result $? "recipe new sets up the language server, outside the directory's recipes" "$dir/out"
echo '{}' > .luarc.json
prints "existing settings get advice" 0 "workspace.library" recipe new second
[ "$(cat .luarc.json)" = '{}' ]
result $? "existing settings are kept"

# Lists the real functions in the form in which the annotations define them.
{
    sed -n 's/.*{ "[a-z_]*", \(json\|msgpack\)_\([a-z_]*\) }.*/\1.\2/p' "$root/lua/sandbox/library.c"
    grep -o '"[a-z_]*", tx_object_' "$root/lua/api/tx.c" | sed 's/"\([a-z_]*\)".*/tx:\1/'
    sed -n 's/^function \(call\|client\|session\)_methods:\([a-z_]*\).*/\1:\2/p; s/^function world:\([a-z_]*\).*/t:\1/p' \
        "$root"/lua/trial/trial.lua
    sed -n 's/^function client_methods:\([a-z_]*\).*/explorer:\1/p; s/^function world:\([a-z_]*\).*/t:\1/p
            s/^function replay_methods:\([a-z_]*\).*/replay:\1/p' \
        "$root"/lua/trial/exploration.lua | grep -v '^explorer:close$' # it overrides session:close
    printf '%s\n' array binary map test explore
} | sort > "$dir/real"
sed -n 's/^function \([a-z_.:]*\)(.*/\1/p' .tidelock/*.lua | sort | diff "$dir/real" - > "$dir/out"
result $? "the annotations define exactly the functions of tx, json, msgpack and the tests" "$dir/out"

sed -n '/^local KEYS <const> = {/,/^}/p' "$root/lua/trial/exploration.lua" | grep -o '[a-z_]* = "' | tr -d ' ="' |
    sort > "$dir/real"
sed -n '/@class tidelock.Exploration/,/^$/s/^---@field \([a-z_]*\)?.*/\1/p' .tidelock/tests.lua | sort |
    diff "$dir/real" - > "$dir/out"
result $? "the annotations define exactly the keys of an exploration" "$dir/out"
finish
