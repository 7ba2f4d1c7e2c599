#include "cli/common/remote.h"

#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "cli/common/credentials.h"
#include "cli/common/clock.h"
#include "cli/common/interrupt.h"
#include "cli/common/json.h"
#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/utf8.h"
#include "core/client/access_file.h"

enum {
    CLOSE_MS_MAX = 1000,
    GRACE_MS = 1000,
    POLLED_MAX = 8,
    HELD_MS = 250, /* between turns of the held remote */
};

static struct remote *held; /* see remote_hold() */

int remote_servers(const char *text, struct servers *servers, char *why, size_t why_size)
{
    char mistake[SERVERS_WHY_MAX];

    if (!credentials_check(why, why_size)) return ERR_CONFIG;
    const int code = servers_parse_why(text, servers, mistake);

    if (code != 0) snprintf(why, why_size, "%s", mistake);
    return code;
}

static void begin(struct remote *r, const struct servers *servers, uint32_t timeout_ms,
                  const struct client_core_config *config)
{
    r->timeout_ms = timeout_ms;
    r->fail_fast = false;
    r->patient_until_ms = 0;
    r->message[0] = '\0';
    connection_open(&r->connection, servers, config);
    r->connection.access = access_file_path(NULL);
    connection_prefer_nearest(&r->connection);
    r->connection.nearest.races = servers->count > 1;
}

static int open_with(struct remote *r, const struct options *o,
                     const struct client_core_config *config)
{
    struct servers servers;
    const int code = remote_servers(o->servers, &servers, r->message, sizeof r->message);

    if (code == 0) begin(r, &servers, o->timeout_ms, config);
    return code;
}

void remote_open_one(struct remote *r, const struct server *server, uint32_t timeout_ms)
{
    const struct servers one = { .at = { *server }, .count = 1 };
    const struct client_core_config config = { .seed = os_seed() };

    begin(r, &one, timeout_ms, &config);
    r->connection.alone = true;
}

int remote_open(struct remote *r, const struct options *o, uint32_t session_timeout_ms)
{
    const struct client_core_config config = { .session_timeout_ms = session_timeout_ms,
                                               .lease_ms = (uint32_t) options_number(o, FLAG_LEASE, 0),
                                               .seed = os_seed() };
    const int code = open_with(r, o, &config);

    if (code == 0 && session_timeout_ms != 0) interrupt_catch();
    return code;
}

int remote_resume(struct remote *r, const struct options *o, uint32_t session_timeout_ms,
                  const struct client_session *session, uint64_t deadline_ms)
{
    const struct client_core_config config = { .session_timeout_ms = session_timeout_ms,
                                               .resumes = *session,
                                               .resumes_until_ms = deadline_ms,
                                               .seed = os_seed() };

    return open_with(r, o, &config);
}

void remote_hold(struct remote *r)
{
    held = r;
}

/* Nobody waits for the expiry of a session whose program was told to end. */
static void end_if_interrupted(struct remote *r)
{
    static bool ending;

    if (interrupt_came() == 0 || ending) return;
    ending = true;
    if (held != NULL && held != r) remote_close(held);
    remote_close(r);
    interrupt_end();
}

/* Also returns when a measurement of other servers needs a tick. */
static int poll_with_probes(const struct connection *c, struct pollfd *fds, unsigned count,
                            int wait_ms)
{
    struct pollfd all[POLLED_MAX + 1];

    CHECK(count <= POLLED_MAX);
    memcpy(all, fds, count * sizeof *fds);
    all[count] = (struct pollfd){ .fd = nearest_fd(&c->nearest), .events = POLLIN };
    const int ready = interrupt_poll(all, count + 1, wait_ms);

    memcpy(fds, all, count * sizeof *fds);
    return ready;
}

/* The tick comes last: what it completes is seen by the caller before the next wait. */
void remote_poll(struct remote *r, struct pollfd *fds, unsigned count, uint64_t until_ms)
{
    struct connection *c = &r->connection;
    const uint64_t now = clock_now_ms(), next = until_ms < c->next_ms ? until_ms : c->next_ms;
    const bool renews_held = held != NULL && held != r;
    uint64_t wait = next > now ? next - now : 0;
    struct pollfd other;

    if (renews_held && wait > HELD_MS) wait = HELD_MS;
    fds[0] = (struct pollfd){ .fd = c->dial.fd, .events = connection_events(c) };
    for (unsigned i = 0; i < count; i++) fds[i].revents = 0;
    if (poll_with_probes(c, fds, count, wait > INT_MAX ? INT_MAX : (int) wait) > 0 &&
        fds[0].revents != 0) {
        connection_input(c, clock_now_ms(), fds[0].revents);
    }
    connection_tick(c, clock_now_ms());
    connection_flush(c);
    if (renews_held) remote_poll(held, &other, 1, 0);
    end_if_interrupted(r);
}

static int fail(struct remote *r, int code, const char *why)
{
    snprintf(r->message, sizeof r->message, "%s", why);
    return code;
}

/* The code that makes waiting on useless (no server answers, wrong cluster, no session), with
 * `message` filled in; 0 = wait on. */
static int hopeless(struct remote *r)
{
    const int code = connection_trouble(&r->connection, clock_now_ms());
    const struct dial *dial = &r->connection.dial;
    const bool waits = code == ERR_PENDING || code == ERR_NO_QUORUM ||
                       (code == ERR_UNREACHABLE && client_core_ready(r->connection.core) > 0);

    if (code == 0 || waits) return 0;
    if (code == ERR_UNREACHABLE && clock_now_ms() < r->patient_until_ms) return 0;
    if (client_core_ready(r->connection.core) == ERR_BUSY) {
        return fail(r, code, client_core_parted(r->connection.core));
    }
    /* On a busy machine, the next attempt can begin before this check. */
    const bool dial_failed = code == ERR_UNREACHABLE || code == r->connection.shut_out_code;

    return fail(r, code, dial_failed || dial->state == DIAL_DOWN ? dial->why : "");
}

/* Shipped recipes give {"code": "conflict", "version": 7}. Scripts match the text of a refusal,
 * which had no code at first: so that stands behind it, "{"version":7} [conflict]", and not at all
 * where the text names the argument. False: these are other details. */
static bool put_refusal(struct buf *text, const msgpack_object *value)
{
    const struct bytes code = rpc_bytes(rpc_member(value, "code"));
    bool more = false;

    if (code.len == 0) return false;
    if (bytes_equal(code, BYTES_LIT("bad_argument"))) return true;
    for (uint32_t i = 0; i < value->via.map.size; i++) {
        const msgpack_object_kv *member = &value->via.map.ptr[i];

        if (bytes_equal(rpc_bytes(&member->key), BYTES_LIT("code"))) continue;
        buf_put_u8(text, more ? ',' : '{');
        json_from_msgpack(text, &member->key);
        buf_put_u8(text, ':');
        json_from_msgpack(text, &member->val);
        more = true;
    }
    if (more) buf_put_bytes_raw(text, BYTES_LIT("} "));
    buf_put_u8(text, '[');
    buf_put_bytes_raw(text, code);
    buf_put_u8(text, ']');
    return true;
}

/* A recipe that refuses a call may say more than a text. What is too long for a line is
 * cut, between two characters. */
static void append_details(struct remote *r, int code, const msgpack_object *details)
{
    const msgpack_object *value = rpc_member(details, "value");
    const size_t len = strlen(r->message);
    const size_t room = sizeof r->message - len > 3 ? sizeof r->message - len - 3 : 0;
    struct buf text = { 0 };

    if (value == NULL) return;
    if (code != ERR_REFUSED || !put_refusal(&text, value)) json_from_msgpack(&text, value);
    if (text.len == 0) return;
    text.len = utf8_head(buf_bytes(&text), room).len;
    snprintf(r->message + len, sizeof r->message - len, ": %.*s", (int) text.len,
             (const char *) text.ptr);
    buf_fini(&text);
}

static void on_answer(void *ctx, int code, const char *message,
                      const msgpack_object *result)
{
    struct remote_question *q = ctx;

    q->answered = true;
    q->code = code;
    if (code != 0) {
        fail(q->remote, code, message == NULL ? "" : message);
        append_details(q->remote, code, result);
    } else if (q->fn != NULL) {
        q->fn(q->ctx, result);
    }
}

void remote_begin(struct remote *r, struct remote_question *q,
                  struct client_request *request, uint64_t limit_ms)
{
    const uint64_t now = clock_now_ms();

    q->remote = r;
    q->until_ms = limit_ms == 0 ? UINT64_MAX : now + limit_ms + GRACE_MS;
    q->ready_by_ms = now + r->timeout_ms;
    if (q->ready_by_ms < r->patient_until_ms) q->ready_by_ms = r->patient_until_ms;
    q->write = request->write;
    q->answered = false;
    request->limit_ms = limit_ms;
    request->done = on_answer;
    request->ctx = q;
    r->connection.next_ms = 0; /* it is sent at once */
    q->handle = client_core_request(r->connection.core, now, request);
}

/* The request was not answered in time, or the core says so. What was never sent has no
 * unknown outcome; a server that was reached but could not open the session said why. */
static int explain(struct remote *r, bool write)
{
    const int trouble = client_core_trouble(r->connection.core);

    if (client_core_ready(r->connection.core) == 0 && trouble != 0) {
        return fail(r, trouble, "the session could not be opened in time");
    }
    if (r->connection.full_why[0] != '\0') { /* the time can run out during the next attempt */
        return fail(r, ERR_UNREACHABLE, r->connection.full_why);
    }
    if (r->connection.dial.state != DIAL_UP) {
        return fail(r, ERR_UNREACHABLE, r->connection.dial.why);
    }
    if (write && client_core_ready(r->connection.core) > 0) return fail(r, ERR_PENDING, "");
    return fail(r, ERR_UNREACHABLE, "no response within the timeout");
}

/* A write that may be on its way has an outcome to wait for. */
static bool lacks_quorum(const struct remote_question *q, uint64_t now, bool ready)
{
    return q->remote->fail_fast && !(q->write && ready) &&
           connection_trouble(&q->remote->connection, now) == ERR_NO_QUORUM;
}

bool remote_done(struct remote_question *q)
{
    const uint64_t now = clock_now_ms();
    struct remote *r = q->remote;
    const bool ready = client_core_ready(r->connection.core) != 0;

    if (q->answered) {
        if (q->code == ERR_UNREACHABLE) q->code = explain(r, false);
        return true;
    }
    q->code = hopeless(r);
    if (q->code == 0 && lacks_quorum(q, now, ready)) {
        q->code = fail(r, ERR_NO_QUORUM, "pass --timeout 30s to wait for a quorum");
    }
    if (q->code == 0 && (now >= q->until_ms || (now >= q->ready_by_ms && !ready))) {
        q->code = explain(r, q->write);
    }
    if (q->code == 0) return false;
    remote_withdraw(q);
    return true;
}

void remote_withdraw(struct remote_question *q)
{
    if (!q->answered) client_core_cancel(q->remote->connection.core, q->handle);
}

int remote_ask(struct remote *r, struct client_request *request, uint64_t limit_ms,
               remote_result_fn fn, void *ctx)
{
    struct remote_question q = { .fn = fn, .ctx = ctx };
    struct pollfd fd;

    remote_begin(r, &q, request, limit_ms);
    while (!remote_done(&q)) {
        remote_poll(r, &fd, 1, q.ready_by_ms > clock_now_ms() ? q.ready_by_ms : q.until_ms);
    }
    return q.code;
}

void remote_close(struct remote *r)
{
    const uint64_t now = clock_now_ms(), until = now + CLOSE_MS_MAX;
    struct pollfd fd;

    r->patient_until_ms = 0;
    if (client_core_session(r->connection.core) != 0 &&
        !client_core_session_over(r->connection.core)) {
        client_core_close_session(r->connection.core, now);
        r->connection.next_ms = 0;
        while (!client_core_session_over(r->connection.core) && hopeless(r) == 0 &&
               clock_now_ms() < until) {
            remote_poll(r, &fd, 1, until);
        }
    }
    connection_close(&r->connection);
    if (held == r) held = NULL;
    if (held == NULL) interrupt_release();
}
