#!/bin/sh
# mirror_faults.sh -- runs the random test of the C mirror.
set -eu
tests=$(dirname "$0")/../../clients
exec python3 -B "$tests/mirror_faults.py"
