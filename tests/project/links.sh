#!/bin/sh
# links.sh -- every relative link and anchor in the Markdown files is valid.
exec python3 -B "$(dirname "$0")/../docs/links.py"
