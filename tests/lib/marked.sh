#!/bin/sh
# Copies the test files on standard input that have MARK in tests/suite.txt, or with -v the others.
#   sh tests/lib/marked.sh MARK [-v]
pattern=$(awk -v mark="$1" '
    /^[^ #]/ { is_in = $1 == mark ":" }
    is_in && /^ / { for (i = 1; i <= NF; i++) all = all (all == "" ? "" : "|") $i }
    END { print all }' "$(dirname "$0")/../suite.txt")
shift
grep "$@" -E "tests/(.*/)?($pattern)[./]" || true
