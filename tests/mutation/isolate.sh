#!/bin/sh
# isolate.sh SCRATCH COMMAND...: runs COMMAND where a mutated program can do no harm.
# It gets its own processes and loopback network, and can write only below SCRATCH. When it exits
# or is killed, the kernel kills everything that it started.
set -eu
if [ "$1" != --inside ]; then
    user=""
    [ "$(id -u)" = 0 ] || user=--map-root-user
    exec unshare $user --net --mount --pid --fork --kill-child --mount-proc sh "$0" --inside "$@"
fi
export TMPDIR="$2"
shift 2
ip link set lo up
# A separate mount stays writable. tests/upgrade/released.sh opens its locks for writing.
for path in "$TMPDIR" "$TIDELOCK_BUILD"/released-*/lock; do
    [ ! -e "$path" ] || mount --bind "$path" "$path"
done
for directory in / "$PWD" "$HOME"; do
    mount -o remount,bind,ro "$(findmnt -n -o TARGET -T "$directory" | tail -n 1)"
done
"$@"
