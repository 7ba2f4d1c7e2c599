#!/bin/sh
# mutants.sh -- the conformance suite detects faulty clients; see tests/clients/python/mutants.py.
exec python3 -B "$(dirname "$0")/../../clients/python/mutants.py"
