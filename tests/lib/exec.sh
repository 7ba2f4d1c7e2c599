#!/bin/sh
# Runs one test file for prove: a shell script by sh, a program as it is. All that a failed one has
# written goes to standard error, too: prove shows only that.
out=$(mktemp)
trap 'rm -f "$out"' EXIT
case "$1" in
*.sh) sh "$1" ;;
*) "$1" ;;
esac >"$out"
status=$?
cat "$out"
[ "$status" = 0 ] || sed "s|^|$1: |" "$out" >&2
exit "$status"
