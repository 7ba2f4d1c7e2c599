#!/bin/sh
# cli_inputs.sh -- the command line treats certificates, access files and values as the libraries do.
exec python3 -B "$(dirname "$0")/../../clients/cli_inputs.py"
