#!/bin/sh
# tidelock.h compiles without warnings with each C and C++ compiler and each common standard.
# Programs for its first release compile unchanged; never edit them to make this test pass.
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/tap.sh

cat >"$dir/released.c" <<'END'
#include <tidelock.h>

static int on_event(tl_event_kind kind)
{
    switch (kind) {
    case TL_EVENT_CREATED: case TL_EVENT_CHANGED: case TL_EVENT_DELETED:
    case TL_EVENT_CHILDREN: case TL_EVENT_ARMED: case TL_EVENT_LAGGED:
    case TL_EVENT_ENDED: case TL_EVENT_NODE: case TL_EVENT_READY: return 1;
    }
    return 0;
}

static int use(tl_client *c, const tl_guard *guard, tl_nodes *nodes)
{
    const tl_creation how = { TL_EPHEMERAL, 0, 1000 };
    const tl_op ops[] = { { .kind = TL_OP_SET, .path = "/a", .version = -1 },
                          { TL_OP_COPY, "/a", 0, 0, -1, 0, 0, 0, 0, "/b" } };
    const tl_lock lock = { "/l/holder", 5 };

    return tl_create_as(c, "/a", "x", 1, &how, guard, 0, 0) + tl_multi(c, ops, 2, 0, 0, 0) +
           tl_lock_release(c, &lock) + (nodes->at[0].exists ? on_event(TL_EVENT_NODE) : 0);
}

int main(void)
{
    const tl_options options = { .servers = "no address" };
    const tl_guard guard = { "/l/holder", 5 };
    tl_client *c;

    if (tl_connect(&options, &c) == 0) return use(c, &guard, 0);
    return c != 0;
}
END
cat >"$dir/released.cc" <<'END'
#include <tidelock.h>

static int use(tl_client *c, const tl_nodes *nodes)
{
    tl_op ops[2] = { tl_op(), tl_op() };

    ops[0].kind = tl_op::TL_OP_SET;
    ops[1].kind = tl_op::TL_OP_DELETE;
    switch (ops[0].kind) {
    case tl_op::TL_OP_SET: return tl_multi(c, ops, 2, 0, 0, 0);
    default: return nodes->at[0].exists;
    }
}

int main()
{
    const tl_creation how = { TL_EPHEMERAL, 0, 1000 };
    tl_options options = tl_options();
    tl_client *c;

    options.servers = "no address";
    return tl_connect(&options, &c) == 0 ? use(c, 0) + (int) how.flags : 0;
}
END
cat >"$dir/today.cc" <<'END'
#include <tidelock.h>

int main()
{
    tl_op op = tl_op();

    op.kind = TL_OP_CREATE;
    return op.kind == 1 && tl_nodes_at(0, 0) == 0 && TL_VERSION > 0 ? 0 : 1;
}
END

accept() { # COMPILER STANDARD FILE: without a warning
    "$1" "-std=$2" -Wall -Wextra -Wpedantic -Wshadow -Werror -Icore/client -c "$3" -o "$dir/object"
}
for compiler in gcc clang; do
    if ! command -v $compiler >/dev/null; then
        skip "$compiler compiles released programs" "$compiler is not installed: sh .ci/packages ci"
        continue
    fi
    for standard in c99 c11 gnu17; do
        try "$compiler compiles a released program as $standard" accept $compiler $standard "$dir/released.c"
    done
done
for compiler in g++ clang++; do
    if ! command -v $compiler >/dev/null; then
        skip "$compiler compiles released programs" "$compiler is not installed: sh .ci/packages ci"
        continue
    fi
    for standard in c++11 c++17 c++20; do
        try "$compiler compiles a released program as $standard" accept $compiler $standard "$dir/released.cc"
        try "$compiler knows the kinds of ops as $standard" accept $compiler $standard "$dir/today.cc"
    done
done
finish
