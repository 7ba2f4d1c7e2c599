#!/bin/sh
# Unpacks the current Debian packages of the libraries that Tidelock links into a private directory.
#   sh cli/packaging/release/sysroot.sh amd64|arm64 DIR
#   sh cli/packaging/release/sysroot.sh sources DIR NAME=VERSION...   downloads source packages to DIR
# It needs no root, and changes neither the system's packages nor its architectures.
set -eu
what=${1:?usage: $0 amd64|arm64|sources DIR}
mkdir -p "${2:?usage: $0 amd64|arm64|sources DIR}"
root=$(cd "$2" && pwd)
shift 2
state=$(mktemp -d)
trap 'rm -rf "$state"' EXIT
mkdir -p "$state/lists/partial" "$state/archives/partial" "$state/sources"
: >"$state/status"

architecture=$what type=deb
[ "$what" != sources ] || architecture=$(dpkg --print-architecture) type=deb-src
# Only Debian's own repositories are used, at the addresses that this system has for them.
# shellcheck disable=SC2016  # apt expands these
apt-get indextargets --format '$(REPO_URI) $(RELEASE) main' 'Origin: Debian' 'Component: main' | sort -u |
    sed "s|^|$type [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] |" >"$state/sources.list"
[ -s "$state/sources.list" ] || {
    echo "sysroot: apt lists no Debian repository: run apt-get update" >&2
    exit 1
}

private_apt() {
    apt-get -qq -y -o Dir::State="$state" -o Dir::State::status="$state/status" -o Dir::Cache="$state" \
        -o Dir::Etc::sourcelist="$state/sources.list" -o Dir::Etc::sourceparts="$state/sources" \
        -o APT::Architecture="$architecture" -o APT::Architectures="$architecture" \
        -o APT::Sandbox::User="$(id -un)" -o Debug::NoLocking=1 "$@"
}

private_apt update --error-on=any
if [ "$what" = sources ]; then
    cd "$root"
    private_apt source --download-only --only-source "$@" >/dev/null
    exit
fi

msgpack=libmsgpack-c-dev
[ "$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)" != bookworm ] || msgpack=libmsgpack-dev
private_apt install --download-only --no-install-recommends libc6-dev "libstdc++-$(cc -dumpversion)-dev" \
    librocksdb-dev "$msgpack" libuv1-dev liblua5.4-dev libxxhash-dev libssl-dev libedit-dev libgsasl-dev

# The package database lets `dpkg-query --admindir` name the package and version of each file.
database=$root/var/lib/dpkg
mkdir -p "$database/info"
: >"$database/status"
for package in "$state"/archives/*.deb; do
    dpkg-deb --vextract "$package" "$root" | sed 's|^\./$|/.|; s|^\.||; s|/$||' \
        >"$database/info/$(dpkg-deb --field "$package" Package).list"
    dpkg-deb --field "$package" Package Source Version Architecture Maintainer Description >>"$database/status"
    printf 'Status: install ok installed\n\n' >>"$database/status"
done

# An absolute link would lead to this system's files.
find "$root" -type l -lname '/*' | while read -r link; do
    ln -sfnr "$root$(readlink "$link")" "$link"
done
