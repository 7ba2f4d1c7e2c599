#include "core/server/clients/conn.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/log.h"
#include "core/server/clients/user_load.h"
#include "core/server/net/counters.h"

/* --- the end --- */

static void on_closed(uv_handle_t *handle)
{
    struct conn *c = handle->data;

    if (c->service->sweep_next == &c->member) c->service->sweep_next = c->member.next;
    list_remove(&c->member);
    c->service->conns_count--;
    counters.sent_bytes += c->out.written - c->sent_counted;
    c->service->in_bytes -= c->in_counted;
    if (c->wire->conn_close != NULL) c->wire->conn_close(c);
    tls_accept_fini(&c->tls_accept);
    out_fini(&c->out);
    held_output_clear(&c->held);
    buf_fini(&c->relayed);
    buf_fini(&c->in);
    free(c->parting);
    free(c);
}

void conn_close(struct conn *c)
{
    if (c->closing) return;
    c->closing = true;
    c->protocol_listener->clients -= c->greeted;
    c->protocol_listener->jobs -= c->jobs;
    c->service->in_bytes -= c->in_counted;
    c->in_counted = 0;
    c->service->on_conn_close(c);
    scheduler_cancel(c->service->scheduler, &c->work);
    scheduler_cancel(c->service->scheduler, &c->renewal);
    scheduler_cancel(c->service->scheduler, &c->feed);
    scheduler_cancel(c->service->scheduler, &c->flush);
    c->service->out_bytes -= c->out_counted; /* or another connection might be closed for it */
    c->out_counted = 0;
    tls_accept_close(&c->tls_accept);
    uv_close((uv_handle_t *) &c->stream, on_closed);
}

void conn_doom(struct conn *c)
{
    c->doomed = true;
    conn_wake(c);
}

void conn_reset(struct conn *c)
{
    out_discard_at_close(&c->out);
    conn_doom(c);
}

void conn_end(struct conn *c)
{
    c->ending = true;
    conn_wake(c);
}

void conn_reject(struct conn *c, const char *why)
{
    counters.conns_ended++;
    log_line(LOG_DEBUG, "clients", "msg=\"connection closed\" why=\"%s\"", why);
    conn_close(c);
}

/* Before the end of a TLS handshake, output cannot be sent at all. */
void conn_shut_down_if_flushed(struct conn *c)
{
    if (c->closing || c->parting_ms == 0 || c->parting != NULL) return;
    if (out_unflushed(&c->out) > 0 && (!c->out.holds || c->out.tls_conn != NULL)) return;
    c->parting = mem_zalloc(sizeof *c->parting);
    if (uv_shutdown(c->parting, &c->stream, NULL) != 0) conn_close(c);
}

/* The rest that comes in is read and dropped: closing on unread bytes would make the kernel
 * throw away what was said last. Thousands of connections can end together, so large output is
 * left to the regular flush. Held responses are dropped, or they would pass their events. */
void conn_part(struct conn *c)
{
    if (c->closing || c->parting_ms != 0) return;
    c->parting_ms = uv_now(c->service->loop);
    held_output_clear(&c->held);
    conn_wake(c); /* it reads on */
    if (out_unflushed(&c->out) <= OUT_SMALL_BYTES && out_flush(&c->out) != 0) conn_close(c);
    conn_shut_down_if_flushed(c);
    /* The next flush also holds what is left against the output limits. */
    if (!c->closing && out_queued(&c->out) > 0) (void) out_buf(&c->out);
}

void conn_send_close_reason(struct conn *c, const char *why)
{
    log_line(LOG_DEBUG, "clients", "msg=\"connection closed\" why=\"%s\"", why);
    c->is_notifying = true;
    if (c->wire->send_close_reason != NULL) c->wire->send_close_reason(c, why);
    c->is_notifying = false;
    conn_part(c);
}

/* --- room --- */

/* Connections that ask for much thus get equal parts, and leave enough for a new one. */
static uint64_t share_of(uint64_t max, uint64_t used, uint64_t min)
{
    const uint64_t part = used < max ? (max - used) / SHARE_PART : 0;

    return part > min ? part : min;
}

bool conn_has_room(const struct conn *c)
{
    const struct jobs *all = &c->service->jobs;
    const uint32_t asked = c->jobs - c->calls;

    if (c->parting_ms != 0) return true; /* for what is read to be dropped */
    if (conn_awaits_key_check(c)) return false;
    if (c->ending || c->last != 0 || (c->one_by_one && c->jobs > 0)) return false;
    if (asked >= CONN_JOBS_MAX || conn_output_bytes(c) >= CONN_OUT_AIM) return false;
    return asked < share_of(PENDING_COUNT_MAX, all->count, CONN_JOBS_MIN) &&
           c->job_bytes - c->call_bytes <= share_of(PENDING_BYTES_MAX, all->bytes, 0);
}

/* Waiting calls must not keep out a release. Only the leader can tell them apart, so a user's calls
 * are left to its limits. Without those, large calls at least leave room for a small one. */
bool conn_has_call_room(const struct conn *c, size_t call_bytes)
{
    const struct jobs *all = &c->service->jobs;

    if (c->load.user != NULL) return true;
    return c->calls < share_of(PENDING_COUNT_MAX, all->count, CONN_JOBS_MIN) &&
           (call_bytes <= LOAD_SMALL_BYTES ||
            c->call_bytes <= share_of(PENDING_BYTES_MAX, all->bytes, 0));
}

void conn_note_work(const struct conn *c, size_t bytes)
{
    c->service->slice.unclocked_bytes += bytes;
}

bool conn_slice_is_over(const struct conn *c)
{
    struct slice *slice = &c->service->slice;

    if (slice->unclocked_bytes >= CLOCK_EVERY_BYTES && !slice->is_over) {
        slice->unclocked_bytes = 0;
        slice->is_over = scheduler_should_yield(c->service->scheduler);
    }
    return slice->is_over;
}

/* A doomed connection counts too, because its close can be postponed. */
void conn_count_output(struct conn *c)
{
    const size_t bytes = c->closing ? 0 : conn_output_bytes(c);

    c->service->out_bytes += bytes - c->out_counted;
    c->out_counted = bytes;
    load_update(c);
}

struct buf *conn_out(struct conn *c)
{
    if (conn_output_bytes(c) > CONN_OUT_MAX) conn_doom(c);
    if (c->is_behind && !c->is_notifying) return held_output_buf(&c->held, c->service->feed.zxid);
    return conn_messages(c);
}

/* --- TLS --- */

bool conn_must_encrypt(const struct conn *c)
{
    const struct keyring *k = c->tls_accept.keyring;

    if (c->service->config->access == ACCESS_CLOSED && c->stream.type == UV_TCP) {
        return tls_accept_is_plain(&c->tls_accept);
    }
    return k != NULL && !k->config.takes_plain && tls_accept_is_plain(&c->tls_accept);
}

bool conn_is_server(const struct conn *c)
{
    const struct keyring *k = c->service->keyring;

    return k == NULL || k->config.takes_plain || tls_accept_is_server(&c->tls_accept);
}
