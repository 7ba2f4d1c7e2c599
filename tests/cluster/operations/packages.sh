#!/bin/sh
# packages.sh -- Debian packages can be installed, upgraded and removed; see packages.py.
if ! command -v dh >/dev/null; then
    echo "1..0 # SKIP debhelper is missing: sh .ci/packages package"
    exit 0
fi
[ "$(id -u)" = 0 ] || root=fakeroot # dpkg requires root
exec ${root:-} python3 -B "$(dirname "$0")/packages.py"
