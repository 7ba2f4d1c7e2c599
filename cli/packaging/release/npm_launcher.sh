#!/bin/sh
# Runs the program of this name from the npm package for this platform. A project may depend on the
# packages of all platforms, and npm links only one of them into node_modules/.bin.
self=$(readlink -f "$0")
case $(uname -sm) in
'Linux x86_64') package=tidelock-server-linux-x64 ;;
'Linux aarch64') package=tidelock-server-linux-arm64 ;;
*)
    echo "${self##*/} runs only on Linux: start its image, and set TIDELOCK_TEST_SERVER" >&2
    exit 1
    ;;
esac
program=${self%/*}/../../$package/bin/${self##*/}
[ ! -x "$program" ] || exec "$program" "$@"
echo "$package is missing: install the release's tidelock-server-*-$(uname -m).tgz" >&2
exit 1
