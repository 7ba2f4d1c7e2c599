#include "core/server/clients/zookeeper/acl_check.h"

#include <arpa/inet.h>

#include "core/base/hash.h"
#include "core/server/clients/meter.h"
#include "core/tls/digest.h"
#include "core/tree/node.h"

/* Limits on a connection's identities. Every write sends them to the leader. */
enum { IDS_MAX = 100, IDS_BYTES_MAX = 16 << 10 };

#define WORLD  BYTES_LIT("world")
#define ANYONE BYTES_LIT("anyone")
#define DIGEST BYTES_LIT("digest")
#define IP     BYTES_LIT("ip")
#define X509   BYTES_LIT("x509")

/* --- identities --- */

static const struct zk_conn *own_of(const struct conn *c)
{
    return (const struct zk_conn *) (const void *) c->own;
}

/* NULL for an IPv6 client. An unknown address counts as 0.0.0.0. */
static const uint8_t *v4_of(const struct conn *c)
{
    static const uint8_t unknown[sizeof c->address];
    const bool is_v4 = memcmp(c->address, V4_MAPPED_PREFIX, V4_MAPPED_PREFIX_BYTES) == 0 ||
                       memcmp(c->address, unknown, sizeof unknown) == 0;

    return is_v4 ? c->address + V4_MAPPED_PREFIX_BYTES : NULL;
}

/* Returns the connection's Tidelock user (core/access), usually from its certificate, or "". */
static struct bytes user_of(const struct conn *c)
{
    return c->who.key >= PRINCIPAL_KEYS_FIRST ? bytes_str(c->who.name) : BYTES_LIT("");
}

bool zk_is_superuser(const struct conn *c)
{
    return own_of(c)->is_super || (c->who.admin && c->who.key != PRINCIPAL_UNCHECKED);
}

static bool is_user_scheme(struct bytes scheme)
{
    return bytes_equal(scheme, X509) || bytes_equal(scheme, BYTES_LIT("sasl"));
}

static bool login_next(struct reader *logins, struct jute_acl *login)
{
    if (reader_left(logins) == 0) return false;
    login->scheme = read_bytes(logins, SIZE_MAX);
    login->id = read_bytes(logins, SIZE_MAX);
    return true;
}

bool zk_identity_add(struct conn *c, const char *scheme, struct bytes id)
{
    struct zk_conn *own = zk_conn_of(c);
    struct reader logins = reader_of(buf_bytes(&own->logins));
    struct jute_acl login;

    while (login_next(&logins, &login)) {
        if (bytes_equal(login.scheme, bytes_str(scheme)) && bytes_equal(login.id, id))
            return true;
    }
    if (own->ids_count >= IDS_MAX || own->logins.len + id.len > IDS_BYTES_MAX) return false;
    acl_identity_put(&own->logins, scheme, id);
    own->ids_count++;
    return true;
}

struct bytes zk_identities(const struct conn *c)
{
    struct buf *out = &((struct zk_all *) c->all)->identities;

    buf_clear(out);
    if (zk_is_superuser(c)) {
        acl_identity_put(out, "super", BYTES_LIT(""));
        return buf_bytes(out);
    }
    buf_put_bytes_raw(out, buf_bytes(&own_of(c)->logins));
    if (v4_of(c) != NULL) acl_identity_put(out, "ip", bytes_of(v4_of(c), 4));
    if (user_of(c).len > 0) {
        acl_identity_put(out, "x509", user_of(c));
        acl_identity_put(out, "sasl", user_of(c));
    }
    return buf_bytes(out);
}

static bool is_super_digest(struct conn *c, struct bytes digest)
{
    struct node n;

    return node_read(driver_view(c->service->driver), BYTES_LIT(ACL_SUPERUSER_NODE), &n) &&
           n.data.len > 0 && bytes_equal_secret(n.data, digest);
}

/* As in ZooKeeper, any name and password is accepted. The identity matters only to ACLs that
 * name it. */
bool zk_identify(struct conn *c, struct bytes scheme, struct bytes id)
{
    struct zk_conn *own = zk_conn_of(c);
    struct buf digest = { 0 };

    if (bytes_equal(scheme, IP)) return true;
    if (!bytes_equal(scheme, DIGEST)) return false;
    tls_zookeeper_digest(&digest, id);
    const bool added = zk_identity_add(c, "digest", buf_bytes(&digest));

    own->is_super |= added && is_super_digest(c, buf_bytes(&digest));
    buf_fini(&digest);
    return added;
}

static struct bytes name_of(struct bytes digest)
{
    size_t len = 0;

    while (len < digest.len && digest.ptr[len] != ':') len++;
    return bytes_of(digest.ptr, len);
}

/* A valid digest has the form NAME:HASH, where HASH is not empty. ZooKeeper ignores trailing
 * colons. */
static bool is_valid_digest(struct bytes id)
{
    while (id.len > 0 && id.ptr[id.len - 1] == ':') id.len--;
    const size_t hash_at = name_of(id).len + 1;

    return hash_at < id.len && memchr(id.ptr + hash_at, ':', id.len - hash_at) == NULL;
}

void zk_put_ids(struct buf *out, const struct conn *c)
{
    const struct zk_conn *own = own_of(c);
    struct reader r = reader_of(buf_bytes(&own->logins));
    char text[INET6_ADDRSTRLEN] = "";

    if (v4_of(c) != NULL) (void) inet_ntop(AF_INET, v4_of(c), text, sizeof text);
    else (void) inet_ntop(AF_INET6, c->address, text, sizeof text);
    jute_put_int(out, (int32_t) own->ids_count + 1 + (user_of(c).len > 0) + own->is_super);
    jute_put_bytes(out, IP);
    jute_put_bytes(out, bytes_str(text));
    if (user_of(c).len > 0) {
        jute_put_bytes(out, X509);
        jute_put_bytes(out, user_of(c));
    }
    for (struct jute_acl login; login_next(&r, &login);) {
        jute_put_bytes(out, login.scheme);
        jute_put_bytes(out,
                       bytes_equal(login.scheme, DIGEST) ? name_of(login.id) : login.id);
    }
    if (!own->is_super) return;
    jute_put_bytes(out, BYTES_LIT("super"));
    jute_put_bytes(out, BYTES_LIT(""));
}

/* --- ACLs --- */

/* The maximum size of the hash table that detects duplicate ACL entries. An `auth` entry is
 * inserted both before and after its expansion, so the table must hold twice as many
 * entries as the largest ACL. */
enum { SEEN_MAX = 4096 };
static_assert(2 * (ACL_BYTES_MAX / 16 + IDS_MAX + 2) < SEEN_MAX, "the table never fills");

struct acl_builder {
    struct buf list;
    int32_t count;
    uint64_t seed;
    size_t mask;
    uint64_t *seen; /* a hash table of the entries' hashes; 0 marks a free slot */
};

static bool is_new(struct acl_builder *b, int32_t permissions, struct bytes scheme,
                   struct bytes id)
{
    const uint64_t hash =
        hash_keyed(id, hash_keyed(scheme, hash_u64((uint32_t) permissions, b->seed))) | 1;
    size_t at = (hash >> 1) & b->mask;

    while (b->seen[at] != 0 && b->seen[at] != hash) at = (at + 1) & b->mask;
    if (b->seen[at] == hash) return false;
    b->seen[at] = hash;
    return true;
}

static void put_entry(struct acl_builder *b, int32_t permissions, struct bytes scheme,
                      struct bytes id)
{
    if (!is_new(b, permissions, scheme, id)) return;
    jute_set_int(&b->list, 0, ++b->count);
    jute_put_int(&b->list, permissions);
    jute_put_bytes(&b->list, scheme);
    jute_put_bytes(&b->list, id);
}

static bool take_entry(const struct conn *c, const struct jute_acl *a,
                       struct acl_builder *out)
{
    const struct zk_conn *own = own_of(c);

    if (bytes_equal(a->scheme, BYTES_LIT("auth"))) {
        struct reader r = reader_of(buf_bytes(&own->logins));

        if (!is_new(out, a->permissions, a->scheme, BYTES_LIT(""))) return true;
        for (struct jute_acl login; login_next(&r, &login);) {
            put_entry(out, a->permissions, login.scheme, login.id);
        }
        if (user_of(c).len > 0) put_entry(out, a->permissions, X509, user_of(c));
        return own->ids_count > 0 || user_of(c).len > 0;
    }
    if (bytes_equal(a->scheme, WORLD)) {
        if (!bytes_equal(a->id, ANYONE)) return false;
    } else if (bytes_equal(a->scheme, DIGEST)) {
        if (!is_valid_digest(a->id)) return false;
    } else if (is_user_scheme(a->scheme)) {
        if (a->id.len == 0) return false;
    } else if (!bytes_equal(a->scheme, IP) || !acl_network_is_valid(a->id)) {
        return false;
    }
    put_entry(out, a->permissions, a->scheme, a->id);
    return true;
}

bool zk_acl_take(struct conn *c, const struct jute_list *given, struct buf *out)
{
    struct jute_list left = *given;
    uint64_t seen[SEEN_MAX];
    struct acl_builder b = { .seed = ((const struct zk_all *) c->all)->seed, .seen = seen };
    struct jute_acl a;
    bool sound = given->count > 0;
    size_t size = 4;

    while (size < SEEN_MAX && size < 2 * (size_t) given->count * (own_of(c)->ids_count + 2))
        size *= 2;
    memset(seen, 0, size * sizeof seen[0]);
    b.mask = size - 1;
    jute_put_int(&b.list, 0);
    while (sound && jute_acl_next(&left, &a)) {
        sound = take_entry(c, &a, &b) && b.list.len <= ACL_BYTES_MAX;
    }
    if (sound) buf_put_bytes_raw(out, acl_stored_form(buf_bytes(&b.list)));
    conn_note_work(c, b.list.len); /* `auth` entries expand */
    buf_fini(&b.list);
    return sound;
}

bool zk_acl_allows(const struct conn *c, struct bytes acl, unsigned permissions)
{
    if (acl.len == 0) return true;
    uint64_t steps = own_of(c)->logins.len / 256; /* zk_identities() copies them */
    const bool allowed = acl_allows(acl, zk_identities(c), permissions, &steps);

    meter_add(c, steps);
    return allowed;
}

void zk_acl_put_open(struct buf *out, int32_t permissions)
{
    jute_put_int(out, 1);
    jute_put_int(out, permissions);
    jute_put_bytes(out, WORLD);
    jute_put_bytes(out, ANYONE);
}

void zk_acl_put(struct buf *out, struct bytes acl, bool hides)
{
    struct reader r = reader_of(acl);
    struct jute_list list = jute_acls(&r);
    struct jute_acl a;

    if (acl.len == 0) {
        zk_acl_put_open(out, ACL_ALL);
        return;
    }
    jute_put_int(out, list.count);
    while (jute_acl_next(&list, &a)) {
        const bool hidden = hides && bytes_equal(a.scheme, DIGEST);
        const struct bytes name = name_of(a.id);
        jute_put_int(out, a.permissions);
        jute_put_bytes(out, a.scheme);
        jute_put_int(out, (int32_t) (hidden ? name.len + 2 : a.id.len));
        buf_put_bytes_raw(out, hidden ? name : a.id);
        if (hidden) buf_put_bytes_raw(out, BYTES_LIT(":x"));
    }
}
