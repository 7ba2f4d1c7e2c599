#include "core/offline/later_writes.h"

#include <unistd.h>

#include "core/access/principal.h"
#include "core/log/log.h"
#include "core/machine/batch.h"
#include "core/machine/script.h"
#include "core/state/state.h"
#include "core/tree/node.h"
#include "core/tree/op.h"
#include "core/tree/path.h"

enum { CACHE_BYTES = 4 << 20 };

struct write_search {
    uint64_t zxid;
    bool found;
};

/* log_printer passes no context to its `batch` function. */
static struct write_search search;

static bool counts(struct bytes path)
{
    return !path_is_reserved(path) || path_is_within(path, BYTES_LIT(ACCESS_USERS)) ||
           path_is_within(path, BYTES_LIT(ACCESS_KEYS)) ||
           path_is_within(path, BYTES_LIT(ACCESS_CERTS)) ||
           path_is_within(path, BYTES_LIT(SCRIPT_DIRECTORY));
}

static void search_ops(struct bytes ops)
{
    struct op op;

    for (struct reader r = reader_of(ops); reader_left(&r) > 0 && op_decode(&r, &op) == 0;)
        search.found |= op_is_of_tree(op.kind) && counts(op.path);
}

static void search_batch(struct bytes bytes, void (*line)(void *, const char *), void *ctx)
{
    struct batch b;
    struct txn t;

    (void) line;
    (void) ctx;
    if (search.found || batch_decode(bytes, &b) != 0) return;
    for (uint32_t i = 0; i < b.count && txn_next(&b, &t) == 0; i++) {
        if (b.zxid_first + i > search.zxid) search_ops(t.ops);
    }
}

static void ignore_line(void *ctx, const char *text)
{
    (void) ctx;
    (void) text;
}

/* A deletion shows in the parent's pzxid. */
static void search_nodes(struct state *state)
{
    struct kv_view *view = &state_applied(state)->view;
    struct buf key = { 0 }, path = { 0 };
    struct node n;

    while (!search.found && kv_next(view, BYTES_LIT("n"), &key)) {
        node_key_path(&path, buf_bytes(&key));
        search.found = counts(buf_bytes(&path)) &&
                       node_read_head(view, buf_bytes(&path), &n) &&
                       (n.mzxid > search.zxid || n.pzxid > search.zxid);
        state_trim(state);
    }
    buf_fini(&key);
    buf_fini(&path);
}

/* The state has the writes that the log has dropped. Damage is no error, because it is a usual
 * reason for a restore. */
bool later_writes_exist(const struct datadir *d, uint64_t zxid)
{
    const struct log_printer printer = { .line = ignore_line, .batch = search_batch };
    const struct state_config config = { .dir = d->state,
                                         .cache_bytes = CACHE_BYTES,
                                         .dirty_bytes = CACHE_BYTES,
                                         .audit_ms = UINT64_MAX,
                                         .seed = identity_draw() };
    char why[CONFIG_WHY_MAX];
    struct state *state;

    search = (struct write_search){ .zxid = zxid };
    (void) log_dump(d->log, &printer, why, sizeof why);
    if (!search.found && access(d->state, F_OK) == 0 &&
        state_open(&config, &state, why, sizeof why) == 0) {
        search_nodes(state);
        state_close(state);
    }
    return search.found;
}
