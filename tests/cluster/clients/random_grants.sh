#!/bin/sh
# random_grants.sh -- a brief, seeded run of the random test of grants in every client library.
set -eu
tests=$(dirname "$0")/../../clients
SEED=${SEED:-1} exec python3 -B "$tests/random_grants.py" --sequences 30 \
    c lua python 'python --blocking' javascript go java
