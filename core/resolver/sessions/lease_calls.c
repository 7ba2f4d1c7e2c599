/* lease_calls.c -- the functions `keep`, `renew`, `release` and `claim` of leases (core/session/lease.h).
 *
 * They are calls, so every client can send them, and each runs once in its caller's session. No error has
 * the code ERR_SESSION_EXPIRED, which a client would take for the end of its own session. */
#include <inttypes.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/resolver/calls/parked.h"
#include "core/resolver/calls/runs.h"
#include "core/resolver/sessions/sessions.h"
#include "core/resolver/txn/bookkeeping.h"
#include "core/resolver/txn/shares.h"
#include "core/session/lease.h"
#include "core/tree/grant_record.h"
#include "core/tree/node_lease.h"

struct kept_session {
    struct session session;
    struct buf path, record; /* the record is empty if the session is no lease */
    uint64_t expires_ms;
};

struct lease_node {
    struct bytes path;
    uint64_t token;
};

/* --- the record --- */

static bool lease_read(struct resolver *r, uint64_t id, struct kept_session *l)
{
    struct node n;

    if (!session_read(&r->pending.view, id, &l->session) || l->session.lease_bound_ms == 0)
        return false;
    buf_printf(&l->path, TREE_LEASES "/%" PRIu64, id);
    if (!node_find(&r->pending.view, buf_bytes(&l->path), &n) || n.owner != id)
        return false;
    buf_put_bytes_raw(&l->record, n.data);
    l->expires_ms = n.expires;
    return l->record.len > 0;
}

static void lease_fini(struct kept_session *l)
{
    buf_fini(&l->path);
    buf_fini(&l->record);
}

static uint64_t ttl_of(const struct kept_session *l)
{
    struct reader record = reader_of(buf_bytes(&l->record));
    const uint64_t ttl_ms = read_uint(&record);

    return ttl_ms < l->session.lease_bound_ms ? ttl_ms : l->session.lease_bound_ms;
}

static struct reader nodes_of(const struct kept_session *l)
{
    struct reader record = reader_of(buf_bytes(&l->record));

    (void) read_uint(&record);
    return record;
}

static bool next_node(struct reader *nodes, struct lease_node *n)
{
    if (reader_left(nodes) == 0) return false;
    n->path = read_bytes(nodes, LONG_PATH_BYTES_MAX);
    n->token = read_uint(nodes);
    return !nodes->bad;
}

/* Returns the path of a node that the lease has lost, or no bytes. */
static struct bytes first_lost(struct resolver *r, const struct kept_session *l)
{
    struct lease_node each;
    struct node n;

    for (struct reader nodes = nodes_of(l); next_node(&nodes, &each);) {
        if (!node_read_head(&r->pending.view, each.path, &n) || n.czxid != each.token)
            return each.path;
    }
    return (struct bytes){ 0 };
}

/* Begins a transaction, to read the clock. */
uint64_t lease_left_ms(struct resolver *r, uint64_t session)
{
    struct kept_session l = { 0 };
    uint64_t left_ms = 0;

    if (lease_read(r, session, &l)) {
        txn_begin(r, 0, 0);
        const uint64_t now_ms = r->tx.clock_ms + r->tx.clock_lag_ms;

        left_ms = l.expires_ms > now_ms ? l.expires_ms - now_ms : 0;
    }
    lease_fini(&l);
    return left_ms;
}

/* --- MessagePack, in its widest forms --- */

static void put_number(struct buf *out, uint64_t number)
{
    uint8_t bytes[1 + 8] = { 0xcf };

    put_u64_be(bytes + 1, number);
    buf_put(out, bytes, sizeof bytes);
}

enum { TEXT_16 = 0xda, ARRAY_16 = 0xdc, MAP_16 = 0xde, BIN_16 = 0xc5 };
static_assert(LONG_PATH_BYTES_MAX <= UINT16_MAX, "a path fits");

static void put_head(struct buf *out, uint8_t kind, size_t count)
{
    buf_put(out, (uint8_t[]){ kind, (uint8_t) (count >> 8), (uint8_t) count }, 3);
}

static void put_text(struct buf *out, struct bytes text)
{
    put_head(out, TEXT_16, text.len);
    buf_put_bytes_raw(out, text);
}

static void put_handle(struct buf *out, const struct session *s)
{
    buf_printf(out, "%" PRIu64 "-", s->id);
    for (size_t i = 0; i < sizeof s->secret; i++) buf_printf(out, "%02x", s->secret[i]);
}

static void put_description(struct buf *out, const struct kept_session *l)
{
    struct buf handle = { 0 }, guards = { 0 };
    struct lease_node n;
    uint64_t token = 0;
    size_t count = 0;

    for (struct reader nodes = nodes_of(l); next_node(&nodes, &n); count++) {
        put_head(&guards, ARRAY_16, 2);
        put_text(&guards, n.path);
        put_number(&guards, n.token);
        if (n.token > token) token = n.token;
    }
    put_handle(&handle, &l->session);
    put_head(out, MAP_16, 4);
    put_text(out, BYTES_LIT("handle"));
    put_text(out, buf_bytes(&handle));
    put_text(out, BYTES_LIT("ttl"));
    put_number(out, ttl_of(l));
    put_text(out, BYTES_LIT("token"));
    put_number(out, token);
    put_text(out, BYTES_LIT("guards"));
    put_head(out, ARRAY_16, count);
    buf_put_bytes_raw(out, buf_bytes(&guards));
    buf_fini(&handle);
    buf_fini(&guards);
}

static uint64_t number_at_start(struct bytes text)
{
    uint64_t number = 0;

    for (size_t i = 0; i < text.len && text.ptr[i] >= '0' && text.ptr[i] <= '9'; i++)
        number = 10 * number + (uint64_t) (text.ptr[i] - '0');
    return number;
}

/* --- keep and renew --- */

static void refuse(struct resolver *r, const struct asker *a, int code, const char *why)
{
    txn_refuse(r, a, code, bytes_str(why), -1);
}

/* The deadline counts from the batch's time, which may be older than the request. */
static void store_and_answer(struct resolver *r, const struct asker *a,
                             const struct kept_session *l)
{
    const struct bytes path = buf_bytes(&l->path);
    struct buf value = { 0 };
    struct node n;

    txn_begin(r, a->session, 0);
    const uint64_t ttl_ms = ttl_of(l) + r->tx.clock_lag_ms;

    bookkeeping_delete(&r->tx, path);
    if (node_read_head(&r->tx.over.view, path, &n) ||
        !bookkeeping_make_parents(&r->tx, path, NODE_STAYS)) {
        refuse(r, a, ERR_REFUSED,
               "other nodes are in the way in " TREE_LEASES ": delete them");
        return;
    }
    tx_append(&r->tx, &(struct op){ .kind = OP_CREATE,
                                    .path = path,
                                    .data = buf_bytes(&l->record),
                                    .owner = l->session.id,
                                    .life = NODE_LEASED,
                                    .life_ms = node_lease_pack(ttl_ms, 0) });
    if (txn_put_off_for_recall(r)) return;
    put_description(&value, l);
    if (txn_answer(r, a, &(struct result){ .index = -1, .value = buf_bytes(&value) }))
        expiry_reset(r->sessions->expiry, l->session.id, r->now_ms + ttl_of(l));
    buf_fini(&value);
}

/* Returns how many nodes the session owns, or more than LEASE_NODES_MAX. */
static size_t record_nodes(struct resolver *r, struct kept_session *l)
{
    struct buf prefix = { 0 }, key = { 0 };
    size_t count = 0;
    struct node n;

    node_owner_prefix(&prefix, l->session.id);
    while (count <= LEASE_NODES_MAX &&
           kv_next(&r->pending.view, buf_bytes(&prefix), &key)) {
        const struct bytes path = node_owner_key_path(buf_bytes(&key));

        if (bytes_begin_with(path, BYTES_LIT(TREE_REQUEST_KEYS "/"))) continue;
        CHECK(node_read_head(&r->pending.view, path, &n));
        buf_put_bytes(&l->record, path);
        buf_put_uint(&l->record, n.czxid);
        count++;
    }
    buf_fini(&prefix);
    buf_fini(&key);
    return count;
}

static bool fence_passes(struct resolver *r, const struct request *q)
{
    struct call_guards each = call_guards_of(q);
    struct want w;

    while (call_guards_next(&each, &w)) {
        if (each.role == GUARD_FENCE && tx_guard(&r->tx, w.path, w.token) != 0)
            return false;
    }
    return true;
}

/* The release function of the grant's recipe, or no bytes. Borrowed. */
static struct bytes own_release(struct resolver *r, struct lease_node n)
{
    struct grant_record record;
    struct grant_giver giver;

    if (!grant_record_find(&r->pending.view, n.path, n.token, &record))
        return BYTES_LIT("");
    struct reader givers = reader_of(record.givers);

    return grant_giver_next(&givers, &giver) && giver.nodes.len > 0 ? giver.release
                                                                    : BYTES_LIT("");
}

static size_t count_own_releases(struct resolver *r, const struct kept_session *l)
{
    struct lease_node n;
    size_t count = 0;

    for (struct reader nodes = nodes_of(l); next_node(&nodes, &n);)
        count += own_release(r, n).len > 0;
    return count;
}

/* A success promises the whole time to live, because no process is left to notice an earlier end.
 * True: the request was rejected. */
static bool rejects_early_end(struct resolver *r, const struct asker *a,
                              const struct kept_session *l)
{
    const uint64_t end_ms = r->tx.clock_ms + r->tx.clock_lag_ms + ttl_of(l);
    struct grant_record record;
    struct lease_node each;
    struct buf why = { 0 };
    struct node n;

    for (struct reader nodes = nodes_of(l); why.len == 0 && next_node(&nodes, &each);) {
        const bool stops =
            grant_record_find(&r->pending.view, each.path, each.token, &record) &&
            record.revoke_ms != 0;
        const bool ends = node_read_head(&r->pending.view, each.path, &n) &&
                          n.life == NODE_LEASED && n.expires < end_ms;

        if (!stops && !ends) continue;
        buf_printf(&why, "%.*s %s: finish the work and release it", (int) each.path.len,
                   (const char *) each.path.ptr,
                   stops ? "is being revoked"
                         : "has a time limit that ends before the lease would");
    }
    if (why.len == 0) return false;
    txn_refuse(r, a, ERR_REFUSED, buf_bytes(&why), -1);
    buf_fini(&why);
    return true;
}

/* Leases leave their user room for one more session, in which it can release them. A release is one
 * step, so it can afford only one run of a recipe. */
static void keep(struct resolver *r, const struct asker *a, const struct request *q,
                 uint64_t ttl_ms, struct kept_session *l)
{
    if (ttl_ms < LEASE_TTL_MIN_MS || ttl_ms > l->session.lease_bound_ms) {
        refuse(r, a, ERR_BAD_PARAMS,
               "the session was not opened for a lease of this length: use the client's "
               "option `lease`, once all servers run version 0.6.0 or later");
        return;
    }
    buf_put_uint(&l->record, ttl_ms);
    const size_t count = record_nodes(r, l);

    static_assert(LEASE_NODES_MAX == 100, "the message says so");
    if (count == 0 || !fence_passes(r, q))
        refuse(r, a, ERR_GUARD_FAILED, "the session holds no grant, or has lost one");
    else if (count > LEASE_NODES_MAX || count_own_releases(r, l) > 1)
        refuse(r, a, ERR_TOO_LARGE,
               "a lease can keep at most 100 ephemeral nodes, and one grant whose recipe "
               "has a release function of its own");
    else if (r->hooks->waiting_calls(r, a->session) > 0)
        refuse(r, a, ERR_REFUSED, "the session still has waiting calls");
    else if (r->full)
        refuse(r, a, ERR_DISK_FULL, "there is no disk space to store a lease");
    else if (!rejects_early_end(r, a, l) && session_is_admitted(r, a))
        store_and_answer(r, a, l);
}

static void renew(struct resolver *r, const struct asker *a, const struct kept_session *l)
{
    const struct bytes lost = first_lost(r, l);
    struct buf why = { 0 };

    if (lost.ptr != NULL) {
        buf_printf(&why, "the lease has lost %.*s", (int) lost.len,
                   (const char *) lost.ptr);
        txn_refuse(r, a, ERR_GUARD_FAILED, buf_bytes(&why), -1);
        buf_fini(&why);
    } else if (!rejects_early_end(r, a, l)) {
        /* A leader of 0.5.0 would act on its idle marker. */
        renewal_by_request(r, l->session.id);
        store_and_answer(r, a, l);
    }
}

/* --- release --- */

/* Puts the arguments that a client would pass. Each node of a grant has a record with its token. */
static void put_release_arguments(struct resolver *r, struct buf *out,
                                  const struct kept_session *l, struct lease_node grant)
{
    struct buf paths = { 0 };
    struct grant_record record;
    struct lease_node n;
    size_t count = 0;

    for (struct reader nodes = nodes_of(l); next_node(&nodes, &n);) {
        if (!grant_record_find(&r->pending.view, n.path, grant.token, &record)) continue;
        put_text(&paths, n.path);
        count++;
    }
    put_head(out, MAP_16, count > 1 ? 3 : 2);
    put_text(out, BYTES_LIT("path"));
    put_text(out, grant.path);
    put_text(out, BYTES_LIT("token"));
    put_number(out, grant.token);
    if (count > 1) {
        put_text(out, BYTES_LIT("paths"));
        put_head(out, ARRAY_16, count);
        buf_put_bytes_raw(out, buf_bytes(&paths));
    }
    buf_fini(&paths);
}

/* Runs the function as the holder. As in the libraries, what a failed release leaves is deleted. */
static void run_own_release(struct resolver *r, const struct asker *a,
                            const struct kept_session *l, struct lease_node n)
{
    const struct asker holder = { .session = l->session.id, .by = a->by };
    struct buf name = { 0 }, args = { 0 };

    buf_put_bytes_raw(&name, own_release(r, n));
    put_release_arguments(r, &args, l, n);
    struct request q = { .kind = REQUEST_CALL,
                         .function = buf_bytes(&name),
                         .args = buf_bytes(&args) };
    struct parked_call *c = call_new(&holder, BYTES_LIT(""));

    q.recipe = bytes_cut(&q.function, '.');
    c->usage = principal_usage(r, a);
    txn_begin_try(r, holder.session, CALL_OPS_MAX);
    txn_ask(r, &holder, q.recipe);
    call_run_script(r, c, &q, &c->sources, false);
    if (call_passes(r, c, &q) && !is_put_off(r) && r->out.outcome == SCRIPT_DONE) {
        tx_finish(&r->tx);
        if (!txn_put_off_for_recall(r))
            (void) txn_commit(r, &(struct asker){ .by = a->by }, TXN_FINAL,
                              (struct bytes){ 0 });
    }
    call_finish(r, c);
    buf_fini(&name);
    buf_fini(&args);
}

static void answer_release(struct resolver *r, const struct asker *a, bool was_held)
{
    txn_begin(r, a->session, 0);
    txn_answer(r, a,
               &(struct result){ .index = -1,
                                 .value = was_held ? BYTES_LIT("\201\250released\303")
                                                   : BYTES_LIT("\201\250released\302") });
}

/* Once a release function has run, a retry would take the grant for lost. So nothing is put off
 * for the disk. */
static void release(struct resolver *r, const struct asker *a, const struct kept_session *l)
{
    const bool was_held = first_lost(r, l).ptr == NULL, is_trying = r->attempt.is_active;
    const uint64_t zxid = r->zxid;
    struct lease_node n;

    for (struct reader nodes = nodes_of(l); next_node(&nodes, &n);) {
        if (own_release(r, n).len == 0) continue;
        run_own_release(r, a, l, n);
        break;
    }
    if (r->zxid != zxid) r->attempt.is_active = false;
    const bool has_ended =
        !is_put_off(r) &&
        ending_begin(r, &(struct asker){ .session = l->session.id }, false);

    r->attempt.is_active = is_trying;
    if (is_put_off(r)) return;
    if (has_ended) answer_release(r, a, was_held);
    else refuse(r, a, ERR_QUARANTINED, QUARANTINE_WHY);
}

/* --- claim --- */

static void answer_handle(struct resolver *r, const struct asker *a,
                          const struct session *s)
{
    struct buf handle = { 0 }, value = { 0 };

    put_handle(&handle, s);
    put_text(&value, buf_bytes(&handle));
    txn_answer(r, a, &(struct result){ .index = -1, .value = buf_bytes(&value) });
    buf_fini(&handle);
    buf_fini(&value);
}

/* Keys take at most half of a user's sessions, so that its other clients can still connect. */
static bool has_room_for_key(struct resolver *r, const struct asker *a)
{
    const struct user_usage *u = principal_usage(r, a);

    return u == NULL ||
           share_has_room(r->shares, u, SHARE_SESSIONS, u->used[SHARE_SESSIONS]);
}

/* A claim needs no permission or quota, so only the number of sessions limits these nodes. */
static bool owns_nodes(struct resolver *r, uint64_t session)
{
    struct buf prefix = { 0 }, key = { 0 };

    node_owner_prefix(&prefix, session);
    const bool owns = kv_next(&r->pending.view, buf_bytes(&prefix), &key);

    buf_fini(&prefix);
    buf_fini(&key);
    return owns;
}

static void claim_new(struct resolver *r, const struct asker *a, const struct session *own,
                      struct bytes path, struct bytes request)
{
    struct node n;

    bookkeeping_delete(&r->tx, path); /* of a session that is ending */
    if (r->full) {
        refuse(r, a, ERR_DISK_FULL, "there is no disk space to store an Idempotency-Key");
    } else if (!has_room_for_key(r, a)) {
        refuse(r, a, ERR_BUSY,
               "each Idempotency-Key holds a session, and this user has half of "
               "user-sessions-max: retry later, or raise that setting");
    } else if (node_read_head(&r->tx.over.view, path, &n) ||
               !bookkeeping_make_parents(&r->tx, path, NODE_STAYS)) {
        refuse(r, a, ERR_RESERVED,
               "other nodes are in the way in " TREE_REQUEST_KEYS ": delete them");
    } else {
        tx_append(&r->tx,
                  &(struct op){
                      .kind = OP_CREATE, .path = path, .data = request, .owner = own->id });
        if (!txn_put_off_for_recall(r)) answer_handle(r, a, own);
    }
}

static bool is_user_of(struct resolver *r, const struct asker *a,
                       const struct kept_session *l)
{
    struct access_principal who;

    if (a->by == PRINCIPAL_UNCHECKED) return true;
    (void) principal_find(&r->pending.view, a->by, &who);
    const struct bytes user = session_user(&r->pending.view, l->session.id);

    return user.len == 0 || bytes_equal(user, bytes_str(who.name));
}

/* Returns the handle of the first session that has claimed the key. All attempts then use that
 * session and the same seq, so the request is applied once. */
static void claim(struct resolver *r, const struct asker *a, struct bytes digests,
                  struct kept_session *l)
{
    const struct bytes request =
        bytes_of(digests.ptr + REQUEST_DIGEST_DIGITS, REQUEST_DIGEST_DIGITS);
    struct session own;
    struct node n;

    if (!session_read(&r->pending.view, a->session, &own) || owns_nodes(r, own.id)) {
        refuse(r, a, ERR_BAD_PARAMS, "a claim needs a session that owns no node");
        return;
    }
    buf_printf(&l->path, TREE_REQUEST_KEYS "/%.*s.", REQUEST_DIGEST_DIGITS,
               (const char *) digests.ptr);
    buf_put_bytes_raw(&l->path, session_user(&r->pending.view, own.id));
    if (!node_read(&r->pending.view, buf_bytes(&l->path), &n)) n.owner = 0;
    const bool is_same = n.owner != 0 && bytes_equal(n.data, request);

    if (!session_read(&r->pending.view, n.owner, &l->session))
        claim_new(r, a, &own, buf_bytes(&l->path), request);
    else if (is_same && is_user_of(r, a, l)) answer_handle(r, a, &l->session);
    else refuse(r, a, ERR_REFUSED, "this Idempotency-Key was used for another request");
}

/* --- requests --- */

static bool is_handle_of(struct bytes handle, const struct kept_session *l)
{
    struct buf expected = { 0 };

    put_handle(&expected, &l->session);
    const bool is_equal = bytes_equal_secret(handle, buf_bytes(&expected));

    buf_fini(&expected);
    return is_equal;
}

static bool is_lease_call(const struct request *q)
{
    return bytes_equal(q->recipe, BYTES_LIT(LEASE_RECIPE_FORWARDED)) ||
           bytes_equal(q->recipe, BYTES_LIT(LEASE_RECIPE));
}

static bool is_keep(const struct request *q)
{
    return is_lease_call(q) && bytes_equal(q->function, BYTES_LIT("keep"));
}

static void resolve(struct resolver *r, const struct asker *a, const struct request *q)
{
    struct bytes padded = bytes_of(q->args.ptr + 3, LEASE_ARGUMENT_BYTES);
    const struct bytes argument = bytes_cut(&padded, 0);
    const bool releases = bytes_equal(q->function, BYTES_LIT("release"));
    struct kept_session l = { 0 };

    if (is_keep(q)) {
        if (lease_read(r, a->session, &l)) renew(r, a, &l);
        else keep(r, a, q, number_at_start(argument), &l);
    } else if (bytes_equal(q->function, BYTES_LIT("claim"))) {
        claim(r, a, argument, &l);
    } else if (!lease_read(r, number_at_start(argument), &l)) {
        if (releases) answer_release(r, a, false);
        else refuse(r, a, ERR_GUARD_FAILED, "the lease has expired or was released");
    } else if (!is_handle_of(argument, &l)) {
        refuse(r, a, ERR_BAD_PARAMS,
               "the handle is wrong: its lease exists, but has another secret");
    } else if (!is_user_of(r, a, &l)) {
        refuse(r, a, ERR_NOT_PERMITTED, "the lease belongs to another user");
    } else if (releases) {
        release(r, a, &l);
    } else {
        renew(r, a, &l);
    }
    lease_fini(&l);
}

bool lease_takes_call(struct resolver *r, const struct asker *a, const struct request *q)
{
    if (!is_lease_call(q)) return false;
    if (q->args.len != 3 + LEASE_ARGUMENT_BYTES || q->args.ptr[0] != BIN_16) {
        refuse(r, a, ERR_NOT_ALL_READY,
               "leases need version 0.6.0 or later on all servers");
        return true;
    }
    txn_begin(r, a->session, 0);
    if (r->hooks->guards_pass(r, a, q)) resolve(r, a, q);
    return true;
}

bool lease_rejects(struct resolver *r, const struct asker *a, const struct request *q)
{
    struct kept_session l = { 0 };
    const bool rejects =
        q->kind != REQUEST_SESSION_CLOSE && !is_keep(q) && lease_read(r, a->session, &l);

    lease_fini(&l);
    if (rejects)
        refuse(r, a, ERR_REFUSED,
               "the session has become a lease: call `keep` again to get its handle, or "
               "close the client to release it");
    return rejects;
}

uint64_t lease_of_record(struct resolver *r, struct bytes path, const struct node *n)
{
    struct kept_session l = { 0 };
    const bool is_record = bytes_begin_with(path, BYTES_LIT(TREE_LEASES "/")) &&
                           lease_read(r, n->owner, &l) &&
                           bytes_equal(path, buf_bytes(&l.path));

    lease_fini(&l);
    return is_record ? l.session.id : 0;
}
