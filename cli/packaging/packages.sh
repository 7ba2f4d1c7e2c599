#!/bin/sh
# Makes Debian packages:
#   sh cli/packaging/packages.sh [FOLDER]      they go there; else to build-packages
# It builds for itself, without tests, in FOLDER/build. TIDELOCK_BUILD names a build that is there already,
# and is packed as it is. DEBFULLNAME and DEBEMAIL say who makes them; else it is who made the last commit.
# Packages that this needs: sh .ci/packages build package
set -eu
source=$(cd "$(dirname "$0")/../.." && pwd)
mkdir -p "${1:-$source/build-packages}"
folder=$(cd "${1:-$source/build-packages}" && pwd)
work=$folder/work
rm -rf "$work"
mkdir -p "$work/tidelock"
cp -r "$source/cli/packaging/debian" "$work/tidelock/debian"
cd "$work/tidelock"

# --- version, date, name ---

last() { git -C "$source" log -1 --date=rfc --format="$1" 2>/dev/null || echo "$2"; }
version=$(sed -n 's/^project(tidelock VERSION \([0-9.]*\).*/\1/p' "$source/CMakeLists.txt")
if commits=$(git -C "$source" rev-list --count HEAD 2>/dev/null); then
    version=$version+git$commits.$(last %h "")
fi
maintainer=$(last "%an <%ae>" "root <root@$(uname -n)>")
if [ -n "${DEBEMAIL:-}" ]; then maintainer="${DEBFULLNAME:-$DEBEMAIL} <$DEBEMAIL>"; fi
release=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)
cat >debian/changelog <<END
tidelock ($version) ${release:-unstable}; urgency=medium

  * As CHANGES.md of this version tells.

 -- $maintainer  $(last %ad "$(date -R)")
END
MAINTAINER=$maintainer perl -pi -e 's/\@MAINTAINER\@/$ENV{MAINTAINER}/' debian/control

# --- packages ---

export SOURCE="$source" BUILD="${TIDELOCK_BUILD:-$folder/build}"
dpkg-checkbuilddeps -I # but for build-essential, whose C++ nothing needs
DEB_RULES_REQUIRES_ROOT=no debian/rules binary >"$work/log" 2>&1 || {
    tail -n 40 "$work/log" >&2
    exit 1
}
rm -f "$folder"/*.deb
mkdir -p "$folder/debug"
rm -f "$folder/debug"/*.deb
mv "$work"/*-dbgsym_*.deb "$folder/debug/" 2>/dev/null || true # what a debugger wants, and `apt install ./*.deb` does not
mv "$work"/*.deb "$folder/"
rm -rf "$work"
ls "$folder"/*.deb
