/* The callers' requests. What is to end is collected first, by handle, and ended then: a
 * completion may make or cancel any request. */
#include <stdlib.h>

#include "core/base/check.h"
#include "core/client/protocol/inside.h"

#define SLOT_BITS 20

static_assert(CLIENT_REQUESTS_MAX + CONTROL_COUNT < 1u << SLOT_BITS,
              "a slot fits a handle");

/* --- slots: a request by its handle or msgid --- */

static uint32_t slot_of(uint64_t handle)
{
    return (uint32_t) (handle & ((1u << SLOT_BITS) - 1));
}

static void slots_grow(struct client_core *c)
{
    const uint32_t from = c->slots_count == 0 ? CONTROL_COUNT : c->slots_count;
    const uint32_t to = from * 2;

    c->slots = mem_grow(c->slots, to * sizeof(struct kept_request *));
    c->slots_free = mem_grow(c->slots_free, to * sizeof(uint32_t));
    for (uint32_t i = to; i > from; i--) {
        c->slots[i - 1] = NULL;
        c->slots_free[c->slots_free_count++] = i - 1;
    }
    c->slots_count = to;
}

static void slot_take(struct client_core *c, struct kept_request *r)
{
    if (c->slots_free_count == 0) slots_grow(c);

    const uint32_t slot = c->slots_free[--c->slots_free_count];

    CHECK(slot >= CONTROL_COUNT);
    CHECK(slot < 1u << SLOT_BITS);
    r->handle = (uint64_t) ++c->serial << SLOT_BITS | slot;
    c->slots[slot] = r;
}

static struct kept_request *request_find(struct client_core *c, uint64_t handle)
{
    const uint32_t slot = slot_of(handle);

    if (slot < CONTROL_COUNT || slot >= c->slots_count) return NULL;

    struct kept_request *r = c->slots[slot];

    return r != NULL && r->handle == handle ? r : NULL;
}

struct kept_request *request_of_msgid(struct client_core *c, uint32_t msgid)
{
    const uint32_t slot = slot_of(msgid);

    if (slot < CONTROL_COUNT || slot >= c->slots_count) return NULL;

    struct kept_request *r = c->slots[slot];

    return r != NULL && r->sent && (uint32_t) r->handle == msgid ? r : NULL;
}

/* --- one request --- */

static bool is_of_session(const struct client_core *c, const struct kept_request *r)
{
    return r->write && c->timeout_wanted_ms != 0;
}

static size_t request_size(const struct kept_request *r)
{
    return sizeof *r + r->args_len + r->options_len;
}

static void request_unsend(struct client_core *c, struct kept_request *r)
{
    r->sent = false;
    c->asked--;
    c->auxiliary.bytes_asked -= r->args_len;
}

static void request_free(struct client_core *c, struct kept_request *r)
{
    list_remove(&r->link);
    if (r->sent) request_unsend(c, r);
    c->slots[slot_of(r->handle)] = NULL;
    c->slots_free[c->slots_free_count++] = slot_of(r->handle);
    c->count--;
    c->kept_bytes -= request_size(r);
    free(r->abandoned_why);
    free(r->answer_why);
    free(r);
}

static void request_end(struct client_core *c, struct kept_request *r, int code, const char *message,
                 const msgpack_object *result)
{
    const client_done_fn done = r->done;
    void *const ctx = r->ctx;
    const bool is_late = done == NULL && code == 0 && r->method == METHOD_CALL && r->seq != 0;

    request_free(c, r);
    if (done != NULL) done(ctx, code, message, result);
    if (is_late && c->on_late_result != NULL) c->on_late_result(c->late_ctx, result);
}

/* A write that is about to end without having been sent, or with its session, stays in the list
 * until its callback has run. Callbacks and other threads can add writes in the meantime. */
static bool is_leftover(const struct kept_request *r)
{
    return r->verdict != 0 && (r->seq == 0 || r->verdict == ERR_SESSION_EXPIRED);
}

static uint64_t ack_now(struct client_core *c)
{
    LIST_EACH(at, &c->writes) {
        const struct kept_request *r = CONTAINER_OF(at, struct kept_request, link);

        if (!is_leftover(r)) return (r->seq == 0 ? c->seq_next : r->seq) - 1;
    }
    return c->seq_next - 1;
}

static void put_member(struct buf *b, const char *name, uint64_t v)
{
    pack_cstr(b, name);
    pack_uint(b, v);
}

static void request_send(struct client_core *c, uint64_t now_ms, struct kept_request *r)
{
    const bool of_session = is_of_session(c, r);
    const bool waits = r->wait_until_ms != NEVER;
    const uint32_t options =
        r->options_count + waits + (of_session ? 3 : 0) + (r->abandoned != 0);

    core_asked(c, now_ms);
    if (of_session && r->seq == 0) r->seq = c->seq_next++;
    rpc_request_begin(&c->out, (uint32_t) r->handle, r->method);
    pack_array(&c->out, r->args_count + (options > 0));
    buf_put(&c->out, r->packed, r->args_len);
    if (options > 0) pack_map(&c->out, options);
    buf_put(&c->out, r->packed + r->args_len, r->options_len);
    if (waits) {
        put_member(&c->out, "timeout_ms", r->wait_until_ms > now_ms ? r->wait_until_ms - now_ms : 1);
    }
    if (of_session) {
        CHECK(ack_now(c) < r->seq); /* B3 */
        put_member(&c->out, "session", c->session);
        put_member(&c->out, "seq", r->seq);
        put_member(&c->out, "ack", ack_now(c));
        acks_sent(c, ack_now(c));
    }
    if (r->abandoned != 0) {
        pack_cstr(&c->out, "abandon");
        pack_bool(&c->out, true);
    }
    r->sent = true;
    r->sent_ms = now_ms;
    r->sends++;
    c->asked++;
    c->auxiliary.bytes_asked += r->args_len;
    if (r->withdrawn) control_cancel(c, now_ms, r);
}

/* A read must not overtake the write for which the first session is being opened. */
static bool holds_reads(const struct client_core *c)
{
    return c->timeout_ms == 0 && !list_empty(&c->writes);
}

/* Attaching a session needs a quorum, which a local read must not wait for. */
static bool stage_allows(const struct client_core *c, const struct kept_request *r)
{
    return c->stage == CLIENT_READY ||
           (c->stage == CLIENT_SESSION && r->is_local && c->opened && list_empty(&c->writes));
}

static bool may_send(const struct client_core *c, uint64_t now_ms, const struct kept_request *r)
{
    if (!stage_allows(c, r) || r->sent || r->verdict != 0) return false;
    if (!is_of_session(c, r)) return now_ms >= r->retry_ms && !holds_reads(c);
    return c->session != 0 && c->writes_retry_ms == NEVER;
}

static void due_set(struct client_core *c, uint64_t at_ms)
{
    if (at_ms < c->due_ms) c->due_ms = at_ms;
}

/* When something has to be done about the request, if no answer comes. */
static uint64_t request_due_ms(const struct client_core *c, const struct kept_request *r)
{
    const bool waits = c->stage == CLIENT_READY && !r->sent && r->retry_ms != 0 && !holds_reads(c);

    uint64_t due = r->due_ms;

    if (r->verdict != 0) return 0;
    if (r->sends == 0 && r->due_unsent_ms < due) due = r->due_unsent_ms;
    if (waits && r->retry_ms < due) due = r->retry_ms;
    return due;
}

/* --- asking --- */

/* What no server would take for a message would cost the connection, again and again. */
static bool is_sound(const struct kept_request *r)
{
    struct buf b = { 0 };
    struct rpc_scan scan;
    size_t len = 0;

    pack_array(&b, 3);
    pack_nil(&b);
    pack_nil(&b);
    pack_array(&b, r->args_count + 1);
    buf_put(&b, r->packed, r->args_len);
    pack_map(&b, r->options_count);
    buf_put(&b, r->packed + r->args_len, r->options_len);
    rpc_scan_init(&scan);
    const bool sound =
        rpc_scan(&scan, buf_bytes(&b), b.len, &len) == RPC_SCAN_WHOLE && len == b.len;
    buf_fini(&b);
    return sound;
}

/* Recipes and other libraries can store a value of REQUEST_BYTES_MAX, which a restore must be able
 * to write back. A multi may therefore fill a message, except for what request_send() adds. */
static uint64_t params_bytes_max(enum method method)
{
    enum { ENVELOPE_BYTES_MAX = 128 };

    return method == METHOD_MULTI ? RPC_BYTES_MAX - ENVELOPE_BYTES_MAX : REQUEST_BYTES_MAX;
}

static int refusal_at_once(const struct client_core *c, const struct kept_request *r)
{
    if (c->ended != 0) return c->ended;
    if (is_of_session(c, r) && c->session_over) return ERR_SESSION_EXPIRED;
    if (r->args_len + (uint64_t) r->options_len > params_bytes_max(r->method)) return ERR_TOO_LARGE;
    if (!is_sound(r)) return ERR_BAD_PARAMS;
    if (c->count > CLIENT_REQUESTS_MAX || c->kept_bytes > CLIENT_KEPT_BYTES_MAX) {
        return ERR_BUSY;
    }
    return 0;
}

static uint64_t limit_at(uint64_t now_ms, uint64_t limit_ms)
{
    return limit_ms == 0 || limit_ms > NEVER - now_ms ? NEVER : now_ms + limit_ms;
}

static struct kept_request *request_new(uint64_t now_ms, const struct client_request *wanted)
{
    struct kept_request *r =
        mem_alloc(sizeof *r + wanted->params.len + wanted->options.len);

    CHECK(wanted->params.len <= UINT32_MAX);
    CHECK(wanted->options.len <= UINT32_MAX);
    *r = (struct kept_request){ .method = wanted->method,
                           .write = wanted->write,
                           .is_local = wanted->is_local,
                           .reports_opening = wanted->reports_opening,
                           .on_rejected = wanted->on_rejected,
                           .due_ms = limit_at(now_ms, wanted->limit_ms),
                           .due_unsent_ms = limit_at(now_ms, wanted->send_limit_ms),
                           .wait_until_ms = limit_at(now_ms, wanted->wait_ms),
                           .args_count = wanted->args_count,
                           .options_count = wanted->options_count,
                           .args_len = (uint32_t) wanted->params.len,
                           .options_len = (uint32_t) wanted->options.len,
                           .done = wanted->done,
                           .ctx = wanted->ctx };
    list_init(&r->link);
    if (r->args_len > 0) memcpy(r->packed, wanted->params.ptr, r->args_len);
    if (r->options_len > 0) {
        memcpy(r->packed + r->args_len, wanted->options.ptr, r->options_len);
    }
    return r;
}

/* Writes get their seq in the order of the list, also when a callback adds one before a flush. */
static bool would_overtake(struct client_core *c, const struct kept_request *r)
{
    if (!is_of_session(c, r)) return false;
    for (struct list *at = r->link.prev; at != &c->writes; at = at->prev) {
        const struct kept_request *before = CONTAINER_OF(at, struct kept_request, link);

        if (!is_leftover(before)) return before->seq == 0;
    }
    return false;
}

uint64_t client_core_request(struct client_core *c, uint64_t now_ms,
                             const struct client_request *wanted)
{
    struct kept_request *r = request_new(now_ms, wanted);

    slot_take(c, r);
    c->count++;
    c->kept_bytes += request_size(r);
    list_push(is_of_session(c, r) ? &c->writes : &c->others, &r->link);
    r->verdict = refusal_at_once(c, r);
    if (may_send(c, now_ms, r)) {
        if (would_overtake(c, r)) {
            due_set(c, now_ms);
        } else {
            request_send(c, now_ms, r);
        }
    }
    due_set(c, request_due_ms(c, r));
    return r->handle;
}

/* The server is told, now and on every connection to come. */
static void withdraw(struct client_core *c, struct kept_request *r)
{
    if (r->withdrawn) return;
    r->withdrawn = true;
    if (r->sent) c->cancel_retry_ms = 0;
}

void client_core_cancel(struct client_core *c, uint64_t handle)
{
    struct kept_request *r = request_find(c, handle);

    if (r == NULL) return;
    if (r->seq == 0) { /* a read, or never sent, or without a promise */
        request_free(c, r);
        return;
    }
    r->done = NULL;
    r->due_ms = NEVER;
    if (r->method == METHOD_CALL) withdraw(c, r);
}

void client_core_withdraw(struct client_core *c, uint64_t now_ms, uint64_t handle)
{
    struct kept_request *r = request_find(c, handle);

    if (r == NULL) return;
    if (r->seq != 0) {
        withdraw(c, r);
    } else if (r->verdict == 0) {
        r->verdict = ERR_CANCELLED;
        due_set(c, now_ms);
    }
}

bool client_core_request_sent(struct client_core *c, uint64_t handle)
{
    const struct kept_request *r = request_find(c, handle);

    return r != NULL && r->write && r->sends > 0;
}

const struct client_end *client_core_end(const struct client_core *c)
{
    return &c->end;
}

void *client_core_request_of(struct client_core *c, uint64_t handle, client_done_fn done)
{
    const struct kept_request *r = request_find(c, handle);

    return r != NULL && r->done == done ? r->ctx : NULL;
}

void requests_cancel_again(struct client_core *c, uint64_t now_ms)
{
    LIST_EACH(at, &c->writes) {
        struct kept_request *r = CONTAINER_OF(at, struct kept_request, link);

        if (r->withdrawn && r->sent) control_cancel(c, now_ms, r);
    }
}

/* --- ending --- */

static void due_add(struct buf *due, struct kept_request *r, int code)
{
    r->verdict = code;
    buf_put_u64(due, r->handle);
}

static const char *verdict_message(const struct client_core *c, const struct kept_request *r)
{
    if (r->verdict == ERR_BUSY && c->ended == ERR_BUSY) return c->parting; /* no session */
    if (r->verdict == ERR_PENDING && r->answer_last != 0) return error_text(r->answer_last);
    if (r->verdict == ERR_UNREACHABLE && r->sends > 0 && r->write) {
        return "the request was sent but no response arrived: its outcome is unknown";
    }
    if (r->verdict == ERR_UNREACHABLE) return c->objection;
    if (r->verdict == ERR_TOO_LARGE) return REQUEST_BYTES_TOLD;
    return NULL;
}

/* A pending write goes on without its caller: its seq was sent and has to be resolved. */
static void verdict_run(struct client_core *c, struct kept_request *r)
{
    const client_done_fn done = r->done;

    c->end = (struct client_end){ .maybe_done = r->write && r->sends > 0 };
    if (r->verdict != ERR_PENDING || r->seq == 0) {
        char *why = r->answer_why;
        const bool explains = why != NULL && r->verdict == ERR_BUSY && r->answer_last == ERR_BUSY &&
                              c->ended != ERR_BUSY;

        r->answer_why = NULL;
        request_end(c, r, r->verdict, explains ? why : verdict_message(c, r), NULL);
        free(why);
        return;
    }
    const char *message = verdict_message(c, r);
    r->verdict = 0;
    r->done = NULL;
    r->due_ms = NEVER;
    if (done != NULL) done(r->ctx, ERR_PENDING, message, NULL);
}

static void due_run(struct client_core *c, struct buf *due)
{
    for (size_t at = 0; at < due->len; at += 8) {
        struct kept_request *r = request_find(c, get_u64(due->ptr + at));

        if (r != NULL) verdict_run(c, r);
    }
    buf_fini(due);
}

void requests_end_all(struct client_core *c, struct list *list, int code)
{
    struct buf due = { 0 };

    LIST_EACH(at, list) due_add(&due, CONTAINER_OF(at, struct kept_request, link), code);
    due_run(c, &due);
}

void requests_opening_refused(struct client_core *c, int code)
{
    LIST_EACH(at, &c->writes) {
        struct kept_request *r = CONTAINER_OF(at, struct kept_request, link);

        if (!r->reports_opening || r->verdict != 0) continue;
        r->verdict = r->answer_last = code;
        if (c->parting[0] != '\0') r->answer_why = strcpy(mem_alloc(sizeof c->parting), c->parting);
        due_set(c, 0);
    }
}

void requests_lost(struct client_core *c, uint64_t now_ms)
{
    struct buf due = { 0 };

    c->asked = 0;
    c->writes_retry_ms = c->cancel_retry_ms = NEVER;
    LIST_EACH(at, &c->writes) {
        struct kept_request *r = CONTAINER_OF(at, struct kept_request, link);

        r->unsure = r->unsure || r->sent;
        r->sent = false;
    }
    LIST_EACH(at, &c->others) {
        struct kept_request *r = CONTAINER_OF(at, struct kept_request, link);

        if (r->sent && r->write) due_add(&due, r, ERR_UNREACHABLE);
        r->sent = false;
        r->retry_ms = 0; /* another server has not refused it yet */
    }
    due_set(c, now_ms);
    due_run(c, &due);
}

/* The code with which a request ends whose time limit has come; 0 = it has not. */
static int verdict_at(const struct kept_request *r, uint64_t now_ms)
{
    const bool unsent_due = r->sends == 0 && now_ms >= r->due_unsent_ms;

    if (r->verdict != 0) return r->verdict;
    if (now_ms < r->due_ms && !unsent_due) return 0;
    if (r->seq != 0) return ERR_PENDING;
    return r->answer_last != 0 ? r->answer_last : ERR_UNREACHABLE;
}

static void expired_collect(struct list *list, uint64_t now_ms, struct buf *due)
{
    LIST_EACH(at, list) {
        struct kept_request *r = CONTAINER_OF(at, struct kept_request, link);
        const int code = verdict_at(r, now_ms);

        if (code != 0) due_add(due, r, code);
    }
}

void requests_flush(struct client_core *c, uint64_t now_ms)
{
    struct list *const lists[] = { &c->writes, &c->others };

    for (int i = 0; i < 2; i++) {
        LIST_EACH(at, lists[i]) {
            struct kept_request *r = CONTAINER_OF(at, struct kept_request, link);

            if (may_send(c, now_ms, r)) request_send(c, now_ms, r);
        }
    }
}

static void due_find(struct client_core *c)
{
    struct list *const lists[] = { &c->writes, &c->others };

    c->due_ms = c->writes_retry_ms;
    for (int i = 0; i < 2; i++) {
        LIST_EACH(at, lists[i]) {
            due_set(c, request_due_ms(c, CONTAINER_OF(at, struct kept_request, link)));
        }
    }
}

void requests_tick(struct client_core *c, uint64_t now_ms)
{
    struct buf due = { 0 };

    if (now_ms < c->due_ms) return;
    if (now_ms >= c->writes_retry_ms) c->writes_retry_ms = NEVER;
    expired_collect(&c->writes, now_ms, &due);
    expired_collect(&c->others, now_ms, &due);
    due_run(c, &due);
    requests_flush(c, now_ms);
    due_find(c);
}

/* --- answers --- */

/* It is in no batch: asked again a little later, here or on another server. */
static void request_retry(struct client_core *c, uint64_t now_ms, struct kept_request *r,
                          int code)
{
    r->answer_last = code;
    core_refused(c, now_ms, code);
    if (!is_of_session(c, r)) {
        r->retry_ms = core_retry_ms(c, now_ms);
    } else if (c->writes_retry_ms == NEVER) {
        c->writes_retry_ms = core_retry_ms(c, now_ms);
    }
    const uint64_t retry_ms = is_of_session(c, r) ? c->writes_retry_ms : r->retry_ms;

    due_set(c, retry_ms);
    if (c->on_retry == NULL || (code != ERR_BUSY && code != ERR_DISK_FULL)) return;
    c->on_retry(c->retry_ctx, r->method, bytes_of(r->packed, r->args_len), code,
                retry_ms > now_ms ? retry_ms - now_ms : 0);
}

void client_core_on_retry(struct client_core *c, client_retry_fn fn, void *ctx)
{
    c->on_retry = fn;
    c->retry_ctx = ctx;
}

void client_core_on_late_result(struct client_core *c, client_late_fn fn, void *ctx)
{
    c->on_late_result = fn;
    c->late_ctx = ctx;
}

/* Whether the write, which was just rejected and is due for a retry, should end instead. */
static bool should_abandon(const struct client_core *c, uint64_t now_ms,
                           const struct kept_request *r, int code)
{
    const uint64_t rejected_for_ms = now_ms - r->rejected_ms;

    if (r->abandoned != 0 || r->on_rejected == CLIENT_RETRY_ALWAYS) return false;
    if (r->method == METHOD_USER_ADD || r->method == METHOD_USER_REMOVE) return false;
    if (c->end.persistent || r->withdrawn) return true;
    if (r->on_rejected == CLIENT_RETRY_UNLESS_PERSISTENT) return false;
    if (c->writes_retry_ms + RETRY_MS_MIN >= r->due_ms) return true;
    if (code == ERR_DISK_FULL) return rejected_for_ms >= DISK_FULL_RETRY_MS;
    return r->due_ms == NEVER && rejected_for_ms >= BUSY_RETRY_MS;
}

/* If a lost copy may still take effect, only the response to the abandoning request shows
 * what happened. Otherwise the caller gets the error now. */
static void request_abandon(struct client_core *c, uint64_t now_ms, struct kept_request *r,
                            int code, const char *message)
{
    const client_done_fn done = r->done;

    r->abandoned = code;
    c->writes_retry_ms = now_ms;
    due_set(c, now_ms);
    if (r->unsure) {
        if (message != NULL) r->abandoned_why = strcpy(mem_alloc(strlen(message) + 1), message);
        return;
    }
    r->done = NULL;
    r->due_ms = NEVER;
    if (done != NULL) done(r->ctx, code, message, NULL);
}

static void write_retry(struct client_core *c, uint64_t now_ms, struct kept_request *r, int code,
                        const char *message)
{
    const bool wanted_other = c->wants_other;

    request_retry(c, now_ms, r, code);
    if (code == ERR_CLOSED || code == ERR_PENDING) r->unsure = true;
    if (code != ERR_BUSY && code != ERR_DISK_FULL) return;
    if (c->end.persistent) c->wants_other = wanted_other; /* no other server would accept it */
    if (r->rejected_ms == 0 || now_ms - r->rejected_last_ms >= REJECTION_GAP_MS) {
        r->rejected_ms = now_ms;
    }
    r->rejected_last_ms = now_ms;
    if (should_abandon(c, now_ms, r, code)) request_abandon(c, now_ms, r, code, message);
}

/* The response says that the write had no effect, so it ends with the error that caused this. */
static void abandoned_end(struct client_core *c, struct kept_request *r)
{
    char *why = r->abandoned_why;

    r->abandoned_why = NULL;
    c->end = (struct client_end){ 0 };
    request_end(c, r, r->abandoned, why, NULL);
    free(why);
}

void request_answered(struct client_core *c, uint64_t now_ms, struct kept_request *r, int code,
                      const char *message, const msgpack_object *result)
{
    const bool of_session = is_of_session(c, r);

    CHECK(r->sent);
    request_unsend(c, r);
    /* Only the response to `session.close` shows that the session's nodes are gone. */
    if (of_session && code == ERR_SESSION_EXPIRED && c->control_asked[CONTROL_CLOSE]) {
        c->end.maybe_done = true;
        request_end(c, r, code, NULL, NULL);
        return;
    }
    if (of_session && code == ERR_SESSION_EXPIRED) {
        session_end_known(c); /* ends this one too */
        return;
    }
    if (of_session && (code == ERR_NOT_ATTACHED || code_is_for_now(code))) {
        write_retry(c, now_ms, r, code, message);
        return;
    }
    /* Giving up the check of a grant would report a loss that has not happened. */
    if (!r->write && code_is_for_now(code) &&
        (!c->end.persistent || r->method == METHOD_GRANT_WATCH)) {
        free(r->answer_why);
        r->answer_why = message == NULL ? NULL : strcpy(mem_alloc(strlen(message) + 1), message);
        request_retry(c, now_ms, r, code);
        return;
    }
    core_was_served(c);
    if (of_session) acks_result_came(c, now_ms, r->seq);
    if (r->abandoned != 0 && code == ERR_CANCELLED) {
        abandoned_end(c, r);
        return;
    }
    /* The server has lost sight of it. */
    c->end.maybe_done = r->write && (code == ERR_CLOSED || code == ERR_PENDING);
    /* A repeated answer says nothing about now: the first sending only renews. */
    if (of_session && code == 0 && r->sends == 1) session_renewed(c, r->sent_ms);
    request_end(c, r, code, message, result);
}
