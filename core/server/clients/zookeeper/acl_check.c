#include "core/server/clients/zookeeper/acl_check.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/tls/digest.h"
#include "core/tree/node.h"

enum { IDS_MAX = 100, ACL_BYTES_MAX = 16 << 10 };

/* The digest of who may do everything is the data of this node, if somebody made it. */
#define SUPER_NODE BYTES_LIT("/zookeeper/.super")

#define WORLD  BYTES_LIT("world")
#define ANYONE BYTES_LIT("anyone")
#define DIGEST BYTES_LIT("digest")
#define IP     BYTES_LIT("ip")
#define X509   BYTES_LIT("x509")

/* --- addresses --- */

struct net { /* "127.0.0.0/8"; an address alone has 32 bits */
    uint32_t address, mask;
};

static bool net_read(struct bytes id, struct net *n)
{
    char text[32], *slash, *end = "";
    struct in_addr address;
    unsigned long bits = 32;

    if (id.len == 0 || id.len >= sizeof text) return false;
    snprintf(text, sizeof text, "%.*s", (int) id.len, id.ptr);
    slash = strchr(text, '/');
    if (slash != NULL) {
        *slash++ = '\0';
        bits = strtoul(slash, &end, 10);
        if (*slash < '0' || *slash > '9' || *end != '\0' || bits > 32) return false;
    }
    if (inet_pton(AF_INET, text, &address) != 1) return false;
    n->address = ntohl(address.s_addr);
    n->mask = bits == 0 ? 0 : UINT32_MAX << (32 - bits);
    return true;
}

static bool is_v4(const struct conn *c)
{
    static const uint8_t zeros[12];

    return memcmp(c->address + 4, zeros, sizeof zeros) == 0;
}

static bool comes_from(const struct conn *c, struct bytes id)
{
    struct net n;

    if (!is_v4(c) || !net_read(id, &n)) return false;
    const uint32_t address = __builtin_bswap32(get_u32(c->address));
    return ((address ^ n.address) & n.mask) == 0;
}

/* --- who asks --- */

/* As the cluster knows them (core/access): by a certificate, mostly. "": by none. */
static struct bytes user_of(const struct conn *c)
{
    return c->who.key >= PRINCIPAL_KEYS_FIRST ? bytes_str(c->who.name) : BYTES_LIT("");
}

static bool may_all(const struct conn *c)
{
    return ((const struct zk_conn *) (const void *) c->own)->is_super ||
           (c->who.admin && c->who.key != PRINCIPAL_UNCHECKED);
}

static bool is_user_scheme(struct bytes scheme)
{
    return bytes_equal(scheme, X509) || bytes_equal(scheme, BYTES_LIT("sasl"));
}

static bool is_digest_of(const struct conn *c, struct bytes id)
{
    const struct zk_conn *own = (const struct zk_conn *) (const void *) c->own;
    struct reader r = reader_of(buf_bytes(&own->digests));

    while (reader_left(&r) > 0) {
        if (bytes_equal(read_bytes(&r, SIZE_MAX), id)) return true;
    }
    return false;
}

static bool is_super_digest(struct conn *c, struct bytes digest)
{
    struct node n;

    return node_read(driver_view(c->service->driver), SUPER_NODE, &n) && n.data.len > 0 &&
           bytes_equal_secret(n.data, digest);
}

/* There are no accounts: any name and password is right, and is worth what lists say of it.
 */
bool zk_identify(struct conn *c, struct bytes scheme, struct bytes id)
{
    struct zk_conn *own = zk_conn_of(c);
    struct buf digest = { 0 };

    if (bytes_equal(scheme, IP)) return true;
    if (!bytes_equal(scheme, DIGEST) || own->ids_count >= IDS_MAX) return false;
    tls_zookeeper_digest(&digest, id);
    own->is_super |= is_super_digest(c, buf_bytes(&digest));
    if (!is_digest_of(c, buf_bytes(&digest))) {
        buf_put_bytes(&own->digests, buf_bytes(&digest));
        own->ids_count++;
    }
    buf_fini(&digest);
    return true;
}

static struct bytes name_of(struct bytes digest)
{
    while (digest.len > 0 && digest.ptr[digest.len - 1] != ':') digest.len--;
    if (digest.len > 0) digest.len--;
    return digest;
}

void zk_put_ids(struct buf *out, const struct conn *c)
{
    const struct zk_conn *own = (const struct zk_conn *) (const void *) c->own;
    struct reader r = reader_of(buf_bytes(&own->digests));
    char text[INET6_ADDRSTRLEN] = "";

    (void) inet_ntop(is_v4(c) ? AF_INET : AF_INET6, c->address, text, sizeof text);
    jute_put_int(out, (int32_t) own->ids_count + 1 + (user_of(c).len > 0) + own->is_super);
    jute_put_bytes(out, IP);
    jute_put_bytes(out, bytes_str(text));
    if (user_of(c).len > 0) {
        jute_put_bytes(out, X509);
        jute_put_bytes(out, user_of(c));
    }
    while (reader_left(&r) > 0) {
        jute_put_bytes(out, DIGEST);
        jute_put_bytes(out, name_of(read_bytes(&r, SIZE_MAX)));
    }
    if (!own->is_super) return;
    jute_put_bytes(out, BYTES_LIT("super"));
    jute_put_bytes(out, BYTES_LIT(""));
}

/* --- lists --- */

static void put_entry(struct buf *out, int32_t permissions, struct bytes scheme,
                      struct bytes id)
{
    struct reader r = reader_of(buf_bytes(out));
    struct jute_list before = jute_acls(&r);
    struct jute_acl a;

    while (jute_acl_next(&before, &a)) {
        if (a.permissions == permissions && bytes_equal(a.scheme, scheme) &&
            bytes_equal(a.id, id))
            return;
    }
    r = reader_of(buf_bytes(out));
    jute_set_int(out, 0, jute_int(&r) + 1);
    jute_put_int(out, permissions);
    jute_put_bytes(out, scheme);
    jute_put_bytes(out, id);
}

static bool take_entry(const struct conn *c, const struct jute_acl *a, struct buf *out)
{
    const struct zk_conn *own = (const struct zk_conn *) (const void *) c->own;
    struct net n;

    if (bytes_equal(a->scheme, BYTES_LIT("auth"))) {
        struct reader r = reader_of(buf_bytes(&own->digests));
        while (reader_left(&r) > 0)
            put_entry(out, a->permissions, DIGEST, read_bytes(&r, SIZE_MAX));
        if (user_of(c).len > 0) put_entry(out, a->permissions, X509, user_of(c));
        return own->ids_count > 0 || user_of(c).len > 0;
    }
    if (bytes_equal(a->scheme, WORLD)) {
        if (!bytes_equal(a->id, ANYONE)) return false;
    } else if (bytes_equal(a->scheme, DIGEST)) {
        const uint8_t *colon = a->id.len == 0 ? NULL : memchr(a->id.ptr, ':', a->id.len);
        const size_t rest =
            colon == NULL ? 0 : (size_t) (a->id.ptr + a->id.len - colon) - 1;
        if (colon == NULL || memchr(colon + 1, ':', rest) != NULL) return false;
    } else if (is_user_scheme(a->scheme)) {
        if (a->id.len == 0) return false;
    } else if (!bytes_equal(a->scheme, IP) || !net_read(a->id, &n)) {
        return false;
    }
    put_entry(out, a->permissions, a->scheme, a->id);
    return true;
}

bool zk_acl_take(const struct conn *c, const struct jute_list *given, struct buf *out)
{
    static const uint8_t open_to_all[] = "\0\0\0\1\0\0\0\37\0\0\0\5world\0\0\0\6anyone";
    struct jute_list left = *given;
    struct buf list = { 0 };
    struct jute_acl a;
    bool sound = given->count > 0;

    jute_put_int(&list, 0);
    while (sound && jute_acl_next(&left, &a)) sound = take_entry(c, &a, &list);
    sound = sound && list.len <= ACL_BYTES_MAX;
    if (sound &&
        !bytes_equal(buf_bytes(&list), bytes_of(open_to_all, sizeof open_to_all - 1))) {
        buf_put_bytes_raw(out, buf_bytes(&list));
    }
    buf_fini(&list);
    return sound;
}

static bool is_meant(const struct conn *c, const struct jute_acl *a)
{
    if (bytes_equal(a->scheme, WORLD)) return true;
    if (bytes_equal(a->scheme, DIGEST)) return is_digest_of(c, a->id);
    if (is_user_scheme(a->scheme)) return a->id.len > 0 && bytes_equal(a->id, user_of(c));
    return bytes_equal(a->scheme, IP) && comes_from(c, a->id);
}

bool zk_acl_allows(const struct conn *c, struct bytes acl, unsigned permissions)
{
    struct reader r = reader_of(acl);
    struct jute_list list = jute_acls(&r);
    struct jute_acl a;

    if (acl.len == 0 || may_all(c)) return true;
    while (jute_acl_next(&list, &a)) {
        if (((unsigned) a.permissions & permissions) != 0 && is_meant(c, &a)) return true;
    }
    return false;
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
        zk_acl_put_open(out, ZK_ALL_PERMISSIONS);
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
