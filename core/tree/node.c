#include "core/tree/node.h"

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/tree/node_lease.h"
#include "core/tree/path.h"

enum {
    FORMAT_PLAIN = 1,
    FORMAT_WITH_LIFE = 2,
    FORMAT_WITH_ACL = 3,
    FORMAT_APART = 4,
    FLAG_NULL = 1,
    HEAD_BYTES = 80,
    LIFE_BYTES = 16,
    LENGTH_BYTES = 4,
};
static_assert(HEAD_BYTES + LIFE_BYTES + LENGTH_BYTES == NODE_HEAD_BYTES_MAX, "the longest head");

bool node_is_container(const struct node *n)
{
    return n->life == NODE_CONTAINER || n->life == NODE_GRACE_CONTAINER;
}

int32_t node_version_after(int32_t version)
{
    if (version == INT32_MAX) return INT32_MIN;
    return version == -2 ? 0 : version + 1;
}

struct stat_view node_stat(const struct node *n)
{
    return (struct stat_view){
        .czxid = n->czxid,
        .mzxid = n->mzxid,
        .pzxid = n->pzxid,
        .ctime = n->ctime,
        .mtime = n->mtime,
        .version = n->version,
        .cversion = (int32_t) (uint32_t) (2 * n->created - n->children),
        .aversion = n->aversion,
        .ephemeral_owner = n->owner,
        .data_length = n->data.len,
        .num_children = n->children,
        .ttl = n->life == NODE_TTL ? n->life_ms : 0,
        .container = node_is_container(n),
    };
}

/* -- Keys ----------------------------------------------------------------------------- */

static void key_put(struct buf *out, struct bytes parent, struct bytes name)
{
    uint8_t *at;

    buf_reserve(out, parent.len + name.len + 2);
    at = out->ptr + out->len;
    at[0] = 'n';
    memcpy(at + 1, parent.ptr, parent.len);
    at[1 + parent.len] = 0;
    if (name.len > 0) memcpy(at + 2 + parent.len, name.ptr, name.len);
    out->len += parent.len + name.len + 2;
}

/* Writes the key into `key`, which has room for path.len + 2 bytes, and returns its length. */
static inline size_t key_write(uint8_t *key, struct bytes path)
{
    const uint8_t *last = memrchr(path.ptr, '/', path.len);

    CHECK(last != NULL);
    const size_t slash = (size_t) (last - path.ptr);
    /* A zero replaces the last slash. The root, as a parent, keeps its slash too. */
    const size_t start = slash == 0 && path.len > 1 ? 2 : 1;

    key[0] = 'n';
    key[1] = '/';
    memcpy(key + start, path.ptr, path.len);
    key[start + slash] = 0;
    return start + path.len;
}

void node_key(struct buf *out, struct bytes path)
{
    buf_clear(out);
    buf_reserve(out, path.len + 2);
    out->len = key_write(out->ptr, path);
}

void node_children_prefix(struct buf *out, struct bytes parent)
{
    buf_clear(out);
    key_put(out, parent, BYTES_LIT(""));
}

void node_owner_prefix(struct buf *out, uint64_t owner)
{
    uint8_t room[KV_ID_KEY_BYTES];

    buf_clear(out);
    buf_put_bytes_raw(out, kv_id_key(room, 'e', owner));
}

void node_owner_key(struct buf *out, uint64_t owner, struct bytes path)
{
    node_owner_prefix(out, owner);
    buf_put_bytes_raw(out, path);
}

void node_expiry_key(struct buf *out, uint64_t expires, struct bytes path)
{
    uint8_t room[KV_ID_KEY_BYTES];

    buf_clear(out);
    buf_put_bytes_raw(out, kv_id_key(room, 't', expires));
    buf_put_bytes_raw(out, path);
}

void node_key_path(struct buf *out, struct bytes key)
{
    struct bytes name = node_key_name(key);
    struct bytes parent = bytes_of(key.ptr + 1, key.len - name.len - 2);

    if (parent.len > 0) {
        path_join(out, parent, name);
    } else {
        buf_clear(out);
        buf_put_u8(out, '/');
    }
}

struct bytes node_key_name(struct bytes key)
{
    const uint8_t *zero = memchr(key.ptr, 0, key.len);

    CHECK(zero != NULL);
    return bytes_of(zero + 1, (size_t) (key.ptr + key.len - zero) - 1);
}

struct bytes node_owner_key_path(struct bytes key)
{
    CHECK(key.len > KV_ID_KEY_BYTES);
    return bytes_of(key.ptr + KV_ID_KEY_BYTES, key.len - KV_ID_KEY_BYTES);
}

struct bytes node_expiry_key_path(struct bytes key)
{
    return node_owner_key_path(key); /* they are of one form */
}

struct bytes node_data_key(uint8_t *room, struct bytes key)
{
    CHECK(key.len > 0 && key.len <= NODE_KEY_BYTES_MAX);
    memmove(room, key.ptr, key.len);
    room[0] = 'o';
    return bytes_of(room, key.len);
}

bool node_cell_lacks_data(struct bytes cell)
{
    return cell.len > 0 && cell.ptr[0] == FORMAT_APART;
}

/* -- Values --------------------------------------------------------------------------- */

struct bytes node_encode_head(uint8_t head[NODE_HEAD_BYTES_MAX], const struct node *n)
{
    const bool plain = n->life == NODE_STAYS;
    const size_t len = plain ? HEAD_BYTES : HEAD_BYTES + LIFE_BYTES;

    head[0] = n->acl.len > 0 ? FORMAT_WITH_ACL : plain ? FORMAT_PLAIN : FORMAT_WITH_LIFE;
    head[1] = n->data.ptr == NULL ? FLAG_NULL : 0;
    head[2] = (uint8_t) n->life;
    head[3] = 0;
    put_u32(head + 4, (uint32_t) n->version);
    put_u32(head + 8, (uint32_t) n->aversion);
    put_u32(head + 12, (uint32_t) n->acl.len);
    put_u64(head + 16, n->czxid);
    put_u64(head + 24, n->mzxid);
    put_u64(head + 32, n->pzxid);
    put_u64(head + 40, (uint64_t) n->ctime);
    put_u64(head + 48, (uint64_t) n->mtime);
    put_u64(head + 56, n->owner);
    put_u64(head + 64, n->children);
    put_u64(head + 72, n->created);
    put_u64(head + 80, n->life_ms);
    put_u64(head + 88, n->expires);
    if (!node_lacks_data(n)) return bytes_of(head, len);
    head[0] = FORMAT_APART;
    put_u32(head + len, (uint32_t) n->data.len);
    return bytes_of(head, len + LENGTH_BYTES);
}

void node_encode(struct buf *out, const struct node *n)
{
    uint8_t room[NODE_HEAD_BYTES_MAX];
    const struct bytes head = node_encode_head(room, n);

    buf_clear(out);
    buf_reserve(out, head.len + node_bytes(n));
    buf_put_bytes_raw(out, head);
    if (n->acl.len > 0) buf_put_bytes_raw(out, n->acl);
    if (!node_lacks_data(n)) buf_put_bytes_raw(out, n->data);
}

static bool head_is_legal(const uint8_t *head, size_t data_len)
{
    if (head[0] == FORMAT_APART) return head[1] == 0 && head[3] == 0 && data_len == 0;
    return (head[1] == 0 || (head[1] == FLAG_NULL && data_len == 0)) && head[3] == 0 &&
           (get_u32(head + 12) != 0) == (head[0] == FORMAT_WITH_ACL);
}

/* Each life has what it needs, and no more: no two cells say the same. */
static bool life_is_legal(const struct node *n)
{
    switch (n->life) {
    case NODE_STAYS:
        return false; /* that is format 1 */
    case NODE_CONTAINER:
        return n->owner == 0 && n->life_ms == 0 && n->expires == 0;
    case NODE_TTL:
        return n->owner == 0 && n->life_ms > 0 && (n->expires != 0) == (n->children == 0);
    case NODE_LINGERS:
        return n->owner != 0 && n->life_ms > 0 && n->expires == 0;
    case NODE_LEASED:
        return n->owner != 0 && node_lease_ms(n->life, n->life_ms) > 0 && n->expires != 0;
    case NODE_TRANSIENT:
        return n->owner == 0 && (n->expires != 0 || n->children > 0);
    case NODE_ATTACHED:
        return n->owner == 0 && n->life_ms == 0 && n->expires == 0;
    case NODE_GRACE_CONTAINER:
        return n->owner == 0 && n->life_ms == 0 &&
               (n->expires != 0) == (n->children == 0 && n->created > 0);
    }
    return false;
}

static int decode_life(const uint8_t *head, struct node *n)
{
    if (head[2] > NODE_LEASED) return ERR_DAMAGED;
    n->life = (enum node_life) head[2];
    n->life_ms = get_u64(head + 80);
    n->expires = get_u64(head + 88);
    return life_is_legal(n) ? 0 : ERR_DAMAGED;
}

int node_decode(struct bytes cell, struct node *n)
{
    const uint8_t *head = cell.ptr;

    if (cell.len == 0) return ERR_DAMAGED;
    if (head[0] < FORMAT_PLAIN || head[0] > FORMAT_APART) return ERR_OTHER_VERSION;
    if (cell.len < HEAD_BYTES) return ERR_DAMAGED;
    const bool has_life = head[0] == FORMAT_WITH_LIFE || (head[0] >= FORMAT_WITH_ACL && head[2] != 0);
    const bool is_apart = head[0] == FORMAT_APART;
    const size_t acl_at = (has_life ? HEAD_BYTES + LIFE_BYTES : HEAD_BYTES) + is_apart * (size_t) LENGTH_BYTES;
    const size_t acl_len = get_u32(head + 12), head_len = acl_at + acl_len;

    if (cell.len < head_len) return ERR_DAMAGED;
    if (!head_is_legal(head, cell.len - head_len)) return ERR_DAMAGED;
    *n = (struct node){
        .version = (int32_t) get_u32(head + 4),
        .aversion = (int32_t) get_u32(head + 8),
        .czxid = get_u64(head + 16),
        .mzxid = get_u64(head + 24),
        .pzxid = get_u64(head + 32),
        .ctime = (int64_t) get_u64(head + 40),
        .mtime = (int64_t) get_u64(head + 48),
        .owner = get_u64(head + 56),
        .children = get_u64(head + 64),
        .created = get_u64(head + 72),
    };
    if (is_apart) {
        n->data = bytes_of(NODE_DATA_APART, get_u32(head + acl_at - LENGTH_BYTES));
        if (n->data.len <= NODE_INLINE_BYTES_MAX) return ERR_DAMAGED;
    } else if (head[1] == 0) {
        n->data = bytes_of(head + head_len, cell.len - head_len);
    }
    if (acl_len > 0) n->acl = bytes_of(head + acl_at, acl_len);
    if (has_life) return decode_life(head, n);
    return head[2] == 0 ? 0 : ERR_DAMAGED;
}

/* -- Reading -------------------------------------------------------------------------- */

/* Only valid paths are stored, so a read need not validate, which is slow for long paths that are
 * not ASCII. It must only exclude "//a", which has the key of "/a". */
static bool has_own_key(struct bytes path)
{
    return path.len > 0 && path.len <= LONG_PATH_BYTES_MAX && path.ptr[0] == '/' &&
           (path.len == 1 || path.ptr[1] != '/');
}

bool node_read(struct kv_view *v, struct bytes path, struct node *n)
{
    return has_own_key(path) && node_find(v, path, n);
}

static inline bool find_head(struct kv_view *v, struct bytes path, struct node *n)
{
    uint8_t key[NODE_KEY_BYTES_MAX];
    struct bytes cell;

    if (!kv_get(v, bytes_of(key, key_write(key, path)), &cell)) return false;
    CHECK(node_decode(cell, n) == 0);
    return true;
}

bool node_find(struct kv_view *v, struct bytes path, struct node *n)
{
    if (path.len > LONG_PATH_BYTES_MAX || !find_head(v, path, n)) return false;
    if (node_lacks_data(n)) CHECK(node_load_data(v, path, n)); /* T7 */
    return true;
}

bool node_read_head(struct kv_view *v, struct bytes path, struct node *n)
{
    return has_own_key(path) && find_head(v, path, n);
}

bool node_load_data(struct kv_view *v, struct bytes path, struct node *n)
{
    uint8_t key[NODE_KEY_BYTES_MAX];
    struct bytes data;

    if (!node_lacks_data(n)) return true;
    if (!kv_get(v, node_data_key(key, bytes_of(key, key_write(key, path))), &data) ||
        data.len != n->data.len)
        return false;
    n->data = data;
    return true;
}

bool node_child_next(struct kv_view *v, struct bytes parent, struct bytes name,
                     enum kv_direction direction, struct buf *out)
{
    uint8_t rooms[2][NODE_KEY_BYTES_MAX];
    struct buf prefix = { .ptr = rooms[0], .cap = sizeof rooms[0] };
    struct buf from = { .ptr = rooms[1], .cap = sizeof rooms[1] };
    bool found;

    if (!has_own_key(parent) || memchr(parent.ptr, '\0', parent.len) != NULL) return false;
    /* Views remember where a seek began. No child has so long a name, so the order is kept. */
    if (name.len > LONG_PATH_BYTES_MAX) name.len = LONG_PATH_BYTES_MAX;
    if (parent.len + name.len + 2 > sizeof rooms[1]) from = (struct buf){ 0 };
    node_children_prefix(&prefix, parent);
    if (name.len == 0 && direction == KV_BACKWARD) {
        kv_prefix_end(buf_bytes(&prefix), &from);
    } else {
        key_put(&from, parent, name);
    }
    found = kv_seek(v, buf_bytes(&prefix), buf_bytes(&from), direction, out);
    if (found) buf_drop(out, prefix.len);
    if (from.ptr != rooms[1]) buf_fini(&from);
    return found;
}
