/* Recipes from C: any function, the lock, and what is put into a configuration. */
#include "core/client/built_in_grants.h"
#include "core/client/listing.h"

/* --- any function --- */

static bool is_without_limit(uint32_t wait_ms)
{
    return wait_ms == 0 || wait_ms == TL_FOREVER;
}

static void build_query(struct client_call *call, tl_client *c, const char *function,
                        const tl_call_options *options)
{
    call_function(call, c, METHOD_QUERY, function);
    call_options(call, options, USES_READS | USES_PAGES);
    call_reads(call);
    if (call->code == 0 && options != NULL && options->all_pages) call_list_all(call, BYTES_LIT(""));
}

static void check_inside(struct client_call *call, const msgpack_object *path)
{
    if (rpc_bytes(path).ptr == NULL || prefix_covers(call->client, rpc_bytes(path))) return;
    call_fail(call, ERR_BAD_PATH,
              "a path in the arguments is outside the client's prefix: pass the full path, which "
              "tl_path() in C and client:path() in Lua return");
}

/* An acquisition without the prefix would name another lock than the typed calls do. */
static void check_paths(struct client_call *call, struct bytes args)
{
    msgpack_unpacked map;

    if (call->client->prefix[0] == '\0' || call_role(call) != GRANT_ACQUIRE) return;
    if (args.ptr == NULL || !value_is_sound(args)) return;
    msgpack_unpacked_init(&map);
    (void) msgpack_unpack_next(&map, (const char *) args.ptr, args.len, NULL);
    const msgpack_object *paths = rpc_member(&map.data, "paths");

    check_inside(call, rpc_member(&map.data, "path"));
    if (paths != NULL && paths->type == MSGPACK_OBJECT_ARRAY) {
        for (uint32_t i = 0; i < paths->via.array.size; i++) {
            check_inside(call, &paths->via.array.ptr[i]);
        }
    }
    msgpack_unpacked_destroy(&map);
}

static void call_args(struct client_call *call, struct bytes args)
{
    check_paths(call, args);
    if (args.ptr == NULL) {
        pack_nil(call_arg(call));
    } else {
        buf_put_bytes_raw(call_arg(call), args);
    }
}

static void build_call(struct client_call *call, tl_client *c, const char *function,
                       const tl_guard *guard, struct bytes args, uint32_t wait_ms,
                       const tl_call_options *options)
{
    const struct grant_function *built_in = built_in_grant_function(function);

    call_function(call, c, METHOD_CALL, function);
    call_grant(call, built_in != NULL ? built_in : release_of_held(c, function, args));
    call_options(call, options, USES_CALL);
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

    build_call(&call, c, function, guard, bytes_of(args, args_len), wait_ms, options);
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

    build_call(&call, c, function, guard, bytes_of(args, args_len), wait_ms, options);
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

/* --- any grant --- */

/* Packs the members of `args` for a map that has `more` further ones. A `try` of the caller's own
 * gives way to the flag. */
static void pack_members(struct client_call *call, struct bytes args, uint32_t more)
{
    struct buf members = { 0 };
    msgpack_unpacked map;
    uint32_t count = 0;

    msgpack_unpacked_init(&map);
    if (args.ptr != NULL &&
        (!value_is_sound(args) || msgpack_unpack_next(&map, (const char *) args.ptr, args.len, NULL) < 0 ||
         (map.data.type != MSGPACK_OBJECT_MAP && map.data.type != MSGPACK_OBJECT_NIL))) {
        call_fail(call, ERR_BAD_PARAMS, "the arguments of a try must be a map");
    }
    for (uint32_t i = 0; map.data.type == MSGPACK_OBJECT_MAP && i < map.data.via.map.size; i++) {
        const msgpack_object_kv *member = &map.data.via.map.ptr[i];

        if (bytes_equal(rpc_bytes(&member->key), BYTES_LIT("try"))) continue;
        pack_object(&members, &member->key);
        pack_object(&members, &member->val);
        count++;
    }
    pack_map(call_arg(call), count + more);
    buf_put_bytes_raw(&call->params, buf_bytes(&members));
    buf_fini(&members);
    msgpack_unpacked_destroy(&map);
}

static const struct grant_function *function_of(const char *name, const struct grant_function *declared)
{
    const struct grant_function *built_in = built_in_grant_function(name);

    return built_in != NULL && built_in->role == declared->role ? built_in : declared;
}

static const tl_acquire_options *acquire_options(struct client_call *call,
                                                 const tl_acquire_options *options)
{
    static const tl_acquire_options none = { .size = sizeof none };

    if (options == NULL) return &none;
    if (options->size != sizeof none) {
        call_fail(call, ERR_BAD_OPTION, "options.size must be sizeof(tl_acquire_options)");
        return &none;
    }
    if ((options->flags & TL_REENTRANT) == 0) return options;
    call_fail(call, ERR_BAD_OPTION, "tl_acquire() has no flag TL_REENTRANT: pass the recipe's own argument");
    return &none;
}

void call_declared(struct client_call *call, tl_client *c, const char *function,
                   struct bytes args, const tl_acquire_options *options)
{
    call_function(call, c, METHOD_CALL, function);
    const tl_acquire_options *o = acquire_options(call, options);

    if ((o->flags & TL_TRY) != 0) pack_members(call, args, call_flags_count(o->flags));
    else call_args(call, args);
    call_expect_grant(call, function_of(function, &DECLARED_ACQUIRE), o->flags);
    check_paths(call, args);
    call->grant.is_one_unit = true;
    call->grant.release_name = o->release;
    if (o->release == NULL && call->grant.function->release == NULL)
        pack_bool(call_option(call, "grant"), true);
    if (o->release != NULL) call->grant.release = function_of(o->release, &DECLARED_RELEASE);
    call_options(call, &(tl_call_options){ .size = sizeof(tl_call_options), .timeout_ms = o->timeout_ms }, 0);
    call_wait_limit(call, o->wait_ms);
    call_guard_held(call, o->held);
}

int tl_acquire(tl_client *c, const char *function, const void *args, size_t args_len,
               const tl_acquire_options *options, tl_lock *grant, void **value, size_t *value_len)
{
    struct client_call call;

    call_declared(&call, c, function, bytes_of(args, args_len), options);
    return call_wait(&call, &(struct call_out){ .lock = grant, .value = value, .value_len = value_len });
}

uint64_t tl_acquire_async(tl_client *c, const char *function, const void *args, size_t args_len,
                          const tl_acquire_options *options, tl_done_fn done, void *ctx)
{
    struct client_call call;

    call_declared(&call, c, function, bytes_of(args, args_len), options);
    return call_ask(&call, done, ctx);
}

/* --- the lock --- */

static void build_lock(struct client_call *call, tl_client *c, const char *path, bool try_only,
                       const tl_call_options *options)
{
    const bool is_sound = options != NULL && options->size >= CALL_OPTIONS_BYTES_MIN;
    const uint32_t delay_ms = is_sound ? options->delay_ms : 0;
    const unsigned flags =
        (try_only ? TL_TRY : 0u) | (is_sound && options->reentrant ? TL_REENTRANT : 0u);

    call_acquire(call, c, &LOCK_ACQUIRE, path, delay_ms != 0, flags);
    call_options(call, options, USES_LOCK);
    if (delay_ms == 0) return;
    pack_uint(call_member(call, "delay"), delay_ms == TL_NO_DELAY ? 0 : delay_ms);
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
    return grant_release(c, &LOCK_RELEASE, lock);
}

uint64_t tl_lock_release_async(tl_client *c, const tl_lock *lock, tl_done_fn done,
                               void *ctx)
{
    return grant_release_async(c, &LOCK_RELEASE, lock, done, ctx);
}

/* --- a configuration value --- */

static void build_put(struct client_call *call, tl_client *c, const char *path, struct bytes data,
                      int64_t version)
{
    call_recipe(call, c, METHOD_CALL, "config.put", path, version == -1 ? 1 : 2);
    call_member_bytes(call, "data", data.ptr, data.len);
    if (version != -1) pack_int(call_member(call, "version"), version);
}

int tl_config_put(tl_client *c, const char *path, const void *data, size_t len,
                  int64_t version, const tl_guard *guard, uint64_t *stored)
{
    int64_t number = 0;
    struct client_call call;

    build_put(&call, c, path, bytes_of(data, len), version);
    call_guard(&call, guard);
    const int code = call_wait_number(&call, "version", &number);

    if (stored != NULL && code == 0) *stored = (uint64_t) number;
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

    call_recipe(&call, c, writes ? METHOD_CALL : METHOD_QUERY, "config.get", path, version != 0);
    call.request.write = false;
    if (version != 0) pack_uint(call_member(&call, "version"), version);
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
    CLIENT_RETAINED(c);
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
