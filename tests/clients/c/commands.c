/* commands.c -- the driver's commands. See driver.h. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "driver.h"

static const char *text(struct command *m, int arg)
{
    return text_of(m, m->args[arg]);
}

static size_t length(const struct command *m, int arg)
{
    return m->args[arg].type == MSGPACK_OBJECT_NIL ? 0 : m->args[arg].via.bin.size;
}

static uint32_t option(msgpack_object options, const char *name)
{
    return (uint32_t) number_of(member_of(options, name), 0);
}

/* In C, a wait of 0 has no limit. */
static uint32_t wait_of(msgpack_object ms)
{
    return number_of(ms, -1) == 0 ? 1 : (uint32_t) number_of(ms, 0);
}

static int fail_as(struct command *m, int code)
{
    if (code != 0) m->own_error = tl_error_name(code);
    return code;
}

static int put_number(struct command *m, int code, int64_t number)
{
    msgpack_pack_int64(&m->out, number);
    return code;
}

/* Frees `data`. */
static int put_versioned(struct command *m, int code, char *data, size_t len,
                         int64_t version)
{
    msgpack_pack_array(&m->out, 2);
    put_bytes(&m->out, data, len);
    tl_free(data);
    return put_number(m, code, version);
}

static tl_lease *lease; /* the last one that was renewed */

static const tl_guard *guard_of(const char *key, tl_guard *room)
{
    if (key != NULL && strcmp(key, "lease") == 0) return lease->guard;
    if (key != NULL && strcmp(key, "unguarded") == 0) return TL_UNGUARDED;
    if (key != NULL && strncmp(key, "view:", strlen("view:")) == 0) key += strlen("view:");
    const struct grant *g = grant_find(key);

    if (g == NULL) return NULL;
    *room = (tl_guard){ g->lock.path, g->lock.token };
    return room;
}

/* --- streams --- */

static void on_event(void *ctx, const tl_event *e)
{
    static const char *const kinds[] = {
        [TL_EVENT_CREATED] = "created", [TL_EVENT_CHANGED] = "changed",
        [TL_EVENT_DELETED] = "deleted", [TL_EVENT_LAGGED] = "lagged",
        [TL_EVENT_NODE] = "node",       [TL_EVENT_READY] = "ready",
    };

    if (e->kind == TL_EVENT_ENDED) stream_end(ctx, e->code);
    if (kinds[e->kind] == NULL) return;
    msgpack_packer *out = item_begin(ctx, kinds[e->kind], 3);

    put_text(out, e->path);
    put_bytes(out, e->data, e->len);
    item_end();
}

static int run_watch(struct command *m)
{
    struct stream *s = stream_add(text(m, 0));
    const unsigned flags = TL_WATCH_SNAPSHOT | TL_WATCH_VALUE |
                           (number_of(m->args[1], 0) != 0 ? TL_WATCH_RECURSIVE : 0u);

    return tl_watch(client, s->key, flags, on_event, s, &s->watch);
}

static void put_flag(msgpack_packer *out, bool flag)
{
    (void) (flag ? msgpack_pack_true(out) : msgpack_pack_false(out));
}

static void on_version(void *ctx, const tl_version *v)
{
    struct stream *s = ctx;

    if (v->code != 0) {
        stream_end(s, v->code);
        return;
    }
    if (v->deleted) {
        put_text(item_begin(s, "deleted", 2), s->key);
        item_end();
        return;
    }
    msgpack_packer *out = item_begin(s, "version", 6);

    put_text(out, s->key);
    put_bytes(out, v->data, v->len);
    msgpack_pack_uint64(out, v->number);
    put_flag(out, v->skipped);
    put_flag(out, v->anew);
    item_end();
}

static int run_follow(struct command *m)
{
    struct stream *s = stream_add(text(m, 0));
    const int code = tl_config_open(client, s->key, on_version, s, &s->config);

    if (code == 0) tl_config_report_deletions(s->config);
    return code;
}

static const char *loss_name(int code)
{
    return code == 0 || code == TL_TIMEOUT || code == TL_CANCELLED ? NULL
                                                                   : tl_error_name(code);
}

/* The table's grant outlives the task, so it gets a watcher of its own. */
static bool lead(void *ctx, const tl_lock *term, tl_lock_watcher *watcher)
{
    struct stream *s = ctx;
    struct grant g = { .lock = *term, .release = tl_resign };

    if (tl_lock_watch(client, term, NULL, NULL, &g.watcher) == 0) grant_add(s->key, &g);
    msgpack_packer *out = item_begin(s, "elected", 3);

    put_text(out, s->key);
    msgpack_pack_uint64(out, term->token);
    item_end();
    const int code = tl_lock_wait(watcher, 0);

    out = item_begin(s, "deposed", 3);
    put_text(out, s->key);
    put_text(out, code == TL_STOPPING ? NULL : loss_name(code));
    item_end();
    return true;
}

static void *leader_loop(void *arg)
{
    struct stream *s = arg;
    const tl_pair pairs[] = { { .name = "path", .text = s->key },
                              { .name = "value", .text = s->value },
                              { .name = "zone", .text = "far" } };
    size_t len;
    void *args = tl_map(pairs, 3, &len);

    tl_scope_use(&s->scope);
    stream_end(s, s->function[0] != '\0'
                      ? tl_while_leading_with(client, s->function, args, len, lead, s)
                      : tl_while_leading(client, s->key, s->value, lead, s));
    tl_free(args);
    return NULL;
}

static int run_while_leading(struct command *m)
{
    struct stream *s = stream_add(text(m, 0));

    s->value = strdup(text(m, 1));
    if (m->args[2].type == MSGPACK_OBJECT_STR)
        snprintf(s->function, sizeof s->function, "%s", text(m, 2));
    tl_scope_init(&s->scope, 0);
    if (pthread_create(&s->thread, NULL, leader_loop, s) != 0) abort();
    return 0;
}

static int run_next(struct command *m)
{
    return fail_as(
        m, stream_next(stream_find(text(m, 0)), number_of(m->args[1], 0), &m->value));
}

static void stop(struct stream *s)
{
    tl_unwatch(client, s->watch);
    tl_config_close(s->config);
    tl_registration_close(s->registration);
    tl_registry_unfollow(s->follower);
    s->config = NULL;
    s->registration = NULL;
    s->follower = NULL;
    if (s->value == NULL) return;
    tl_scope_cancel(client, &s->scope);
    pthread_join(s->thread, NULL);
    free(s->value);
    s->value = NULL;
}

static int run_stop(struct command *m)
{
    stop(stream_find(text(m, 0)));
    return 0;
}

/* --- the client --- */

static void free_client(void)
{
    if (client != NULL) streams_each(stop);
    tl_close(client);
    client = NULL;
    tables_clear();
}

static bool has_expired; /* so the next session is not the client's first */

static void on_session(void *ctx, const tl_session_event *e)
{
    if (e->state == TL_SESSION_OVER) has_expired = e->code == TL_SESSION_EXPIRED;
    if (!has_expired || (e->state != TL_SESSION_OVER && e->state != TL_SESSION_OK)) return;
    has_expired = e->state == TL_SESSION_OVER;
    item_begin(ctx, has_expired ? "expired" : "opened", 1);
    item_end();
}

/* The library takes a file with only CA certificates as `tls`, and one with credentials as
 * `access`. */
static bool is_ca_file(const char *path)
{
    FILE *file = path == NULL ? NULL : fopen(path, "r");
    bool has_credentials = false;
    char line[256];

    if (file == NULL) return false;
    while (fgets(line, sizeof line, file) != NULL) {
        has_credentials |= strstr(line, "key = ") != NULL ||
                           strstr(line, "servers = ") != NULL ||
                           strstr(line, "PRIVATE KEY") != NULL;
    }
    fclose(file);
    return !has_credentials;
}

static int run_connect(struct command *m)
{
    const msgpack_object where = m->args[0];
    const char *file = text_of(m, member_of(where, "access"));
    const bool is_ca = is_ca_file(file);

    free_client();
    has_expired = false;
    return tl_connect(&(tl_options){ .servers = text_of(m, member_of(where, "servers")),
                                     .cluster = text_of(m, member_of(where, "cluster")),
                                     .access = file != NULL && !is_ca ? file : "",
                                     .tls = is_ca ? file : "",
                                     .timeout_ms = option(where, "timeout_ms"),
                                     .session_timeout_ms = option(where, "session_ms"),
                                     .reopen_session = option(where, "reopen"),
                                     .no_reopen = member_of(where, "reopen").type ==
                                                      MSGPACK_OBJECT_BOOLEAN &&
                                                  !option(where, "reopen"),
                                     .lease_ms = option(where, "lease_ms"),
                                     .prefix = text_of(m, member_of(where, "prefix")),
                                     .ignore_distance = option(where, "ignore_distance"),
                                     .on_log = option(where, "log") != 0 ? on_log : NULL,
                                     .on_session_event = on_session,
                                     .session_ctx = stream_add("session") },
                      &client);
}

static int run_tasks(struct command *m)
{
    return put_number(m, 0, 0);
}

/* --- leases --- */

static int run_keep(struct command *m)
{
    char handle[TL_HANDLE_MAX];
    const int code = tl_keep(client, handle);

    put_text(&m->out, handle);
    return code;
}

static int run_renew_lease(struct command *m)
{
    tl_free(lease);
    const int code = tl_lease_renew(client, text(m, 0), &lease);

    return put_number(m, code, code == 0 ? (int64_t) lease->token : 0);
}

static int run_release_lease(struct command *m)
{
    bool was_held;
    const int code = tl_lease_release(client, text(m, 0), &was_held);

    put_flag(&m->out, was_held);
    return code;
}

/* --- nodes and calls --- */

static int run_create(struct command *m)
{
    const unsigned flags = option(m->args[2], "ephemeral") * TL_EPHEMERAL |
                           option(m->args[2], "sequential") * TL_SEQUENTIAL |
                           option(m->args[2], "parents") * TL_PARENTS;
    char *path = NULL;
    const int code =
        tl_create(client, text(m, 0), text(m, 1), length(m, 1), flags, NULL, &path, NULL);

    put_text(&m->out, path);
    tl_free(path);
    return code;
}

static int run_get(struct command *m)
{
    tl_stat stat = { 0 };
    char *data;
    size_t len;
    const int code = tl_get(client, text(m, 0), &data, &len, &stat);

    return put_versioned(m, code, data, len, stat.version);
}

static int run_set(struct command *m)
{
    tl_stat stat = { 0 };
    tl_guard guard;
    const int code = tl_set(client, text(m, 0), text(m, 1), length(m, 1),
                            number_of(m->args[2], -1), guard_of(text(m, 3), &guard), &stat);

    return put_number(m, code, stat.version);
}

static int run_put(struct command *m)
{
    tl_stat stat = { 0 };
    tl_guard guard;
    const int code =
        tl_put(client, text(m, 0), text(m, 1), length(m, 1),
               (uint64_t) number_of(m->args[2], 0), guard_of(text(m, 3), &guard), &stat);

    return put_number(m, code, stat.version);
}

static int run_delete(struct command *m)
{
    return tl_delete(client, text(m, 0), -1, NULL);
}

static int run_children(struct command *m)
{
    char *names = NULL;
    size_t count = 0;
    const int code = tl_children(client, text(m, 0), NULL, 0, &names, &count, NULL);

    msgpack_pack_array(&m->out, count);
    for (const char *name = names; count > 0; count--, name += strlen(name) + 1)
        put_text(&m->out, name);
    tl_free(names);
    return code;
}

static int call(struct command *m, const char *function, const void *args, size_t args_len)
{
    tl_guard guard;
    void *value;
    size_t len;
    const int code = tl_call(client, function, args, args_len, 0,
                             guard_of(text(m, 2), &guard), &value, &len);

    if (value != NULL) msgpack_sbuffer_write(&m->value, value, len);
    tl_free(value);
    return code;
}

static int run_call(struct command *m)
{
    msgpack_sbuffer args = { 0 };

    msgpack_pack_object(&(msgpack_packer){ &args, msgpack_sbuffer_write }, m->args[1]);
    const int code = call(m, text(m, 0), args.data, args.size);

    msgpack_sbuffer_destroy(&args);
    return code;
}

static int run_unencodable(struct command *m)
{
    return call(m, "echo.back", "\x92\x01", 2); /* an array that lacks its second element */
}

/* --- grants --- */

static int keep(struct command *m, const char *key, struct grant *g, const char *item,
                size_t len)
{
    const int code =
        g->watcher != NULL ? 0 : tl_lock_watch(client, &g->lock, NULL, NULL, &g->watcher);

    if (code == 0) grant_add(key, g);
    else (void) tl_release_async(client, &g->lock, NULL, NULL);
    msgpack_pack_array(&m->out, item == NULL ? 2 : 3);
    put_text(&m->out, g->lock.path);
    msgpack_pack_uint64(&m->out, g->lock.token);
    if (item != NULL) put_bytes(&m->out, item, len);
    return code;
}

static int acquire_lock(const char *path, msgpack_object options, tl_lock *lock)
{
    const int64_t delay_ms = number_of(member_of(options, "delay_ms"), -1);
    const tl_call_options how = { .size = sizeof how,
                                  .reentrant = option(options, "reentrant") != 0,
                                  .delay_ms = delay_ms == 0 ? TL_NO_DELAY
                                                            : option(options, "delay_ms") };

    if (option(options, "try") != 0) return tl_lock_try_as(client, path, &how, lock);
    return tl_lock_acquire_as(client, path, wait_of(member_of(options, "wait_ms")), &how,
                              lock);
}

static int acquire_all(struct command *m, struct grant *g)
{
    const msgpack_object options = m->args[2], list = member_of(options, "paths");
    const tl_lock_options how = { .size = sizeof how,
                                  .wait_ms = wait_of(member_of(options, "wait_ms")),
                                  .flags = option(options, "try") * TL_TRY,
                                  .delay_ms = TL_NO_DELAY,
                                  .max_hold_ms = option(options, "max_hold_ms"),
                                  .min_hold_ms = option(options, "min_hold_ms") };
    const char *paths[LOCKS_MAX] = { text(m, 1) };

    g->count = list.type == MSGPACK_OBJECT_ARRAY ? LOCKS_MAX : 1;
    for (size_t i = 0; g->count > 1 && i < g->count; i++)
        paths[i] = text_of(m, list.via.array.ptr[i]);
    const int code =
        tl_lock_acquire_all(client, paths, g->count, &how, g->all, &g->watcher);

    g->lock = g->all[g->count > 1 && strcmp(paths[1], paths[0]) < 0];
    return code;
}

static int claim_with_lease(struct command *m, struct grant *g, unsigned flags, char **data,
                            size_t *len)
{
    const msgpack_object options = m->args[2];
    tl_item *item;
    const int code =
        tl_queue_claim_as(client, text(m, 1), wait_of(member_of(options, "wait_ms")), flags,
                          option(options, "lease_ms"), &g->lock, &item);

    if (code != 0) return code;
    snprintf(g->id, sizeof g->id, "%s", item->id);
    g->attempts = item->attempts;
    *len = item->len;
    *data =
        memmove(item, item->data, item->len); /* tl_free() of `data` then frees the item */
    return 0;
}

static int acquire_any(struct command *m, struct grant *g)
{
    const msgpack_object options = m->args[2];
    const tl_acquire_options how = { .size = sizeof how,
                                     .wait_ms = wait_of(member_of(options, "wait_ms")),
                                     .flags = option(options, "try") * TL_TRY,
                                     .release = text_of(m, member_of(options, "release")) };
    msgpack_sbuffer args = { 0 };
    void *value = NULL;

    msgpack_pack_object(&(msgpack_packer){ &args, msgpack_sbuffer_write },
                        member_of(options, "args"));
    const int code = tl_acquire(client, text(m, 0), args.data, args.size, &how, &g->lock,
                                &value, &g->result_len);

    if (code == 0 && g->result_len > sizeof g->result) abort();
    if (code == 0) memcpy(g->result, value, g->result_len);
    g->release = tl_release;
    tl_free(value);
    msgpack_sbuffer_destroy(&args);
    return code;
}

static int acquire(struct command *m, struct grant *g, char **item, size_t *len)
{
    const msgpack_object options = m->args[2];
    const char *kind = text(m, 0), *path = text(m, 1);
    const uint32_t wait_ms = wait_of(member_of(options, "wait_ms"));
    const unsigned flags =
        option(options, "try") * TL_TRY | option(options, "reentrant") * TL_REENTRANT;

    if (strchr(kind, '.') != NULL) return acquire_any(m, g);
    if (strcmp(kind, "locks") == 0 || option(options, "max_hold_ms") != 0 ||
        option(options, "min_hold_ms") != 0)
        return acquire_all(m, g);
    if (strcmp(kind, "lock") == 0) {
        g->release = tl_lock_release;
        return acquire_lock(path, options, &g->lock);
    }
    if (strcmp(kind, "semaphore") == 0) {
        g->release = tl_semaphore_release;
        return tl_semaphore_acquire(client, path, option(options, "limit"),
                                    option(options, "weight"), wait_ms, flags, &g->lock);
    }
    if (strcmp(kind, "claim") == 0) {
        g->release = tl_queue_give_back;
        return claim_with_lease(m, g, flags, item, len);
    }
    if (strcmp(kind, "join") == 0) {
        g->release = tl_registry_leave;
        return tl_registry_join_as(client, path, text_of(m, member_of(options, "id")),
                                   text_of(m, member_of(options, "data")),
                                   option(options, "health_timeout_ms"), &g->lock);
    }
    g->release = tl_rwlock_release;
    return (strcmp(kind, "read") == 0 ? tl_rwlock_read : tl_rwlock_write)(
        client, path, wait_ms, flags, &g->lock);
}

static int run_acquire(struct command *m)
{
    const char *key = text_of(m, member_of(m->args[2], "as"));
    struct grant g = { 0 };
    char *item = NULL;
    size_t len = 0;
    int code = acquire(m, &g, &item, &len);

    if (code == TL_REFUSED && tl_recipe_code()[0] == '\0') return 0; /* a failed `try` */
    if (code == 0) code = keep(m, key != NULL ? key : text(m, 1), &g, item, len);
    tl_free(item);
    return code;
}

static int run_lock(struct command *m)
{
    struct grant g = { .release = tl_lock_release };
    const int code = tl_lock_acquire(client, text(m, 0), wait_of(m->args[1]), &g.lock);

    return code != 0 ? code : keep(m, text(m, 0), &g, NULL, 0);
}

static int run_lead(struct command *m)
{
    struct grant g = { .release = tl_resign };
    const int code =
        tl_lead(client, text(m, 0), text(m, 1), wait_of(m->args[2]), 0, &g.lock);

    return code != 0 ? code : keep(m, text(m, 0), &g, NULL, 0);
}

static int run_release(struct command *m)
{
    const int code = grant_release(grant_find(text(m, 0)));

    return code == TL_SESSION_EXPIRED || code == TL_NO_NODE || code == TL_CLOSED ? 0 : code;
}

static int run_done(struct command *m)
{
    struct grant *g = grant_find(text(m, 0));

    g->released = true;
    return tl_queue_done(client, &g->lock);
}

static int run_field(struct command *m)
{
    const struct grant *g = grant_find(text(m, 0));
    int64_t number = 0;

    return tl_value_number(g->result, g->result_len, text(m, 1), &number)
               ? put_number(m, 0, number)
               : 0;
}

static int run_item(struct command *m)
{
    const struct grant *g = grant_find(text(m, 0));

    msgpack_pack_array(&m->out, 2);
    put_text(&m->out, g->id);
    return put_number(m, 0, (int64_t) g->attempts);
}

static int run_extend(struct command *m)
{
    return tl_queue_extend(client, &grant_find(text(m, 0))->lock);
}

static int run_retry(struct command *m)
{
    bool dead = false;
    const int code = tl_queue_retry(client, &grant_find(text(m, 0))->lock,
                                    (uint64_t) number_of(m->args[1], 0), text(m, 2), &dead);

    put_flag(&m->out, dead);
    return code;
}

static int run_give_up(struct command *m)
{
    return tl_queue_give_up(client, &grant_find(text(m, 0))->lock, text(m, 1));
}

static int run_heartbeat(struct command *m)
{
    return tl_registry_heartbeat(client, &grant_find(text(m, 0))->lock);
}

static int run_held(struct command *m)
{
    const struct grant *g = grant_find(text(m, 0));

    put_flag(&m->out, tl_lock_held(g->watcher) && !g->released);
    return 0;
}

static int run_stopping(struct command *m)
{
    const int code = tl_lock_wait(grant_find(text(m, 0))->watcher, 0);

    return code == TL_STOPPING ? 0 : TL_NO_NODE;
}

static int run_lost(struct command *m)
{
    put_text(&m->out,
             loss_name(tl_lock_wait(grant_find(text(m, 0))->watcher, wait_of(m->args[1]))));
    return 0;
}

/* --- recipes --- */

static int run_queue_add(struct command *m)
{
    return tl_queue_add(client, text(m, 0), text(m, 1), length(m, 1),
                        (int) number_of(m->args[2], -1), NULL);
}

static int run_queue_add_once(struct command *m)
{
    const tl_item_options how = { .size = sizeof how,
                                  .id = text(m, 1),
                                  .delay_ms = option(m->args[3], "delay_ms"),
                                  .max_attempts = option(m->args[3], "max_attempts"),
                                  .again = member_of(m->args[3], "again").type ==
                                           MSGPACK_OBJECT_BOOLEAN };
    bool added = false;
    const int code = tl_queue_add_as(client, text(m, 0), text(m, 2), length(m, 2), -1, &how,
                                     NULL, &added);

    put_flag(&m->out, added);
    return code;
}

static int run_queue_dead(struct command *m)
{
    tl_item *items;
    size_t count;
    const int code = tl_queue_dead(client, text(m, 0), NULL, &items, &count, NULL);

    msgpack_pack_array(&m->out, count);
    for (size_t i = 0; i < count; i++) {
        msgpack_pack_array(&m->out, 4);
        put_text(&m->out, items[i].id);
        put_bytes(&m->out, items[i].data, items[i].len);
        msgpack_pack_uint64(&m->out, items[i].attempts);
        put_text(&m->out, items[i].error);
    }
    tl_free(items);
    return code;
}

static int put_found(struct command *m, int code)
{
    put_flag(&m->out, code == 0);
    return code == TL_NO_NODE ? 0 : code;
}

static int run_queue_requeue(struct command *m)
{
    return put_found(m, tl_queue_requeue(client, text(m, 0), text(m, 1)));
}

static int run_queue_remove(struct command *m)
{
    return put_found(m, tl_queue_remove(client, text(m, 0), text(m, 1)));
}

static int run_queue_take(struct command *m)
{
    char *item;
    size_t len;
    const int code = tl_queue_take(client, text(m, 0), wait_of(m->args[1]), 0, &item, &len);

    put_bytes(&m->out, item, len);
    tl_free(item);
    return code;
}

static int run_config_put(struct command *m)
{
    uint64_t version = 0;
    const int code = tl_config_put(client, text(m, 0), text(m, 1), length(m, 1),
                                   number_of(m->args[2], -1), NULL, &version);

    return put_number(m, code, (int64_t) version);
}

static int run_config_get(struct command *m)
{
    uint64_t version = 0;
    char *data;
    size_t len;
    const int code = tl_config_get(client, text(m, 0), 0, &data, &len, &version);

    return put_versioned(m, code, data, len, (int64_t) version);
}

static int run_counter_add(struct command *m)
{
    int64_t value = 0;
    const int code =
        tl_counter_add(client, text(m, 0), number_of(m->args[1], 1), NULL, &value);

    return put_number(m, code, value);
}

static int run_put_recipes(struct command *m)
{
    size_t stored = 0;
    const int code = tl_put_recipes(client, text(m, 0), &stored);

    return put_number(m, code, (int64_t) stored);
}

static int run_counter_get(struct command *m)
{
    int64_t value = 0;
    const int code = tl_counter_get(client, text(m, 0), &value);

    return put_number(m, code, value);
}

static int run_members(struct command *m)
{
    tl_member *members;
    size_t count;
    const int code = tl_registry_members(client, text(m, 0), &members, &count);

    msgpack_pack_array(&m->out, count);
    for (size_t i = 0; i < count; i++) {
        msgpack_pack_array(&m->out, 3);
        put_text(&m->out, members[i].id);
        put_text(&m->out, members[i].data);
        put_text(&m->out, members[i].state);
    }
    tl_free(members);
    return code;
}

#define COMMAND(name)                                                                      \
    {                                                                                      \
#name, run_##name                                                                  \
    }

static const struct {
    const char *name;
    int (*run)(struct command *m);
} COMMANDS[] = {
    COMMAND(mirror),
    COMMAND(mirror_close),
    COMMAND(mirror_get),
    COMMAND(mirror_exists),
    COMMAND(mirror_children),
    COMMAND(mirror_sizes),
    COMMAND(mirror_stats),
    COMMAND(block),
    COMMAND(write_everywhere),
    COMMAND(loop),
    COMMAND(tell),
    COMMAND(status),
    COMMAND(register),
    COMMAND(register_update),
    COMMAND(follow_members),
    COMMAND(give_back_unused),
    COMMAND(connect),
    COMMAND(close),
    COMMAND(keep),
    COMMAND(renew_lease),
    COMMAND(release_lease),
    COMMAND(tasks),
    COMMAND(create),
    COMMAND(get),
    COMMAND(set),
    COMMAND(put),
    COMMAND(delete),
    COMMAND(children),
    COMMAND(call),
    COMMAND(unencodable),
    COMMAND(acquire),
    COMMAND(lock),
    COMMAND(lead),
    COMMAND(release),
    COMMAND(done),
    COMMAND(held),
    COMMAND(lost),
    COMMAND(queue_add),
    COMMAND(queue_take),
    COMMAND(config_put),
    COMMAND(config_get),
    COMMAND(counter_add),
    COMMAND(counter_get),
    COMMAND(members),
    COMMAND(watch),
    COMMAND(follow),
    COMMAND(stopping),
    COMMAND(while_leading),
    COMMAND(next),
    COMMAND(stop),
    COMMAND(put_recipes),
    COMMAND(item),
    COMMAND(field),
    COMMAND(extend),
    COMMAND(retry),
    COMMAND(give_up),
    COMMAND(heartbeat),
    COMMAND(queue_add_once),
    COMMAND(queue_dead),
    COMMAND(queue_requeue),
    COMMAND(queue_remove),
};

int command_run(struct command *m)
{
    for (size_t i = 0; i < sizeof COMMANDS / sizeof COMMANDS[0]; i++) {
        int (*const run)(struct command *) = COMMANDS[i].run;

        if (strcmp(COMMANDS[i].name, m->name) != 0) continue;
        if (client == NULL && run != run_connect && run != run_close && run != run_tasks) {
            return fail_as(m, TL_CLOSED);
        }
        const int code = run(m);

        if (code == TL_REFUSED) m->recipe_code = tl_recipe_code();
        return code;
    }
    m->own_error = "unknown_order";
    return TL_UNKNOWN_METHOD;
}
