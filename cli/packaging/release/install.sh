#!/bin/sh
# Installs this release in /usr/local, with its systemd units and the account `tidelock`.
#   sudo ./install.sh                 install or upgrade; starts nothing, and keeps settings and data
#   sudo ./install.sh BUNDLE [FLAGS]  ... and then run `tidelock deploy install BUNDLE [FLAGS]`
# It is safe to repeat.
set -eu
umask 022
PATH=$PATH:/usr/sbin:/sbin
release=$(CDPATH='' cd "$(dirname "$0")" && pwd)
prefix=/usr/local

fail() {
    echo "install.sh: $*" >&2
    exit 1
}

has() { command -v "$1" >/dev/null; }

# A rename replaces a program even while it runs, and never leaves half a file.
install_files() {
    (cd "$release" && find bin lib share -type f) | while read -r file; do
        target=$prefix/$file mode=644
        case $file in bin/*) mode=755 ;; esac
        [ -d "${target%/*}" ] || mkdir -p "${target%/*}"
        ! cmp -s "$release/$file" "$target" || continue # a new file would cause a restart
        cp "$release/$file" "$target.new"
        chmod "$mode" "$target.new"
        mv -f "$target.new" "$target"
    done
}

create_account() {
    if has systemd-sysusers; then
        systemd-sysusers "$prefix/lib/sysusers.d/tidelock-server.conf"
    elif has useradd; then
        grep -q '^tidelock:' /etc/group || groupadd --system tidelock
        useradd --system --gid tidelock --home-dir /var/lib/tidelock --shell /sbin/nologin tidelock
    elif has adduser; then # BusyBox
        grep -q '^tidelock:' /etc/group || addgroup -S tidelock
        adduser -S -D -H -G tidelock -h /var/lib/tidelock -s /sbin/nologin tidelock
    else
        fail "neither useradd nor adduser was found: create the user and group tidelock, and run this again"
    fi
}

case ${1:-} in
-h | --help) exec sed -n '2,5s/^# //p' "$0" ;;
-) ;;
-*) fail "unknown option $1: the first argument is a bundle, and the prefix is always $prefix" ;;
?*) [ -e "$1" ] || fail "the bundle $1 does not exist: create it with \`tidelock deploy new\`, and copy it here" ;;
esac
[ "$(id -u)" = 0 ] || fail "run this as root. The programs in $release/bin also work without installation"
version=$("$release/bin/tidelockd" --version) ||
    fail "$release/bin/tidelockd does not run here: use the tarball for $(uname -m), on a file system without noexec"
[ ! -e /usr/bin/tidelockd ] ||
    fail "a package has installed /usr/bin/tidelockd: upgrade that package, or remove it first"

install_files
id tidelock >/dev/null 2>&1 || create_account
echo "Installed $version in $prefix."
if [ -d /run/systemd/system ]; then
    systemctl daemon-reload
    if [ $# = 0 ] && systemctl --quiet is-active tidelockd; then
        echo "The running server keeps its version. On each server in turn, run: sudo $prefix/bin/tidelock restart"
    fi
fi
[ $# = 0 ] || exec "$prefix/bin/tidelock" deploy install "$@"
echo "To set up a cluster, run \`tidelock deploy new\`: see $prefix/share/doc/tidelock/docs/operations/deploy.md"
