#!/bin/sh
# newest.sh -- runs each library's own tests on the newest version of its language from conda-forge.
#   TIDELOCK_BUILD=build sh tests/clients/newest.sh [python] [javascript] [go] [java]
# It needs micromamba. C and Lua are built with the server, so they are not here.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
build=$(cd "${TIDELOCK_BUILD:-$here/../../build}" && pwd)
command -v micromamba >/dev/null || { echo "1..0 # SKIP micromamba is not installed"; exit; }
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT INT TERM

install() { # language, packages
    prefix=$work/$1
    shift
    micromamba create --quiet --yes --prefix "$prefix" --override-channels --channel conda-forge "$@" >&2
}

# Each toolchain gets its own caches, beside the build's programs.
check() { # language, the command that prints its version
    mkdir "$prefix/build"
    ln -s "$build/bin" "$build/lib" "$prefix/build"
    TIDELOCK_BUILD=$prefix/build PYTHON=$prefix/bin/python3 micromamba run --prefix "$prefix" \
        sh -c "$2 | sed 's/^/# /' && '$here/$1/run' test"
}

[ $# -gt 0 ] || set -- python javascript go java
status=0
for language; do
    case $language in
    python)
        # With more packages, the solver would choose the newest Python for which all of them exist.
        install python python pip
        "$prefix/bin/python3" -m pip install --quiet --root-user-action ignore msgpack pytest gevent gunicorn
        check python "python3 --version" || status=1
        ;;
    javascript) install javascript nodejs && check javascript "node --version" || status=1 ;;
    go) install go go && check go "go version" || status=1 ;;
    java) install java openjdk maven && check java "java --version" || status=1 ;;
    *) sed -n '3s/^# */usage: /p' "$0" >&2 && exit 2 ;;
    esac
done
exit $status
