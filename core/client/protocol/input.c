#include <stdio.h>

#include "core/client/protocol/grant_stop.h"
#include "core/client/protocol/inside.h"
#include "core/rpc/small.h"

/* Of a server's message: the longest path, and what is wrong with it behind that. */
enum { MESSAGE_ROOM = PATH_BYTES_MAX + 512 };

/* The server's message as a C string; it is cut, not trusted. */
static const char *message_of(const msgpack_object *error, char *room, size_t size)
{
    const struct bytes text = rpc_bytes(rpc_member(error, "message"));

    if (text.ptr == NULL) return NULL;
    snprintf(room, size, "%.*s", text.len < size ? (int) text.len : (int) size - 1,
             (const char *) text.ptr);
    return room;
}

/* Events stand before any answer that shows their change: what an answer names is told. */
void zxid_see(struct client_core *c, uint64_t zxid)
{
    if (zxid > c->zxid_seen) c->zxid_seen = zxid;
}

/* Callers print the code's name before this text. */
static void note_parting(struct client_core *c, const msgpack_object *error)
{
    static const char name[] = "busy: ";

    (void) message_of(error, c->parting, sizeof c->parting);
    if (strncmp(c->parting, name, strlen(name)) != 0) return;
    memmove(c->parting, c->parting + strlen(name), strlen(c->parting) - strlen(name) + 1);
}

static int response_take(struct client_core *c, uint64_t now_ms,
                         const struct rpc_message *m)
{
    const bool failed = m->error->type != MSGPACK_OBJECT_NIL;
    const int64_t code = failed ? rpc_int(rpc_member(m->error, "code"), 0) : 0;
    const msgpack_object *details = rpc_member(m->error, "details");
    char message[MESSAGE_ROOM];

    if (failed && (code >= 0 || code < INT16_MIN)) return ERR_BAD_MESSAGE;
    if (!failed) zxid_see(c, rpc_uint(rpc_member(m->result, "zxid"), 0));
    c->end = (struct client_end){
        .name = rpc_bytes(rpc_member(m->error, "name")),
        .persistent = failed && rpc_is_true(rpc_member(details, "persistent")),
    };
    if ((m->msgid == CONTROL_HELLO && failed) || (m->msgid == CONTROL_OPEN && c->end.persistent)) {
        note_parting(c, m->error);
    }
    if (m->msgid < CONTROL_COUNT) {
        return control_answered(c, now_ms, (enum control) m->msgid, (int) code, m->result);
    }

    struct kept_request *r = request_of_msgid(c, m->msgid);

    if (r == NULL) return 0; /* cancelled meanwhile */
    if (failed) {
        request_answered(c, now_ms, r, (int) code,
                         message_of(m->error, message, sizeof message), details);
    } else {
        request_answered(c, now_ms, r, 0, NULL, m->result);
    }
    return 0;
}

void members_came(struct client_core *c, const msgpack_object *list)
{
    struct learnt members = { .count = 0 };

    if (c->members == NULL || list == NULL || list->type != MSGPACK_OBJECT_ARRAY) return;
    for (uint32_t i = 0; i < list->via.array.size; i++) {
        const msgpack_object *member = &list->via.array.ptr[i];

        learnt_add(&members, rpc_uint(rpc_member(member, "id"), 0),
                   rpc_bytes(rpc_member(member, "client")));
    }
    c->members(c->members_ctx, &members);
}

/* A client that closes its session waits for the response instead, which comes when all of
 * the session's nodes are deleted. */
static void session_ended_came(struct client_core *c, const msgpack_object *params)
{
    if (params->via.array.size == 0 || c->closing || !session_lives(c)) return;
    if (rpc_uint(&params->via.array.ptr[0], 0) == c->session) session_end_known(c);
}

/* Those that are not known are for a later version. */
static int notification_take(struct client_core *c, uint64_t now_ms,
                             const struct rpc_message *m)
{
    if (bytes_equal(m->method_name, BYTES_LIT("events"))) {
        return events_came(c, m->params);
    }
    if (bytes_equal(m->method_name, BYTES_LIT("nodes"))) {
        return events_nodes_came(c, m->params);
    }
    if (bytes_equal(m->method_name, BYTES_LIT("lagged"))) {
        return events_lagged_came(c, now_ms, m->params);
    }
    if (bytes_equal(m->method_name, BYTES_LIT("recall"))) {
        return leases_recall_came(c, now_ms, m->params);
    }
    if (bytes_equal(m->method_name, BYTES_LIT("progress"))) {
        return events_progress_came(c, m->params);
    }
    if (bytes_equal(m->method_name, BYTES_LIT("closing")) && m->params->via.array.size > 0) {
        const struct bytes text = rpc_bytes(&m->params->via.array.ptr[0]);

        snprintf(c->parting, sizeof c->parting, "%.*s", (int)(text.len < 255 ? text.len : 255),
                 text.len > 0 ? (const char *)text.ptr : "");
    }
    if (bytes_equal(m->method_name, BYTES_LIT("session_ended"))) session_ended_came(c, m->params);
    if (bytes_equal(m->method_name, BYTES_LIT("ephemeral_deleted"))) {
        grants_deleted_came(c, m->params);
    }
    if (bytes_equal(m->method_name, BYTES_LIT("grant_stopping"))) grants_stopping_came(c, m->params);
    if (bytes_equal(m->method_name, BYTES_LIT("members"))) {
        if (m->params->via.array.size > 0) members_came(c, &m->params->via.array.ptr[0]);
    }
    return 0;
}

/* Takes the first message of `in`. *len is its length, or 0 if it is incomplete. */
static int message_take(struct client_core *c, uint64_t now_ms, struct bytes in, size_t *len)
{
    struct rpc_small small;
    struct rpc_message *m = &small.message;

    *len = rpc_small_decode(&c->scan, in, CLIENT_ANSWER_BYTES_MAX, &small);
    msgpack_zone_clear(c->zone);
    if (*len == 0) {
        const enum rpc_scan_verdict verdict =
            rpc_scan(&c->scan, in, CLIENT_ANSWER_BYTES_MAX, len);

        if (verdict == RPC_SCAN_MORE) return 0;
        if (verdict == RPC_SCAN_BAD) return ERR_BAD_MESSAGE;
        if (rpc_decode(bytes_of(in.ptr, *len), c->zone, m) != 0) return ERR_BAD_MESSAGE;
    }
    c->message_bytes = *len;
    if (m->type == 2) return notification_take(c, now_ms, m);
    return m->type == 1 ? response_take(c, now_ms, m) : ERR_BAD_MESSAGE;
}

int client_core_input(struct client_core *c, uint64_t now_ms, struct bytes bytes)
{
    size_t done = 0, len = 0;
    int rc = 0;

    session_check_deadline(c, now_ms); /* a late answer saves nothing */
    c->quiet_since_ms = c->now_ms = now_ms;
    c->auxiliary.bytes_in += bytes.len;
    buf_put_bytes_raw(&c->in, bytes);
    do {
        rc = message_take(c, now_ms, bytes_of(c->in.ptr + done, c->in.len - done), &len);
        done += len;
    } while (rc == 0 && len > 0 && done < c->in.len);
    buf_drop(&c->in, done);
    if (rc == 0) watches_flush(c, now_ms);
    return rc;
}
