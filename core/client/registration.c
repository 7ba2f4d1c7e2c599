/* registration.c -- a registry membership that maintains itself: tl_register() of tidelock.h.
 *
 * One request or pause is pending at a time. When it ends, step() does what is due next: it joins,
 * or sends what the application has changed. */
#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/client/built_in_grants.h"

enum { DATA_BYTES_MAX = 4096 }; /* as in the recipe */

struct tl_registration {
    struct object object;
    struct client_loop loop;
    char *path, *id, *state, *data; /* state and data: NULL = the recipe's default */
    uint32_t health_timeout_ms;
    bool take_over;

    tl_lock membership;         /* the last one; token 0: there was none */
    struct client_grant *grant; /* NULL: it is no member */
    uint64_t
        unsure_session; /* it expired during a join, and may have the member; 0: none */
    bool is_stale;      /* the servers have older state or data */
    uint64_t asked;
    uint64_t heartbeat; /* a request of its own; 0: none */
    int code;           /* the last failure; 0: none since it joined */
};

static void step(tl_registration *r);

static void on_pause_over(void *ctx, const tl_result *result)
{
    tl_registration *r = ctx;

    r->asked = 0;
    if (result->code == 0) step(r);
}

static void retry_later(tl_registration *r, const char *operation, int code,
                        const char *message)
{
    tl_client *c = r->object.client;

    r->code = code;
    if (c->ending || c->session_ended || client_core_ready(c->core) < 0) {
        loop_end(&r->loop);
        return;
    }
    const uint32_t pause_ms = loop_failed(&r->loop, c, operation, code, message);

    if (!r->object.closed) r->asked = tl_sleep_async(c, pause_ms, on_pause_over, r);
}

static void stop_asking(tl_registration *r)
{
    tl_cancel(r->object.client, r->asked);
    tl_cancel(r->object.client, r->heartbeat);
    client_grant_free(r->grant);
    r->grant = NULL;
    r->asked = r->heartbeat = 0;
}

/* The pause keeps two processes that take over each other's member from looping at full speed. */
static void on_lost(void *ctx, int code)
{
    tl_registration *r = ctx;
    tl_client *c = r->object.client;

    if (c->inherited) return;
    if (code == 0) code = ERR_NO_NODE;
    stop_asking(r);
    hold_forget(c, r->membership.token);
    log_grant_lost(c, r->membership.path, r->membership.token,
                   c->session_ended ? ERR_CLOSED : code);
    if (!r->object.closed) retry_later(r, "registry.join", code, NULL);
}

static void on_joined(void *ctx, const tl_result *result)
{
    tl_registration *r = ctx;

    r->asked = 0;
    r->code = 0;
    if (result->lock == NULL) {
        if (result->code == ERR_SESSION_EXPIRED &&
            client_core_session(r->object.client->core) != 0) {
            r->unsure_session = client_core_session(r->object.client->core);
        }
        r->is_stale = true;
        retry_later(r, "registry.join", result->code, result->message);
        return;
    }
    client_grant_free(r->grant);
    r->membership = *result->lock;
    r->take_over = false;
    r->unsure_session = 0;
    hold_set_fence(r->object.client, hold_find(r->object.client, r->membership.token),
                   false);
    r->grant = grant_watch(r->object.client, &r->membership, on_lost, r);
    loop_activate(&r->loop);
    step(r);
}

static void on_updated(void *ctx, const tl_result *result)
{
    tl_registration *r = ctx;

    r->asked = 0;
    r->code = 0;
    if (result->code == 0) {
        loop_activate(&r->loop);
        step(r);
    } else {
        r->is_stale = true;
        retry_later(r, "registry.update", result->code, result->message);
    }
}

static void put_text(struct client_call *call, const char *name, const char *text)
{
    if (text != NULL) call_member_bytes(call, name, text, strlen(text));
}

static void ask(tl_registration *r, struct client_call *call, tl_done_fn done)
{
    put_text(call, "id", r->id);
    put_text(call, "state", r->state);
    put_text(call, "data", r->data);
    call->limit_ms = CALL_LIMIT_NONE;
    call->persists = true;
    r->is_stale = false;
    r->asked = call_ask(call, done, r);
}

/* The token names one membership, so this removes no other process's member. */
static void leave(tl_registration *r)
{
    struct client_call call;

    if (r->membership.token == 0) return;
    call_recipe(&call, r->object.client, METHOD_CALL, REGISTRY_LEAVE.name,
                r->membership.path, 1);
    call_grant(&call, &REGISTRY_LEAVE);
    pack_uint(call_member(&call, "token"), r->membership.token);
    call.persists = true;
    (void) call_ask(&call, NULL, NULL);
}

static uint32_t members_count(const tl_registration *r)
{
    return 1u + (r->state != NULL) + (r->data != NULL);
}

static void join(tl_registration *r)
{
    struct client_call call;

    (void) session_reopen(r->object.client); /* the join reports a failure */
    leave(r); /* the servers may still have the expired session */
    call_acquire(&call, r->object.client, &REGISTRY_JOIN, r->path,
                 members_count(r) + r->take_over + (r->health_timeout_ms != 0), 0);
    if (r->take_over) pack_bool(call_member(&call, "take_over"), true);
    if (r->health_timeout_ms != 0) {
        pack_uint(call_member(&call, "health_timeout"), r->health_timeout_ms);
    }
    ask(r, &call, on_joined);
}

static void on_found(void *ctx, const tl_result *result)
{
    tl_registration *r = ctx;
    int64_t session, token;

    r->asked = 0;
    if (tl_value_number(result->value, result->value_len, "session", &session) &&
        tl_value_number(result->value, result->value_len, "token", &token) &&
        (uint64_t) session == r->unsure_session) {
        snprintf(r->membership.path, sizeof r->membership.path, "%s/members/%s", r->path,
                 r->id);
        r->membership.token = (uint64_t) token;
    }
    if (!r->object.client->ending) join(r);
}

static void step(tl_registration *r)
{
    tl_client *c = r->object.client;
    struct client_call call;

    if (r->asked != 0 || c->ending || (r->grant != NULL && !r->is_stale)) return;
    if (r->grant != NULL) {
        call_recipe(&call, c, METHOD_CALL, "registry.update", r->path, members_count(r));
        call_guard(&call, &(tl_guard){ r->membership.path, r->membership.token });
        ask(r, &call, on_updated);
    } else if (r->unsure_session != 0) {
        call_recipe(&call, c, METHOD_QUERY, "registry.get", r->path, 1);
        put_text(&call, "id", r->id);
        call.limit_ms = CALL_LIMIT_NONE;
        call.persists = true;
        r->asked = call_ask(&call, on_found, r);
    } else {
        join(r);
    }
}

/* --- the object --- */

static void registration_session_over(struct object *o)
{
    tl_registration *r = CONTAINER_OF(o, tl_registration, object);

    if (r->grant != NULL) on_lost(r, ERR_SESSION_EXPIRED);
}

static void registration_end(struct object *o)
{
    tl_registration *r = CONTAINER_OF(o, tl_registration, object);

    stop_asking(r);
    loop_end(&r->loop);
    leave(r);
}

static void registration_free(struct object *o)
{
    tl_registration *r = CONTAINER_OF(o, tl_registration, object);

    client_grant_free(r->grant);
    loop_end(&r->loop);
    free(r->path);
    free(r->id);
    free(r->state);
    free(r->data);
    free(r);
}

static const struct object_kind registration_kind = { .session_over =
                                                          registration_session_over,
                                                      .end = registration_end,
                                                      .free = registration_free };

/* A registration retries for ever, so a value that can never work is rejected here. */
static int check_values(const char *state, const char *data)
{
    if (state != NULL && strcmp(state, "up") != 0 && strcmp(state, "draining") != 0 &&
        strcmp(state, "down") != 0) {
        return client_fail(ERR_BAD_PARAMS,
                           "a member's state must be \"up\", \"draining\" or \"down\"");
    }
    if (data == NULL || strlen(data) <= DATA_BYTES_MAX) return 0;
    return client_fail(ERR_TOO_LARGE, "a member's data can have at most 4096 bytes");
}

static void replace(char **text, const char *with)
{
    if (with == NULL) return;
    free(*text);
    *text = text_dup(with);
}

static int check_member(const tl_client *c, const char *path, const char *id,
                        const tl_registration_options *o)
{
    if (c->inherited) return client_fail(ERR_FORKED, NULL);
    if (o->size != sizeof *o) {
        return client_fail(ERR_BAD_OPTION,
                           "options.size must be sizeof(tl_registration_options)");
    }
    if (id == NULL || id[0] == '\0' || strchr(id, '/') != NULL) {
        return client_fail(ERR_BAD_PARAMS,
                           "a member's ID must not be empty, and must not contain a slash");
    }
    return client_check_path("registry.join", path);
}

int tl_register(tl_client *c, const char *path, const char *id, const char *data,
                const tl_registration_options *options, tl_registration **registration)
{
    const tl_registration_options *o =
        options != NULL ? options : &(tl_registration_options){ .size = sizeof *o };
    int code = check_member(c, path, id, o);

    *registration = NULL;
    if (code == 0) code = check_values(o->state, data);
    if (code != 0) return code;
    tl_registration *r = *registration = mem_zalloc(sizeof *r);

    replace(&r->path, path);
    replace(&r->id, id);
    replace(&r->state, o->state);
    replace(&r->data, data);
    r->health_timeout_ms = o->health_timeout_ms;
    r->take_over = o->take_over != 0;
    client_lock(c);
    object_add(&r->object, c, &registration_kind);
    loop_begin(&r->loop, c, "registration", r->path);
    step(r);
    client_unlock(c);
    return 0;
}

int tl_registration_status(tl_registration *r)
{
    tl_client *c = r->object.client;
    int code = 0;

    if (c->inherited) return client_fail(ERR_FORKED, NULL);
    client_lock(c);
    if (c->session_ended) {
        code = client_fail(ERR_CLOSED, NULL);
    } else if (r->code != 0) {
        code = client_fail(r->code, r->loop.error);
    } else if (r->grant == NULL || r->asked != 0 ||
               !session_covers(c, r->membership.token)) {
        code = client_fail(ERR_PENDING, "no server has confirmed the membership yet");
    }
    client_unlock(c);
    return code;
}

int tl_registration_update(tl_registration *r, const char *state, const char *data)
{
    tl_client *c = r->object.client;
    const int code =
        c->inherited ? client_fail(ERR_FORKED, NULL) : check_values(state, data);

    if (code != 0) return code;
    client_lock(c);
    replace(&r->state, state);
    replace(&r->data, data);
    r->is_stale = true;
    step(r);
    const bool is_closed = c->session_ended;

    client_unlock(c);
    return is_closed ? client_fail(ERR_CLOSED, NULL) : 0;
}

static void on_heartbeat(void *ctx, const tl_result *result)
{
    tl_registration *r = ctx;

    (void) result; /* a loss is reported by the grant's watch */
    r->heartbeat = 0;
}

void tl_registration_heartbeat(tl_registration *r)
{
    tl_client *c = r->object.client;
    struct client_call call;

    if (c->inherited) return;
    client_lock(c);
    if (r->grant != NULL && r->heartbeat == 0) {
        call_recipe(&call, c, METHOD_CALL, "registry.heartbeat", r->membership.path, 1);
        pack_uint(call_member(&call, "token"), r->membership.token);
        call.persists = true;
        r->heartbeat = call_ask(&call, on_heartbeat, r);
    }
    client_unlock(c);
}

void tl_registration_close(tl_registration *r)
{
    if (r != NULL) object_close(&r->object);
}
