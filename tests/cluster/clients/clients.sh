#!/bin/sh
# clients.sh -- the client libraries do what tests/clients/story.py says, all at the same
# time, on one cluster whose leader is killed.
set -eu
cd "$(dirname "$0")/../../.."
made=$TIDELOCK_BUILD/clients # compiled once; nothing is written elsewhere
mkdir -p "$made/java"

missing() { # program, language
    command -v "$1" >/dev/null && return 1
    echo "# the $2 client is left out: $1 is not installed (sh .ci/packages ci)"
}

set -- 'python3 -B tests/clients/driver.py'
missing node JavaScript || set -- "$@" 'node tests/clients/driver.js'
if ! missing go Go; then
    (cd tests/clients/go &&
        GOCACHE=$made/cache GOPATH=$made/path GOFLAGS=-mod=mod GOPROXY=off go build -o "$made/go-driver" .)
    set -- "$@" "'$made/go-driver'"
fi
if ! missing javac Java; then
    sources="clients/java/Tidelock.java tests/clients/java/Driver.java"
    # shellcheck disable=SC2086  # two names
    if [ -z "$(find "$made/java" -name Driver.class -newer tests/clients/java/Driver.java \
        -newer clients/java/Tidelock.java)" ]; then
        javac -Xlint:all -Werror -d "$made/java" $sources
    fi
    set -- "$@" "java -XX:TieredStopAtLevel=1 -cp '$made/java' Driver"
fi
exec python3 -B tests/clients/conformance.py "$@"
