/* Recipes from C: any function, the lock, and what is put into a configuration. */
#include "core/client/call.h"

/* --- any function --- */

static bool is_without_limit(uint32_t wait_ms)
{
    return wait_ms == 0 || wait_ms == TL_FOREVER;
}

static void call_wait_limit(struct client_call *call, uint32_t wait_ms)
{
    if (!is_without_limit(wait_ms)) pack_uint(call_option(call, "timeout_ms"), wait_ms);
}

static void build_query(struct client_call *call, tl_client *c, const char *function,
                        const tl_call_options *options)
{
    call_function(call, c, METHOD_QUERY, function);
    call_options(call, options, USES_READS);
    call_reads(call);
}

static void call_args(struct client_call *call, struct bytes args)
{
    if (args.ptr == NULL) {
        pack_nil(call_arg(call));
    } else {
        buf_put_bytes_raw(call_arg(call), args);
    }
}

static void build_call(struct client_call *call, const tl_guard *guard, struct bytes args,
                       uint32_t wait_ms, const tl_call_options *options)
{
    call_options(call, options, 0);
    call_args(call, args);
    call_wait_limit(call, wait_ms);
    call_guard(call, guard);
    call->limit_ms = is_without_limit(wait_ms) || call->timeout_ms == CALL_LIMIT_NONE
                         ? CALL_LIMIT_NONE
                         : call->timeout_ms + wait_ms;
}

int tl_call_as(tl_client *c, const char *function, const void *args, size_t args_len,
               uint32_t wait_ms, const tl_guard *guard, const tl_call_options *options,
               void **value, size_t *value_len)
{
    struct client_call call;

    call_function(&call, c, METHOD_CALL, function);
    build_call(&call, guard, bytes_of(args, args_len), wait_ms, options);
    return call_wait(&call, &(struct call_out){ .value = value, .value_len = value_len });
}

int tl_call(tl_client *c, const char *function, const void *args, size_t args_len,
            uint32_t wait_ms, const tl_guard *guard, void **value, size_t *value_len)
{
    return tl_call_as(c, function, args, args_len, wait_ms, guard, NULL, value, value_len);
}

uint64_t tl_call_as_async(tl_client *c, const char *function, const void *args,
                          size_t args_len, uint32_t wait_ms, const tl_guard *guard,
                          const tl_call_options *options, tl_done_fn done, void *ctx)
{
    struct client_call call;

    call_function(&call, c, METHOD_CALL, function);
    build_call(&call, guard, bytes_of(args, args_len), wait_ms, options);
    return call_ask(&call, done, ctx);
}

uint64_t tl_call_async(tl_client *c, const char *function, const void *args,
                       size_t args_len, uint32_t wait_ms, const tl_guard *guard,
                       tl_done_fn done, void *ctx)
{
    return tl_call_as_async(c, function, args, args_len, wait_ms, guard, NULL, done, ctx);
}

int tl_query_as(tl_client *c, const char *function, const void *args, size_t args_len,
                const tl_call_options *options, void **value, size_t *value_len)
{
    struct client_call call;

    build_query(&call, c, function, options);
    call_args(&call, bytes_of(args, args_len));
    return call_wait(&call, &(struct call_out){ .value = value, .value_len = value_len });
}

int tl_query(tl_client *c, const char *function, const void *args, size_t args_len,
             void **value, size_t *value_len)
{
    return tl_query_as(c, function, args, args_len, NULL, value, value_len);
}

uint64_t tl_query_as_async(tl_client *c, const char *function, const void *args,
                           size_t args_len, const tl_call_options *options, tl_done_fn done,
                           void *ctx)
{
    struct client_call call;

    build_query(&call, c, function, options);
    call_args(&call, bytes_of(args, args_len));
    return call_ask(&call, done, ctx);
}

uint64_t tl_query_async(tl_client *c, const char *function, const void *args,
                        size_t args_len, tl_done_fn done, void *ctx)
{
    return tl_query_as_async(c, function, args, args_len, NULL, done, ctx);
}

/* --- the lock --- */

static uint32_t put_flag(struct buf *b, const char *name, bool on)
{
    if (!on) return 0;
    pack_cstr(b, name);
    pack_bool(b, true);
    return 1;
}

/* Without a limit of its own: a call that was given up here could still be granted the
 * lock, and nobody would know. It ends by the server's limit, or with the session. */
static void build_lock(struct client_call *call, tl_client *c, const char *path, bool try_only,
                       const tl_call_options *options)
{
    struct buf more = { 0 };
    uint32_t count;

    call_function(call, c, METHOD_CALL, "lock.acquire");
    if (!c->has_session) call_fail(call, ERR_CONFIG, "a lock needs a session");
    call_options(call, options, USES_LOCK);
    call->give_back = "lock.release";
    call->limit_ms = CALL_LIMIT_NONE;
    count = put_flag(&more, "try", try_only) + put_flag(&more, "reentrant", call->reentrant);
    if (call->lock_delay_ms != 0) {
        pack_cstr(&more, "delay");
        pack_uint(&more, call->lock_delay_ms == TL_NO_DELAY ? 0 : call->lock_delay_ms);
        count++;
    }
    pack_map(call_arg(call), 1 + count);
    pack_cstr(&call->params, "path");
    call_put_path(call, &call->params, path);
    buf_put_bytes_raw(&call->params, buf_bytes(&more));
    buf_fini(&more);
}

int tl_lock_acquire_as(tl_client *c, const char *path, uint32_t wait_ms,
                       const tl_call_options *options, tl_lock *lock)
{
    struct client_call call;

    build_lock(&call, c, path, false, options);
    call_wait_limit(&call, wait_ms);
    return call_wait(&call, &(struct call_out){ .lock = lock });
}

int tl_lock_acquire(tl_client *c, const char *path, uint32_t wait_ms, tl_lock *lock)
{
    return tl_lock_acquire_as(c, path, wait_ms, NULL, lock);
}

uint64_t tl_lock_acquire_as_async(tl_client *c, const char *path, uint32_t wait_ms,
                                  const tl_call_options *options, tl_done_fn done, void *ctx)
{
    struct client_call call;

    build_lock(&call, c, path, false, options);
    call_wait_limit(&call, wait_ms);
    return call_ask(&call, done, ctx);
}

uint64_t tl_lock_acquire_async(tl_client *c, const char *path, uint32_t wait_ms,
                               tl_done_fn done, void *ctx)
{
    return tl_lock_acquire_as_async(c, path, wait_ms, NULL, done, ctx);
}

int tl_lock_try_as(tl_client *c, const char *path, const tl_call_options *options,
                   tl_lock *lock)
{
    struct client_call call;

    build_lock(&call, c, path, true, options);
    return call_wait(&call, &(struct call_out){ .lock = lock });
}

int tl_lock_try(tl_client *c, const char *path, tl_lock *lock)
{
    return tl_lock_try_as(c, path, NULL, lock);
}

uint64_t tl_lock_try_as_async(tl_client *c, const char *path, const tl_call_options *options,
                              tl_done_fn done, void *ctx)
{
    struct client_call call;

    build_lock(&call, c, path, true, options);
    return call_ask(&call, done, ctx);
}

uint64_t tl_lock_try_async(tl_client *c, const char *path, tl_done_fn done, void *ctx)
{
    return tl_lock_try_as_async(c, path, NULL, done, ctx);
}

int tl_lock_release(tl_client *c, const tl_lock *lock)
{
    const tl_guard grant = { lock->path, lock->token };
    struct client_call call;

    call_give_back(&call, c, "lock.release", &grant);
    return call_wait(&call, &(struct call_out){ 0 });
}

uint64_t tl_lock_release_async(tl_client *c, const tl_lock *lock, tl_done_fn done,
                               void *ctx)
{
    const tl_guard grant = { lock->path, lock->token };
    struct client_call call;

    call_give_back(&call, c, "lock.release", &grant);
    return call_ask(&call, done, ctx);
}

/* --- a configuration value --- */

static void build_put(struct client_call *call, tl_client *c, const char *path, struct bytes data,
                      int64_t version)
{
    call_function(call, c, METHOD_CALL, "config.put");
    pack_map(call_arg(call), version == -1 ? 2 : 3);
    pack_cstr(&call->params, "path");
    call_put_path(call, &call->params, path);
    pack_cstr(&call->params, "data");
    pack_bin(&call->params, data.ptr == NULL ? BYTES_LIT("") : data);
    if (version == -1) return;
    pack_cstr(&call->params, "version");
    pack_int(&call->params, version);
}

int tl_config_put(tl_client *c, const char *path, const void *data, size_t len,
                  int64_t version, const tl_guard *guard, uint64_t *stored)
{
    void *value = NULL;
    size_t value_len = 0;
    int64_t number = 0;
    struct client_call call;

    build_put(&call, c, path, bytes_of(data, len), version);
    call_guard(&call, guard);
    const int code =
        call_wait(&call, &(struct call_out){ .value = &value, .value_len = &value_len });

    if (stored != NULL && code == 0) {
        (void) tl_value_number(value, value_len, "version", &number);
        *stored = (uint64_t) number;
    }
    tl_free(value);
    return code;
}

uint64_t tl_config_put_async(tl_client *c, const char *path, const void *data, size_t len,
                             int64_t version, const tl_guard *guard, tl_done_fn done,
                             void *ctx)
{
    struct client_call call;

    build_put(&call, c, path, bytes_of(data, len), version);
    call_guard(&call, guard);
    return call_ask(&call, done, ctx);
}

/* Without the session: a call of it writes nothing but what somebody else has stored. */
static int ask_version(tl_client *c, const char *path, uint64_t version, bool writes,
                       struct call_out *out)
{
    struct client_call call;

    if (writes) call_function(&call, c, METHOD_CALL, "config.get");
    if (!writes) build_query(&call, c, "config.get", NULL);
    call.request.write = false;
    pack_map(call_arg(&call), version == 0 ? 1 : 2);
    pack_cstr(&call.params, "path");
    call_put_path(&call, &call.params, path);
    if (version != 0) {
        pack_cstr(&call.params, "version");
        pack_uint(&call.params, version);
    }
    return call_wait(&call, out);
}

/* `answer`: the recipe's value, nil when there is no version. */
static int take_version(struct bytes answer, char **data, size_t *len, uint64_t *number)
{
    struct buf copy = { 0 };
    int64_t stored = 0;
    const char *text;
    size_t text_len;

    if (!tl_value_text(answer.ptr, answer.len, "data", &text, &text_len)) {
        return client_fail(ERR_NO_NODE, "no value has been stored at this path");
    }
    buf_put_bytes_raw(&copy, bytes_of(text, text_len));
    buf_put_u8(&copy, 0);
    (void) tl_value_number(answer.ptr, answer.len, "version", &stored);
    *data = (char *) copy.ptr;
    *len = text_len;
    if (number != NULL) *number = (uint64_t) stored;
    return 0;
}

int tl_config_get(tl_client *c, const char *path, uint64_t version, char **data,
                  size_t *len, uint64_t *number)
{
    void *value = NULL;
    size_t value_len = 0;
    struct call_out out = { .value = &value, .value_len = &value_len };
    int code = ask_version(c, path, version, false, &out);

    *data = NULL;
    *len = 0;
    if (code == ERR_READ_ONLY) { /* a plain write of the node has yet to become a version */
        tl_free(value);
        value = NULL;
        code = ask_version(c, path, version, true, &out);
    }
    if (code == 0) code = take_version(bytes_of(value, value_len), data, len, number);
    tl_free(value);
    return code;
}
