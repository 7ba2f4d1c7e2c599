#!/bin/sh
# planted.sh -- the bugs that the nightly run plants in the client libraries still apply.
exec python3 -B "$(dirname "$0")/../../clients/planted.py" --check
