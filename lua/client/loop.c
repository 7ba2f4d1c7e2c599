/* loop.c -- non-blocking clients for an application's own event loop.
 *
 * Each function sends a request and returns a ticket. The result is stored until answer() takes
 * it, because no Lua code may run inside tl_process(). event_loop.lua wraps these functions in
 * methods that suspend the calling coroutine. */
#include <poll.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/list.h"
#include "lua/client/module.h"

enum lua_answer_kind { DATA, STAT, PATH, DONE, NAMES, VALUE, GRANT };

struct lua_answer {
    struct lua_answer *next;
    struct list pending; /* links this request into the list of pending requests */
    uint64_t handle;
    struct answers *in;
    lua_Integer ticket;
    enum lua_answer_kind kind;
    int code;
    char name[64]; /* the error's name; its message is in `text` */
    bool maybe_done, more, null;
    struct buf details; /* the details of a failure */
    char *text;         /* the result (data, names, a value or a path), or NULL */
    size_t len, count;
    tl_stat stat;
    tl_lock lock;
};

struct answers {
    struct lua_answer *first, **end;
    struct list pending;
    lua_Integer tickets;
};

struct answers *answers_new(void)
{
    struct answers *in = mem_zalloc(sizeof *in);

    in->end = &in->first;
    list_init(&in->pending);
    return in;
}

static void answer_free(struct lua_answer *a)
{
    list_remove(&a->pending);
    buf_fini(&a->details);
    free(a->text);
    free(a);
}

void answers_free(struct answers *in)
{
    while (in != NULL && in->first != NULL) {
        struct lua_answer *a = in->first;

        in->first = a->next;
        answer_free(a);
    }
    free(in);
}

/* --- requests --- */

static void keep(struct lua_answer *a, const void *bytes, size_t len)
{
    if (bytes == NULL) return;
    a->text = mem_alloc(len + 1);
    memcpy(a->text, bytes, len);
    a->text[len] = '\0';
    a->len = len;
}

static size_t names_len(const tl_result *r)
{
    const char *at = r->names;

    for (size_t i = 0; i < r->count; i++) at += strlen(at) + 1;
    return (size_t) (at - r->names);
}

static void keep_result(struct lua_answer *a, const tl_result *r)
{
    switch (a->kind) {
    case DATA:
        keep(a, r->data, r->len);
        break;
    case PATH:
        keep(a, r->path, strlen(r->path));
        break;
    case NAMES:
        keep(a, r->names, r->names == NULL ? 0 : names_len(r));
        break;
    case VALUE:
        keep(a, r->value, r->value_len);
        break;
    case GRANT:
        a->lock = *r->lock;
        keep(a, r->value, r->value_len);
        break;
    case STAT:
    case DONE:
        break;
    }
    if (r->stat != NULL) a->stat = *r->stat;
    a->count = r->count;
    a->more = r->more;
}

static void enqueue(struct lua_answer *a)
{
    list_remove(&a->pending);
    *a->in->end = a;
    a->in->end = &a->next;
}

/* Runs inside tl_process() or tl_close(). */
static void on_done(void *ctx, const tl_result *r)
{
    struct lua_answer *a = ctx;

    a->code = r->code;
    a->maybe_done = r->maybe_done;
    if (r->code == 0) {
        keep_result(a, r);
    } else {
        strncpy(a->name, r->name, sizeof a->name - 1);
        keep(a, r->message, strlen(r->message));
        if (r->value != NULL) buf_put(&a->details, r->value, r->value_len);
    }
    enqueue(a);
}

lua_Integer answers_ticket(struct answers *in)
{
    return ++in->tickets;
}

void answers_put_done(struct answers *in, lua_Integer ticket)
{
    struct lua_answer *a = mem_alloc(sizeof *a);

    *a = (struct lua_answer){ .in = in, .ticket = ticket, .kind = DONE };
    list_init(&a->pending);
    enqueue(a);
}

/* No Lua code may run between this call and started(), because a finalizer could close the
 * client (M2 in module.h). */
static struct lua_answer *expect(struct answers *in, enum lua_answer_kind kind)
{
    struct lua_answer *a = mem_zalloc(sizeof *a);

    a->in = in;
    a->kind = kind;
    a->ticket = answers_ticket(in);
    list_push(&in->pending, &a->pending);
    return a;
}

static int started(lua_State *L, struct lua_answer *a, uint64_t handle)
{
    (void) tl_scope_use(NULL);
    if (handle == 0) {
        answer_free(a);
        return fail_plainly(L, TL_CLOSED);
    }
    a->handle = handle;
    lua_pushinteger(L, a->ticket);
    return 1;
}

/* Sends a request if the client is open. `expression` is the C call that sends it, and may use
 * the variables `tl` and `a`. `options` is the stack index of the options table, which supplies
 * the request's scope. */
#define START(kind, options, expression)                                                   \
    do {                                                                                   \
        tl_scope *scope = option_scope(L, options);                                        \
        tl_client *tl = client_open(L, 1);                                                 \
                                                                                           \
        if (tl == NULL) return fail_plainly(L, TL_CLOSED);                                 \
        struct lua_answer *a = expect(client_answers(L, 1), kind);                         \
                                                                                           \
        (void) tl_scope_use(scope);                                                        \
        return started(L, a, expression);                                                  \
    } while (0)

static struct lua_answer *with_null(struct lua_answer *a, bool null)
{
    a->null = null;
    return a;
}

static int loop_get(lua_State *L)
{
    static const char *const names[] = { OPTIONS_OF_READS, NULL };
    const char *path = argument_text(L, 2, "path");
    tl_call_options how;

    options_check(L, 3, names);
    option_reads(L, 3, &how);
    START(DATA, 3, tl_get_as_async(tl, path, &how, on_done, a));
}

static int loop_stat(lua_State *L)
{
    static const char *const names[] = { OPTIONS_OF_READS, NULL };
    const char *path = argument_text(L, 2, "path");
    tl_call_options how;

    options_check(L, 3, names);
    option_reads(L, 3, &how);
    START(STAT, 3, tl_get_stat_as_async(tl, path, &how, on_done, a));
}

static int loop_set(lua_State *L)
{
    static const char *const names[] = { "version", "guard", "scope", NULL };
    const char *path = argument_text(L, 2, "path");
    const struct bytes data = argument_data(L, 3, "data");
    tl_guard guard;

    options_check(L, 4, names);
    const lua_Integer version = option_integer(L, 4, "version", -1, INT32_MAX);
    const tl_guard *guarded = option_guard(L, 4, &guard);
    START(STAT, 4,
          tl_set_async(tl, path, data.ptr, data.len, version, guarded, on_done, a));
}

static int loop_put(lua_State *L)
{
    static const char *const names[] = { "ttl_ms", "guard", "scope", NULL };
    const char *path = argument_text(L, 2, "path");
    const struct bytes data = argument_data(L, 3, "data");
    tl_guard guard;

    options_check(L, 4, names);
    const uint64_t ttl_ms = create_options(L, 4).ttl_ms;
    const tl_guard *guarded = option_guard(L, 4, &guard);
    START(STAT, 4, tl_put_async(tl, path, data.ptr, data.len, ttl_ms, guarded, on_done, a));
}

static int loop_create(lua_State *L)
{
    static const char *const names[] = { "ephemeral", "sequential", "parents",
                                         "container", "ttl_ms",     "linger_ms",
                                         "guard",     "scope",      NULL };
    const char *path = argument_text(L, 2, "path");
    struct bytes data = { 0 };
    tl_guard guard;

    if (!lua_isnoneornil(L, 3)) data = argument_data(L, 3, "data");
    options_check(L, 4, names);
    const tl_creation how = create_options(L, 4);
    const tl_guard *guarded = option_guard(L, 4, &guard);
    START(PATH, 4,
          tl_create_as_async(tl, path, data.ptr, data.len, &how, guarded, on_done, a));
}

static int loop_delete(lua_State *L)
{
    static const char *const names[] = { "version", "guard", "scope", NULL };
    const char *path = argument_text(L, 2, "path");
    tl_guard guard;

    options_check(L, 3, names);
    const lua_Integer version = option_integer(L, 3, "version", -1, INT32_MAX);
    const tl_guard *guarded = option_guard(L, 3, &guard);
    START(DONE, 3, tl_delete_async(tl, path, version, guarded, on_done, a));
}

static int loop_children(lua_State *L)
{
    static const char *const names[] = { "after", "limit", OPTIONS_OF_READS, NULL };
    const char *path = argument_text(L, 2, "path");
    tl_call_options how;

    options_check(L, 3, names);
    option_reads(L, 3, &how);
    const unsigned limit = (unsigned) option_integer(L, 3, "limit", 0, UINT32_MAX);
    const char *after = option_text(L, 3, "after");
    START(NAMES, 3, tl_children_as_async(tl, path, after, limit, &how, on_done, a));
}

static int loop_call(lua_State *L)
{
    const char *function = argument_text(L, 2, "function");
    uint32_t wait_ms;
    bool null;
    tl_guard guard;

    lua_settop(L, 4);
    const tl_call_options how = recipe_options(L, 4, &null, &wait_ms);
    const tl_guard *guarded = option_guard(L, 4, &guard);
    struct scratch *s = scratch_push(L);
    codec_encode(L, 3, &s->packed);
    START(VALUE, 4,
          tl_call_as_async(tl, function, s->packed.ptr, s->packed.len, wait_ms, guarded,
                           &how, on_done, with_null(a, null)));
}

static int loop_query(lua_State *L)
{
    static const char *const names[] = { OPTIONS_OF_READS, "null", "all_pages", NULL };
    const char *function = argument_text(L, 2, "function");
    tl_call_options how;

    lua_settop(L, 4);
    options_check(L, 4, names);
    option_reads(L, 4, &how);
    how.all_pages = option_flag(L, 4, "all_pages");
    const bool null = option_flag(L, 4, "null");
    struct scratch *s = scratch_push(L);
    codec_encode(L, 3, &s->packed);
    START(VALUE, 4,
          tl_query_as_async(tl, function, s->packed.ptr, s->packed.len, &how, on_done,
                            with_null(a, null)));
}

static int loop_request_grant(lua_State *L)
{
    const char *function = argument_text(L, 2, "function");

    lua_settop(L, 4);
    tl_guard held;
    const tl_acquire_options how = acquire_options(L, 4, &held);
    struct scratch *s = scratch_push(L);
    codec_encode(L, 3, &s->packed);
    START(GRANT, 4,
          tl_acquire_async(tl, function, s->packed.ptr, s->packed.len, &how, on_done, a));
}

static int loop_sleep(lua_State *L)
{
    const uint32_t ms = argument_sleep(L);

    START(DONE, 3, tl_sleep_async(tl, ms, on_done, a));
}

/* cancel(client, ticket) -> true if the request was still pending. It then gets no result. */
static int loop_cancel(lua_State *L)
{
    const lua_Integer ticket = luaL_checkinteger(L, 2);
    tl_client *tl = client_open(L, 1);

    if (tl == NULL) return 0;
    LIST_EACH(at, &client_answers(L, 1)->pending)
    {
        struct lua_answer *a = CONTAINER_OF(at, struct lua_answer, pending);

        if (a->ticket != ticket) continue;
        tl_cancel(tl, a->handle);
        answer_free(a);
        lua_pushboolean(L, true);
        return 1;
    }
    return 0;
}

/* --- responses --- */

static int push_failure(lua_State *L, const struct lua_answer *a)
{
    struct scratch *s = scratch_push(L);

    (void) fail_with(L, a->name, a->text, a->maybe_done);
    if (a->details.len > 0 && codec_push(L, s, buf_bytes(&a->details))) {
        lua_setfield(L, -2, "details");
    }
    scratch_drop(s);
    return 2;
}

/* Pushes the results that the blocking method would return. */
static int push_answer(lua_State *L, const struct lua_answer *a)
{
    if (a->code != 0) return push_failure(L, a);
    switch (a->kind) {
    case VALUE:
        return codec_push_result(L, scratch_push(L), bytes_of(a->text, a->len), a->null);
    case DONE:
        lua_pushboolean(L, 1);
        return 1;
    case STAT:
        push_stat(L, &a->stat);
        return 1;
    case GRANT:
        return push_grant(L, scratch_push(L), bytes_of(a->text, a->len), &a->lock);
    case NAMES:
        push_names(L, a->text, a->count);
        lua_pushboolean(L, a->more);
        return 2;
    case DATA:
    case PATH:
        break;
    }
    if (a->text == NULL) {
        codec_push_null(L);
    } else {
        lua_pushlstring(L, a->text, a->len);
    }
    push_stat(L, &a->stat);
    return 2;
}

/* answer(client) -> the ticket and results of the next completed request, or nothing */
static int loop_answer(lua_State *L)
{
    struct answers *in = client_answers(L, 1);
    struct lua_answer *a = in->first;

    if (a == NULL) return 0;
    /* If this raises a Lua error, the result stays queued. */
    const int count = push_answer(L, a);

    lua_pushinteger(L, a->ticket);
    lua_insert(L, -count - 1);
    in->first = a->next;
    if (in->first == NULL) in->end = &in->first;
    answer_free(a);
    return count + 1;
}

/* --- the loop --- */

static int loop_fd(lua_State *L)
{
    tl_client *tl = client_open(L, 1);

    if (tl == NULL) return fail_plainly(L, TL_CLOSED);
    lua_pushinteger(L, tl_fd(tl));
    return 1;
}

/* process(client, wait_ms) */
static int loop_process(lua_State *L)
{
    const int wait_ms = (int) luaL_optinteger(L, 2, 0);
    tl_client *tl = client_open(L, 1);

    if (tl != NULL && wait_ms > 0) {
        (void) poll(&(struct pollfd){ .fd = tl_fd(tl), .events = POLLIN }, 1, wait_ms);
    }
    const int code = tl == NULL ? TL_CLOSED : tl_process(tl);

    if (code != 0) return fail(L, code);
    client_deliver_log(L, 1);
    lua_pushboolean(L, 1);
    return 1;
}

void loop_setup(lua_State *L, int native)
{
    static const luaL_Reg functions[] = {
        { "open", client_open_in_loop }, { "fd", loop_fd },
        { "process", loop_process },     { "answer", loop_answer },
        { "cancel", loop_cancel },       { NULL, NULL },
    };
    static const luaL_Reg starts[] = {
        { "get", loop_get },           { "stat", loop_stat },
        { "set", loop_set },           { "put", loop_put },
        { "create", loop_create },     { "delete", loop_delete },
        { "children", loop_children }, { "call", loop_call },
        { "query", loop_query },       { "request_grant", loop_request_grant },
        { "sleep", loop_sleep },       { NULL, NULL },
    };

    lua_pushvalue(L, native);
    luaL_setfuncs(L, functions, 0);
    luaL_newlib(L, starts);
    lua_setfield(L, -2, "starts");
    lua_pop(L, 1);
}
