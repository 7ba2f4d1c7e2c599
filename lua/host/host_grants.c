/* host_grants.c -- what follows from the key `grant` in a function's declaration: the supplied arguments,
 * the check of the result, and the functions FUNCTION._release and FUNCTION._remaining.
 *
 * The rules for FUNCTION also apply to those two (rules_function() in core/access/rules.c). */
#include <lauxlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/tree/grant_record.h"
#include "core/tree/path.h"
#include "lua/api/tx_grant.h"
#include "lua/host/host_inside.h"
#include "lua/sandbox/fault.h"
#include "lua/sandbox/text.h"
#include "lua/sandbox/value.h"
#include "lua/sandbox/wait.h"

static struct host_frame *frame_of(struct tx_run *run)
{
    return CONTAINER_OF(run, struct host_frame, run);
}

/* --- supplied functions --- */

static bool split_supplied(struct bytes name, struct bytes *grant,
                           enum grant_supplied *which)
{
    const uint8_t *dot = name.len > 0 ? memchr(name.ptr, '.', name.len) : NULL;

    if (dot == NULL || name.len > HOST_NAME_BYTES_MAX) return false;
    *grant = bytes_of(name.ptr, (size_t) (dot - name.ptr));
    const struct bytes suffix = bytes_of(dot, name.len - grant->len);

    *which = bytes_equal(suffix, BYTES_LIT(GRANT_RELEASE_SUFFIX)) ? GRANT_RELEASE
                                                                  : GRANT_REMAINING;
    return host_function_is_public(*grant) &&
           (*which == GRANT_RELEASE ||
            bytes_equal(suffix, BYTES_LIT(GRANT_REMAINING_SUFFIX)));
}

bool grants_name_is_supplied(struct bytes function)
{
    struct bytes grant;
    enum grant_supplied which;

    return split_supplied(function, &grant, &which);
}

/* A recipe's own release function must not be bypassed. */
bool grants_replace_by_supplied(lua_State *L, struct tx_run *run)
{
    const struct recipe_state *s = frame_of(run)->state;
    struct bytes grant;
    enum grant_supplied which;

    if (run->call->cancel) return false;
    const struct schema_function *f = split_supplied(run->call->function, &grant, &which)
                                          ? schema_find(&s->schema, s->declared, grant)
                                          : NULL;
    const bool is_declared = f != NULL && f->grant.is_declared &&
                             (which != GRANT_RELEASE || !f->grant.has_release);

    if (!is_declared && !givers_name_call(run->tx, run->call, &which)) return false;
    lua_pop(L, 1);
    grant_push_function(L, run, which);
    return true;
}

/* --- supplied arguments --- */

/* Removes `try` from the arguments unless the function lists it. */
static bool take_try(lua_State *L, const struct schema_grant *grant, int args)
{
    if (!lua_istable(L, args)) return false;
    const int type = lua_getfield(L, args, "try");
    const bool is_flag = type == LUA_TBOOLEAN, tries = is_flag && lua_toboolean(L, -1);

    if (type != LUA_TNIL && !grant->lists_try) {
        if (!is_flag && !value_is_null(L, -1))
            fault_raise(L, ERR_BAD_PARAMS, "the argument `try` must be true or false");
        lua_pushnil(L);
        lua_setfield(L, args, "try");
    }
    lua_pop(L, 1);
    return tries;
}

static bool wants_try(lua_State *L, int args)
{
    if (!lua_istable(L, args)) return false;
    const bool tries = lua_getfield(L, args, "try") == LUA_TBOOLEAN && lua_toboolean(L, -1);

    lua_pop(L, 1);
    return tries;
}

static bool has_argument(lua_State *L, int args, const char *name)
{
    const bool has = lua_getfield(L, args, name) != LUA_TNIL;

    lua_pop(L, 1);
    return has;
}

static bool has_max_hold(lua_State *L, int args)
{
    if (!lua_istable(L, args)) return false;
    const bool has =
        lua_getfield(L, args, "max_hold") == LUA_TNUMBER && lua_tonumber(L, -1) > 0;

    lua_pop(L, 1);
    return has;
}

static void remove_argument(lua_State *L, int args, const char *name)
{
    if (lua_getfield(L, args, name) != LUA_TNIL) {
        lua_pushnil(L);
        lua_setfield(L, args, name);
    }
    lua_pop(L, 1);
}

/* A function that lists `delay` or `max_hold`, or declares no arguments, may mean something else by them. */
static void take_options(lua_State *L, struct tx_run *run, const struct schema_function *f,
                         int args)
{
    const unsigned unlisted = ~(unsigned) f->grant.listed;
    const unsigned which =
        (f->has_args && !run->is_built_in ? GRANT_DELAY | GRANT_MAX_HOLD : 0) |
        GRANT_MIN_HOLD;

    if (!lua_istable(L, args)) return;
    if (run->is_built_in && !has_argument(L, args, "min_hold")) return;
    grant_options_read(L, args, which & unlisted, &run->supplied);
    if (which & unlisted & GRANT_DELAY) remove_argument(L, args, "delay");
    if (which & unlisted & GRANT_MAX_HOLD) remove_argument(L, args, "max_hold");
    if (unlisted & GRANT_MIN_HOLD) remove_argument(L, args, "min_hold");
}

void grants_reset(struct host_frame *f)
{
    struct tx_run *run = &f->run;

    run->supplied =
        f == run->host->frames ? (struct grant_options){ -1, -1, -1 } : f[-1].run.supplied;
    run->delays.are_missed = run->delays.refuse = run->has_rule = false;
    run->delays.seen_ms = run->delays.missed_ms = 0;
    buf_clear(&run->granted);
    buf_clear(&f->received);
}

/* A call with `try` writes to a transaction of its own, which a wait discards. */
void grants_begin(lua_State *L, struct tx_run *run, const struct schema_function *f,
                  int args)
{
    struct host_frame *frame = frame_of(run);
    const bool tries = !f->grant.own_try && take_try(L, &f->grant, args);

    frame->wants_time_limit = !run->is_built_in && has_max_hold(L, args);
    take_options(L, run, f, args);
    if (run->call->cancel || run->call->event != NULL) return;
    frame->grant = f->grant;
    if (f->grant.has_rule) turns_begin(L, run, f, args);
    run->delays.are_missed = !run->is_built_in;
    run->delays.refuse = !tries && (!f->waits || (f->grant.own_try && wants_try(L, args)));
    run->has_granted = false;
    if (!tries) return;
    frame->around_try = run->tx;
    tx_begin_inside(&frame->try_tx, run->tx);
    run->tx = &frame->try_tx;
    run->tries = true;
}

static void end_with_nil(struct script_result *out)
{
    enum { PACKED_NIL = 0xc0 };

    script_result_clear(out);
    buf_put_u8(&out->value, PACKED_NIL);
    out->outcome = SCRIPT_DONE;
}

static void end_try(struct host_frame *f, struct script_result *out)
{
    struct tx *around = f->around_try;
    const struct caller_position joined_at = caller_position(around);

    if (out->outcome == SCRIPT_WAIT) {
        end_with_nil(out);
    } else if (out->outcome == SCRIPT_DONE) {
        if (tx_join(around, &f->try_tx) == 0) caller_join(around, &f->try_tx, joined_at);
        else end_with(out, ERR_TOO_LARGE, BYTES_LIT("the function writes too much"));
    }
    if (around->acl_denial.len == 0)
        buf_put_bytes_raw(&around->acl_denial, buf_bytes(&f->try_tx.acl_denial));
    tx_fini(&f->try_tx);
    f->run.tx = f->run.host->from.tx = around;
    f->run.tries = false;
}

/* --- the end of a run --- */

/* Returns the first of these nodes that this transaction has given to the caller, or null bytes. */
static struct bytes first_taken(struct tx *t, struct bytes nodes)
{
    struct node n;

    for (struct reader each = reader_of(nodes); reader_left(&each) > 0;) {
        const struct bytes path = read_bytes(&each, SIZE_MAX);

        if (node_read_head(&t->over.view, path, &n) && n.owner != 0 && n.mzxid == t->zxid)
            return path;
    }
    return (struct bytes){ 0 };
}

/* The wait would commit the grant, and the next run would wait behind it. */
static void refuse_wait_with_grant(struct host_frame *f, struct script_result *out)
{
    struct bytes node = first_taken(f->run.tx, buf_bytes(&f->run.granted));

    if (node.len == 0) node = first_taken(f->run.tx, buf_bytes(&f->received));
    if (node.len == 0) return;
    end_with(out, ERR_SCRIPT_FAILED, BYTES_LIT("the function has taken the grant "));
    value_put_text(&out->message, node, PATH_BYTES_MAX);
    buf_put_text(&out->message,
                 ", so it cannot wait. Wait first and take grants last, or take "
                 "several locks at once with lock.acquire_all");
}

/* Whatever else the call waits for, it runs again when a lock delay that it has seen is over. */
static void end_wait(struct host_frame *f, struct script_result *out)
{
    const uint64_t seen_ms = f->run.delays.seen_ms;

    if (seen_ms > 0 && (out->within_ms == 0 || seen_ms < out->within_ms))
        out->within_ms = seen_ms < TX_WITHIN_MS_MIN ? TX_WITHIN_MS_MIN : seen_ms;
    if (!out->discards && !f->run.tries) refuse_wait_with_grant(f, out);
}

static void tell_caller(const struct host_frame *f, struct host_frame *caller)
{
    const uint64_t seen_ms = f->run.delays.seen_ms;

    if (seen_ms > 0 &&
        (caller->run.delays.seen_ms == 0 || seen_ms < caller->run.delays.seen_ms))
        caller->run.delays.seen_ms = seen_ms;
    buf_put_bytes_raw(&caller->received, buf_bytes(&f->run.granted));
    buf_put_bytes_raw(&caller->received, buf_bytes(&f->received));
}

void grants_end(struct host_frame *f, struct script_result *out)
{
    if (out->outcome == SCRIPT_WAIT) end_wait(f, out);
    if (f != f->run.host->frames) tell_caller(f, f - 1);
    out->is_grant = f->grant.is_declared && (out->outcome == SCRIPT_WAIT || f->has_granted);
    out->is_built_in = f->run.is_built_in;
    f->grant.is_declared = f->has_granted = false;
    if (f->run.tries) end_try(f, out);
}

/* --- the result --- */

static _Noreturn void reject(lua_State *L, const struct tx_run *run, const char *why)
{
    text_push(L, run->call->recipe);
    text_push(L, run->call->function);
    fault_raise(L, ERR_SCRIPT_FAILED,
                "%s.%s does not match its declaration as a grant: %s. Return the "
                "result of tx:grant, or nil without a grant",
                lua_tostring(L, -2), lua_tostring(L, -1), why);
}

/* Pops a path. The check needs no permission, because only the caller's own nodes pass it. */
static void check_holder(lua_State *L, const struct tx_run *run, lua_Integer token)
{
    const struct bytes path =
        lua_type(L, -1) == LUA_TSTRING ? text_at(L, -1) : BYTES_LIT("");
    struct node n;

    sandbox_charge(L, TX_READ_FUEL);
    if (path.len == 0 || path_check(path) != 0 ||
        !node_find(&run->tx->over.view, path, &n) || n.owner == 0 ||
        n.owner != run->tx->session || n.czxid != (uint64_t) token) {
        reject(
            L, run,
            "its `path` or one of its `paths` is not an ephemeral node of the caller whose "
            "czxid is the `token`");
    }
    lua_pop(L, 1);
}

/* Returns -1 if the field is nil. A whole float becomes an integer. */
static lua_Integer read_natural(lua_State *L, const struct tx_run *run, int result,
                                const char *name)
{
    lua_Integer n = -1;

    if (lua_getfield(L, result, name) == LUA_TNIL) return n;
    if (!value_to_integer(L, -1, &n) || n < 0)
        reject(L, run, "its `token` or `remaining` is not an integer of 0 or more");
    if (lua_isinteger(L, -1)) return n;
    lua_pushinteger(L, n);
    lua_setfield(L, result, name);
    return n;
}

static void check_grant(lua_State *L, struct tx_run *run, int result)
{
    if (!lua_istable(L, result)) reject(L, run, "its result is not a table");
    const lua_Integer token = read_natural(L, run, result, "token");

    if (read_natural(L, run, result, "remaining") < 0 && frame_of(run)->wants_time_limit)
        reject(L, run, "it has ignored `max_hold`, which must be passed on to tx:grant");
    lua_getfield(L, result, "path");
    check_holder(L, run, token);
    if (lua_getfield(L, result, "paths") == LUA_TNIL) return;
    if (!lua_istable(L, -1) || lua_rawlen(L, -1) == 0)
        reject(L, run, "its `paths` is not a list of paths");
    for (lua_Integer i = 1; lua_rawgeti(L, -1, i) != LUA_TNIL; i++)
        check_holder(L, run, token);
}

/* A reentrant call returns an older grant, whose options stay as they are. */
static void check_min_hold(lua_State *L, const struct tx_run *run, int result)
{
    struct grant_record record;

    lua_getfield(L, result, "token");
    if ((uint64_t) lua_tointeger(L, -1) != run->tx->zxid) return;
    lua_getfield(L, result, "path");
    if (grant_record_find(&run->tx->over.view, text_at(L, -1), run->tx->zxid, &record) &&
        record.until_ms > 0)
        return;
    fault_raise(L, ERR_BAD_OPTION,
                "this function does not support `min_hold`: its grant is not from "
                "tx:grant, or has a value of its own");
}

static void note_holder(lua_State *L, struct buf *nodes)
{
    if (lua_type(L, -1) == LUA_TSTRING) buf_put_bytes(nodes, text_at(L, -1));
    lua_pop(L, 1);
}

/* For the leader's table of locks. */
static void note_holders(lua_State *L, struct tx_run *run, int result)
{
    struct buf *nodes = &run->out->paths;

    frame_of(run)->has_granted = true;
    buf_clear(nodes);
    if (lua_getfield(L, result, "paths") != LUA_TTABLE) {
        lua_getfield(L, result, "path");
        note_holder(L, nodes);
        return;
    }
    for (lua_Integer i = 1; lua_rawgeti(L, -1, i) != LUA_TNIL; i++) note_holder(L, nodes);
}

void grants_check_result(lua_State *L, struct tx_run *run, int result)
{
    const struct host_frame *f = frame_of(run);
    const int top = lua_gettop(L);

    if (!f->grant.is_declared || run->waits || tx_object_is_wait(L, result)) return;
    if (lua_isnil(L, result) || value_is_null(L, result)) {
        if (run->has_granted)
            reject(L, run, "it has called tx:grant, but returned nothing");
        return;
    }
    /* The built-in recipes cannot change, so the check in their tests is enough. */
    if (!run->is_built_in || run->host->checks_outcomes) check_grant(L, run, result);
    if (!run->host->frames[0].run.is_built_in) givers_add(L, frame_of(run), result);
    if (run->supplied.min_hold > 0) check_min_hold(L, run, result);
    if (f == run->host->frames) {
        /* Not "release": a client may make the result an object that has such a method. */
        lua_pushliteral(L, "release_with");
        lua_pushstring(L, schema_name(&f->state->schema, f->grant.release));
        sandbox_set_entry(L, result);
        note_holders(L, run, result);
    }
    lua_settop(L, top);
}
