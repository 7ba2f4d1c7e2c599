#!/bin/sh
# conformance.sh -- every client library follows the rules in tests/clients/rules.
set -eu
tests=$(dirname "$0")/../../clients
exec python3 -B "$tests/conformance.py" --secured c lua python javascript go java \
    --part mirrors,mirror_leases,closing,registries,logs,leases 'python --blocking'
