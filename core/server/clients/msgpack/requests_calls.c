/* requests_calls.c -- builds the jobs for recipe calls, cancellations and queries. */
#include <inttypes.h>
#include <stdio.h>

#include "core/server/clients/msgpack/requests_inside.h"
#include "core/server/clients/job_query.h"
#include "core/session/lease.h"

enum { CALL_TIMEOUT_MAX_MS = 24 * 3600 * 1000 };

/* Splits "recipe.function". Returns false if the name has another form. */
static bool split(struct bytes name, struct bytes *recipe, struct bytes *function)
{
    const uint8_t *dot = name.len > 0 ? memchr(name.ptr, '.', name.len) : NULL;

    if (dot == NULL || dot == name.ptr || dot + 1 == name.ptr + name.len) return false;
    *recipe = bytes_of(name.ptr, (size_t) (dot - name.ptr));
    *function = bytes_of(dot + 1, name.len - recipe->len - 1);
    return true;
}

static int refuse_name(struct rpc_values *v)
{
    return requests_refuse(v, ERR_BAD_PARAMS,
                           "the function name must have the form recipe.function, such as "
                           "lock.acquire");
}

static bool is_handle(const char *text)
{
    const size_t digits = strspn(text, "0123456789");

    return digits > 0 && text[digits] == '-' &&
           strlen(text) == digits + 1 + 2 * SESSION_SECRET_BYTES &&
           strspn(text + digits + 1, "0123456789abcdef") == 2 * SESSION_SECRET_BYTES;
}

/* See LEASE_ARGUMENT_BYTES. An error never quotes the handle. */
static int pack_lease_argument(struct buf *out, struct rpc_values *v, struct bytes function)
{
    const struct bytes handle = rpc_bytes(rpc_member(v->CALL.args.any, "handle"));
    const uint64_t ttl_ms = rpc_uint(rpc_member(v->CALL.args.any, "ttl"), 0);
    char text[LEASE_ARGUMENT_BYTES] = "";

    if (bytes_equal(function, BYTES_LIT("keep"))) {
        snprintf(text, sizeof text, "%" PRIu64, ttl_ms <= LEASE_TTL_MAX_MS ? ttl_ms : 0);
    } else if (bytes_equal(function, BYTES_LIT("renew")) ||
               bytes_equal(function, BYTES_LIT("release"))) {
        if (handle.len > 0 && handle.len < sizeof text)
            memcpy(text, handle.ptr, handle.len);
        if (strlen(text) != handle.len || !is_handle(text))
            return requests_refuse(
                v, ERR_BAD_PARAMS,
                "this is not the handle of a lease, which is a number, a dash "
                "and 32 hexadecimal digits");
    } else if (bytes_equal(function, BYTES_LIT("claim"))) {
        if (handle.len == 2 * REQUEST_DIGEST_DIGITS) memcpy(text, handle.ptr, handle.len);
        if (strspn(text, "0123456789abcdef") != 2 * REQUEST_DIGEST_DIGITS)
            return requests_refuse(v, ERR_BAD_PARAMS, "a claim needs two digests");
    } else {
        return requests_refuse(v, ERR_NO_FUNCTION,
                               "leases have `keep`, `renew` and `release`");
    }
    pack_bin(out, bytes_of(text, sizeof text));
    return 0;
}

int requests_call(struct requests *q, struct rpc_values *v, struct job *j)
{
    struct request r = { .kind = REQUEST_CALL, .timeout_ms = v->CALL.timeout_ms.number };
    const struct bytes name = v->CALL.function.bytes;

    int code = write_begin(q, v, &v->CALL.write, &r, j);
    if (code != 0) return code;
    if (!split(name, &r.recipe, &r.function)) return refuse_name(v);
    if (r.timeout_ms > CALL_TIMEOUT_MAX_MS) {
        return requests_refuse(v, ERR_BAD_OPTION,
                               "timeout_ms must be at most 86400000 (one day)");
    }
    buf_clear(&q->args);
    if (bytes_equal(r.recipe, BYTES_LIT(LEASE_RECIPE))) {
        r.recipe = BYTES_LIT(LEASE_RECIPE_FORWARDED);
        code = pack_lease_argument(&q->args, v, r.function);
    } else {
        pack_object(&q->args, v->CALL.args.any);
    }
    r.args = buf_bytes(&q->args);
    return code != 0 ? code : write_end(q, v, &r, j);
}

int requests_cancel(struct rpc_values *v, struct job *j)
{
    const struct request r = { .kind = REQUEST_CANCEL,
                               .session = v->CALL_CANCEL.session.number,
                               .target_seq = v->CALL_CANCEL.seq.number };

    if (r.session == 0 || r.target_seq == 0) {
        return requests_refuse(v, ERR_BAD_PARAMS,
                               "`session` and `seq` must be 1 or higher");
    }
    job_build_write(j, &r);
    return 0;
}

/* --- queries --- */

int requests_query(struct requests *q, struct rpc_values *v, struct job *j)
{
    struct query query;

    int code = requests_level(v, &v->QUERY.read, j);
    if (code != 0) return code;
    if (!split(v->QUERY.function.bytes, &query.recipe, &query.function))
        return refuse_name(v);
    buf_clear(&q->args);
    pack_object(&q->args, v->QUERY.args.any);
    query.args = buf_bytes(&q->args);
    job_build_query(j, &query);
    query_set_subtree(j, rpc_bytes(rpc_member(v->QUERY.args.any, "path")));
    j->snapshot = v->QUERY.snapshot.number;
    j->wants_snapshot = v->QUERY.snapshot.given;
    j->explains = v->QUERY.explain.number != 0;
    return 0;
}
