#!/bin/sh
# Every #include of ours points left in the order of layers, and only edges name the
# libraries that do I/O.
cd "$(dirname "$0")/../.." || exit 1

# layer: what it may include of ours
allowed() {
    case "$1" in
    core/base) echo "core/base" ;;
    core/paxos) echo "core/base core/paxos" ;;
    core/kv) echo "core/base core/kv" ;;
    core/tree) echo "core/base core/kv core/tree" ;;
    core/session) echo "core/base core/kv core/tree core/session" ;;
    core/access) echo "core/base core/kv core/tree core/access" ;;
    # machine: of paxos only the words and the run rule, see below
    core/machine) echo "core/base core/kv core/tree core/session core/access core/machine core/paxos" ;;
    core/backup) echo "core/base core/kv core/tree core/machine core/backup" ;;
    core/watch) echo "core/base core/kv core/tree core/session core/access core/machine core/watch" ;;
    core/replica) echo "core/base core/paxos core/kv core/tree core/session core/access core/machine \
core/replica" ;;
    core/log) echo "core/base core/paxos core/log" ;;
    core/state) echo "core/base core/kv core/state" ;;
    core/rpc) echo "core/base core/rpc" ;;
    core/jute) echo "core/base core/jute" ;;
    core/tls) echo "core/base core/tls" ;;
    core/client/protocol) echo "core/base core/rpc core/client/protocol" ;;
    core/client) echo "core/base core/rpc core/tls core/client/protocol core/client" ;;
    lua) echo "core/base core/kv core/tree core/session core/access core/machine lua" ;;
    lua/trial) echo "core/base core/kv core/tree core/session core/machine core/paxos lua lua/trial" ;;
    lua/client) echo "$(allowed core/client) lua lua/client" ;;
    core/server/net) echo "core/base core/replica core/tls core/server/net" ;;
    core/server/setup) echo "$(allowed core/client) core/access core/machine core/paxos core/server/net \
core/server/setup" ;;
    core/server/peers) echo "core/base core/tls core/paxos core/replica core/server/net core/server/setup \
core/server/peers" ;;
    core/server/loop) echo "core/base core/tree core/access core/machine core/replica core/log core/state lua \
core/server/net core/server/setup core/server/peers core/server/loop" ;;
    core/server/clients) echo "core/base core/kv core/tree core/session core/access core/machine core/watch core/tls \
core/state lua core/server/net core/server/setup core/server/loop core/server/clients" ;;
    core/server/clients/msgpack) echo "$(allowed core/server/clients) core/rpc \
core/backup core/server/clients/msgpack" ;;
    core/server/clients/zookeeper) echo "$(allowed core/server/clients) core/jute \
core/server/clients/zookeeper" ;;
    core/server/admin) echo "core/base core/kv core/tree core/access core/machine lua core/server/net core/server/setup \
core/server/peers core/server/loop core/server/clients core/server/admin" ;;
    core/server) echo "$(allowed core/server/clients/zookeeper) $(allowed core/server/clients/msgpack) $(allowed core/server/loop) \
core/server/admin core/server" ;;
    core/local) echo "core/base core/client core/server/setup core/server core/local" ;;
    cli) echo "$(allowed core/client) core/jute core/tls core/log core/access core/machine core/server/setup \
core/server/admin core/server core/backup lua lua/trial cli" ;;
    cli/bench) echo "$(allowed core/client) cli cli/bench" ;;
    *) echo "" ;;
    esac
}

pure="core/base core/paxos core/kv core/tree core/session core/access core/machine core/backup core/watch core/replica \
core/client/protocol"
pure="$pure core/jute"
. tests/lib/tap.sh

for layer in core/base core/paxos core/kv core/tree core/session core/access core/machine core/backup core/watch core/replica \
    core/log core/state core/rpc core/jute core/tls core/client/protocol core/client lua lua/trial lua/client \
    core/server/net core/server/setup core/server/peers core/server/loop core/server/clients \
    core/server/clients/msgpack core/server/clients/zookeeper core/server/admin core/server core/local cli cli/bench; do
    bad=""
    for file in "$layer"/*.c "$layer"/*.h; do
        [ -f "$file" ] || continue
        for include in $(sed -n 's/^#include "\(.*\)"$/\1/p' "$file"); do
            case "$include" in */*) ;; *) bad="$bad$file: \"$include\" names no folder
"; continue ;; esac
            case " $(allowed "$layer") " in
            *" ${include%/*} "*) ;;
            *) bad="$bad$file includes $include
" ;;
            esac
        done
    done
    finds_nothing "$layer includes only what stands left of it" "$bad"
done

# shellcheck disable=SC2086  # a list of folders
finds_nothing "no pure layer names a library that does I/O" \
    "$(grep -nE '#include <(uv|msgpack|lua|lauxlib|rocksdb|sys/|unistd|pthread|time\.h|poll|netinet)|/os_' \
        -r $pure --include='*.[ch]' | grep -v '^core/base/\(log\|os_\)')"
# shellcheck disable=SC2046  # a list of folders
finds_nothing "no pure layer asks for the time or for randomness" \
    "$(grep -nE '\b(time|clock_gettime|gettimeofday|rand|random|getrandom)\(' -r $pure \
        --include='*.c' | grep -v '^core/base/\(log\|os_\)')"
finds_nothing "only core/tls names OpenSSL" \
    "$(grep -n '#include <openssl' -r core lua cli --include='*.[ch]' | grep -v '^core/tls/')"
finds_nothing "order, shares and watches of clients know of no wire's library" \
    "$(grep -n '#include <msgpack' core/server/clients/*.[ch])"
finds_nothing "machine takes from paxos only its words and the run rule" \
    "$(grep -n '#include "core/paxos/' core/machine/*.[ch] | grep -vE 'paxos/(types|run)\.h')"
finds_nothing "tests are named in no source outside tests" \
    "$(grep -n '#include "tests/' -r core lua cli --include='*.[ch]')"
finish
