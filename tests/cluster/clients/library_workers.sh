#!/bin/sh
# library_workers.sh -- a brief run of every library's worker loop under a supervisor.
set -eu
tests=$(dirname "$0")/../../clients
exec python3 -B "$tests/supervised_workers.py" 300 500 python asyncio javascript go java lua
