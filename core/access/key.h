/* key.h -- an access key as its owner stores it, and as the cluster stores it.
 *
 * The owner has one line, `web.42.SECRET`: the user name, the key number, and 256 random
 * bits from a server, in URL-safe Base64 without padding. The cluster has a node,
 * /tidelock/access/keys/42, whose text names the owner. The node contains the SHA-256 of
 * the secret, never the secret itself:
 *
 *     user web
 *     hash 9F86D081...      one, plus one per retry of an `add` whose response was lost
 *     cert spiffe://a/web   instead of hashes: the name in the user's certificate
 *     note laptop
 *     until 1798761600000   UTC milliseconds; the node's TTL enforces the expiry
 *
 * Unknown lines are ignored. Pure. */
#ifndef CORE_ACCESS_KEY_H
#define CORE_ACCESS_KEY_H

#include "core/base/bytes.h"

enum {
    ACCESS_NAME_MAX = 64,
    KEY_SECRET_BYTES = 32,
    KEY_HASH_BYTES = 32,
    KEY_HASHES_MAX = 8,
    KEY_NOTE_MAX = 256,
    KEY_CERT_MAX = 512,
    KEY_LINE_MAX = ACCESS_NAME_MAX + 1 + 20 + 1 + 43,
};

/* Checks that a name has only letters, digits, _ and -. Such a name is valid both as a path
 * component and as a word in a rule. */
bool access_name_fits(struct bytes name);

struct access_key {
    struct bytes name; /* borrowed from the line */
    uint64_t number;
    uint8_t secret[KEY_SECRET_BYTES];
};

/* Parses a key. Returns false if `line` is not a valid key. */
bool key_read(struct bytes line, struct access_key *k);
void key_put(struct buf *out, const struct access_key *k);

struct key_record {
    /* These fields borrow from the parsed text, and are null if absent. */
    struct bytes user, cert, note;
    uint8_t hashes[KEY_HASHES_MAX][KEY_HASH_BYTES];
    uint32_t hashes_count;
    uint64_t until_ms; /* the expiry time; 0: the key never expires */
};

/* Returns false if the user name is missing or a line is invalid. */
bool key_record_read(struct bytes text, struct key_record *r);
void key_record_put(struct buf *out, const struct key_record *r);
bool key_record_fits(const struct key_record *r, struct bytes hash);

#endif
