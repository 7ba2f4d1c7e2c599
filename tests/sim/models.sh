#!/bin/sh
# models.sh -- the small bounds of the Promela models.
exec python3 -B "$(dirname "$0")/../models/check.py" ci
