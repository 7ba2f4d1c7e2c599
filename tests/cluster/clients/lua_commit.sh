#!/bin/sh
# A transaction with a release, in Lua and C.
exec python3 -B "$(dirname "$0")/../../clients/lua/commit.py"
