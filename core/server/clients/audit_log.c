#include "core/server/clients/audit_log.h"

#include <inttypes.h>
#include <stdio.h>
#include <time.h>

#include "core/access/principal.h"
#include "core/base/escape.h"
#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/utf8.h"
#include "core/server/clients/conn.h"
#include "core/server/net/clock.h"
#include "core/tree/op.h"
#include "core/tree/path.h"

enum { SLOTS_A_TURN = 64, MARK_MS = 60000, SWEEP_MS = 1000, TARGET_BYTES_MAX = 256 };
/* Of the slots that an iteration reads and the paths that it formats. */
enum { BYTES_A_TURN = 1 << 20, WORK_OF_LINE = 16, WORK_OF_WAITED_US = 64 };
enum { DUE_BYTES_MAX = 1 << 20 }; /* later transactions are taken from the Paxos log */

/* --- formatting a line --- */

static bool is_plain(uint8_t c)
{
    return c > ' ' && c != '"' && c != '\\' && c != '=';
}

/* Quotes a client's text if it could otherwise be read as several values. Returns the work, in
 * bytes of plain text. */
static size_t put_text(struct buf *out, struct bytes text)
{
    enum { WORK_OF_ESCAPE = 16 };
    size_t work = text.len;
    bool plain = text.len > 0;

    for (size_t i = 0; i < text.len; i++) plain &= is_plain(text.ptr[i]);
    if (!plain) buf_put_u8(out, '"');
    for (size_t i = 0; i < text.len;) {
        const uint8_t c = text.ptr[i];
        char step[ESCAPE_STEP_MAX];

        if (c == '"' || c == '\\') buf_put_u8(out, '\\');
        if (c <= '~') {
            buf_put_u8(out, c < ' ' ? '.' : c);
            i++;
            continue;
        }
        i += escape_step(bytes_of(text.ptr + i, text.len - i), step);
        buf_put_text(out, step);
        work += WORK_OF_ESCAPE;
    }
    if (!plain) buf_put_u8(out, '"');
    return work;
}

/* Appends the user, as found in the newest state. If the key was deleted, only the key's number
 * is logged. */
static void put_who(struct buf *out, struct service *s, uint64_t by)
{
    struct access_principal who;

    if (by == PRINCIPAL_UNCHECKED) return;
    struct kv_view *view = driver_view(s->driver);
    const uint64_t before_us = kv_waited_us(view);

    (void) principal_find(view, by, &who);
    s->audit_log.turn_bytes += (kv_waited_us(view) - before_us) * WORK_OF_WAITED_US;
    buf_printf(out, " user=%s", who.name[0] != '\0' ? who.name : "-");
    if (by >= PRINCIPAL_KEYS_FIRST) buf_printf(out, " key=%" PRIu64, by);
}

/* --- transactions --- */

static bool takes_admin(const struct op *op)
{
    return op->kind == OP_MEMBERS || op->kind == OP_LEVEL || op->kind == OP_QUOTA ||
           (op_is_of_tree(op->kind) && path_is_reserved(op->path));
}

static int code_of(const struct txn *t)
{
    struct result result;

    return t->result.ptr != NULL && result_decode(t->result, &result) == 0 ? result.code
                                                                           : 0;
}

/* A fast path for the most common transaction: a single set outside /tidelock. */
static bool is_plain_set(struct bytes ops)
{
    struct reader r = reader_of(ops);

    if (read_u8(&r) != OP_SET) return false;
    const struct bytes path = read_bytes(&r, LONG_PATH_BYTES_MAX);

    (void) read_bytes(&r, SIZE_MAX);
    return reader_done(&r) && !path_is_reserved(path);
}

/* True if the transaction belongs in the audit log. A transaction without a principal is
 * logged only with `audit = writes`. With `access = open`, no transaction has a
 * principal. */
static bool is_due(const struct audit_log *a, const struct txn *t)
{
    struct reader ops = reader_of(t->ops);
    struct op op;

    if (a->writes) return true;
    if (t->by == PRINCIPAL_UNCHECKED || is_plain_set(t->ops)) return false;
    if (code_of(t) == ERR_NOT_PERMITTED) return true;
    while (reader_left(&ops) > 0 && op_decode_valid(&ops, &op) == 0) {
        if (takes_admin(&op)) return true;
    }
    return false;
}

/* Returns the work. */
static size_t put_end(struct buf *out, const struct txn *t)
{
    struct result result;
    size_t work = 0;

    if ((t->flags & TXN_REPEATED) != 0) {
        buf_printf(out, " result=repeated");
    } else if (t->result.ptr == NULL || result_decode(t->result, &result) != 0) {
        buf_printf(out, " result=%s", (t->flags & TXN_FINAL) != 0 ? "ok" : "waits");
    } else {
        buf_printf(out, " result=%s", result.code == 0 ? "ok" : error_name(result.code));
        if (result.code != 0 && result.message.len > 0) {
            buf_printf(out, " why=");
            work = put_text(out, result.message);
        }
    }
    buf_put_u8(out, '\n');
    return work;
}

static void put_front(struct buf *out, struct service *s, const struct txn *t,
                      uint64_t zxid, int64_t time_ms)
{
    audit_put_time(out, time_ms);
    buf_printf(out, " zxid=%" PRIu64, zxid);
    put_who(out, s, t->by);
    if (t->origin != 0) buf_printf(out, " server=%" PRIu32, t->origin);
    if (t->session != 0) buf_printf(out, " session=%" PRIu64, t->session);
}

/* Writes one line per op, so that the audit log can be searched by path. False: this iteration has
 * done enough, and the next call continues. */
static bool tell_txn(struct service *s, const struct txn *t, uint64_t zxid, int64_t time_ms,
                     size_t bytes_max)
{
    struct audit_log *a = &s->audit_log;
    struct buf *out = &a->unfinished;
    struct reader ops = reader_of(t->ops);
    struct buf front = { 0 }, end = { 0 };
    struct op op;

    /* The start and the end are the same on every line, so they are built only once. */
    put_front(&front, s, t, zxid, time_ms);
    a->turn_bytes += put_end(&end, t);
    if (a->ops_at > 0) ops.at += a->ops_at;
    do {
        const bool has_op = reader_left(&ops) > 0;

        CHECK(!has_op || op_decode_valid(&ops, &op) == 0);
        buf_put_bytes_raw(out, buf_bytes(&front));
        buf_printf(out, " do=%s", has_op ? op_name(op.kind) : "nothing");
        if (has_op && op_is_of_tree(op.kind)) {
            buf_printf(out, " path=");
            a->turn_bytes += put_text(out, op.path);
        }
        buf_put_bytes_raw(out, buf_bytes(&end));
        a->turn_bytes += WORK_OF_LINE;
    } while (reader_left(&ops) > 0 && a->turn_bytes < bytes_max);
    buf_fini(&front);
    buf_fini(&end);
    a->ops_at = t->ops.len - reader_left(&ops);
    if (reader_left(&ops) > 0) return false;
    buf_put_bytes_raw(&a->lines, buf_bytes(out));
    if (out->len > BYTES_A_TURN) buf_fini(out);
    buf_clear(out);
    a->ops_at = 0;
    a->told = zxid;
    return true;
}

static void add_due(struct audit_log *a, const struct txn *t, uint64_t zxid,
                    int64_t time_ms)
{
    buf_put_uint(&a->due, zxid);
    buf_put_uint(&a->due, (uint64_t) time_ms);
    txn_encode(&a->due, t);
}

static struct reader rest_of_due(const struct audit_log *a)
{
    return reader_of(bytes_of(a->due.ptr + a->due_at, a->due.len - a->due_at));
}

static void clear_due(struct audit_log *a)
{
    buf_clear(&a->due);
    buf_clear(&a->unfinished);
    a->due_at = a->ops_at = 0;
}

/* No transaction up to this one still awaits its lines. */
static uint64_t finished_zxid(const struct audit_log *a)
{
    if (a->due.len == 0) return a->zxid;
    struct reader due = rest_of_due(a);

    return read_uint(&due) - 1;
}

/* Starts a new audit log at the cluster's first zxid. Lower zxids were never used, so they
 * are not reported as missing. */
static void skip_unused_zxids(struct service *s)
{
    struct audit_log *a = &s->audit_log;

    if (a->files == NULL || a->zxid != 0 || s->driver == NULL) return;
    a->zxid = a->told = a->safe = driver_first_zxid(s->driver);
}

void audit_log_txn(struct service *s, const struct txn *t, uint64_t zxid)
{
    struct audit_log *a = &s->audit_log;

    skip_unused_zxids(s);
    if (a->files == NULL || a->behind || zxid <= a->zxid) return;
    if (zxid != a->zxid + 1 || a->due.len >= DUE_BYTES_MAX) {
        a->behind = true;
        return;
    }
    a->zxid = zxid;
    if (is_due(a, t)) add_due(a, t, zxid, clock_ms(CLOCK_REALTIME));
}

static void tell_due(struct service *s, size_t bytes_max)
{
    struct audit_log *a = &s->audit_log;

    while (a->due.len > 0 && a->turn_bytes < bytes_max) {
        struct batch b = { .txns = rest_of_due(a) };
        const uint64_t zxid = read_uint(&b.txns), time_ms = read_uint(&b.txns);
        struct txn t;

        CHECK(txn_next(&b, &t) == 0);
        if (!tell_txn(s, &t, zxid, (int64_t) time_ms, bytes_max)) return;
        a->due_at = a->due.len - reader_left(&b.txns);
        if (a->due_at == a->due.len) clear_due(a);
    }
}

/* --- reading the Paxos log --- */

static void tell_missing(struct audit_log *a, uint64_t to)
{
    audit_put_time(&a->lines, clock_ms(CLOCK_REALTIME));
    buf_printf(&a->lines, " missing from=%" PRIu64 " to=%" PRIu64 " zxid=%" PRIu64 "\n",
               a->zxid + 1, to, to);
    a->zxid = a->told = to;
}

static void read_slot(struct service *s, uint64_t slot)
{
    struct audit_log *a = &s->audit_log;
    const uint64_t last = history_zxid(&s->feed.history, slot);
    struct proposal p;
    struct batch b;
    struct txn t;

    if (!history_counted(&s->feed.history, slot) || last <= a->zxid) return;
    if (driver_read_log(s->driver, slot, &p) != 0 || p.batch == NULL) {
        tell_missing(a, last);
        return;
    }
    /* An applied batch is always valid. */
    CHECK(batch_decode_head(blob_bytes(p.batch), &b) == 0);
    for (uint64_t zxid = b.zxid_first; zxid <= last; zxid++) {
        CHECK(txn_next(&b, &t) == 0);
        if (zxid > a->zxid && is_due(a, &t)) add_due(a, &t, zxid, b.time_ms);
    }
    a->turn_bytes += blob_bytes(p.batch).len;
    a->zxid = last;
    blob_unref(p.batch);
}

static void catch_up(struct service *s)
{
    const struct history *h = &s->feed.history;
    struct audit_log *a = &s->audit_log;
    uint64_t slot;

    if (a->zxid >= driver_zxid(s->driver)) {
        a->behind = false;
    } else if (!history_find(h, a->zxid, &slot) || slot == 0) {
        /* The Paxos log is empty, or no longer contains the next transaction. */
        const uint64_t before =
            h->slot_first == 0 ? driver_zxid(s->driver) : h->zxid_before;

        tell_missing(a, before > a->zxid ? before : driver_zxid(s->driver));
    } else {
        while (slot <= h->slot_last && a->turn_bytes < BYTES_A_TURN) {
            a->turn_bytes += BYTES_A_TURN / SLOTS_A_TURN;
            read_slot(s, slot++);
            tell_due(s, BYTES_A_TURN);
        }
    }
}

/* --- events that are not in the Paxos log --- */

/* False: this iteration has done enough, and some are left. */
static bool tell_denials(struct service *s, size_t bytes_max)
{
    struct denial_row *row = NULL;

    s->audit_log.lost |= s->denials.has_dropped_untold;
    s->denials.has_dropped_untold = false;
    while ((row = denials_next(&s->denials, row)) != NULL) {
        struct buf *out = &s->audit_log.lines;

        if (row->told == row->count) continue;
        if (s->audit_log.turn_bytes >= bytes_max) return false;
        audit_put_time(out, row->time_ms);
        put_who(out, s, row->by);
        buf_printf(out, " server=%" PRIu32 " do=%s path=", s->config->id, row->right);
        put_text(out, buf_bytes(&row->path));
        buf_printf(out, " result=not_permitted count=%" PRIu64 "\n",
                   row->count - row->told);
        row->told = row->count;
    }
    return true;
}

static void put_login(struct service *s, uint64_t key, const uv_stream_t *stream,
                      const char *action, const char *result)
{
    struct buf *out = &s->audit_log.lines;
    char address[ADDRESS_TEXT_MAX];

    if (s->audit_log.files == NULL || key == PRINCIPAL_UNCHECKED) return;
    address_of_caller(stream, address);
    audit_put_time(out, clock_ms(CLOCK_REALTIME));
    put_who(out, s, key);
    buf_printf(out, " server=%" PRIu32 " do=%s from=%s result=%s\n", s->config->id, action,
               address, result);
}

void audit_log_login(const struct conn *c, const char *result)
{
    put_login(c->service, c->who.key, &c->stream, "login", result);
}

void audit_log_page_login(struct service *s, uint64_t key, const uv_stream_t *stream)
{
    put_login(s, key, stream, "page.login", key == PRINCIPAL_ANYBODY ? "bad_key" : "ok");
}

void audit_log_request(const struct conn *c, const char *method, struct bytes target)
{
    struct service *s = c->service;
    struct buf *out = &s->audit_log.lines;
    char address[ADDRESS_TEXT_MAX];

    if (s->audit_log.files == NULL) return;
    address_of_caller(&c->stream, address);
    audit_put_time(out, clock_ms(CLOCK_REALTIME));
    put_who(out, s, c->who.key);
    buf_printf(out, " server=%" PRIu32 " do=%s", s->config->id, method);
    if (target.len > 0) {
        buf_put_text(out, " target=");
        put_text(out, utf8_head(target, TARGET_BYTES_MAX));
    }
    buf_printf(out, " from=%s result=permitted\n", address);
}

/* --- loop iterations --- */

/* Records the progress, so that a restarted server knows where to resume. */
static void mark(struct service *s, uint64_t now)
{
    struct audit_log *a = &s->audit_log;
    const uint64_t zxid = finished_zxid(a);

    if (a->told >= zxid && a->unmarked_bytes < AUDIT_MARK_BYTES) return;
    a->unmarked_bytes = 0;
    a->marked_ms = now;
    a->told = zxid;
    audit_put_time(&a->lines, clock_ms(CLOCK_REALTIME));
    buf_printf(&a->lines, " zxid=%" PRIu64 " do=mark\n", zxid);
}

/* If the writer's queue is full, the lines are dropped and later rebuilt from the Paxos log. */
static void hand_over(struct audit_log *a)
{
    if (a->lines.len == 0) return;
    if (audit_files_have_room(a->files)) {
        if (a->lost) {
            audit_put_time(&a->lines, clock_ms(CLOCK_REALTIME));
            buf_printf(&a->lines, " missing what=\"some earlier logins and denied requests "
                                  "could not be recorded\"\n");
            a->lost = false;
        }
        audit_files_put(a->files, buf_bytes(&a->lines));
        a->safe = finished_zxid(a);
    } else {
        a->lost = true;
        a->behind |= a->zxid != a->safe;
        a->zxid = a->told = a->safe;
        clear_due(a);
    }
    buf_clear(&a->lines);
}

void audit_log_turn(struct service *s)
{
    struct audit_log *a = &s->audit_log;
    const uint64_t now = uv_now(s->loop);

    if (s->config->access != ACCESS_OPEN) s->denials.now_ms = clock_ms(CLOCK_REALTIME);
    if (a->files == NULL) return;
    audit_files_note_disk(a->files, driver_disk_full(s->driver));
    if (a->turn != s->iteration) a->turn_bytes = 0;
    a->turn = s->iteration;
    if (audit_log_again(s)) {
        tell_due(s, BYTES_A_TURN);
        /* With bytes left, nothing is due. */
        if (a->behind && a->turn_bytes < BYTES_A_TURN) catch_up(s);
    }
    /* Denials have their own budget, so that transactions cannot starve them. */
    if (now - a->swept_ms >= SWEEP_MS && tell_denials(s, a->turn_bytes + BYTES_A_TURN)) {
        a->swept_ms = now;
        if (now - a->marked_ms >= MARK_MS) mark(s, now);
    }
    a->unmarked_bytes += a->lines.len;
    if (a->unmarked_bytes >= AUDIT_MARK_BYTES) mark(s, now);
    hand_over(a);
}

bool audit_log_again(const struct service *s)
{
    const struct audit_log *a = &s->audit_log;

    return a->files != NULL && (a->behind || a->due.len > 0) &&
           audit_files_have_room(a->files);
}

void audit_log_open(struct service *s, const char *data)
{
    struct audit_log *a = &s->audit_log;

    a->writes = s->config->audit_writes;
    if (!a->writes && s->config->access == ACCESS_OPEN) return;
    a->files = audit_files_open(data, &a->zxid);
    const bool is_new = a->zxid == 0;

    skip_unused_zxids(s);
    /* A new audit log lacks the transactions that were applied before it was created.
     * Record that gap with a `missing` line. */
    if (a->files != NULL && is_new && driver_zxid(s->driver) > a->zxid)
        tell_missing(a, driver_zxid(s->driver));
    a->safe = a->told = a->zxid;
    a->behind = a->zxid < driver_zxid(s->driver);
}

void audit_log_close(struct service *s)
{
    struct audit_log *a = &s->audit_log;

    if (a->files != NULL && s->driver != NULL) {
        tell_due(s, SIZE_MAX);
        (void) tell_denials(s, SIZE_MAX);
        mark(s, 0);
        hand_over(a);
    }
    audit_files_close(a->files);
    buf_fini(&a->due);
    buf_fini(&a->unfinished);
    buf_fini(&a->lines);
    *a = (struct audit_log){ 0 };
    denials_fini(&s->denials);
}
