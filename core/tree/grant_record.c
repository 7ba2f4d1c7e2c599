#include "core/tree/grant_record.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/base/errors.h"
#include "core/base/hash.h"
#include "core/tree/path.h"
#include "core/tree/tx_inside.h"

enum { RECORD_PATH_BYTES = sizeof TREE_GRANTS + 1 + 20 + 1 + 16 };

static struct bytes record_path(char room[RECORD_PATH_BYTES], struct bytes path,
                                uint64_t token)
{
    snprintf(room, RECORD_PATH_BYTES, TREE_GRANTS "/%" PRIu64 ".%016" PRIx64, token,
             hash_bytes(path, token));
    return bytes_str(room);
}

void grant_giver_put(struct buf *givers, const struct grant_giver *g)
{
    buf_put_bytes(givers, g->function);
    buf_put_bytes(givers, g->release);
    buf_put_bytes(givers, g->inner_release);
    buf_put_bytes(givers, g->paths);
    buf_put_bytes(givers, g->nodes);
}

bool grant_giver_next(struct reader *givers, struct grant_giver *g)
{
    if (reader_left(givers) == 0) return false;
    g->function = read_bytes(givers, PATH_BYTES_MAX);
    g->release = read_bytes(givers, PATH_BYTES_MAX);
    g->inner_release = read_bytes(givers, PATH_BYTES_MAX);
    g->paths = read_bytes(givers, REQUEST_BYTES_MAX);
    g->nodes = read_bytes(givers, REQUEST_BYTES_MAX);
    return !givers->bad && g->function.len > 0 && g->release.len > 0;
}

bool grant_record_decode(const struct node *n, struct grant_record *record)
{
    if (n->data.len == 0) return false;
    struct reader r = reader_of(n->data);

    record->path = read_bytes(&r, LONG_PATH_BYTES_MAX);
    record->until_ms = read_uint(&r);
    record->lock_len = read_uint(&r);
    record->givers = read_raw(&r, reader_left(&r));
    record->mzxid = n->mzxid;
    record->revoke_ms = n->life == NODE_TTL ? n->expires : 0;
    return !r.bad && record->path.len > 1 && record->lock_len <= record->path.len;
}

bool grant_record_find(struct kv_view *v, struct bytes path, uint64_t token,
                       struct grant_record *record)
{
    char room[RECORD_PATH_BYTES];
    struct node n;

    /* The directory is cached, also when it is missing, while a new name would reach the disk. */
    if (!node_find(v, BYTES_LIT(TREE_GRANTS), &n) || n.children == 0 || n.pzxid < token)
        return false;
    return node_find(v, record_path(room, path, token), &n) &&
           grant_record_decode(&n, record) && bytes_equal(record->path, path);
}

bool grant_record_holder(struct kv_view *v, struct bytes path, const struct node *n,
                         struct bytes *holder_path, struct node *holder)
{
    char room[RECORD_PATH_BYTES];
    struct grant_record record;

    if (!bytes_equal(path_parent(path), BYTES_LIT(TREE_GRANTS)) || node_lacks_data(n) ||
        !grant_record_decode(n, &record) || path_check_long(record.path) != 0)
        return false;
    *holder_path = record.path;
    return node_read_head(v, record.path, holder) && holder->owner != 0 &&
           bytes_equal(path, record_path(room, record.path, holder->czxid));
}

static int store(struct tx *t, struct bytes path, struct bytes data, uint64_t revoke_ms)
{
    struct op op = { .kind = OP_CREATE, .path = path, .data = data };
    const struct bytes directory = BYTES_LIT(TREE_GRANTS);
    struct node n;

    if (data.len > REQUEST_BYTES_MAX || tx_check_room(t, 0, path.len + data.len) != 0)
        return ERR_TOO_LARGE;
    if (!tx_ensure_directory(t, path_parent(directory), NODE_STAYS) ||
        !tx_ensure_directory(t, directory, NODE_STAYS))
        return ERR_EPHEMERAL_PARENT;
    const bool exists = node_read_head(&t->over.view, path, &n);

    if (revoke_ms > 0) { /* G3: a set would restart the TTL */
        if (exists && n.children > 0) return ERR_NOT_EMPTY;
        if (exists) tx_append_uncounted(t, &(struct op){ .kind = OP_DELETE, .path = path });
        op.life = NODE_TTL;
        op.life_ms = revoke_ms > t->clock_ms ? revoke_ms - t->clock_ms : 1;
    } else if (exists) {
        op.kind = OP_SET;
    }
    tx_append_uncounted(t, &op);
    return 0;
}

int grant_record_put(struct tx *t, uint64_t token, const struct grant_record *record)
{
    char room[RECORD_PATH_BYTES];
    struct buf data = { 0 };

    buf_put_bytes(&data, record->path);
    buf_put_uint(&data, record->until_ms);
    buf_put_uint(&data, record->lock_len);
    buf_put_bytes_raw(&data, record->givers);
    const struct tx_unasked unasked = tx_unasked_begin(t);
    const int err = store(t, record_path(room, record->path, token), buf_bytes(&data),
                          record->revoke_ms);

    tx_unasked_end(t, unasked);
    buf_fini(&data);
    return err;
}

uint64_t grant_record_end(struct tx *t, struct bytes path, const struct node *n)
{
    char room[RECORD_PATH_BYTES];
    struct grant_record record;
    struct node stored;

    if (n->owner == 0 || !grant_record_find(&t->over.view, path, n->czxid, &record))
        return 0;
    const struct op op = { .kind = OP_DELETE, .path = record_path(room, path, n->czxid) };
    const struct tx_unasked unasked = tx_unasked_begin(t);

    if (node_read_head(&t->over.view, op.path, &stored) && stored.children == 0)
        tx_append_uncounted(t, &op);
    tx_unasked_end(t, unasked);
    const uint64_t left_ms =
        record.until_ms > t->clock_ms ? record.until_ms - t->clock_ms : 0;

    return left_ms < TTL_MS_MAX ? left_ms : TTL_MS_MAX;
}
