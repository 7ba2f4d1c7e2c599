/* answers_reads.c -- serves reads from the applied state. See answers.h. */
#include "core/base/check.h"
#include "core/server/clients/acl_reads.h"
#include "core/server/clients/job_read.h"
#include "core/server/clients/meter.h"
#include "core/server/clients/read_auth.h"
#include "core/server/clients/msgpack/answers.h"
#include "core/server/clients/msgpack/fields.h"
#include "core/server/clients/msgpack/conn_state.h"
#include "core/server/clients/mirror_leases.h"
#include "core/server/clients/msgpack/grants.h"
#include "core/server/clients/msgpack/history.h"
#include "core/server/clients/msgpack/mirrors.h"
#include "core/server/clients/msgpack/recipe_plan.h"
#include "core/server/clients/msgpack/rules.h"
#include "core/server/clients/msgpack/users.h"
#include "core/server/clients/watches.h"
#include "core/tree/path.h"

enum {
    CHILDREN_DEFAULT = 1000,
    CHILDREN_BYTES_AIM = 1 << 20, /* a page ends once its names reach this size */
};

static int fail(struct buf *out, const struct job *j, int code)
{
    rpc_error(out, j->id, code, NULL);
    return code;
}

/* Sends an error that names the path, in the same format as a write's error. If the path is
 * invalid, the message explains why. */
static int fail_at(struct buf *out, const struct job *j, int code, struct bytes path,
                   struct buf *scratch)
{
    const bool fits = path.len <= PATH_BYTES_MAX; /* a truncated path would not help */

    buf_clear(scratch);
    result_put_message(scratch, code, fits ? path : BYTES_LIT("the path"));
    if (path_check(path) != 0) {
        buf_put_bytes_raw(scratch, BYTES_LIT(": "));
        buf_put_bytes_raw(scratch, bytes_str(path_mistake(path)));
    }
    buf_put_u8(scratch, '\0');
    rpc_error(out, j->id, code, (const char *) scratch->ptr);
    return code;
}

static int fail_by_acl(struct buf *out, const struct job *j, struct bytes path,
                       struct buf *scratch)
{
    acl_read_denial_text(scratch, path);
    rpc_error(out, j->id, ERR_NOT_PERMITTED, (const char *) scratch->ptr);
    return ERR_NOT_PERMITTED;
}

static void answer_get(struct buf *out, const struct job *j, const struct node *n,
                       uint64_t zxid)
{
    const struct stat_view stat = node_stat(n);
    bool data = j->method == METHOD_GET;

    rpc_response_begin(out, j->id);
    pack_map(out, 2u + data + (j->class == JOB_LOCAL));
    answer_put_age(out, j);
    if (data) {
        pack_cstr(out, "data");
        pack_bin(out, n->data);
    }
    answer_put_result_stat(out, j, &stat);
    put_uint(out, "zxid", zxid);
}

int answer_too_hidden(struct buf *out, const struct job *j)
{
    rpc_error(out, j->id, ERR_TOO_LARGE,
              "too_large: this subtree contains too many nodes that you have no "
              "permission to read. Request a smaller subtree");
    return ERR_TOO_LARGE;
}

struct names_page {
    struct buf *names; /* the names, encoded as MessagePack */
    uint32_t count;
    bool more;
    struct hidden_names filter;
};

static struct names_page children_page(struct kv_view *view, const struct read_args *args,
                                       const struct conn *c, struct buf *names)
{
    struct names_page page = { .names = names, .filter = hidden_names_of(c, args->path) };
    uint64_t limit = args->limit == 0 ? CHILDREN_DEFAULT : args->limit;
    struct buf name = { 0 }, next = { 0 };

    if (limit > LIST_COUNT_MAX) limit = LIST_COUNT_MAX;
    buf_clear(names);
    buf_put_bytes_raw(&name, args->after);
    /* A hidden cursor counts, or `partial` would let a client search for hidden names. */
    if (name.len > 0 && page.filter.hidden.who != NULL) {
        path_join(&next, args->path, args->after);
        if (path_check_long(buf_bytes(&next)) != 0) page.filter.hidden.count++;
        else (void) hidden_is(&page.filter.hidden, buf_bytes(&next), true);
    }
    while (node_child_next(view, args->path, buf_bytes(&name), KV_FORWARD, &next)) {
        meter_add(c, METER_NAME_STEPS + args->path.len / WATCH_STEP_BYTES);
        page.more = page.count == limit || names->len >= CHILDREN_BYTES_AIM ||
                    (page.count >= METER_PAGE_NAMES_MIN &&
                     meter_cpu_steps(c->service) > METER_PAGE_STEPS);
        if (!page.more && (page.count > 0 || page.filter.hidden.count > 0) &&
            meter_cpu_steps(c->service) > METER_ATOMIC_STEPS) {
            if (page.count > 0) page.more = true;
            else page.filter.hidden.count = HIDDEN_MAX + 1;
        }
        if (page.more || page.filter.hidden.count > HIDDEN_MAX) break;
        if (!hidden_names_have(&page.filter, buf_bytes(&next))) {
            pack_str(names, buf_bytes(&next));
            page.count++;
        }
        struct buf swap = name;
        name = next;
        next = swap;
    }
    buf_fini(&name);
    buf_fini(&next);
    buf_fini(&page.filter.path);
    return page;
}

static int answer_children(struct buf *out, struct job *j, struct listing_page *listing,
                           const struct read_args *args, const struct node *n,
                           struct buf *scratch)
{
    struct kv_pausable pausable;
    struct kv_view *view =
        kv_pausable_init(&pausable, listing->view, j->tries, &j->unfinished);
    const struct stat_view stat = node_stat(n);
    const struct names_page page = children_page(view, args, j->conn, scratch);
    const bool partial = page.filter.hidden.count > 0;

    if (j->unfinished) return 0;
    if (page.filter.hidden.count > HIDDEN_MAX) return answer_too_hidden(out, j);
    const uint64_t snapshot = listing_page_end(listing, page.more, j->wants_snapshot);

    rpc_response_begin(out, j->id);
    pack_map(out, 4u + (j->class == JOB_LOCAL) + partial + (snapshot != 0));
    if (snapshot != 0) put_uint(out, "snapshot", snapshot);
    answer_put_age(out, j);
    if (partial) put_bool(out, "partial", true);
    pack_cstr(out, "children");
    pack_array(out, page.count);
    buf_put_bytes_raw(out, buf_bytes(page.names));
    put_bool(out, "more", page.more);
    answer_put_result_stat(out, j, &stat);
    put_uint(out, "zxid", listing->zxid);
    return 0;
}

static void answer_session(struct buf *out, const struct job *j, uint64_t zxid)
{
    const bool attach = j->method == METHOD_SESSION_ATTACH;

    rpc_response_begin(out, j->id);
    pack_map(out, 2u + attach);
    put_uint(out, "timeout_ms", j->timeout_ms);
    if (attach) put_uint(out, "last", j->last);
    put_uint(out, "zxid", zxid);
}

static int answer_node_read(struct buf *out, struct job *j, struct buf *scratch)
{
    struct listing_page listing;
    struct node n;

    const struct read_args args = read_args_of(j);
    int code = path_check_long(args.path);
    if (code != 0) return fail_at(out, j, code, args.path, scratch);
    if (args.after.len > LONG_PATH_BYTES_MAX) code = ERR_TOO_LARGE;
    if (code == 0 && j->method == METHOD_TREE && args.after.len > 0) {
        code = path_check_long(args.after);
    }
    if (code != 0) return fail(out, j, code);
    if (!permission_check(conn_authorize(j->conn), PERMISSION_READ, args.path)) {
        read_denial_text(scratch, args.path);
        rpc_error(out, j->id, ERR_NOT_PERMITTED, (const char *) scratch->ptr);
        return ERR_NOT_PERMITTED;
    }
    if (!listing_page_begin(&listing, j, args.path, j->method == METHOD_CHILDREN)) {
        rpc_error(out, j->id, ERR_BAD_OPTION, LISTING_GONE_WHY);
        return ERR_BAD_OPTION;
    }
    if (!(j->method == METHOD_GET ? node_find : node_read_head)(listing.view, args.path,
                                                                &n)) {
        code = args.path.len > PATH_BYTES_MAX ? ERR_TOO_LARGE : ERR_NO_NODE;
        return fail_at(out, j, code, args.path, scratch);
    }
    if (conn_acl_hides(j->conn, args.path, &n))
        return fail_by_acl(out, j, args.path, scratch);
    if (j->method == METHOD_TREE) {
        if (args.after.len > 0 && !path_is_within(args.after, args.path)) {
            return fail(out, j, ERR_BAD_PATH);
        }
        if (args.after.len > args.path.len &&
            (conn_acl_hides_path(j->conn, listing.view, args.after) ||
             conn_acl_hides_path(j->conn, listing.view, path_parent(args.after)))) {
            return fail_by_acl(out, j, args.after, scratch);
        }
        return answer_tree(out, j, &listing, scratch);
    } else if (j->method == METHOD_CHILDREN) {
        return answer_children(out, j, &listing, &args, &n, scratch);
    } else {
        answer_get(out, j, &n, listing.zxid);
    }
    return 0;
}

static void answer_watch(struct buf *out, const struct job *j, struct kv_view *view,
                         uint64_t zxid)
{
    struct watch_list list = watch_list_of(j);
    struct watch_args args;
    struct node n;

    CHECK(watch_list_next(&list, &args));
    rpc_response_begin(out, j->id);
    pack_map(out, 2);
    if (node_read_head(view, args.path, &n) && !conn_acl_hides(j->conn, args.path, &n)) {
        const struct stat_view stat = node_stat(&n);
        answer_put_result_stat(out, j, &stat);
    } else {
        pack_cstr(out, "stat");
        pack_nil(out);
    }
    put_uint(out, "zxid", zxid);
}

static void answer_watch_many(struct buf *out, const struct job *j, uint64_t zxid)
{
    const struct watch_refusal *at = (const void *) j->body.ptr;
    size_t count = j->body.len / sizeof *at;

    rpc_response_begin(out, j->id);
    pack_map(out, 2);
    put_uint(out, "zxid", zxid);
    pack_cstr(out, "refused");
    pack_array(out, (uint32_t) count);
    for (size_t i = 0; i < count; i++) {
        pack_array(out, 2);
        pack_uint(out, at[i].id);
        pack_int(out, at[i].code);
    }
}

static void answer_leader(struct buf *out, const struct job *j, uint32_t leader)
{
    rpc_response_begin(out, j->id);
    pack_map(out, 1);
    put_uint(out, "leader", leader);
}

int answer_read(struct buf *out, struct job *j)
{
    struct driver *d = j->conn->service->driver;
    const uint64_t zxid = driver_zxid(d);

    switch (j->method) {
    case METHOD_SESSION_ATTACH:
    case METHOD_SESSION_RENEW:
        answer_session(out, j, zxid);
        return 0;
    case METHOD_GRANT_WATCH:
        return grants_answer(out, j);
    case METHOD_WATCH:
        answer_watch(out, j, driver_view(d), zxid);
        return 0;
    case METHOD_WATCH_MANY:
        answer_watch_many(out, j, zxid);
        return 0;
    case METHOD_UNWATCH:
        watches_unarm(j->conn, unwatch_id_of(j));
        leases_release(j->conn, unwatch_id_of(j));
        rpc_response_begin(out, j->id);
        pack_nil(out);
        return 0;
    case METHOD_MEMBER_LIST:
        answer_member_list(out, j);
        return 0;
    case METHOD_QUOTA_LIST:
        answer_quotas(out, j);
        return 0;
    case METHOD_HISTORY:
    case METHOD_HISTORY_GET:
        return history_answer(out, j);
    case METHOD_MIRROR_LIST:
        mirrors_answer_list(out, j);
        return 0;
    case METHOD_MIRROR_LEASE:
        return mirrors_answer_lease(out, j);
    case METHOD_RECIPE_PLAN:
        return recipe_plan_answer(out, j);
    case METHOD_USER_CAN:
        return rules_answer(out, j);
    case METHOD_USER_LIST:
        return users_list(out, j);
    case METHOD_TRANSFER:
        answer_leader(out, j, driver_status(d).leader);
        return 0;
    }
    struct msgpack_all *all = j->conn->all;
    return answer_node_read(out, j, &all->scratch);
}
