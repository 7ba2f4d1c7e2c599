#include "tests/lib/server/line_protocol.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/base/errors.h"
#include "core/server/clients/authenticate.h"
#include "core/server/clients/job_builders.h"
#include "core/server/clients/dispatch.h"
#include "core/server/clients/watches.h"
#include "core/tree/node.h"
#include "core/tree/tx.h"

enum { LINE_BYTES_MAX = 4096, TIMEOUT_MS = 4000 };

static const char *const verbs[] = { "other", "open", "take",  "set",  "must", "own",
                                     "get",   "sure", "watch", "tree", "end",  "fail" };
enum { VERBS = sizeof verbs / sizeof verbs[0] };

struct line_conn {
    uint64_t session, seq, watches;
    uint64_t zxid; /* the newest zxid sent to the client */
};

static struct line_conn *own(const struct job *j)
{
    return (struct line_conn *) (void *) j->conn->own;
}

/* --- input --- */

static enum frame_result cut(struct conn *c, struct bytes in, size_t *len)
{
    const uint8_t *end = memchr(in.ptr, '\n', in.len);

    (void) c;
    if (end == NULL) return in.len < LINE_BYTES_MAX ? FRAME_INCOMPLETE : FRAME_INVALID;
    *len = (size_t) (end - in.ptr) + 1;
    if (memcmp(in.ptr, "long ", 5) == 0)
        *len += strtoull((const char *) in.ptr + 5, NULL, 10);
    return *len <= in.len ? FRAME_COMPLETE : FRAME_INCOMPLETE;
}

/* Replaces an oversized request with a short invalid one, and skips the rest. */
static void keep(struct conn *c, struct buf *in)
{
    size_t len = 0;

    (void) cut(c, buf_bytes(in), &len);
    c->skips = len > in->len ? len - in->len : 0;
    if (c->skips == 0) return;
    buf_clear(in);
    buf_put_bytes_raw(in, BYTES_LIT("nonsense\n"));
}

/* Waits until more input follows it. */
static bool must_wait(struct conn *c, struct bytes message)
{
    if (!bytes_equal(message, BYTES_LIT("hold\n")) || c->in.len > message.len) return false;
    conn_retry(c);
    return true;
}

static void write_one(struct job *j, const struct want *w)
{
    struct buf wants = { 0 };
    struct line_conn *l = own(j);

    want_encode(&wants, w);
    l->seq++;
    job_build_write(j, &(struct request){ .kind = REQUEST_WRITE,
                                          .session = l->session,
                                          .seq = l->seq,
                                          .ack = l->seq > 64 ? l->seq - 64 : 0,
                                          .single = true,
                                          .wants_count = 1,
                                          .wants = buf_bytes(&wants) });
    buf_fini(&wants);
}

static void read_one(struct job *j, struct bytes path, enum job_level level)
{
    j->class = JOB_READ;
    j->level = level;
    j->at_least = own(j)->zxid;
    buf_put_bytes_raw(&j->body, path);
}

/* Handles the first message. Later messages wait until it is answered. */
static int begin(struct job *j, const char *verb, const char *id, const char *secret)
{
    uint8_t bytes[SESSION_SECRET_BYTES];

    if (strcmp(verb, "open") == 0) {
        job_build_open(j, TIMEOUT_MS);
    } else if (strcmp(verb, "take") == 0) {
        for (size_t i = 0; i < sizeof bytes; i++)
            sscanf(secret + 2 * i, "%2hhx", &bytes[i]);
        job_build_attach(j, strtoull(id, NULL, 10), bytes_of(bytes, sizeof bytes));
    } else {
        return ERR_NO_HELLO;
    }
    const char *why;

    j->conn->one_by_one = true;
    return auth_hello(j->conn, (struct bytes){ 0 }, &why);
}

static int request(struct job *j, const char *verb, struct bytes path, struct bytes data)
{
    const struct want set = { .kind = WANT_SET, .path = path, .data = data, .version = -1 };
    const struct want own_node = { .kind = WANT_CREATE,
                                   .path = path,
                                   .flags = TX_EPHEMERAL };
    struct line_conn *l = own(j);

    if (strcmp(verb, "set") == 0 || strcmp(verb, "must") == 0) {
        write_one(j, &set);
    } else if (strcmp(verb, "own") == 0) {
        write_one(j, &own_node);
    } else if (strcmp(verb, "get") == 0) {
        read_one(j, path, JOB_LEVEL_SESSION);
    } else if (strcmp(verb, "sure") == 0) {
        read_one(j, path, JOB_LEVEL_STRONG);
    } else if (strcmp(verb, "watch") == 0) {
        read_one(j, (struct bytes){ 0 }, JOB_LEVEL_SESSION);
        job_build_watch(j, JOB_WATCHES,
                        &(struct watch_args){
                            .path = path, .id = ++l->watches, .data = true, .once = true });
    } else if (strcmp(verb, "tree") == 0) {
        read_one(j, (struct bytes){ 0 }, JOB_LEVEL_SESSION);
        job_build_watch(
            j, JOB_WATCHES,
            &(struct watch_args){
                .path = path, .id = ++l->watches, .recursive = true, .snapshot = true });
    } else if (strcmp(verb, "end") == 0) {
        job_build_close(j, l->session);
    } else {
        return strcmp(verb, "fail") == 0 ? ERR_BUSY : ERR_BAD_PARAMS;
    }
    return 0;
}

static bool take(struct conn *c, struct bytes message)
{
    char line[LINE_BYTES_MAX], verb[16] = "", path[1024] = "", rest[1024] = "";
    struct job *j = dispatch_job(c);

    if (j == NULL) {
        conn_end(c);
        return true;
    }
    j->method = VERBS - 1;
    snprintf(line, sizeof line, "%.*s", (int) message.len, message.ptr);
    sscanf(line, "%15s %1023s %1023s", verb, path, rest);
    while (j->method > 0 && strcmp(verb, verbs[j->method]) != 0) j->method--;
    dispatch_request(j,
                     c->greeted ? request(j, verb, bytes_str(path), bytes_str(rest))
                                : begin(j, verb, path, rest),
                     NULL);
    return true;
}

/* --- output --- */

static void put(struct buf *out, const char *word, struct bytes rest)
{
    buf_put_bytes_raw(out, bytes_str(word));
    buf_put_bytes_raw(out, rest);
    buf_put_u8(out, '\n');
}

static void refuse(struct buf *out, struct job *j, int code, const char *why)
{
    (void) why;
    put(out, "no ", bytes_str(error_name(code)));
    j->ends =
        strcmp(verbs[j->method], "must") == 0 || code == ERR_BUSY || code == ERR_NO_HELLO;
}

static void begun(struct buf *out, const struct job *j, uint64_t session)
{
    char line[80];
    int len = snprintf(line, sizeof line, "%" PRIu64 " ", session);

    for (size_t i = 0; i < sizeof j->secret; i++)
        len += snprintf(line + len, sizeof line - (size_t) len, "%02x", j->secret[i]);
    put(out, "session ", bytes_str(line));
    own(j)->session = session;
    j->conn->one_by_one = false;
}

static void result(struct buf *out, struct job *j, const struct result *r)
{
    struct result_parts parts = result_parts_of(r);
    struct result_part part;

    if (r->zxid > own(j)->zxid) own(j)->zxid = r->zxid;
    if (r->code != 0) {
        refuse(out, j, r->code, NULL);
    } else if (j->kind == JOB_OPENS && result_part_next(&parts, &part) == 0) {
        begun(out, j, part.id);
    } else {
        put(out, "ok", (struct bytes){ 0 });
    }
}

static int read_now(struct buf *out, struct job *j)
{
    struct driver *d = j->conn->service->driver;
    struct watch_list list = watch_list_of(j);
    struct watch_args watch = { .path = buf_bytes(&j->body) };
    struct node n;

    if (j->kind == JOB_ATTACHES) {
        begun(out, j, j->renew);
        return 0;
    }
    if (j->kind == JOB_WATCHES) (void) watch_list_next(&list, &watch);
    own(j)->zxid = driver_zxid(d);
    if (!node_read(driver_view(d), watch.path, &n)) {
        refuse(out, j, ERR_NO_NODE, NULL);
        return ERR_NO_NODE;
    }
    put(out, "value ", n.data);
    return 0;
}

static void events(struct conn *c, uint64_t zxid, const struct changes *changes,
                   const struct watch_firing *firings, size_t count)
{
    (void) zxid;
    for (size_t i = 0; i < count; i++)
        put(conn_out(c), "changed ", changes_at(changes, firings[i].event)->path);
}

static void page(struct conn *c, uint64_t id, uint64_t zxid, struct bytes nodes,
                 uint32_t count, bool more)
{
    struct reader r = reader_of(nodes);

    (void) id;
    (void) zxid;
    (void) more;
    for (uint32_t i = 0; i < count; i++) put(conn_out(c), "node ", page_node_next(&r).path);
}

static void lagged(struct conn *c, uint64_t zxid, const uint64_t *ids, size_t count)
{
    (void) zxid;
    (void) ids;
    (void) count;
    conn_end(c);
}

static void moved(struct conn *c, uint64_t session)
{
    (void) session;
    conn_end(c);
}

static const char *method_name(uint32_t method)
{
    return verbs[method];
}

const struct client_protocol LINE_PROTOCOL = {
    .name = "lines",
    .method_name = method_name,
    .methods_count = VERBS,
    .in_order = true,
    .greet_first = "open a session first",
    .conn_bytes = sizeof(struct line_conn),
    .cut = cut,
    .must_wait = must_wait,
    .take = take,
    .keep = keep,
    .refuse = refuse,
    .result = result,
    .read = read_now,
    .events = events,
    .lagged = lagged,
    .page = page,
    .moved = moved,
};
