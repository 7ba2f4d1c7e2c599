/* The session as the program sees it. Its state follows from the core and the time: what is
 * past the deadline is over, whether a turn has seen it or not, and stays so, since the
 * core takes no answer that comes later. */
#include "core/client/client.h"

#include "core/base/errors.h"

enum { SESSION_MS_DEFAULT = 10000 };

static tl_session_state session_state(const tl_client *c, uint64_t now_ms)
{
    if (!c->has_session) return TL_SESSION_NONE;
    if (client_core_session_over(c->core) || client_core_ready(c->core) < 0) {
        return TL_SESSION_OVER;
    }
    if (client_core_session(c->core) == 0) return TL_SESSION_OPENING;
    if (now_ms >= client_core_deadline_ms(c->core)) return TL_SESSION_OVER;
    return client_core_jeopardy(c->core, now_ms) ? TL_SESSION_JEOPARDY : TL_SESSION_OK;
}

/* Why the session is over; 0: the program closed it. */
static int over_code(const tl_client *c)
{
    if (client_core_session_closing(c->core)) return 0;
    if (client_core_session(c->core) != 0) return ERR_SESSION_EXPIRED;
    return client_core_ready(c->core) < 0 ? client_core_ready(c->core) : ERR_SESSION_EXPIRED;
}

/* Only after the objects have heard of the expiry, because they hold the old session's grants. */
static void reopen(tl_client *c)
{
    c->reopen_wanted = false;
    if (c->session_ended || !client_core_reopen_session(c->core)) return;
    c->told = TL_SESSION_OPENING;
    turn_wake(c);
}

static void end_grants(tl_client *c)
{
    c->zxid_expired = c->zxid_newest;
    backlog_stop(c, ERR_SESSION_EXPIRED);
    turn_wake(c);
    holds_expire(c);
    ephemerals_expire(c);
    objects_session_over(c);
}

static void log_expiry(tl_client *c)
{
    log_event(c, (tl_log_event){ TL_LOG_WARNING, "session_expired",
                                 .cause = client_core_session_gone(c->core)
                                              ? "session_expired: the servers have ended it"
                                              : "session_expired: no server renewed it in time",
                                 .session = client_core_session(c->core) });
}

/* The next session starts before the callbacks run, so that their writes belong to it. */
static void tell(tl_client *c, tl_session_state state)
{
    const int code = state == TL_SESSION_OVER ? over_code(c) : 0;
    const tl_session_event event = { .state = state,
                                     .session = client_core_session(c->core),
                                     .left_ms = tl_session_left_ms(c),
                                     .code = code,
                                     .message = code == 0 ? "" : client_error_text(code) };

    if (c->freeing) return; /* the application has closed the client, and gets no callbacks */
    if (code == ERR_SESSION_EXPIRED) log_expiry(c);
    if (state == TL_SESSION_OVER) end_grants(c);
    if (state == TL_SESSION_OVER && (c->reopens || c->reopen_wanted)) reopen(c);
    if (c->on_session != NULL) c->on_session(c->session_ctx, state);
    if (c->on_session_event != NULL) c->on_session_event(c->session_ctx, &event);
}

/* Before the program can do anything with it: it is this one for ever. */
static void note(tl_client *c)
{
    const struct client_session session = { .id = client_core_session(c->core),
                                            .secret = client_core_secret(c->core) };

    c->opens_on_demand = false;
    c->file_code = session_file_write(&c->session_file, &session);
    log_event(c, (tl_log_event){ TL_LOG_INFO, "session_opened", .session = session.id });
}

uint64_t session_tell(tl_client *c)
{
    const tl_session_state before = c->told;

    if (c->inherited) return NEVER_MS;
    const tl_session_state state = session_state(c, client_now_ms());

    /* The deadline has passed since the core's tick: the next turn ends the session. */
    if (state == TL_SESSION_OVER && !client_core_session_over(c->core) &&
        client_core_ready(c->core) >= 0) {
        return 0;
    }
    c->told = state;
    if (before == TL_SESSION_OPENING && client_core_session(c->core) != 0) note(c);
    if (c->told != before && before != TL_SESSION_OVER) {
        const bool saved = before == TL_SESSION_JEOPARDY && c->told == TL_SESSION_OK;

        tell(c, saved ? TL_SESSION_SAFE : c->told);
    }
    return c->told == TL_SESSION_OK ? client_core_jeopardy_ms(c->core) : NEVER_MS;
}

tl_session_state tl_session(tl_client *c)
{
    if (c->inherited) return c->has_session ? TL_SESSION_OVER : TL_SESSION_NONE;
    client_lock(c);
    const tl_session_state state = session_state(c, client_now_ms());
    client_unlock(c);
    return state;
}

int64_t tl_session_left_ms(tl_client *c)
{
    if (c->inherited) return 0;
    client_lock(c);
    const uint64_t now = client_now_ms();
    const uint64_t deadline = client_core_deadline_ms(c->core);
    client_unlock(c);
    return deadline > now ? (int64_t) (deadline - now) : 0;
}

uint64_t tl_session_id(tl_client *c)
{
    if (c->inherited) return 0;
    client_lock(c);
    const uint64_t id = client_core_session(c->core);
    client_unlock(c);
    return id;
}

void tl_end_session(tl_client *c)
{
    if (c->inherited) return;
    client_lock(c);
    c->session_ended = true;
    client_core_close_session(c->core, client_now_ms());
    turn_wake(c);
    client_unlock(c);
}

bool session_covers(tl_client *c, uint64_t token)
{
    const tl_session_state state = session_state(c, client_now_ms());

    return (state == TL_SESSION_OK || state == TL_SESSION_JEOPARDY) && token > c->zxid_expired;
}

/* Without a session, a write that the network has delayed could overtake a later one. */
void session_require(tl_client *c)
{
    if (c->has_session) return;
    c->has_session = c->opens_on_demand = true;
    c->told = TL_SESSION_OPENING;
    client_core_want_session(c->core, SESSION_MS_DEFAULT);
}

int session_reopen(tl_client *c)
{
    if (c->inherited) return ERR_FORKED;
    if (c->session_ended) return ERR_CLOSED;
    if (client_core_ready(c->core) < 0) return client_core_ready(c->core);
    if (c->told == TL_SESSION_OVER) {
        reopen(c);
    } else if (session_state(c, client_now_ms()) == TL_SESSION_OVER) {
        c->reopen_wanted = true;
    }
    return 0;
}

int session_reopen_acknowledging(tl_client *c, enum acknowledged what)
{
    client_lock(c);
    const int code = session_reopen(c);

    if (code == 0 && what != ACKNOWLEDGE_NOTHING) ephemerals_clear(&c->lost_ephemerals);
    if (code == 0 && what == ACKNOWLEDGE_NODES_AND_GRANTS) holds_acknowledge(c);
    client_unlock(c);
    return code == 0 ? 0 : client_fail(code, NULL);
}

int tl_reopen_session(tl_client *c)
{
    return session_reopen_acknowledging(c, ACKNOWLEDGE_NODES_AND_GRANTS);
}
