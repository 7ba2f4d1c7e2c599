#include "core/tree/acl.h"

#include <arpa/inet.h>
#include <stdlib.h>

#include "core/jute/jute.h"

/* Costs, in fractions of a step. Every entry is decoded once before any is examined. */
enum {
    COST_OF_STEP = 4,
    COST_OF_DECODED_ENTRY = 1,
    COST_OF_EXAMINED_ENTRY = 2,
    COST_OF_IDENTITY = 1,
    COST_OF_COMPARED_ID = 1, /* only IDs of equal length are compared */
    COST_OF_NETWORK = 5,
    ID_BYTES_OF_A_COST = 256,
};

/* --- addresses --- */

struct acl_network {
    uint32_t address, mask;
};

static bool network_read(struct bytes id, struct acl_network *n)
{
    char text[32] = "", *slash, *end;
    struct in_addr address;
    unsigned long bits = 32;

    if (id.len == 0 || id.len >= sizeof text) return false;
    memcpy(text, id.ptr, id.len);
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

bool acl_network_is_valid(struct bytes id)
{
    struct acl_network n;

    return network_read(id, &n);
}

static bool network_contains(struct bytes id, struct bytes address)
{
    struct reader r = reader_of(address);
    const uint32_t number = (uint32_t) jute_int(&r);
    struct acl_network n;

    return reader_done(&r) && network_read(id, &n) && ((number ^ n.address) & n.mask) == 0;
}

/* --- identities --- */

void acl_identity_put(struct buf *out, const char *scheme, struct bytes id)
{
    buf_put_bytes(out, bytes_str(scheme));
    buf_put_bytes(out, id);
}

static bool has_identity(struct bytes identities, struct bytes scheme, struct bytes id,
                         uint64_t *cost)
{
    const bool is_network = bytes_equal(scheme, BYTES_LIT("ip"));

    for (struct reader r = reader_of(identities); reader_left(&r) > 0;) {
        const struct bytes own_scheme = read_bytes(&r, SIZE_MAX);
        const struct bytes own_id = read_bytes(&r, SIZE_MAX);

        if (r.bad) return false;
        *cost += COST_OF_IDENTITY;
        if (!bytes_equal(own_scheme, scheme)) continue;
        *cost += is_network ? COST_OF_NETWORK : id.len / ID_BYTES_OF_A_COST;
        if (!is_network && own_id.len == id.len) *cost += COST_OF_COMPARED_ID;
        if (is_network ? network_contains(id, own_id) : bytes_equal(own_id, id))
            return true;
    }
    return false;
}

/* --- ACLs --- */

static bool allows(struct bytes acl, struct bytes identities, unsigned permissions,
                   uint64_t *cost)
{
    if (acl.len == 0 || has_identity(identities, BYTES_LIT("super"), BYTES_LIT(""), cost))
        return true;
    struct reader r = reader_of(acl);
    struct jute_list entries = jute_acls(&r);
    struct jute_acl a;

    if (!r.bad && entries.count > 0)
        *cost += (uint64_t) entries.count * COST_OF_DECODED_ENTRY;
    while (!r.bad && jute_acl_next(&entries, &a)) {
        *cost += COST_OF_EXAMINED_ENTRY;
        if (((unsigned) a.permissions & permissions) == 0) continue;
        if (bytes_equal(a.scheme, BYTES_LIT("world"))) return true;
        if (has_identity(identities, a.scheme, a.id, cost)) return true;
    }
    return false;
}

bool acl_allows(struct bytes acl, struct bytes identities, unsigned permissions,
                uint64_t *steps)
{
    uint64_t cost = 0;
    const bool allowed = allows(acl, identities, permissions, &cost);

    *steps += (cost + COST_OF_STEP - 1) / COST_OF_STEP;
    return allowed;
}

bool acl_is_valid(struct bytes acl)
{
    if (acl.len == 0) return true;
    struct reader r = reader_of(acl);

    return acl.len <= ACL_BYTES_MAX && jute_acls(&r).count > 0 && reader_done(&r);
}

struct bytes acl_stored_form(struct bytes acl)
{
    const struct bytes open = BYTES_LIT("\0\0\0\1\0\0\0\37\0\0\0\5world\0\0\0\6anyone");

    if (bytes_equal(acl, open)) acl = (struct bytes){ 0 };
    return acl;
}
