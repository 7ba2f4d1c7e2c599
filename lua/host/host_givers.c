/* host_givers.c -- records which functions have returned a grant (core/tree/grant_record.h).
 *
 * Each declared function that returns the grant puts itself first in the record of each of its nodes. The
 * giver that was first before, in the same transaction, is thus the one whose grant it passes on. */
#include <lauxlib.h>

#include "core/base/errors.h"
#include "core/resolver/locks/fields.h"
#include "core/tree/grant_record.h"
#include "core/tree/path.h"
#include "lua/host/host_inside.h"
#include "lua/sandbox/fault.h"
#include "lua/sandbox/text.h"

/* The argument `path` if the node is below it, and otherwise the node's parent. */
static size_t lock_length(const struct script_call *call, struct bytes node)
{
    struct reader field = packed_field(call->args, BYTES_LIT("path"));
    const struct bytes lock = packed_path(&field);

    return lock.len > 0 && path_is_within(node, lock) ? lock.len : path_parent(node).len;
}

static void put_givers(struct buf *out, struct grant_giver own, struct bytes earlier,
                       bool has_inner)
{
    struct reader each = reader_of(earlier);
    struct grant_giver g;

    if (has_inner && grant_giver_next(&each, &g) && !bytes_equal(g.function, own.function))
        own.inner_release = g.release;
    buf_clear(out);
    grant_giver_put(out, &own);
    for (each = reader_of(earlier); grant_giver_next(&each, &g);) {
        if (!bytes_equal(g.function, own.function)) grant_giver_put(out, &g);
    }
}

static void add_to_node(lua_State *L, struct host_frame *f, struct bytes node,
                        uint64_t token, struct grant_giver own)
{
    struct tx *t = f->run.tx;
    struct grant_record record;

    if (!grant_record_find(&t->over.view, node, token, &record))
        record = (struct grant_record){ .givers = BYTES_LIT("") };
    put_givers(&f->run.other, own, record.givers, record.mzxid == t->zxid);
    record.path = node;
    record.lock_len = lock_length(f->run.call, node);
    record.givers = buf_bytes(&f->run.other);
    sandbox_charge(L,
                   TX_WRITE_FUEL + (node.len + record.givers.len) / TX_PATH_BYTES_OF_FUEL);
    const int err = grant_record_put(t, token, &record);

    if (err != 0) fault_raise(L, err, "the grant cannot be recorded: %s", error_text(err));
}

/* Without repetitions, so that a record is no larger than the nodes that count toward a quota. */
static void put_distinct_paths(lua_State *L, int result, struct buf *out)
{
    const int paths = lua_gettop(L) + 1, seen = paths + 1;

    buf_clear(out);
    if (lua_getfield(L, result, "paths") != LUA_TTABLE) return;
    lua_newtable(L);
    for (lua_Integer i = 1; lua_rawgeti(L, paths, i) == LUA_TSTRING;
         i++, lua_settop(L, seen)) {
        lua_pushvalue(L, -1);
        if (lua_rawget(L, seen) != LUA_TNIL) continue;
        lua_pop(L, 1);
        buf_put_bytes(out, text_at(L, -1));
        lua_pushboolean(L, true);
        sandbox_set_entry(L, seen);
    }
}

static struct bytes join_taken(struct host_frame *f)
{
    struct buf *nodes = &f->run.queue;

    buf_clear(nodes);
    buf_put_bytes_raw(nodes, buf_bytes(&f->run.granted));
    buf_put_bytes_raw(nodes, buf_bytes(&f->received));
    return buf_bytes(nodes);
}

/* A built-in function needs no record, unless a user's declared grant may pass its result on. */
static bool needs_record(const struct host_frame *f)
{
    for (const struct host_frame *at = f->run.host->frames; at <= f; at++) {
        if (at->grant.is_declared && !at->run.is_built_in) return true;
    }
    return false;
}

void givers_add(lua_State *L, struct host_frame *f, int result)
{
    const struct script_call *call = f->run.call;
    struct buf *name = &f->run.name, *paths = &f->run.note;

    lua_getfield(L, result, "token");
    lua_getfield(L, result, "path");
    const uint64_t token = (uint64_t) lua_tointeger(L, -2);
    const struct bytes path = text_at(L, -1);

    buf_put_bytes(&f->received, path);
    if (!needs_record(f)) return;
    put_distinct_paths(L, result, paths);
    buf_clear(name);
    buf_printf(name, "%s.%.*s", f->state->name, (int) call->function.len,
               (const char *) call->function.ptr);
    struct grant_giver own = { .function = buf_bytes(name),
                               .release = bytes_str(
                                   schema_name(&f->state->schema, f->grant.release)) };

    for (struct reader each = reader_of(buf_bytes(paths)); reader_left(&each) > 0;) {
        const struct bytes node = read_bytes(&each, SIZE_MAX);

        if (!bytes_equal(node, path)) add_to_node(L, f, node, token, own);
    }
    if (f != f->run.host->frames)
        own.paths = buf_bytes(paths); /* a client passes them itself */
    if (f->grant.has_release && !f->run.is_built_in) own.nodes = join_taken(f);
    add_to_node(L, f, path, token, own);
}

static bool asks_remaining(struct bytes giver, const struct script_call *call)
{
    struct script_call asked = *call;
    struct bytes suffix = call->function;

    asked.function = bytes_cut(&suffix, '.');
    return bytes_equal(suffix, bytes_str(&GRANT_REMAINING_SUFFIX[1])) &&
           grant_name_is_called(giver, &asked);
}

bool givers_name_call(struct tx *t, const struct script_call *call,
                      enum grant_supplied *which)
{
    struct grant_record record;
    struct grant_giver g;

    if (call->args.len == 0 || call->event != NULL || call->cancel || call->describes)
        return false;
    struct reader path_field = packed_field(call->args, BYTES_LIT("path"));
    struct reader token_field = packed_field(call->args, BYTES_LIT("token"));
    const struct bytes path = packed_path(&path_field);

    if (path.len == 0 ||
        !grant_record_find(&t->over.view, path, packed_uint(&token_field, 0), &record))
        return false;
    for (struct reader givers = reader_of(record.givers); grant_giver_next(&givers, &g);) {
        *which = grant_name_is_called(g.release, call) ? GRANT_RELEASE : GRANT_REMAINING;
        if (*which == GRANT_RELEASE || asks_remaining(g.function, call)) return true;
    }
    return false;
}
