#!/bin/sh
# In a root directory that has Python and Node.js but no compiler and no RocksDB, a user installs the
# release's files and passes a pytest and a Node.js test, within two minutes. Needs root.
#   sh tests/release/new_user.sh RELEASE
cd "$(dirname "$0")/../.." || exit 1
release=$(cd "${1:?usage: $0 RELEASE}" && pwd) || exit 1
. tests/lib/tap.sh
root=$dir/root

# Copies files to the same paths in the root, with the shared libraries that they need.
copy() {
    for path in "$@" $(find "$@" -type f \( -name '*.so' -o -perm -u+x \) -exec ldd {} + 2>/dev/null |
        awk '/^\t/ { for (i = 1; i <= NF; i++) if ($i ~ /^\//) print $i }' | sort -u); do
        cp -RLf --parents "$path" "$root" 2>/dev/null
    done
}

mkdir -p "$root/tmp" "$root/dev" "$root/proc" "$root/app/dependencies"
node=$(realpath "$(command -v node)")
npm=$(realpath "$(command -v npm)")
python=$(realpath /usr/bin/python3)
copy /bin/sh /usr/bin/env "$node" "${npm%/bin/*}" "$python" "/usr/lib/${python##*/}" /usr/share/python-wheels
[ ! -d /usr/share/nodejs ] || copy /usr/share/nodejs
cp -R "$release" "$root/release"

# The root has no network, so the third-party packages are fetched beforehand.
cd "$root/app" || exit 1
try "pytest and msgpack are fetched" "$python" -m pip download --only-binary :all: -d dependencies pytest msgpack
try "@msgpack/msgpack is fetched" npm pack --pack-destination dependencies '@msgpack/msgpack@^3.1.0'

cat >test_lock.py <<'END'
def test_lock(tidelock_server, tidelock_client):
    lock = tidelock_client.lock("/lock")
    assert lock.held
    tidelock_server.expire_session(tidelock_client)
    assert not lock.held
END
cat >lock.test.js <<'END'
const assert = require('node:assert')
const { startServer } = require('tidelock/testing')

require('node:test')('lock', async t => {
  const server = await startServer()
  t.after(() => server.stop())
  const client = await server.connect()
  const lock = await client.lock('/lock')
  assert.ok(!lock.signal.aborted)
  await server.expireSession(client)
  assert.ok(lock.signal.aborted)
})
END
echo '{}' >package.json

inside() {
    # shellcheck disable=SC2016  # the inner shell expands these
    unshare --mount --net --pid --fork --kill-child sh -ec '
        ip link set lo up; mount -t proc proc "$0/proc"; : >"$0/dev/null"; mount --bind /dev/null "$0/dev/null"
        exec env -i PATH="$2" HOME=/app /usr/bin/unshare --root "$0" --wd /app /bin/sh -ec "$1"' \
        "$root" "$1" "${node%/*}:/usr/bin"
}

finds_nothing "the root has no compiler and no RocksDB" \
    "$(find "$root" -name cc -o -name 'gcc*' -o -name 'librocksdb*' -o -name tidelockd)"
start=$(date +%s)
try "Node.js: npm install, and a test takes a lock" inside "
    node $npm install --offline ./dependencies/*.tgz /release/tidelock-[0-9]*.tgz /release/tidelock-server-*-x86_64.tgz
    node --test lock.test.js"
rm -rf node_modules # so that Python cannot find its server there
try "Python: pip install, and a test takes a lock" inside "
    $python -m venv env
    env/bin/pip install --no-index -f dependencies pytest /release/tidelock-*.whl /release/tidelock_server-*x86_64.whl
    env/bin/python -m pytest -q test_lock.py"
seconds=$(($(date +%s) - start))
try "both take less than two minutes ($seconds s)" test "$seconds" -lt 120
finish
