#include "core/backup/census.h"

#include "core/base/check.h"
#include "core/tree/node.h"

void census_init(struct census *c)
{
    *c = (struct census){ 0 };
    kv_overlay_init(&c->stated, NULL, 0);
    kv_overlay_init(&c->found, NULL, 0);
}

void census_fini(struct census *c)
{
    kv_overlay_fini(&c->found);
    kv_overlay_fini(&c->stated);
    buf_fini(&c->path);
}

static int add_node(struct census *c, struct bytes key, struct bytes value)
{
    struct node n;
    const int code = node_decode(value, &n);

    if (code != 0) return code;
    c->tally.nodes++;
    if (!node_lacks_data(&n)) c->tally.bytes += n.data.len;
    if (!c->counts) return 0;
    node_key_path(&c->path, key);
    quotas_account(&c->found, 0, buf_bytes(&c->path), 1, (int64_t) n.data.len);
    return 0;
}

int census_add(struct census *c, struct bytes key, struct bytes value)
{
    if (key.ptr[0] == 'n') return add_node(c, key, value);
    if (key.ptr[0] == 'o') c->tally.bytes += value.len;
    if (key.ptr[0] != 'q') return 0;
    c->tally.quotas++;
    if (!c->counts) kv_put(&c->stated, key, value, 0);
    return 0;
}

/* Resets the counts for the second pass. */
bool census_again(struct census *c)
{
    struct tree_context context = { 0 };
    struct buf path = { 0 };
    struct quota q;

    while (quota_next(&c->stated.view, &path)) {
        CHECK(quota_read(&c->stated.view, buf_bytes(&path), &q));
        quota_apply(&c->found, &context,
                    &(struct op){ .kind = OP_QUOTA,
                                  .path = buf_bytes(&path),
                                  .nodes_max = q.nodes_max,
                                  .bytes_max = q.bytes_max });
    }
    buf_fini(&path);
    c->counts = c->tally.quotas > 0;
    c->tally = (struct tree_tally){ 0 };
    return c->counts;
}

bool census_quotas_are_right(struct census *c, struct buf *path)
{
    struct quota stated, found;

    buf_clear(path);
    while (quota_next(&c->stated.view, path)) {
        CHECK(quota_read(&c->stated.view, buf_bytes(path), &stated));
        CHECK(quota_read(&c->found.view, buf_bytes(path), &found));
        if (stated.nodes != found.nodes || stated.bytes != found.bytes) return false;
    }
    return true;
}
