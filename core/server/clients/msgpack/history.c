#include "core/server/clients/msgpack/history.h"

#include <stdlib.h>

#include "core/history/recorder.h"
#include "core/server/clients/acl_reads.h"
#include "core/server/clients/history_reads.h"
#include "core/server/clients/msgpack/fields.h"
#include "core/server/clients/msgpack/requests_inside.h"
#include "core/server/clients/read_auth.h"
#include "core/tree/path.h"
#include "core/tree/priors.h"

enum { PAGE_DEFAULT = 100 };

#define TOO_EARLY "the moment is before the cluster's first transaction"

struct asked {
    struct history_read read;
    uint64_t conn_number;
    uint32_t msgid;
    /* For history.get: the node when the search began. */
    int unchanged_code; /* if no later change is recorded; with 0, the result is `data` */
    uint64_t mzxid;
    struct buf data;
    bool is_null;
    uint8_t path[];
};

/* --- requests --- */

/* The write goes through the log, so it also reaches the servers that are down now. */
static int request_erasure(struct requests *q, struct rpc_values *v, struct job *j)
{
    struct request r = { .kind = REQUEST_WRITE };
    struct want w = { .kind = WANT_CREATE,
                      .path = BYTES_LIT(ERASURE_PATH),
                      .flags = TX_PARENTS };
    const int code = write_begin(q, v, &v->HISTORY_ERASE.write, &r, j);

    if (code != 0) return code;
    buf_clear(&q->args);
    erasure_encode(&q->args, v->HISTORY_ERASE.path.bytes,
                   v->HISTORY_ERASE.recursive.number != 0);
    w.data = buf_bytes(&q->args);
    write_put_want(q, &r, &w);
    write_put_want(q, &r,
                   &(struct want){ .kind = WANT_DELETE, .path = w.path, .version = -1 });
    write_put_want(q, &r,
                   &(struct want){ .kind = WANT_SET, /* see erasure_last() */
                                   .path = BYTES_LIT(ERASURES_PATH),
                                   .version = -1 });
    return write_end(q, v, &r, j);
}

static void put_search(struct job *j, const struct search *search, struct bytes path)
{
    buf_put(&j->body, search, sizeof *search);
    buf_put_bytes_raw(&j->body, path);
}

static int request_page(struct rpc_values *v, struct job *j)
{
    const uint64_t limit = v->HISTORY.limit.number, index = v->HISTORY.before_index.number;
    const struct search search = {
        .kind = SEARCH_PAGE,
        .before = v->HISTORY.before.given ? v->HISTORY.before.number : UINT64_MAX,
        .before_index = index < UINT32_MAX ? (uint32_t) index : UINT32_MAX,
        .limit = limit == 0                   ? PAGE_DEFAULT
                 : limit < SEARCH_RECORDS_MAX ? (uint32_t) limit
                                              : SEARCH_RECORDS_MAX,
        .recursive = v->HISTORY.recursive.number != 0,
    };

    put_search(j, &search, v->HISTORY.path.bytes);
    return requests_level(v, &v->HISTORY.read, j);
}

static int request_value(struct rpc_values *v, struct job *j)
{
    const struct rpc_value *zxid = &v->HISTORY_GET.zxid, *time = &v->HISTORY_GET.time_ms;
    const struct search search = { .kind =
                                       zxid->given ? SEARCH_AFTER_ZXID : SEARCH_AFTER_TIME,
                                   .after = zxid->given ? zxid->number : time->number };

    if (zxid->given == time->given)
        return requests_refuse(v, ERR_BAD_OPTION,
                               "pass either the option `zxid` or `time_ms`");
    put_search(j, &search, v->HISTORY_GET.path.bytes);
    return requests_level(v, &v->HISTORY_GET.read, j);
}

int history_request(struct requests *q, struct rpc_values *v, struct job *j)
{
    const struct bytes path = v->HISTORY.path.bytes; /* the first argument of all three */

    if (path_check_long(path) != 0)
        return requests_refuse(v, ERR_BAD_PATH, path_mistake(path));
    if (j->method == METHOD_HISTORY_ERASE) return request_erasure(q, v, j);
    return j->method == METHOD_HISTORY ? request_page(v, j) : request_value(v, j);
}

/* --- responses --- */

static void put_data(struct buf *out, const char *name, struct bytes data)
{
    pack_cstr(out, name);
    pack_bin(out, data);
}

static void put_text(struct buf *out, const char *name, struct bytes text)
{
    pack_cstr(out, name);
    pack_message(out, text.len > 0 ? text : BYTES_LIT(""));
}

static void put_entry(struct buf *out, const struct history_record *r, struct bytes top,
                      bool has_values)
{
    const bool is_change = r->kind <= RECORD_DELETE, is_gap = r->kind == RECORD_GAP;
    const bool has_author = is_change || record_is_erasure(r);

    pack_map(out, 4u + 2u * is_gap + 4u * has_author + is_change * (6u + has_values));
    put_str(out, "kind", history_kind_name(r));
    put_text(out, "path", r->path.len < top.len ? top : r->path);
    put_uint(out, "zxid", r->zxid);
    put_uint(out, "time_ms", r->time_ms);
    if (is_gap) {
        put_uint(out, "from_zxid", r->czxid);
        put_uint(out, "from_time_ms", r->ctime_ms);
    }
    if (!has_author) return;
    put_text(out, "user", r->user);
    put_text(out, "client", r->client);
    put_text(out, "recipe", r->recipe);
    put_uint(out, "session", r->session);
    if (!is_change) return;
    if (has_values) {
        put_data(out, "old", r->old);
        put_data(out, "new", r->new);
    } else {
        put_bool(out, "hidden", true);
    }
    put_int(out, "version", (int32_t) r->version);
    put_uint(out, "sequence", r->sequence);
    put_uint(out, "ttl", r->life == NODE_TTL ? r->life_ms : 0);
    put_bool(out, "container",
             r->life == NODE_CONTAINER || r->life == NODE_GRACE_CONTAINER);
    put_bool(out, "private", r->acl.len > 0);
}

static void answer_page(struct conn *c, const struct asked *a)
{
    const struct history_query *q = &a->read.query;
    struct list_out changes = { 0 };
    struct history_record r, last = { 0 };
    bool omits = false, is_partial = false;

    for (struct reader all = reader_of(buf_bytes(&q->found)); record_peek(&all, &r);
         last = r) {
        const enum history_sight sight = record_decode_rest(&r)
                                             ? history_read_sight(c->service, &a->read, &r)
                                             : HISTORY_HIDES;
        const bool shows = sight >= HISTORY_SHOWS_CHANGE;

        if (shows)
            put_entry(&changes.items, &r, q->search.path, sight == HISTORY_SHOWS_VALUES);
        changes.count += shows;
        omits |= !shows;
        is_partial |= !shows || (sight != HISTORY_SHOWS_VALUES && r.kind <= RECORD_DELETE);
    }
    struct buf *out = conn_out(c);

    rpc_response_begin(out, a->msgid);
    pack_map(out, 5u + 2u * q->more);
    put_list(out, "changes", &changes);
    put_bool(out, "partial", is_partial);
    put_bool(out, "omitted", omits);
    put_bool(out, "more", q->more);
    put_uint(out, "zxid", q->search.zxid);
    if (!q->more) return;
    put_uint(out, "before", search_cursor_after(&last));
    put_uint(out, "before_index", last.index);
}

static int put_value(struct buf *out, uint32_t msgid, int code, struct bytes data,
                     uint64_t zxid)
{
    if (code != 0) {
        rpc_error(
            out, msgid, code,
            code == ERR_NO_NODE  ? "no_node: the history has no such node at that moment"
            : code == ERR_LAGGED ? "lagged: this server's history does not have the node's "
                                   "value at that moment: see `tidelock history`"
                                 : "not_permitted: a ZooKeeper ACL protects this value");
        return code;
    }
    rpc_response_begin(out, msgid);
    pack_map(out, 2);
    put_data(out, "data", data);
    put_uint(out, "zxid", zxid);
    return 0;
}

/* For a node whose creation is not among the changes after the moment. A recipe's temporary node can
 * become persistent without a record. An import can set any `ctime`, so that proves nothing. */
static int check_creation(const struct search *q, uint64_t czxid, uint64_t ctime_ms)
{
    if (q->kind == SEARCH_AFTER_ZXID) return czxid > q->after ? ERR_NO_NODE : 0;
    return ctime_ms > q->after ? ERR_LAGGED : 0;
}

static void answer_value(struct conn *c, const struct asked *a)
{
    const struct search *q = &a->read.query.search;
    struct reader found = reader_of(buf_bytes(&a->read.query.found));
    struct history_record r = { 0 };
    enum history_sight sight = HISTORY_SHOWS_VALUES;
    int code = 0;

    if (q->kind == SEARCH_AFTER_TIME && q->after < a->read.query.first_ms)
        return rpc_error(conn_out(c), a->msgid, ERR_BAD_OPTION, TOO_EARLY);
    /* A record behind a thinning marker shows that the node did change: a restore keeps old times. */
    if (!record_peek(&found, &r) || !record_decode_rest(&r) ||
        (a->unchanged_code == 0 && ((record_is_thinning(&r) && reader_left(&found) == 0) ||
                                    (r.kind == RECORD_GAP && a->mzxid < r.czxid)))) {
        code = a->unchanged_code;
        if (!a->is_null) r.old = a->data.len > 0 ? buf_bytes(&a->data) : BYTES_LIT("");
    } else if ((sight = history_read_sight(c->service, &a->read, &r)) <
               HISTORY_SHOWS_CHANGE) {
        code = sight == HISTORY_HIDES ? ERR_NOT_PERMITTED : ERR_LAGGED;
    } else if (record_is_erasure(&r)) {
        return rpc_error(conn_out(c), a->msgid, ERR_LAGGED,
                         "lagged: an administrator has erased the history of that moment");
    } else if (r.kind > RECORD_DELETE) {
        code = ERR_LAGGED;
    } else {
        code =
            r.kind == RECORD_CREATE ? ERR_NO_NODE : check_creation(q, r.czxid, r.ctime_ms);
    }
    if (code == 0 && sight != HISTORY_SHOWS_VALUES)
        return rpc_error(
            conn_out(c), a->msgid, ERR_NOT_PERMITTED,
            "not_permitted: a past value needs the permission `write` on its path");
    (void) put_value(conn_out(c), a->msgid, code, r.old, q->zxid);
}

static void asked_free(struct asked *a)
{
    buf_fini(&a->read.query.found);
    buf_fini(&a->data);
    free(a);
}

static void on_found(struct service *s, struct history_read *read)
{
    struct asked *a = CONTAINER_OF(read, struct asked, read);

    LIST_EACH(at, &s->conns)
    {
        struct conn *c = CONTAINER_OF(at, struct conn, member);

        if (c->number != a->conn_number) continue;
        if (conn_hears(c))
            (read->query.search.kind == SEARCH_PAGE ? answer_page : answer_value)(c, a);
        break;
    }
    asked_free(a);
}

/* --- starting a search --- */

static struct asked *asked_new(const struct job *j)
{
    const size_t path_len = j->body.len - sizeof(struct search);
    struct asked *a = mem_zalloc(sizeof *a + path_len);

    a->read = (struct history_read){ .key = j->conn->who.key, .done = on_found };
    memcpy(&a->read.query.search, j->body.ptr, sizeof(struct search));
    memcpy(a->path, j->body.ptr + sizeof(struct search), path_len);
    a->read.query.search.path = bytes_of(a->path, path_len);
    a->conn_number = j->conn->number;
    a->msgid = j->id;
    a->unchanged_code = ERR_NO_NODE;
    return a;
}

static bool refuses_reader(struct buf *out, const struct job *j, struct bytes path)
{
    struct buf why = { 0 };

    if (!permission_check(conn_authorize(j->conn), PERMISSION_READ, path))
        read_denial_text(&why, path);
    else if (conn_acl_hides_path(j->conn, driver_view(j->conn->service->driver), path))
        acl_read_denial_text(&why, path);
    if (why.len == 0) return false;
    rpc_error(out, j->id, ERR_NOT_PERMITTED, (const char *) why.ptr);
    buf_fini(&why);
    return true;
}

/* Such a number is a mistake, for example a Unix time. */
static bool refuses_zxid(struct buf *out, const struct job *j, uint64_t zxid)
{
    const struct driver *d = j->conn->service->driver;
    const char *why = zxid < driver_first_zxid(d) ? TOO_EARLY
                      : zxid > driver_zxid(d) ? "the zxid is after the latest transaction"
                                              : NULL;

    if (why != NULL) rpc_error(out, j->id, ERR_BAD_OPTION, why);
    return why != NULL;
}

/* A restore or an import can set `mtime` back, so only the search shows that a node is unchanged
 * since a time. A later `mtime` indicates a change without a record, unless `touch` has set it. */
static void note_current(struct asked *a, const struct node *n)
{
    const struct search *q = &a->read.query.search;
    const bool may_be_unchanged = q->kind == SEARCH_AFTER_TIME &&
                                  node_has_history(q->path, n) &&
                                  ((uint64_t) n->mtime <= q->after || n->life == NODE_TTL);

    a->unchanged_code = check_creation(q, n->czxid, (uint64_t) n->ctime);
    if (a->unchanged_code == 0 && !may_be_unchanged) a->unchanged_code = ERR_LAGGED;
    a->mzxid = n->mzxid;
    a->is_null = n->data.ptr == NULL;
    if (a->unchanged_code == 0) buf_put_bytes_raw(&a->data, n->data);
}

/* Returns ERR_PENDING if the search has started, and otherwise the code of the response. */
static int start(struct buf *out, const struct job *j, struct asked *a)
{
    struct service *s = j->conn->service;
    struct kv_view *view = driver_view(s->driver);
    const struct search *q = &a->read.query.search;
    struct node n;

    if (refuses_reader(out, j, q->path)) return ERR_NOT_PERMITTED;
    if (q->kind == SEARCH_AFTER_ZXID && refuses_zxid(out, j, q->after))
        return ERR_BAD_OPTION;
    if (q->kind != SEARCH_PAGE && node_find(view, q->path, &n)) {
        if (q->kind == SEARCH_AFTER_ZXID && n.mzxid <= q->after)
            return put_value(out, j->id, 0, n.data, driver_zxid(s->driver));
        note_current(a, &n);
    }
    const int code = history_read_start(s, &a->read);

    if (code == 0) return ERR_PENDING;
    rpc_error(out, j->id, code,
              code == ERR_BUSY ? NULL
                               : "this server keeps no history: see `history-bytes-max`");
    return code;
}

int history_answer(struct buf *out, struct job *j)
{
    struct asked *a = asked_new(j);
    const int code = start(out, j, a);

    if (code == ERR_PENDING) return 0;
    asked_free(a);
    return code;
}
