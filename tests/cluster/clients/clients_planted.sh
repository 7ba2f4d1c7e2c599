#!/bin/sh
# clients_planted.sh -- the story of tests/clients finds clients that are wrong; see planted.py.
exec python3 -B "$(dirname "$0")/../../clients/planted.py"
