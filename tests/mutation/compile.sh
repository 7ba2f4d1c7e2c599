#!/bin/sh
# compile.sh LIST COMMAND...: CMake's compiler launcher for the coverage build.
# A source file that is named in LIST gets gcov counters, in one section (see counters.c).
set -eu
list=$1
shift
object="" previous=""
for word; do
    [ "$previous" != -o ] || object=$word
    previous=$word
done
if ! grep -qxF -- "$previous" "$list"; then
    if command -v ccache >/dev/null; then exec ccache "$@"; fi
    exec "$@"
fi
"$@" -O0 -w --coverage -fprofile-update=atomic -fdata-sections
ld -r -T "$(dirname "$0")/counters.ld" -o "$object.tmp" "$object"
mv "$object.tmp" "$object"
