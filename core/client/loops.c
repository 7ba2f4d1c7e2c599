/* loops.c -- the state and the backoff of everything that runs until the application stops it,
 * and tl_health(), which reports that state. */
#include <stdio.h>

#include "core/base/check.h"
#include "core/client/client.h"

enum { PAUSE_MS_FIRST = 100, PAUSE_MS_MAX = 5000, RECOVERED_MS = 5000, DOUBLINGS_MAX = 16 };

void loop_begin(struct client_loop *l, tl_client *c, const char *kind, const char *path)
{
    *l = (struct client_loop){ .kind = kind, .path = path };
    list_push(&c->loops, &l->link);
}

void loop_end(struct client_loop *l)
{
    if (l->kind != NULL) list_remove(&l->link);
}

void loop_activate(struct client_loop *l)
{
    if (l->active_ms == 0) l->active_ms = client_now_ms();
    l->state = LOOP_ACTIVE;
}

const struct client_loop *loop_in_task(const tl_client *c, bool on_this_thread)
{
    LIST_EACH(at, &c->loops)
    {
        const struct client_loop *l = CONTAINER_OF(at, struct client_loop, link);

        if (l->in_task &&
            (pthread_equal(l->thread, pthread_self()) != 0) == on_this_thread) {
            return l;
        }
    }
    return NULL;
}

bool loop_can_retry(int code)
{
    return code == ERR_SESSION_EXPIRED || code == ERR_UNREACHABLE ||
           code == ERR_NO_QUORUM || code == ERR_BUSY || code == ERR_DISK_FULL ||
           code == ERR_RESTING || code == ERR_TIMEOUT || code == ERR_PENDING ||
           code == ERR_STOPPING;
}

uint32_t backoff_ms(tl_client *c, unsigned failures, uint32_t ms_max)
{
    const uint32_t ms = (uint32_t) PAUSE_MS_FIRST
                        << (failures > DOUBLINGS_MAX ? DOUBLINGS_MAX : failures - 1);
    const uint32_t most_ms = ms < ms_max ? ms : ms_max;

    return most_ms / 2 + (uint32_t) rng_below(&c->connection.dial.rng, most_ms / 2 + 1);
}

uint32_t loop_failed(struct client_loop *l, tl_client *c, const char *operation, int code,
                     const char *message)
{
    enum { MIRROR_PAUSE_MS_MAX = 60000 }; /* a reload is expensive */

    if (l->active_ms != 0 && client_now_ms() - l->active_ms >= RECOVERED_MS)
        l->failures = 0;
    const uint32_t pause_ms =
        backoff_ms(c, ++l->failures,
                   strcmp(l->kind, "mirror") == 0 ? MIRROR_PAUSE_MS_MAX : PAUSE_MS_MAX);

    l->active_ms = 0;
    l->state = LOOP_RETRYING;
    snprintf(l->error, sizeof l->error, "%s: %.200s", error_name(code),
             message == NULL ? client_error_text(code) : message);
    log_event(c, (tl_log_event){ TL_LOG_WARNING, "retrying", .cause = l->error,
                                 .operation = operation, .path = l->path,
                                 .delay_ms = pause_ms });
    return pause_ms;
}

/* --- tl_health() --- */

static const char *copy_text(char **room, const char *text)
{
    const char *copy = *room;

    *room = stpcpy(*room, text) + 1;
    return copy;
}

static const char *state_of(tl_client *c)
{
    if (c->ending || client_core_ready(c->core) < 0) return "closed";
    if (tl_session(c) == TL_SESSION_OVER) return c->session_ended ? "closed" : "expired";
    return client_core_is_serving(c->core) ? "connected" : "connecting";
}

static void report_client(tl_client *c, tl_health_report *r, char **room)
{
    const bool is_up = !c->ending && client_core_is_serving(c->core);
    char server[SERVER_TEXT_MAX];

    r->state = state_of(c);
    r->server =
        copy_text(room, is_up ? server_text(dial_server(&c->connection.dial), server) : "");
    r->last_error = copy_text(room, is_up || c->ending ? "" : c->connection.dial.why);
    r->session_remaining_ms = c->stopped ? 0 : (uint64_t) tl_session_left_ms(c);
    if (r->session_remaining_ms == 0) return;
    r->session = client_core_session(c->core);
    r->grants = c->ending ? 0 : holds_count(c);
}

/* One allocation holds the report, then its loops, and then its strings. */
tl_health_report *tl_health(tl_client *c)
{
    static const char *const states[] = { "waiting", "active", "retrying" };
    size_t count = 0, texts = SERVER_TEXT_MAX + sizeof c->connection.dial.why;

    client_lock(c);
    for (struct list *at = c->loops.next; !c->inherited && at != &c->loops;
         at = at->next, count++) {
        const struct client_loop *l = CONTAINER_OF(at, struct client_loop, link);

        texts += strlen(l->path) + 1 + sizeof l->error;
    }
    tl_health_report *r = mem_zalloc(sizeof *r + count * sizeof(tl_loop_report) + texts);
    tl_loop_report *loops = (tl_loop_report *) (r + 1);
    char *room = (char *) (loops + count);

    *r = (tl_health_report){ "closed", "", error_text(ERR_FORKED), .loops = loops };
    if (!c->inherited) report_client(c, r, &room);
    for (struct list *at = c->loops.next; r->loops_count < count && !c->stopped;
         at = at->next) {
        const struct client_loop *l = CONTAINER_OF(at, struct client_loop, link);
        tl_loop_report *to = &loops[r->loops_count++];

        *to = (tl_loop_report){ .kind = l->kind, .state = states[l->state] };
        to->path = copy_text(&room, l->path);
        to->error = copy_text(&room, l->error);
    }
    client_unlock(c);
    return r;
}
