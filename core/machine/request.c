#include "core/machine/request.h"

#include "core/base/errors.h"
#include "core/base/limits.h"
#include "core/session/session.h"
#include "core/tree/path.h"
#include "core/tree/tx.h"

enum { REQUEST_VERSION_FIRST = 1, REQUEST_VERSION = 2, REQUEST_VERSION_NAMED = 3 };

/* A request travels in one message; the message's envelope is as large in both protocols.
 */
enum { ENCODED_BYTES_MAX = RPC_BYTES_MAX };

enum { WRITE_SINGLE = 1, WRITE_FENCED = 2 };

static const unsigned create_flags = TX_EPHEMERAL | TX_SEQUENTIAL | TX_PARENTS;
static const unsigned create_as_flags = create_flags | TX_CONTAINER;

enum { CREATE_HAS_ACL = 256 }; /* only in the encoded flags of CREATE_AS */

/* A PUT travels as a CREATE_AS with this invalid path, and its own path in place of the ACL. A
 * leader of release 0.5.0 can decode that, so it answers a retry with the stored result, and
 * otherwise consumes the seq and returns this text. An unknown kind would block the session. */
#define PUT_MARKER "put needs release 0.6.0 on the leader, so upgrade all servers first"

static bool has_path(enum want_kind kind)
{
    return kind != WANT_ALIVE && kind != WANT_ZOOKEEPER;
}

bool want_is_guard(enum want_kind kind)
{
    return kind == WANT_GUARD || kind == WANT_ALIVE || kind == WANT_ZOOKEEPER;
}

/* -1, "any version", becomes 0. */
static void put_version(struct buf *out, int64_t version)
{
    buf_put_uint(out, (uint64_t)version + 1);
}

static int64_t read_version(struct reader *r)
{
    int64_t version = (int64_t)(read_uint(r) - 1);

    if (version < INT32_MIN || version > INT32_MAX) r->bad = true;
    return version;
}

static struct bytes read_path(struct reader *r)
{
    struct bytes path = read_bytes(r, ENCODED_BYTES_MAX);

    if (path.ptr == NULL) r->bad = true;
    return path;
}

static void encode_put(struct buf *out, struct want w)
{
    w.kind = WANT_CREATE_AS;
    w.acl = w.path;
    w.path = BYTES_LIT(PUT_MARKER);
    want_encode(out, &w);
}

void want_encode(struct buf *out, const struct want *w)
{
    if (w->kind == WANT_PUT) {
        encode_put(out, *w);
        return;
    }
    buf_put_u8(out, (uint8_t)w->kind);
    if (has_path(w->kind)) buf_put_bytes(out, w->path);
    switch (w->kind) {
    case WANT_CHECK:
    case WANT_DELETE:
        put_version(out, w->version);
        break;
    case WANT_CHECK_ABSENT:
    case WANT_GET:
    case WANT_STAT:
    case WANT_TOUCH:
    case WANT_GET_ACL:
    case WANT_PUT:
        break;
    case WANT_GUARD:
    case WANT_ALIVE:
    case WANT_SEQUENCE:
        buf_put_uint(out, w->token);
        break;
    case WANT_ZOOKEEPER:
        buf_put_uint(out, w->token);
        buf_put_bytes(out, w->data);
        break;
    case WANT_SET_ACL:
    case WANT_RESTORE:
        put_version(out, w->version);
        buf_put_bytes(out, w->acl);
        if (w->kind == WANT_RESTORE) node_history_encode(out, &w->history);
        break;
    case WANT_CREATE:
        buf_put_uint(out, w->flags);
        buf_put_bytes(out, w->data);
        break;
    case WANT_SET:
        put_version(out, w->version);
        buf_put_bytes(out, w->data);
        break;
    case WANT_CREATE_AS:
        buf_put_uint(out, w->flags | (w->acl.len > 0 ? CREATE_HAS_ACL : 0u));
        buf_put_uint(out, w->ttl_ms);
        buf_put_uint(out, w->linger_ms);
        buf_put_bytes(out, w->data);
        if (w->acl.len > 0) buf_put_bytes(out, w->acl);
        break;
    case WANT_DELETE_TREE:
        buf_put_u8(out, w->partly);
        break;
    case WANT_COPY:
        buf_put_bytes(out, w->to);
        break;
    case WANT_QUOTA:
        buf_put_uint(out, w->nodes_max);
        buf_put_uint(out, w->bytes_max);
        break;
    }
}

static void read_create(struct reader *r, struct want *w)
{
    const bool as = w->kind == WANT_CREATE_AS;
    uint64_t flags = read_uint(r);
    const bool has_acl = as && (flags & CREATE_HAS_ACL) != 0;

    if (has_acl) flags -= CREATE_HAS_ACL;
    if ((flags & ~(uint64_t)(as ? create_as_flags : create_flags)) != 0) r->bad = true;
    w->flags = (unsigned)flags;
    if (as) w->ttl_ms = read_uint(r);
    if (as) w->linger_ms = read_uint(r);
    w->data = read_bytes(r, ENCODED_BYTES_MAX);
    if (has_acl) w->acl = read_bytes(r, ENCODED_BYTES_MAX);
    if (has_acl && w->acl.len == 0) r->bad = true;
    if (!as || !bytes_equal(w->path, BYTES_LIT(PUT_MARKER))) return;
    w->kind = WANT_PUT;
    w->path = has_acl ? w->acl : BYTES_LIT("");
    w->acl = (struct bytes){ 0 };
}

int want_next(struct reader *r, struct want *w)
{
    uint8_t kind = read_u8(r);

    *w = (struct want){ .kind = (enum want_kind)kind, .version = -1 };
    if (r->bad || kind < WANT_CHECK || kind > WANT_RESTORE) return ERR_BAD_MESSAGE;
    if (has_path(w->kind)) w->path = read_path(r);
    switch (w->kind) {
    case WANT_CHECK:
    case WANT_DELETE:
        w->version = read_version(r);
        break;
    case WANT_CHECK_ABSENT:
    case WANT_GET:
    case WANT_STAT:
    case WANT_TOUCH:
    case WANT_GET_ACL:
        break;
    case WANT_GUARD:
    case WANT_ALIVE:
    case WANT_SEQUENCE:
        w->token = read_uint(r);
        break;
    case WANT_ZOOKEEPER:
        w->token = read_uint(r);
        w->data = read_bytes(r, ENCODED_BYTES_MAX);
        break;
    case WANT_SET_ACL:
    case WANT_RESTORE:
        w->version = read_version(r);
        w->acl = read_bytes(r, ENCODED_BYTES_MAX);
        if (w->kind == WANT_RESTORE) w->history = node_history_read(r);
        break;
    case WANT_CREATE:
    case WANT_CREATE_AS:
    case WANT_PUT:
        read_create(r, w);
        break;
    case WANT_SET:
        w->version = read_version(r);
        w->data = read_bytes(r, ENCODED_BYTES_MAX);
        break;
    case WANT_DELETE_TREE:
        w->partly = read_u8(r) != 0;
        break;
    case WANT_COPY:
        w->to = read_path(r);
        break;
    case WANT_QUOTA:
        w->nodes_max = read_uint(r);
        w->bytes_max = read_uint(r);
        break;
    }
    return r->bad ? ERR_BAD_MESSAGE : 0;
}

bool want_is_separator(const struct want *w)
{
    return w->kind == WANT_GUARD && w->token == 0 && bytes_equal(w->path, BYTES_LIT("/"));
}

struct call_guards call_guards_of(const struct request *r)
{
    return (struct call_guards){ .wants = reader_of(r->wants), .role = GUARD_CONDITION };
}

bool call_guards_next(struct call_guards *each, struct want *w)
{
    while (reader_left(&each->wants) > 0 && want_next(&each->wants, w) == 0) {
        if (w->kind != WANT_GUARD) continue;
        if (!want_is_separator(w)) {
            each->count++;
            return true;
        }
        if (each->role < GUARD_FENCE) each->role++;
    }
    return false;
}

static void put_wants(struct buf *out, const struct request *r)
{
    buf_put_uint(out, r->wants_count);
    buf_put_bytes_raw(out, r->wants);
}

static void put_write(struct buf *out, const struct request *r)
{
    const bool fenced = r->fence.session != 0;

    buf_put_u8(out, (r->single ? WRITE_SINGLE : 0) | (fenced ? WRITE_FENCED : 0));
    if (fenced) buf_put_uint(out, r->fence.session);
    if (fenced) buf_put_uint(out, r->fence.epoch);
    put_wants(out, r);
}

static void put_member(struct buf *out, const struct member_ask *m)
{
    buf_put_u8(out, (uint8_t)m->action);
    buf_put_uint(out, m->id);
    buf_put_u8(out, (uint8_t)m->kind);
    buf_put_u64(out, m->incarnation);
    buf_put_bytes(out, m->peer);
    buf_put_bytes(out, m->client);
    buf_put_uint(out, m->number);
}

static void put_user(struct buf *out, const struct user_ask *u)
{
    buf_put_u8(out, (uint8_t)u->action);
    buf_put_bytes(out, u->name);
    buf_put_uint(out, u->number);
    buf_put_u8(out, u->admin);
    buf_put_bytes(out, u->hash);
    buf_put_bytes(out, u->cert);
    buf_put_bytes(out, u->note);
    buf_put_uint(out, u->ttl_ms);
}

void request_encode(struct buf *out, const struct request *r)
{
    buf_put_u8(out, r->by == 0 ? REQUEST_VERSION : REQUEST_VERSION_NAMED);
    buf_put_u8(out, (uint8_t)r->kind);
    if (r->by != 0) buf_put_uint(out, r->by);
    buf_put_uint(out, r->session);
    buf_put_uint(out, r->seq);
    buf_put_uint(out, r->ack);
    switch (r->kind) {
    case REQUEST_WRITE:
        put_write(out, r);
        break;
    case REQUEST_CALL:
        buf_put_bytes(out, r->recipe);
        buf_put_bytes(out, r->function);
        buf_put_bytes(out, r->args);
        buf_put_uint(out, r->timeout_ms);
        put_wants(out, r);
        break;
    case REQUEST_CANCEL:
        buf_put_uint(out, r->target_seq);
        break;
    case REQUEST_SESSION_OPEN:
        buf_put_uint(out, r->timeout_ms);
        buf_put_bytes(out, r->secret);
        break;
    case REQUEST_SESSION_CLOSE:
        break;
    case REQUEST_MEMBER:
        put_member(out, &r->member);
        break;
    case REQUEST_LEVEL:
        buf_put_uint(out, r->level.number);
        buf_put_u64(out, r->level.founding);
        break;
    case REQUEST_USER:
        put_user(out, &r->user);
        break;
    case REQUEST_ACK:
        buf_put_uint(out, r->target_seq);
        buf_put_bytes(out, r->except);
        break;
    }
}

/* Walks the wants, so that who resolves them later meets no bad one half way. `others`
 * counts what is no guard. */
static int read_wants(struct reader *reader, struct request *r, uint32_t *others)
{
    uint64_t count = read_uint(reader);
    const uint8_t *first = reader->at;
    uint32_t separators = 0;
    struct want w;

    *others = 0;
    if (reader->bad) return ERR_BAD_MESSAGE;
    if (count > REQUEST_WANTS_MAX) return ERR_TOO_LARGE;
    for (uint64_t i = 0; i < count; i++) {
        int code = want_next(reader, &w);

        if (code != 0) return code;
        if (!want_is_guard(w.kind) && (*others)++ == 0) r->first_path = w.path;
        separators += want_is_separator(&w);
        r->conditions_count += separators < GUARD_HOLDING;
        r->restores |= w.kind == WANT_RESTORE;
        r->names_reserved |= path_is_reserved(w.kind == WANT_COPY ? w.to : w.path);
    }
    if (*others > MULTI_OPS_MAX && r->fence.session == 0) return ERR_TOO_LARGE;
    r->expects_grant = separators >= GUARD_EXPECTS_GRANT;
    r->wants_count = (uint32_t)count;
    r->wants = bytes_of(first, (size_t)(reader->at - first));
    return 0;
}

static void read_fence(struct reader *reader, struct request *r)
{
    r->fence.session = read_uint(reader);
    r->fence.epoch = read_uint(reader);
    if (r->fence.session == 0 || r->session != 0) reader->bad = true;
}

static int read_write(struct reader *reader, struct request *r)
{
    const uint8_t flags = read_u8(reader);
    uint32_t others;

    if ((flags & WRITE_FENCED) != 0) read_fence(reader, r);
    const int code = read_wants(reader, r, &others);
    const bool resumes = r->fence.session != 0 && r->fence.epoch == FENCE_RESUME;

    if (code != 0) return code;
    r->single = (flags & WRITE_SINGLE) != 0;
    if (flags > (WRITE_SINGLE | WRITE_FENCED) || (r->single && others != 1)) return ERR_BAD_MESSAGE;
    return resumes && r->wants_count > 0 ? ERR_BAD_MESSAGE : 0;
}

static int read_call(struct reader *reader, struct request *r)
{
    uint32_t others;
    int code;

    r->recipe = read_bytes(reader, ENCODED_BYTES_MAX);
    r->function = read_bytes(reader, ENCODED_BYTES_MAX);
    r->args = read_bytes(reader, ENCODED_BYTES_MAX);
    r->timeout_ms = read_uint(reader);
    code = read_wants(reader, r, &others);
    if (code != 0) return code;
    if (r->recipe.len == 0 || r->function.len == 0 || r->args.len == 0 || others > 0) {
        return ERR_BAD_MESSAGE;
    }
    return 0;
}

/* Whether what is asked makes sense is roster_change()'s to say. */
static int read_member(struct reader *reader, struct member_ask *m)
{
    uint8_t action = read_u8(reader), kind;
    uint64_t id = read_uint(reader);

    kind = read_u8(reader);
    if (reader->bad || id > NODES_MAX || kind > MEMBER_LEARNER) return ERR_BAD_MESSAGE;
    if (action < MEMBER_ADD || action > MEMBER_REMOVE) return ERR_BAD_MESSAGE;
    *m = (struct member_ask){ .action = (enum member_action)action,
                              .id = (uint32_t)id,
                              .kind = (enum member_kind)kind };
    m->incarnation = read_u64(reader);
    m->peer = read_bytes(reader, MEMBER_ADDRESS_MAX);
    m->client = read_bytes(reader, MEMBER_ADDRESS_MAX);
    const uint64_t number = read_uint(reader);

    m->number = (uint32_t)number;
    return reader->bad || number > UINT32_MAX ? ERR_BAD_MESSAGE : 0;
}

/* Whether the cluster may stand there is the leader's to say. */
static int read_level(struct reader *reader, struct format_version *l)
{
    const uint64_t number = read_uint(reader);

    *l = (struct format_version){ .number = (uint32_t)number, .founding = read_u64(reader) };
    return number < LEVEL_FIRST || number > UINT32_MAX ? ERR_BAD_MESSAGE : 0;
}

/* A line of a key's node: nothing in it may begin another. */
static bool is_line(struct bytes text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.ptr[i] < ' ' || text.ptr[i] == 0x7f) return false;
    }
    return true;
}

static bool user_fits(const struct user_ask *u)
{
    if (u->action == USER_REMOVE) {
        return u->hash.ptr == NULL && u->cert.ptr == NULL && u->note.ptr == NULL && !u->admin &&
               u->ttl_ms == 0;
    }
    if (u->number != 0 || (u->hash.ptr == NULL) == (u->cert.ptr == NULL)) return false;
    return (u->cert.ptr == NULL ? u->hash.len == KEY_HASH_BYTES : u->cert.len > 0) &&
           is_line(u->cert) && is_line(u->note);
}

static int read_user(struct reader *reader, struct user_ask *u)
{
    const uint8_t action = read_u8(reader);

    if (action < USER_ADD || action > USER_REMOVE) return ERR_BAD_MESSAGE;
    *u = (struct user_ask){ .action = (enum user_action)action };
    u->name = read_bytes(reader, ACCESS_NAME_MAX);
    u->number = read_uint(reader);
    u->admin = read_u8(reader) != 0;
    u->hash = read_bytes(reader, KEY_HASH_BYTES);
    u->cert = read_bytes(reader, KEY_CERT_MAX);
    u->note = read_bytes(reader, KEY_NOTE_MAX);
    u->ttl_ms = read_uint(reader);
    return !reader->bad && access_name_fits(u->name) && user_fits(u) ? 0 : ERR_BAD_MESSAGE;
}

static int read_body(struct reader *reader, struct request *r)
{
    switch (r->kind) {
    case REQUEST_WRITE:
        return read_write(reader, r);
    case REQUEST_CALL:
        return read_call(reader, r);
    case REQUEST_CANCEL:
        r->target_seq = read_uint(reader);
        return r->target_seq == 0 ? ERR_BAD_MESSAGE : 0;
    case REQUEST_SESSION_OPEN:
        r->timeout_ms = read_uint(reader);
        r->secret = read_bytes(reader, SESSION_SECRET_BYTES);
        return r->secret.len != SESSION_SECRET_BYTES ? ERR_BAD_MESSAGE : 0;
    case REQUEST_SESSION_CLOSE:
        return 0;
    case REQUEST_MEMBER:
        return read_member(reader, &r->member);
    case REQUEST_LEVEL:
        return read_level(reader, &r->level);
    case REQUEST_USER:
        return read_user(reader, &r->user);
    case REQUEST_ACK:
        r->target_seq = read_uint(reader);
        r->except = read_bytes(reader, ENCODED_BYTES_MAX);
        return session_list_is_valid(r->except) ? 0 : ERR_BAD_MESSAGE;
    }
    return ERR_BAD_MESSAGE;
}

/* Which of session, seq and ack a request of each kind must and must not have. */
static bool names_fit(const struct request *r)
{
    if (r->session == 0) {
        if (r->seq != 0 || r->ack != 0) return false;
        return r->kind != REQUEST_CANCEL && r->kind != REQUEST_SESSION_CLOSE &&
               r->kind != REQUEST_ACK;
    }
    switch (r->kind) {
    case REQUEST_WRITE:
    case REQUEST_CALL:
    case REQUEST_USER:
        return r->seq != 0;
    case REQUEST_CANCEL:
    case REQUEST_ACK:
        return r->seq == 0;
    case REQUEST_SESSION_OPEN:
    case REQUEST_MEMBER:
    case REQUEST_LEVEL:
        return false;
    case REQUEST_SESSION_CLOSE:
        return true;
    }
    return false;
}

bool request_is_member(struct bytes bytes)
{
    return bytes.len >= 2 && bytes.ptr[1] == REQUEST_MEMBER &&
           bytes.ptr[0] >= REQUEST_VERSION_FIRST && bytes.ptr[0] <= REQUEST_VERSION_NAMED;
}

bool request_is_call(struct bytes bytes)
{
    return bytes.len >= 2 && bytes.ptr[1] == REQUEST_CALL;
}

int request_decode(struct bytes bytes, struct request *r)
{
    struct reader reader = reader_of(bytes);
    uint8_t version = read_u8(&reader), kind = read_u8(&reader);
    int code;

    *r = (struct request){ .kind = (enum request_kind)kind };
    if (reader.bad) return ERR_BAD_MESSAGE;
    if (version < REQUEST_VERSION_FIRST || version > REQUEST_VERSION_NAMED) {
        return ERR_OTHER_VERSION;
    }
    if (bytes.len > ENCODED_BYTES_MAX) return ERR_TOO_LARGE;
    if (kind < REQUEST_WRITE || kind > REQUEST_ACK) return ERR_BAD_MESSAGE;
    if (version == REQUEST_VERSION_NAMED) {
        r->by = read_uint(&reader);
        if (r->by == 0) return ERR_BAD_MESSAGE; /* one request has one text */
    }
    r->session = read_uint(&reader);
    r->seq = read_uint(&reader);
    r->ack = read_uint(&reader);
    if (reader.bad || !names_fit(r)) return ERR_BAD_MESSAGE;
    code = read_body(&reader, r);
    if (code != 0) return code;
    return reader_done(&reader) ? 0 : ERR_BAD_MESSAGE;
}
