/* A candidate, on top of recipe "election".
 *
 *     IDLE -> STANDING [election_stand]      the campaign is asked for
 *     STANDING -> LEADING [on_campaign]      elected: the leader's node is watched
 *     STANDING -> IDLE [on_campaign]         refused, withdrawn, or the session is over
 *     LEADING -> RESIGNING [tl_election_resign]
 *     LEADING, RESIGNING -> IDLE [election_over]   resigned, ended by others, or expired
 *
 * A loop goes on from IDLE to STANDING by itself [stand_again].
 *
 * What the program is told comes last in each function: it may close the election. */
#include <stdlib.h>

#include "core/base/check.h"
#include "core/client/built_in_grants.h"

enum election_state { ELECTION_IDLE, ELECTION_STANDING, ELECTION_LEADING,
                      ELECTION_RESIGNING };

struct tl_election {
    struct object object;
    char *path, *value; /* value: NULL = none */
    tl_election_fn fn;
    void *ctx;

    enum election_state state;
    tl_lock term;     /* LEADING, RESIGNING */
    uint64_t asked;   /* STANDING: the campaign; RESIGNING: the resignation */
    struct client_grant *grant; /* LEADING: watches the leader's node */
    bool withdrawn;   /* STANDING: the program wants no more of it */
    bool is_loop;
    struct client_loop loop; /* if it is one */
    bool resigned;    /* a loop rests until tl_election_stand() */
};

static void ask_nothing(tl_election *e)
{
    tl_cancel(e->object.client, e->asked);
    client_grant_free(e->grant);
    e->grant = NULL;
    e->asked = 0;
}

static void election_stand(tl_election *e);
static void election_over(tl_election *e, int code, const char *message);

static void stand_again(void *ctx, const tl_result *r)
{
    tl_election *e = ctx;
    const int code = r->code != 0 ? r->code : session_reopen(e->object.client);

    e->asked = 0;
    if (code == 0) {
        election_stand(e);
    } else {
        election_over(e, code, tl_error_text(code));
    }
}

/* A loop reports the end of a term, but not a failed campaign that it repeats. A lost term fences the
 * client until the program stands again, resigns or closes; in a loop, until the callback returns. */
static void election_over(tl_election *e, int code, const char *message)
{
    tl_client *c = e->object.client;
    const bool led = e->state == ELECTION_LEADING;
    const bool repeats = e->is_loop && !e->resigned && !e->object.closed &&
                         !e->object.client->session_ended &&
                         (code == ERR_NO_NODE ? led : loop_can_retry(code));
    const bool ends_fence = led && e->is_loop;
    const uint64_t token = e->term.token;
    struct hold *held = led ? hold_find(c, token) : NULL;

    ask_nothing(e);
    e->state = ELECTION_IDLE;
    e->loop.state = LOOP_WAITING;
    if (led && code != 0) log_grant_lost(c, e->term.path, e->term.token, c->ending ? ERR_CLOSED : code);
    if (held != NULL) held->lost = true;
    if (!repeats) loop_end(&e->loop);
    if (repeats) {
        const uint32_t pause_ms = led ? 0 : loop_failed(&e->loop, c, "election.campaign", code, message);

        if (!e->object.closed) e->asked = tl_sleep_async(c, pause_ms, stand_again, e);
    }
    if (e->object.closed || (repeats && !led)) return;
    e->fn(e->ctx, &(tl_term){ .leads = false, .code = code, .message = message });
    if (ends_fence) hold_forget(c, token);
}

/* --- the term --- */

/* While we resign or close our session the deletion is no news: the response, or the session's
 * end, will be told. */
static void on_term_end(void *ctx, int code)
{
    tl_election *e = ctx;

    if (e->object.client->inherited) return;
    if (code != 0 && code != ERR_NO_NODE) {
        election_over(e, code, tl_error_text(code));
    } else if (e->state == ELECTION_LEADING &&
               !client_core_session_closing(e->object.client->core)) {
        election_over(e, ERR_NO_NODE, "another client ended this leadership term");
    }
}

static void on_resigned(void *ctx, const tl_result *r)
{
    tl_election *e = ctx;

    e->asked = 0;
    election_over(e, r->code, r->message);
}

static void ask_resign(tl_election *e, tl_done_fn done)
{
    struct client_call call;

    call_give_back(&call, e->object.client, &ELECTION_RESIGN, &e->term, 0);
    call.limit_ms = CALL_LIMIT_NONE;
    call.persists = true;
    e->asked = call_ask(&call, done, e);
}

/* --- the candidacy --- */

static void lead(tl_election *e, const tl_lock *term)
{
    const tl_guard guard = { e->term.path, term->token };

    e->term = *term;
    e->state = ELECTION_LEADING;
    if (e->withdrawn) { /* too late: the term has begun */
        e->state = ELECTION_RESIGNING;
        ask_resign(e, on_resigned);
        return;
    }
    loop_activate(&e->loop);
    hold_mark_block(e->object.client, e->term.token);
    e->grant = grant_watch(e->object.client, &e->term, on_term_end, e);
    e->fn(e->ctx, &(tl_term){ .leads = true, .guard = guard, .message = "" });
}

static void on_campaign(void *ctx, const tl_result *r)
{
    tl_election *e = ctx;
    const bool withdrawn = e->withdrawn && r->code == ERR_CANCELLED;

    e->asked = 0;
    if (r->lock != NULL) {
        lead(e, r->lock);
    } else {
        election_over(e, withdrawn ? 0 : r->code, withdrawn ? "" : r->message);
    }
}

static void election_stand(tl_election *e)
{
    tl_client *c = e->object.client;
    struct client_call call;

    ask_nothing(e);
    hold_forget(c, e->term.token);
    if (e->is_loop && (e->loop.kind == NULL || list_empty(&e->loop.link))) {
        loop_begin(&e->loop, c, "leader", e->path);
    }
    call_campaign(&call, c, e->path, e->value, 0);
    call.persists = true;
    e->state = ELECTION_STANDING;
    e->withdrawn = e->resigned = false;
    e->asked = call_ask(&call, on_campaign, e);
}

/* --- the object --- */

static void election_session_over(struct object *o)
{
    tl_election *e = CONTAINER_OF(o, tl_election, object);

    if (e->state != ELECTION_LEADING && e->state != ELECTION_RESIGNING) return;
    election_over(e, ERR_SESSION_EXPIRED, tl_error_text(ERR_SESSION_EXPIRED));
}

static void election_closing(struct object *o)
{
    const int code = o->client->abandoned ? ERR_CLOSED : ERR_SESSION_EXPIRED;
    tl_election *e = CONTAINER_OF(o, tl_election, object);

    if (e->state == ELECTION_LEADING) election_over(e, code, tl_error_text(code));
}

/* What was granted must be given back even when a resignation was cancelled unsent. */
static void election_end(struct object *o)
{
    tl_election *e = CONTAINER_OF(o, tl_election, object);
    const bool leads = e->state == ELECTION_LEADING || e->state == ELECTION_RESIGNING;

    ask_nothing(e);
    loop_end(&e->loop);
    if (leads) ask_resign(e, NULL);
    else hold_forget(o->client, e->term.token);
}

static void election_free(struct object *o)
{
    tl_election *e = CONTAINER_OF(o, tl_election, object);

    client_grant_free(e->grant);
    loop_end(&e->loop);
    free(e->path);
    free(e->value);
    free(e);
}

static const struct object_kind election_kind = { .session_over = election_session_over,
                                                  .closing = election_closing,
                                                  .end = election_end,
                                                  .free = election_free };

static int election_open(tl_client *c, const char *path, const char *value, tl_election_fn fn,
                         void *ctx, bool is_loop, tl_election **election)
{
    tl_election *e;

    *election = NULL;
    if (path == NULL || path[0] != '/') return client_fail(ERR_BAD_PATH, NULL);
    if (c->inherited) return client_fail(ERR_FORKED, NULL);
    e = mem_zalloc(sizeof *e);
    e->path = text_dup(path);
    e->value = value == NULL ? NULL : text_dup(value);
    e->fn = fn;
    e->ctx = ctx;
    e->is_loop = is_loop;
    client_lock(c);
    object_add(&e->object, c, &election_kind);
    election_stand(e);
    client_unlock(c);
    *election = e;
    return 0;
}

int tl_election_open(tl_client *c, const char *path, const char *value, tl_election_fn fn,
                     void *ctx, tl_election **election)
{
    return election_open(c, path, value, fn, ctx, false, election);
}

int tl_election_open_loop(tl_client *c, const char *path, const char *value, tl_election_fn fn,
                          void *ctx, tl_election **election)
{
    return election_open(c, path, value, fn, ctx, true, election);
}

void tl_election_stand(tl_election *e)
{
    if (e->object.client->inherited) return;
    client_lock(e->object.client);
    if (e->state == ELECTION_IDLE) election_stand(e);
    client_unlock(e->object.client);
}

void tl_election_resign(tl_election *e)
{
    if (e->object.client->inherited) return;
    client_lock(e->object.client);
    e->resigned = true;
    if (e->state == ELECTION_IDLE) {
        hold_forget(e->object.client, e->term.token);
        ask_nothing(e);
        loop_end(&e->loop);
    } else if (e->state == ELECTION_STANDING) {
        e->withdrawn = true;
        call_withdraw(e->object.client, e->asked);
    } else if (e->state == ELECTION_LEADING) {
        e->state = ELECTION_RESIGNING;
        ask_resign(e, on_resigned);
    }
    client_unlock(e->object.client);
}

void tl_election_close(tl_election *e)
{
    if (e != NULL) object_close(&e->object);
}
