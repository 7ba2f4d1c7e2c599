#!/bin/sh
# library_javascript.sh -- the library's own tests, its package and the examples in its guide.
exec python3 -B "$(dirname "$0")/../../clients/package_tests.py" javascript
