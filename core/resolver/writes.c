#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/level.h"
#include "core/resolver/deployment/deployment.h"
#include "core/resolver/deployment/recipe_migrations.h"
#include "core/resolver/deployment/recipe_ownership.h"
#include "core/resolver/deployment/require_cycle.h"
#include "core/resolver/inside.h"
#include "core/resolver/txn/rejected_request.h"
#include "core/resolver/sessions/session_fence.h"
#include "core/session/session.h"
#include "core/tree/path.h"
#include "core/tree/quota.h"
#include "core/tree/sequence.h"
#include "core/tree/transient.h"
#include "core/tree/tx_acl.h"
#include "core/tree/tx_meter.h"

/* A create may bring its missing parents, each an op of its own, and event functions write
 * as recipes do. */
enum { WRITE_OPS_MAX = MULTI_OPS_MAX + CALL_OPS_MAX };

/* What a want did, beside its change. */
struct done {
    struct bytes stat_of; /* the node whose stat is part of the answer; null: none */
    bool has_written;     /* by a create or a set of that node */
    uint64_t nodes;
    bool more;
};

/* A result can reach a server of an earlier release, so it uses only the kinds known there. */
static enum want_kind part_kind(enum want_kind kind)
{
    if (kind == WANT_CREATE_AS) return WANT_CREATE;
    if (kind == WANT_ZOOKEEPER) return WANT_ALIVE;
    if (kind == WANT_GET_ACL) return WANT_GET;
    return kind == WANT_SET_ACL || kind == WANT_RESTORE ? WANT_STAT : kind;
}

static void put_acl(struct resolver *r, const struct want *w, const struct node *n,
                    struct result_part *part)
{
    if (!r->zookeeper->active && w->kind != WANT_GET_ACL) return;
    const struct node_acl acl = { n->acl, n->aversion };

    part->stat.aversion = acl.version;
    if (w->kind == WANT_GET_ACL) part->data = acl.list;
}

static void put_part(struct resolver *r, const struct want *w, const struct done *done)
{
    const struct bytes stat_of = done->stat_of;
    const bool reads = w->kind == WANT_GET || w->kind == WANT_STAT || w->kind == WANT_GET_ACL;
    struct result_part part = { .kind = part_kind(w->kind),
                                .id = done->nodes,
                                .more = done->more };
    struct node n;

    if (part.kind == WANT_CREATE) part.path = stat_of;
    if (stat_of.ptr != NULL) {
        /* It was just written or checked, by a right of its own. */
        part.has_stat = done->has_written     ? tx_find_written(&r->tx, stat_of, &n)
                        : w->kind == WANT_GET ? node_find(&r->tx.over.view, stat_of, &n)
                                              : node_read_head(&r->tx.over.view, stat_of, &n);
        CHECK(part.has_stat || reads);
        if (part.has_stat) part.stat = node_stat(&n);
        if (part.has_stat && w->kind == WANT_GET) part.data = n.data;
        if (part.has_stat) put_acl(r, w, &n, &part);
    }
    result_part_encode(&r->parts, &part);
}

/* --- wants --- */

/* What a refusal tells beside its code: the path; of a create, the parent that is not
 * there; and what the transaction has to say. In r->created, which a failed create left
 * empty. */
static struct bytes refusal_of(struct resolver *r, const struct want *w, int code)
{
    const bool creates = w->kind == WANT_CREATE || w->kind == WANT_CREATE_AS;
    struct buf *text = &r->created;

    buf_clear(text);
    /* As in ZooKeeper, an invalid path can be reported as a missing parent. */
    const bool has_parent = w->path.len > 1 && w->path.ptr[0] == '/';

    if (creates && code == ERR_NO_NODE && has_parent && w->path.len <= PATH_BYTES_MAX) {
        buf_put_bytes_raw(text, path_parent(w->path));
        buf_put_bytes_raw(text, BYTES_LIT(", the parent of "));
    }
    /* What is cut says nothing. */
    buf_put_bytes_raw(text, w->path.len <= PATH_BYTES_MAX ? w->path : BYTES_LIT("the path"));
    if (w->kind == WANT_COPY) {
        buf_put_bytes_raw(text, BYTES_LIT(" to "));
        buf_put_bytes_raw(text, w->to);
    }
    if (code == ERR_CANCELLED) {
        buf_put_bytes_raw(text, BYTES_LIT("the client abandoned this request"));
    } else if (w->kind == WANT_ALIVE || w->kind == WANT_ZOOKEEPER) {
        buf_put_bytes_raw(
            text, BYTES_LIT("the session that this write depends on (its `alive` "
                            "condition) has expired or was closed"));
    } else if (r->tx.why.len > 0) {
        buf_put_bytes_raw(text, BYTES_LIT(": "));
        buf_put_bytes_raw(text, buf_bytes(&r->tx.why));
    } else if (code == ERR_BAD_PATH ||
               (code == ERR_TOO_LARGE && w->path.len > PATH_BYTES_MAX)) {
        const bool first = w->kind != WANT_COPY || path_check(w->path) != 0;

        buf_put_bytes_raw(text, BYTES_LIT(": "));
        buf_put_bytes_raw(text, bytes_str(path_mistake(first ? w->path : w->to)));
    }
    return buf_bytes(text);
}

static bool is_mirror_entry(struct bytes path)
{
    return bytes_begin_with(path, BYTES_LIT(MIRROR_DIRECTORY "/")) &&
           path_parent(path).len == strlen(MIRROR_DIRECTORY);
}

static int mirror_entry_reject(struct resolver *r)
{
    buf_printf(&r->tx.why, "this path is reserved for the settings of linearizable "
                           "mirrors, and the write is not a valid setting: use `tidelock "
                           "mirror enable PATH --lease DURATION`");
    return ERR_BAD_OPTION;
}

/* The table ignores invalid and surplus entries, so storing one would disable a subtree. */
static int mirror_entry_check(struct resolver *r, const struct want *w)
{
    const struct bytes prefix = BYTES_LIT(MIRROR_DIRECTORY "/");
    const bool creates = w->kind == WANT_CREATE || w->kind == WANT_CREATE_AS;
    struct node n;

    if (w->kind == WANT_COPY && path_check(w->to) == 0 &&
        path_is_within(w->to, BYTES_LIT(MIRROR_DIRECTORY))) {
        return mirror_entry_reject(r);
    }
    if ((!creates && w->kind != WANT_SET) || !bytes_begin_with(w->path, prefix)) return 0;
    const struct bytes name = bytes_of(w->path.ptr + prefix.len, w->path.len - prefix.len);

    if (path_check(w->path) != 0 || !is_mirror_entry(w->path) ||
        !mirror_entry_is_valid(name, w->data)) {
        return mirror_entry_reject(r);
    }
    if (!creates) return 0;
    if ((w->flags | TX_PARENTS) != TX_PARENTS || w->ttl_ms != 0) return mirror_entry_reject(r);
    if (node_read(&r->tx.over.view, w->path, &n)) return 0;
    if (node_read(&r->tx.over.view, BYTES_LIT(MIRROR_DIRECTORY), &n) &&
        n.children >= MIRROR_SUBTREES_MAX) {
        buf_printf(&r->tx.why,
                   "linearizable mirrors can be enabled for at most %d subtrees: disable "
                   "them for one subtree first. To cover several subtrees at once, enable "
                   "mirrors for their common parent",
                   MIRROR_SUBTREES_MAX);
        return ERR_TOO_LARGE;
    }
    return 0;
}

/* mirror.enable is a create, which replaces an existing entry. Only the leader can choose between
 * the two, because the server that builds the request may be behind. */
static int mirror_entry_resolve(struct resolver *r, const struct want *w, struct done *done)
{
    struct node n;

    done->stat_of = w->path;
    if (node_read(&r->tx.over.view, w->path, &n)) return tx_set(&r->tx, w->path, w->data, -1);
    return tx_create(&r->tx, w->path, w->data, TX_PARENTS, &r->created);
}

static int create_resolve(struct resolver *r, const struct want *w, struct done *done)
{
    const struct tx_creation how = { .flags = w->flags,
                                     .ttl_ms = w->ttl_ms,
                                     .linger_ms = w->linger_ms };
    int code = tx_create_as(&r->tx, w->path, w->data, &how, &r->created);

    done->stat_of = buf_bytes(&r->created);
    done->has_written = true;
    return code != 0 ? code : tx_init_acl(&r->tx, done->stat_of, w->acl);
}

static int delete_tree_resolve(struct resolver *r, const struct want *w, struct done *done)
{
    struct tx_deleted deleted;
    int code = tx_delete_tree(&r->tx, w->path, w->partly, &deleted);

    if (w->partly) r->tx.partly_max = (uint32_t) deleted.nodes; /* for smaller_step() */
    done->nodes = deleted.nodes;
    done->more = deleted.more;
    return code;
}

static int quota_resolve(struct resolver *r, const struct want *w)
{
    struct quota old = { 0 };

    if (path_check(w->path) == 0) MAYBE(quota_read(&r->tx.over.view, w->path, &old));
    return tx_quota(&r->tx, w->path, w->nodes_max == WANT_LIMIT_KEPT ? old.nodes_max : w->nodes_max,
                    w->bytes_max == WANT_LIMIT_KEPT ? old.bytes_max : w->bytes_max);
}

static int alive_check(struct resolver *r, const struct want *w)
{
    struct session s;

    if (w->token == ABANDON_SESSION) return ERR_CANCELLED;
    return session_read(&r->tx.over.view, w->token, &s) ? 0 : ERR_GUARD_FAILED;
}

static int read_check(struct resolver *r, const struct want *w)
{
    struct node n;
    int code = r->tx.long_paths ? path_check_long(w->path) : path_check(w->path);
    /* An ACL contains password hashes. */
    const enum permission needed = w->kind == WANT_GET_ACL ? PERMISSION_ADMIN : PERMISSION_READ;

    if (code == 0) code = tx_ask(&r->tx, needed, w->path);
    if (code != 0) return code;
    if (!node_find(&r->tx.over.view, w->path, &n))
        return w->path.len <= PATH_BYTES_MAX || w->kind == WANT_GET_ACL ? 0 : ERR_TOO_LARGE;
    tx_charge(&r->tx, cost_of_load(&n));
    code = tx_ask_acl(&r->tx, w->kind == WANT_GET_ACL ? ACL_ADMIN : ACL_READ, w->path, &n);
    return code != 0 ? code : tx_check_cost(&r->tx, 0);
}

/* Before anything is done for a want that brings more with it than itself, or that tells by its
 * failure what is there. */
static int want_allowed(struct resolver *r, const struct want *w)
{
    if (want_is_guard(w->kind) || !path_is_reserved(w->path)) return 0;
    return ownership_allows(r, w) ? 0 : tx_ask(&r->tx, PERMISSION_ADMIN, w->path);
}

/* Whether a create with the options of `w` would give the node `n` the lifetime that it has. */
static bool has_lifetime(const struct tx *t, const struct want *w, const struct node *n)
{
    if ((w->flags & TX_EPHEMERAL) != 0 && (n->owner == 0 || n->owner != t->session)) return false;
    return w->ttl_ms == 0 || (n->life == NODE_TTL && n->life_ms == w->ttl_ms);
}

/* A user with neither permission is always denied the create, so that the message does not reveal
 * whether the node exists. */
static bool put_replaces(struct tx *t, const struct want *w)
{
    const struct permission_request *who = t->who;
    struct node n;

    if (path_check_long(w->path) != 0) return false;
    if (who != NULL && !who->only_notes && !who->may(who, PERMISSION_WRITE, w->path) &&
        !who->may(who, PERMISSION_CREATE, w->path)) return false;
    return node_read_head(&t->over.view, w->path, &n) && has_lifetime(t, w, &n);
}

/* Turns a put into the set or the create that it stands for, before any check looks at it. The
 * checks of recipes and rules read the whole request again, so there it stays a put, and fails. */
static void put_decide(struct resolver *r, struct want *w)
{
    if (path_is_reserved(w->path)) return;
    w->kind = put_replaces(&r->tx, w) ? WANT_SET : WANT_CREATE_AS;
}

/* Does what is wanted. */
static int want_resolve(struct resolver *r, const struct want *w, struct done *done)
{
    *done = (struct done){ 0 };
    switch (w->kind) {
    case WANT_CHECK:
        done->stat_of = w->path;
        return tx_check(&r->tx, w->path, w->version);
    case WANT_CHECK_ABSENT:
        return tx_check_absent(&r->tx, w->path);
    case WANT_GUARD:
        return tx_guard(&r->tx, w->path, w->token);
    case WANT_ALIVE:
    case WANT_ZOOKEEPER:
        return alive_check(r, w);
    case WANT_GET:
    case WANT_STAT:
    case WANT_GET_ACL:
        done->stat_of = w->path;
        return read_check(r, w);
    case WANT_CREATE:
    case WANT_CREATE_AS:
        if (w->kind == WANT_CREATE && w->flags == TX_PARENTS && is_mirror_entry(w->path)) {
            return mirror_entry_resolve(r, w, done);
        }
        return create_resolve(r, w, done);
    case WANT_SET:
        done->stat_of = w->path;
        done->has_written = true;
        return tx_set(&r->tx, w->path, w->data, w->version);
    case WANT_TOUCH:
        done->stat_of = w->path;
        return tx_touch(&r->tx, w->path);
    case WANT_DELETE:
        return tx_delete(&r->tx, w->path, w->version);
    case WANT_DELETE_TREE:
        return delete_tree_resolve(r, w, done);
    case WANT_COPY:
        return tx_copy(&r->tx, w->path, w->to, &done->nodes);
    case WANT_QUOTA:
        return quota_resolve(r, w);
    case WANT_SEQUENCE:
        return tx_raise_sequence(&r->tx, w->path, w->token);
    case WANT_SET_ACL:
        done->stat_of = w->path;
        return tx_set_acl(&r->tx, w->path, w->acl, w->version);
    case WANT_RESTORE:
        done->stat_of = w->path;
        return tx_restore(&r->tx, w->path, &w->history,
                          (struct node_acl){ w->acl, (int32_t) w->version });
    case WANT_PUT:
        buf_printf(&r->tx.why, "put cannot write below /tidelock: use create or set");
        return ERR_RESERVED;
    }
    return ERR_BAD_MESSAGE;
}

/* Only ZooKeeper clients and the importer create long paths. For any other request, a long
 * path is too large unless its node exists. */
static int want_resolve_any_path(struct resolver *r, const struct request *q,
                                 const struct want *w, struct done *done)
{
    const bool may_create = r->zookeeper->active || q->restores;
    const bool creates =
        w->kind == WANT_CREATE || w->kind == WANT_CREATE_AS || w->kind == WANT_COPY;

    r->tx.long_paths = may_create || !creates;
    const int code = want_resolve(r, w, done);

    r->tx.long_paths = false;
    if (code == ERR_NO_NODE && !may_create && w->path.len > PATH_BYTES_MAX) return ERR_TOO_LARGE;
    return code;
}

/* A request for the previous source of a migrating recipe writes nothing itself.
 * deployment_finish() aborts the migration, whose undo restores that source. */
static bool want_aborts(struct resolver *r, const struct want *w)
{
    const struct done done = { .stat_of = w->kind == WANT_SET ? w->path : (struct bytes){ 0 } };
    struct node n;

    if (tx_check_cost(&r->tx, 0) != 0 || !migration_is_aborted_by(r, w)) return false;
    if (!node_read(&r->tx.over.view, w->path, &n)) return false;
    tx_charge(&r->tx, cost_of_load(&n));
    if (tx_ask(&r->tx, PERMISSION_WRITE, w->path) != 0) return false;
    put_part(r, w, &done);
    return true;
}

/* Recipes, permission rules and mirror settings are all stored below /tidelock. */
static bool may_be_reserved(const struct want *w)
{
    return w->kind == WANT_COPY || (w->kind != WANT_PUT && path_is_reserved(w->path));
}

static int reserved_check(struct resolver *r, const struct want *w, uint64_t fuel_first,
                          struct rules_request *rules)
{
    int code = ownership_assign(r, w);

    if (code == 0) code = recipe_check(r, w, fuel_first);
    return code != 0 ? code : rules_stored_check(r, w, rules);
}

/* The request is rejected next, so the change needs a transaction of its own. */
static void keep_existing(struct resolver *r, const struct want *w)
{
    const struct tx_creation how = { .flags = w->flags, .ttl_ms = w->ttl_ms };

    if (w->kind != WANT_CREATE && w->kind != WANT_CREATE_AS) return;
    txn_begin(r, 0, 0);
    tx_keep_existing(&r->tx, w->path, &how);
    if (r->tx.ops.len > 0) txn_commit(r, &(struct asker){ 0 }, 0, (struct bytes){ 0 });
}

/* All wants in order; at the first that fails refuses the whole and is false. */
static bool wants_resolve(struct resolver *r, const struct asker *a,
                          const struct request *q, uint32_t *parts_count)
{
    struct reader wants = reader_of(q->wants);
    struct done done;
    struct want w;
    struct rules_request rules = { 0 };
    const uint64_t fuel_first = r->fuel;

    *parts_count = 0;
    buf_clear(&r->parts);
    zookeeper_write_begin(r->zookeeper, q);
    for (uint32_t i = 0; i < q->wants_count; i++) {
        int code = want_next(&wants, &w);

        CHECK(code == 0); /* request_decode() has seen them all */
        if (tx_gives_way(&r->tx)) return false;
        if (i > 0 && quarantine_is_past(r->quarantine, DEADLINE_OF_REQUEST)) {
            txn_refuse(r, a, ERR_TOO_LARGE, BYTES_LIT(DEADLINE_WHY), i);
            return false;
        }
        if (w.kind == WANT_PUT) put_decide(r, &w);
        const bool reserved = may_be_reserved(&w);

        if (reserved) code = want_allowed(r, &w);
        if (reserved && code == 0 && want_aborts(r, &w)) {
            *parts_count += 1;
            continue;
        }
        if (reserved && code == 0) code = reserved_check(r, &w, fuel_first, &rules);
        if (code == ERR_NO_RECIPE && require_cycle_explain(r, q, &w))
            code = ERR_SCRIPT_FAILED;
        if (code == ERR_NOT_PERMITTED) (void) txn_allowed(r); /* what it takes */
        if (code != 0) {
            txn_refuse(r, a, code, buf_bytes(&r->out.message), i);
            return false;
        }
        struct io_budget spare;

        tx_seeks_begin(&r->tx, &spare);
        if (reserved) code = recipe_keep(r, &w);
        if (reserved && code == 0) code = rules_keep(r, &w);
        if (code == 0) code = zookeeper_want_admit(r, &w);
        if (reserved && code == 0) code = mirror_entry_check(r, &w);
        if (code == 0) code = want_resolve_any_path(r, q, &w, &done);
        if (tx_seeks_end(&r->tx) != 0) code = ERR_TOO_LARGE;
        if (is_put_off(r)) return false;
        if (code == ERR_NOT_PERMITTED && txn_allowed(r) != 0) {
            txn_refuse(r, a, code, buf_bytes(&r->out.message), i);
            return false;
        }
        if (code == ERR_NODE_EXISTS) keep_existing(r, &w);
        if (code != 0) {
            txn_refuse(r, a, code, refusal_of(r, &w, code), i);
            return false;
        }
        if (q->single && want_is_guard(w.kind)) continue;
        put_part(r, &w, &done);
        if (r->parts.len > TXN_RESULT_BYTES_MAX) { /* before the data of many gets fills memory */
            txn_refuse(r, a, ERR_TOO_LARGE,
                       BYTES_LIT("the results exceed the response size limit"), i);
            return false;
        }
        *parts_count += 1;
    }
    uint32_t index;

    if (!rules.deletes || rules_deleted_check(r, q, &index) == 0)
        return !r->attempt.io_budget.gave_way;
    txn_refuse(r, a, ERR_IN_USE, buf_bytes(&r->out.message), index);
    return false;
}

/* A ZooKeeper multi has a result for each operation, so the error must name one. */
static void refuse_by_script(struct resolver *r, const struct asker *a)
{
    if (!r->zookeeper->active) {
        txn_refuse_script(r, a);
        return;
    }
    txn_refuse(r, a, r->out.code, buf_bytes(&r->out.message),
               zookeeper_want_at(r->zookeeper, r->triggers->triggering_op));
}

/* A ZooKeeper client sees only the code, and would take these for the outcome of its own operation. */
static int triggers_run(struct resolver *r, const struct asker *a)
{
    const int code = events_run(r, a);
    const bool misleads = code == ERR_NO_NODE || code == ERR_NODE_EXISTS || code == ERR_BAD_VERSION ||
                          code == ERR_NOT_EMPTY || code == ERR_EPHEMERAL_PARENT ||
                          code == ERR_GUARD_FAILED || code == ERR_SESSION_EXPIRED;

    if (r->zookeeper->active && misleads) r->out.code = ERR_REFUSED;
    return code;
}

/* A partial delete whose triggers are too much for one transaction is tried again with half of the
 * nodes whose triggers had run. Returns their number, or 0 if that cannot help. */
static uint32_t smaller_step(const struct resolver *r, int code, size_t own_bytes)
{
    const bool is_too_much =
        code == ERR_OVER_BUDGET || code == ERR_TOO_LARGE || (code == 0 && !txn_fits(r, 0));
    const uint32_t nodes = r->tx.partly_max;

    if (nodes <= 1 || !is_too_much) return 0;
    const size_t triggering_op = r->triggers->triggering_op;
    const uint64_t done = triggering_op < own_bytes ? nodes * triggering_op / own_bytes : nodes;

    return done < 2 ? 1 : (uint32_t) (done / 2);
}

static void write_try(struct resolver *r, const struct asker *a, const struct request *q,
                      uint32_t partly_max)
{
    struct result result = { .index = -1 };

    txn_begin_try(r, q->fence.session != 0 ? q->fence.session : a->session,
                  WRITE_OPS_MAX + (q->wants_count > MULTI_OPS_MAX ? q->wants_count : 0));
    r->tx.partly_max = partly_max;
    r->tx.reserved_allowed = true; /* this is how recipes are put; scripts may not */
    txn_ask(r, a, (struct bytes){ 0 });
    if (!wants_resolve(r, a, q, &result.parts_count)) return;
    if (!deployment_finish(r, a, q)) return;
    r->triggers->triggering_op = 0;
    const size_t own_bytes = r->tx.ops.len;
    int code = txn_allowed(r);
    if (code == 0) code = bindings_admit(r);
    if (code == 0) code = triggers_run(r, a);
    if (is_put_off(r)) return;
    partly_max = smaller_step(r, code, own_bytes);
    if (partly_max > 0) {
        write_try(r, a, q, partly_max);
        return;
    }
    if (code == ERR_BUSY) deployment_reject_own_hold(r);
    if (code != 0) {
        refuse_by_script(r, a);
        return;
    }
    if (txn_put_off_for_recall(r)) return;
    result.parts = buf_bytes(&r->parts);
    if (txn_answer(r, a, &result) && q->names_reserved) deployment_committed(r);
}

void write_resolve(struct resolver *r, const struct asker *a, const struct request *q)
{
    if (session_fence_admit(r, a, q)) write_try(r, a, q, 0);
}

bool guards_pass(struct resolver *r, const struct asker *a, const struct request *q)
{
    struct request conditions = *q;
    uint32_t parts_count;

    conditions.wants_count = q->conditions_count;
    return wants_resolve(r, a, &conditions, &parts_count);
}
