#!/bin/sh
# released.sh [VERSION...] -- builds released versions from this repository's history and prints
# their build directories, one per line. Default: the previous release. Exits with 77 if the history
# is missing, as in a shallow clone or an unpacked archive.
#
# Each release is built once per build directory, without optimization: the compatibility tests
# measure no speed, and the build is much shorter.
set -eu
cd "$(dirname "$0")/../.."
: "${TIDELOCK_BUILD:?set it to the build directory}"

# Sets `commit` and `targets` for the version in $1.
describe() {
    targets="tidelockd tidelock tidelock-lua tidelock-client"
    case $1 in
    0.1.0) commit=7be49aa ;;
    0.2.0) commit=3d8d43e targets="$targets tidelock-shared tidelock-tls" ;;
    0.3.0) commit=beffa2a7 targets="$targets tidelock-shared tidelock-tls" ;;
    0.4.0) commit=2546e660 targets="$targets tidelock-shared tidelock-tls" ;;
    0.5.0) commit=6181e57f targets="$targets tidelock-shared tidelock-tls" ;;
    *)
        echo "released.sh: $1 is not a released version: use one of 0.1.0 to 0.5.0" >&2
        exit 2
        ;;
    esac
}

build() {
    git cat-file -e "$commit^{commit}" 2>/dev/null || {
        echo "released.sh: commit $commit is not in this clone: run git fetch --unshallow" >&2
        exit 77
    }
    mkdir -p "$at/source"
    git archive "$commit" | tar -x -C "$at/source"
    # shellcheck disable=SC2086 # $targets is a list of words
    {
        cmake -G Ninja -S "$at/source" -B "$at/build" -DTIDELOCK_TESTS=OFF \
            -DCMAKE_BUILD_TYPE=Plain -DCMAKE_C_FLAGS_PLAIN="-O0 -pipe -w" &&
            cmake --build "$at/build" -j "$(nproc)" --target $targets
    } >"$at/log" 2>&1 || {
        tail -n 30 "$at/log" >&2
        exit 1
    }
    touch "$at/built"
}

[ $# -gt 0 ] || set -- 0.5.0
for version; do
    describe "$version"
    at=$TIDELOCK_BUILD/released-$commit
    mkdir -p "$at"
    exec 9>"$at/lock" # two tests may need the same release at once
    flock 9
    [ -e "$at/built" ] || build
    echo "$at/build"
done
