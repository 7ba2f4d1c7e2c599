#!/bin/sh
# abandoned_upgrade.sh -- a cancelled upgrade that the servers grant is a loss of the read lock.
# The brief run of random_grants.sh rarely reaches this sequence.
set -eu
exec python3 -B "$(dirname "$0")/../../clients/random_grants.py" --sequences 2 --drivers 1 \
    --steps 'acquire read, abandon_upgrade' python javascript go
