#!/bin/sh
# reference.sh -- the generated pages in docs/reference match the tables in the code.
exec python3 -B "$(dirname "$0")/../docs/generate.py" --check
