#!/bin/sh
# Runs one test file for prove: a script by its interpreter, a program as it is. All that a failed one
# has written goes to standard error, too: prove shows only that.
out=$(mktemp)
trap 'rm -f "$out"' EXIT
python=/usr/bin/python3 # Debian's has the packages that .ci/packages installs
[ -x "$python" ] || python=python3
case "$1" in
*.sh) sh "$1" ;;
*.py) "$python" -B "$1" ;;
*) "$1" ;;
esac >"$out"
status=$?
[ "$status" = 0 ] || sed "s|^|$1: |" "$out" >&2
cat "$out"
exit "$status"
