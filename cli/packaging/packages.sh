#!/bin/sh
# Builds the Debian packages:
#   sh cli/packaging/packages.sh [FOLDER]      the output directory; default: build-packages
# It builds without tests in FOLDER/build, or packages the existing build in TIDELOCK_BUILD.
# TIDELOCK_PGO=ON builds the server as in a release, with profile-guided optimization.
# DEBFULLNAME and DEBEMAIL name the maintainer; the default is the author of the last commit.
# Install the prerequisites with: sh .ci/packages build package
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
dpkg-checkbuilddeps -I # ignores build-essential, which may not be installed as a whole
DEB_RULES_REQUIRES_ROOT=no debian/rules binary >"$work/log" 2>&1 || {
    tail -n 40 "$work/log" >&2
    exit 1
}
rm -f "$folder"/*.deb
mkdir -p "$folder/debug"
rm -f "$folder/debug"/*.deb
mv "$work"/*-dbgsym_*.deb "$folder/debug/" 2>/dev/null || true # not for `apt install ./*.deb`
mv "$work"/*.deb "$folder/"
rm -rf "$work"
ls "$folder"/*.deb
