#!/bin/sh
# Checks that every #include follows the order of the layers, and that only the edge layers use
# libraries that do I/O. A directory that is missing from the table below fails the test.
cd "$(dirname "$0")/../.." || exit 1

# Prints the subjects of the resolver that come before this one. Fails for an unknown subject.
subjects_before() {
    for subject in txn mirrors triggers calls locks sessions deployment all; do
        [ "$subject" = "$1" ] && return
        printf 'core/resolver/%s ' "$subject"
    done
    return 1
}

# Prints the directories that a directory may include, in addition to itself and core/base.
allowed() {
    state="core/kv core/tree core/session core/access"
    machine="$state core/machine core/scheduler core/resolver"
    client="core/rpc core/tls core/client/protocol core/client"
    lua="lua/sandbox lua/api lua/host"
    loop="core/server/net core/server/setup core/server/loop"
    service="$machine $lua $loop core/watch core/tls core/state core/health core/history core/server/clients"
    command="$client core/health cli cli/common"
    case "$1" in
    core/base | core/scheduler | core/paxos | core/kv | core/rpc | core/jute | core/tls | core/sasl | core/health) ;;
    core/tree) echo "core/kv core/jute" ;;
    core/state) echo "core/kv core/tree" ;;
    core/session | core/access) echo "core/kv core/tree" ;;
    core/machine) echo "$state core/paxos" ;; # only two headers of core/paxos, see below
    core/watch) echo "$state core/machine core/scheduler" ;;
    core/resolver) echo "$state core/machine core/scheduler $(subjects_before all)" ;;
    core/resolver/*) subjects_before "${1##*/}" && echo "$machine" ;; # not inside.h, see below
    core/history) echo "$state core/machine" ;;
    core/backup) echo "core/kv core/tree core/machine" ;;
    core/archive) echo "core/kv core/tree core/access core/machine core/backup" ;;
    core/replica) echo "$machine core/paxos" ;;
    core/json) echo "core/rpc core/tls" ;;
    core/log) echo "core/paxos" ;;
    core/client/protocol) echo "core/rpc" ;;
    core/client) echo "$client" ;;
    lua/sandbox) echo "core/machine" ;;
    lua/api) echo "$state core/machine lua/sandbox" ;;
    lua/host) echo "$machine $lua" ;;
    lua/trial) echo "$machine $lua core/paxos" ;;
    lua/tools) echo "lua/sandbox lua/host" ;;
    lua/client) echo "$client lua/host" ;;
    core/server/net) echo "core/scheduler core/replica core/tls" ;;
    core/server/setup) echo "$client core/access core/health core/machine core/paxos core/server/net" ;;
    core/server/peers) echo "core/tls core/paxos core/replica core/server/net core/server/setup" ;;
    core/server/loop) echo "$machine $lua $loop core/replica core/log core/state core/history core/server/peers" ;;
    core/server/clients) echo "$service core/backup" ;;
    core/server/clients/msgpack) echo "$service core/rpc core/backup" ;;
    core/server/clients/http) echo "$service core/rpc core/json core/server/clients/msgpack" ;;
    core/server/clients/zookeeper) echo "$service core/sasl core/jute" ;;
    core/server/admin) echo "$machine $lua $loop core/rpc core/tls core/health core/history core/server/peers core/server/clients \
core/server/clients/http" ;;
    core/server) echo "$service core/rpc core/sasl core/jute core/backup core/replica core/log core/server/peers \
core/archive core/server/admin core/server/clients/msgpack core/server/clients/zookeeper" ;;
    core/offline) echo "$service core/sasl core/backup core/archive core/replica core/log core/paxos" ;;
    core/local) echo "core/client core/server/setup core/server" ;;
    cli/common) echo "$client core/health core/json" ;;
    cli/exec) echo "$client cli/common" ;;
    cli/nodes | cli/coordination) echo "$command cli/exec" ;;
    cli/history) echo "$command core/tree core/archive" ;;
    cli/cluster | cli/bench) echo "$command" ;;
    cli/diagnose) echo "$command cli/cluster core/machine" ;;
    cli/auth) echo "$command core/access" ;;
    cli/dev) echo "$command cli/cluster cli/auth" ;;
    cli/deploy) echo "$command cli/auth cli/backup cli/cluster core/access core/archive core/backup" ;;
    cli/backup) echo "$command core/kv core/tree core/machine core/backup core/archive core/access cli/import_export" ;;
    cli/import_export) echo "$command core/sasl core/jute core/tree" ;;
    cli/recipe) echo "$command core/machine lua/host lua/trial lua/tools" ;;
    cli/shell) echo "$command lua/host lua/tools" ;;
    cli/tidelockd) echo "cli/common core/log core/machine core/rpc core/offline core/server core/server/admin core/server/setup" ;;
    cli/packaging/release) ;;
    cli) echo cli/* ;;
    *) return 1 ;;
    esac
}

pure="core/base core/paxos core/kv core/tree core/session core/access core/machine core/resolver core/backup core/watch \
core/scheduler core/replica core/client/protocol core/jute core/health"
# The only headers of the resolver that other layers may include.
resolver_public="core/resolver/resolver.h core/resolver/inspect.h core/resolver/wait_probe.h \
core/resolver/reachable_members.h core/resolver/txn/background.h core/resolver/txn/rejected_request.h \
core/resolver/mirrors/mirror_recalls.h core/resolver/triggers/timer_failures.h core/resolver/locks/locks.h \
core/resolver/locks/fields.h"
. tests/lib/tap.sh

# Prints each #include in a directory that the table does not allow.
violations() {
    may=$(allowed "$1") || {
        echo "$1 is not in the table: add it to tests/project/layers.sh"
        return
    }
    find "$1" -maxdepth 1 -name '*.[ch]' -exec awk -F '"' -v may=" core/base $1 $may " \
        -v public=" $resolver_public " '
        /^#include "/ {
            directory = $2
            if (!sub(/\/[^\/]*$/, "", directory)) directory = "(none)"
            if (directory ~ /^core\/resolver/ && FILENAME !~ /^core\/resolver/)
                directory = index(public, " " $2 " ") ? "core/resolver" : "(private)"
            if (!index(may, " " directory " ")) print FILENAME " includes " $2
        }' {} +
}

for layer in $(find core lua cli -name '*.[ch]' | sed 's|/[^/]*$||' | sort -u); do
    finds_nothing "$layer includes only what stands left of it" "$(violations "$layer")"
done

# shellcheck disable=SC2086  # a list of folders
finds_nothing "no pure layer names a library that does I/O" \
    "$(grep -nE '#include <(uv|msgpack|lua|lauxlib|rocksdb|sys/|unistd|pthread|time\.h|poll|netinet)|/os_' \
        -r $pure --include='*.[ch]' | grep -v '^core/base/\(log\|os_\)')"
# shellcheck disable=SC2046  # a list of folders
finds_nothing "no pure layer asks for the time or for randomness" \
    "$(grep -nE '\b(time|clock_gettime|gettimeofday|rand|random|getrandom)\(' -r $pure \
        --include='*.c' | grep -v '^core/base/\(log\|os_\)')"
finds_nothing "only core/tls and the static runtime name OpenSSL" \
    "$(grep -n '#include <openssl' -r core lua cli --include='*.[ch]' | grep -vE '^(core/tls|cli/packaging/release)/')"
finds_nothing "order, shares and watches of clients know of no wire's library" \
    "$(grep -n '#include <msgpack' core/server/clients/*.[ch])"
finds_nothing "machine takes from paxos only its words and the run rule" \
    "$(grep -n '#include "core/paxos/' core/machine/*.[ch] | grep -vE 'paxos/(types|run)\.h')"
finds_nothing "the resolver's subjects take only resolver.h and expiring.h from its top directory" \
    "$(grep -nE '#include "core/resolver/[a-z_]*\.h' core/resolver/*/*.[ch] |
        grep -vE '/(resolver|expiring)\.h"')"
finds_nothing "the modules of core/server/clients form no include cycle" \
    "$(grep '^#include "core/server/clients/' core/server/clients/*.[ch] |
        sed 's|.*/\(.*\)\.[ch]:.*/\(.*\)\.h"|\1 \2|' | tsort 2>&1 >/dev/null)"
finds_nothing "loops over a recipe's tables can be interrupted" \
    "$(grep -n 'lua_next(L' -r lua/api lua/host lua/sandbox --include='*.c')"
finds_nothing "tests are named in no source outside tests" \
    "$(grep -n '#include "tests/' -r core lua cli --include='*.[ch]')"
finish
