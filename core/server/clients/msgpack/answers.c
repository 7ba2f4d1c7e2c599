#include "core/server/clients/msgpack/answers.h"

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/machine/request.h"
#include "core/rpc/packer.h"
#include "core/server/clients/conn.h"
#include "core/server/clients/msgpack/fields.h"
#include "core/server/clients/msgpack/conn_state.h"
#include "core/server/clients/msgpack/users.h"

static inline void put_stat(struct buf *out, const struct stat_view *s, bool packed)
{
    enum { FIXMAP = 0x80, FIXARRAY = 0x90, FIELDS = 1 + STAT_FIELDS_COUNT };
    uint8_t *at = cursor_begin(out, FIELDS, FIELDS * PACKED_NAME_BYTES_MAX);

    static_assert(STAT_FIELDS_COUNT < 16, "a fixmap or a fixarray holds the fields");
    at = packer_name(at, "stat");
    *at++ = (packed ? FIXARRAY : FIXMAP) | STAT_FIELDS_COUNT;
#define F(member, name)                                                                    \
    if (!packed) at = packer_name(at, name);                                               \
    at = _Generic(s->member, uint64_t : packer_uint, default : packer_int)(at, s->member);
    STAT_FIELDS(F)
#undef F
    cursor_end(out, at);
}

void answer_put_stat(struct buf *out, const struct stat_view *s)
{
    put_stat(out, s, false);
}

void answer_put_result_stat(struct buf *out, const struct job *j, const struct stat_view *s)
{
    put_stat(out, s, msgpack_conn_of(j->conn)->wants_packed_stat);
}

void answer_put_age(struct buf *out, const struct job *j)
{
    if (j->class == JOB_LOCAL) put_uint(out, "age_ms", j->age_ms);
}

/* What a recipe gave. */
static void put_value(struct buf *out, const struct job *j, struct bytes value)
{
    pack_cstr(out, "value");
    if (value.ptr == NULL) {
        pack_nil(out);
    } else if (msgpack_conn_of(j->conn)->proto > 1) {
        pack_text_keys(out, value);
    } else {
        buf_put_bytes_raw(out, value);
    }
}

/* --- errors --- */

static void put_details(struct buf *out, const struct job *j, const struct result *r)
{
    bool indexed = j->method == METHOD_MULTI && r->index >= 0;
    bool value = r->value.ptr != NULL, busy = r->code == ERR_BUSY;
    const bool persists = busy && rpc_error_persists(r->code, r->message);

    pack_map(out, 1u + indexed + value + busy + persists);
    put_uint(out, "zxid", r->zxid);
    if (busy) rpc_put_retry(out, j->id, persists);
    if (indexed) {
        put_int(out, "index", r->index < j->guards ? -1 : r->index - (int64_t) j->guards);
    }
    if (value) put_value(out, j, r->value);
}

static void answer_refusal(struct buf *out, const struct job *j, const struct result *r)
{
    pack_array(out, 4);
    pack_uint(out, 1);
    pack_uint(out, j->id);
    pack_map(out, 4);
    put_int(out, "code", r->code);
    put_str(out, "name", error_name(r->code));
    pack_cstr(out, "message");
    pack_message(out, r->message.len > 0 ? r->message : bytes_str(error_text(r->code)));
    pack_cstr(out, "details");
    put_details(out, j, r);
    pack_nil(out);
}

/* --- writes --- */

static const char *kind_name(unsigned kind)
{
    switch ((enum want_kind) kind) {
    case WANT_CHECK:
        return "check";
    case WANT_CHECK_ABSENT:
        return "absent";
    case WANT_GUARD:
        return "guard";
    case WANT_ALIVE:
    case WANT_ZOOKEEPER:
        return "alive";
    case WANT_CREATE:
    case WANT_CREATE_AS:
        return "create";
    case WANT_SET:
    case WANT_PUT:
        return "set";
    case WANT_DELETE:
        return "delete";
    case WANT_GET:
    case WANT_GET_ACL:
        return "get";
    case WANT_STAT:
    case WANT_SET_ACL:
    case WANT_RESTORE:
        return "stat";
    case WANT_TOUCH:
        return "touch";
    case WANT_DELETE_TREE:
        return "delete_tree";
    case WANT_COPY:
        return "copy";
    case WANT_QUOTA:
        return "quota";
    case WANT_SEQUENCE:
        return "sequence";
    }
    return "unknown";
}

/* What an op has to tell beside its kind, path and stat. */
static void put_part_rest(struct buf *out, const struct result_part *part)
{
    if (part->kind == WANT_GET) {
        pack_cstr(out, "data");
        pack_bin(out, part->data);
    } else if (part->kind == WANT_DELETE_TREE) {
        put_uint(out, "deleted", part->id);
    } else if (part->kind == WANT_COPY) {
        put_uint(out, "copied", part->id);
    }
}

static void put_part(struct buf *out, const struct result_part *part)
{
    const bool reads = part->kind == WANT_GET || part->kind == WANT_STAT;
    const bool rest =
        part->kind == WANT_GET || part->kind == WANT_DELETE_TREE || part->kind == WANT_COPY;

    pack_map(out, 1u + (part->path.ptr != NULL) + (part->has_stat || reads) + rest);
    put_str(out, "kind", kind_name(part->kind));
    if (part->path.ptr != NULL) {
        pack_cstr(out, "path");
        pack_str(out, part->path);
    }
    if (part->has_stat) {
        answer_put_stat(out, &part->stat);
    } else if (reads) {
        pack_cstr(out, "stat");
        pack_nil(out);
    }
    put_part_rest(out, part);
}

/* The caller's ops only: its guards stand before them in the result. A seq may be repeated
 * with another request, and this is the result of the first. */
static void answer_multi(struct buf *out, const struct job *j, const struct result *r)
{
    struct result_parts parts = result_parts_of(r);
    struct result_part part;

    const uint32_t guards = j->guards < r->parts_count ? j->guards : r->parts_count;

    pack_map(out, 2);
    put_uint(out, "zxid", r->zxid);
    pack_cstr(out, "results");
    pack_array(out, r->parts_count - guards);
    for (uint32_t i = 0; i < r->parts_count; i++) {
        CHECK(result_part_next(&parts, &part) == 0);
        if (i >= guards) put_part(out, &part);
    }
}

/* A single write has one part, because its guards have none. */
static void answer_node(struct buf *out, const struct job *j, const struct result *r)
{
    const struct result_part *part = &r->first;
    bool path = j->method == METHOD_CREATE, stat = j->method != METHOD_DELETE;

    pack_map(out, 1u + path + stat + (j->method == METHOD_PUT));
    if (j->method == METHOD_PUT) put_bool(out, "created", part->kind == WANT_CREATE);
    if (path) {
        pack_cstr(out, "path");
        pack_str(out, part->path);
    }
    put_uint(out, "zxid", r->zxid);
    if (stat) answer_put_result_stat(out, j, &part->stat);
}

static void answer_subtree(struct buf *out, const struct job *j, const struct result *r)
{
    const struct result_part *part = &r->first;
    const bool deletes = j->method == METHOD_DELETE_TREE;

    pack_map(out, 2u + deletes);
    put_uint(out, "zxid", r->zxid);
    put_uint(out, deletes ? "deleted" : "copied", part->id);
    if (!deletes) return;
    put_bool(out, "more", part->more);
}

static void answer_open(struct buf *out, const struct job *j, const struct result *r)
{
    pack_map(out, 4);
    put_uint(out, "id", r->first.id);
    pack_cstr(out, "secret");
    pack_bin(out, bytes_of(j->secret, sizeof j->secret));
    put_uint(out, "timeout_ms", j->timeout_ms);
    put_uint(out, "zxid", r->zxid);
}

static void answer_call(struct buf *out, const struct job *j, const struct result *r)
{
    pack_map(out, 2u + (j->snapshot != 0));
    put_value(out, j, r->value);
    if (j->snapshot != 0) put_uint(out, "snapshot", j->snapshot);
    put_uint(out, "zxid", r->zxid);
}

static bool is_member_change(unsigned method)
{
    return method == METHOD_MEMBER_ADD || method == METHOD_MEMBER_PROMOTE ||
           method == METHOD_MEMBER_DEMOTE || method == METHOD_MEMBER_REMOVE ||
           method == METHOD_MEMBER_JOIN;
}

void answer_result(struct buf *out, struct job *j, const struct result *r)
{
    if (!conn_hears(j->conn)) return; /* thousands of large results may still be due */
    if (r->code == ERR_NO_NODE && j->method == METHOD_MIRROR_DISABLE) {
        rpc_error(out, j->id, r->code,
                  "linearizable mirrors are not enabled for this path: see `tidelock mirror list`");
        return;
    }
    if (r->code != 0) {
        answer_refusal(out, j, r);
        return;
    }
    if (is_member_change(j->method)) {
        answer_member(out, j, r);
        return;
    }
    rpc_response_begin(out, j->id);
    if (j->method == METHOD_CREATE || j->method == METHOD_SET || j->method == METHOD_PUT ||
        j->method == METHOD_DELETE || j->method == METHOD_TOUCH) {
        answer_node(out, j, r);
    } else if (j->method == METHOD_DELETE_TREE || j->method == METHOD_COPY) {
        answer_subtree(out, j, r);
    } else if (j->method == METHOD_MULTI) {
        answer_multi(out, j, r);
    } else if (j->method == METHOD_CALL || j->method == METHOD_QUERY) {
        answer_call(out, j, r);
    } else if (j->method == METHOD_SESSION_OPEN) {
        answer_open(out, j, r);
    } else if (j->method == METHOD_USER_ADD || j->method == METHOD_USER_REMOVE) {
        users_answer(out, j, r);
    } else {
        pack_map(out, 1);
        put_uint(out, "zxid", r->zxid);
    }
}
