# shellcheck shell=sh
# tap.sh -- helpers for shell tests: a temporary directory and TAP output.
dir=$(mktemp -d) || exit 1
trap 'rm -rf "$dir"' EXIT
count=0
failed=0

result() { # STATUS NAME [FILE]: on failure, shows the end of FILE or of $dir/out
    count=$((count + 1))
    if [ "$1" -eq 0 ]; then
        echo "ok $count - $2"
    else
        failed=1
        echo "not ok $count - $2"
        tail -n 100 "${3:-$dir/out}" | sed 's/^/# /'
    fi
}

try() { # NAME COMMAND...
    name=$1
    shift
    "$@" >"$dir/out" 2>&1
    result $? "$name"
}

skip() { # NAME REASON
    count=$((count + 1))
    echo "ok $count - $1 # SKIP $2"
}

finds_nothing() { # NAME FOUND
    echo "$2" >"$dir/out"
    result "${#2}" "$1"
}

finish() { # the last command of a test
    echo "1..$count"
    return "$failed"
}
