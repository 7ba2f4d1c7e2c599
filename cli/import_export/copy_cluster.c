#include "cli/import_export/copy_cluster.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#include "cli/common/report.h"
#include "core/jute/stored_acl.h"

enum { SESSION_MS = 30000 };

static struct copy_cluster *self_of(struct copy_side *s)
{
    return (struct copy_cluster *) (void *) s;
}

/* True: it went well. */
static bool is_fine(struct copy_cluster *s, int code)
{
    if (code == 0) return true;
    if (s->side.status == 0)
        s->side.status = report_error(s->o->command, code, tl_message());
    return false;
}

/* --- reading --- */

static bool names(struct copy_side *side, const char *folder, struct buf *all)
{
    struct copy_cluster *s = self_of(side);
    char after[PATH_BYTES_MAX + 1] = "";
    bool more = true;

    while (more) {
        char *page = NULL;
        size_t count = 0, len = 0;
        const int code = tl_children(s->client, folder, after, 0, &page, &count, &more);

        if (code == TL_NO_NODE) return true; /* it went meanwhile */
        if (!is_fine(s, code)) return false;
        for (size_t i = 0; i < count; i++) {
            snprintf(after, sizeof after, "%s", page + len);
            len += strlen(page + len) + 1;
        }
        buf_put(all, page, len);
        tl_free(page);
    }
    return true;
}

struct round { /* of reads that were asked for together */
    pthread_mutex_t mutex;
    pthread_cond_t over;
    size_t open;
    int code;
    char message[256];
};

struct asked {
    struct round *round;
    struct copy_node *node;
};

static void take(struct copy_node *n, const tl_result *r)
{
    const tl_stat *stat = r->stat;

    n->exists = true;
    n->null = r->data == NULL;
    if (r->data != NULL) buf_put(&n->data, r->data, r->len);
    n->passes = stat->ephemeral_owner != 0 || stat->ttl != 0;
    n->container = stat->container != 0;
    n->has_children = stat->num_children > 0;
    n->counted = ((uint64_t) (uint32_t) stat->cversion + stat->num_children) / 2;
    n->czxid = stat->czxid;
}

static void on_read(void *ctx, const tl_result *r)
{
    const struct asked *a = ctx;
    struct round *round = a->round;

    pthread_mutex_lock(&round->mutex);
    if (r->code == 0) {
        take(a->node, r);
    } else if (r->code != TL_NO_NODE && round->code == 0) {
        round->code = r->code;
        snprintf(round->message, sizeof round->message, "%s", r->message);
    }
    if (--round->open == 0) pthread_cond_signal(&round->over);
    pthread_mutex_unlock(&round->mutex);
}

/* Lists are looked at behind the nodes, so that none seems open to all that has one. */
static bool read_nodes(struct copy_side *side, struct copy_node *some, size_t count)
{
    struct copy_cluster *s = self_of(side);
    struct round round = { .open = count };
    struct asked *asked = mem_alloc(count * sizeof *asked);

    pthread_mutex_init(&round.mutex, NULL);
    pthread_cond_init(&round.over, NULL);
    for (size_t i = 0; i < count; i++) {
        asked[i] = (struct asked){ .round = &round, .node = &some[i] };
        tl_get_async(s->client, some[i].path, on_read, &asked[i]);
    }
    pthread_mutex_lock(&round.mutex);
    while (round.open > 0) pthread_cond_wait(&round.over, &round.mutex);
    pthread_mutex_unlock(&round.mutex);
    pthread_cond_destroy(&round.over);
    pthread_mutex_destroy(&round.mutex);
    free(asked);
    if (round.code != 0) {
        side->status = report_error(s->o->command, round.code, round.message);
        return false;
    }
    if (!is_fine(s, copy_acls_read(&s->lists, s->client))) return false;
    for (size_t i = 0; i < count; i++) {
        if (some[i].exists) copy_acls_look_up(&s->lists, &some[i]);
    }
    return true;
}

/* --- writing --- */

static tl_op op_of(const struct copy_change *change)
{
    static const char empty[] = ""; /* data without a byte; null data have no pointer */
    const struct copy_node *n = change->from;
    const bool exists = change->to->exists;

    return (tl_op){ .kind = exists ? TL_OP_SET : TL_OP_CREATE,
                    .path = n->path,
                    .data = n->null            ? NULL
                            : n->data.len == 0 ? empty
                                               : (const char *) n->data.ptr,
                    .len = n->data.len,
                    .version = -1 };
}

/* There is one once a client of the other port has come, which may not have been yet. */
static bool make_mark(struct copy_cluster *s)
{
    if (s->is_marked) return true;
    const int code =
        tl_create(s->client, STORED_ACL_MARKER, NULL, 0, TL_PARENTS, NULL, NULL, NULL);
    s->is_marked = code == TL_NODE_EXISTS || is_fine(s, code);
    return s->is_marked;
}

static bool write_changes(struct copy_side *side, const struct copy_change *changes,
                          size_t count)
{
    struct copy_cluster *s = self_of(side);
    struct copy_ops ops;
    int failed = -1;

    for (size_t i = 0; i < count; i++) {
        if (changes[i].acl && !make_mark(s)) return false;
    }
    copy_ops_init(&ops);
    for (size_t i = 0; i < count; i++) {
        const tl_op op = op_of(&changes[i]);
        if (changes[i].data) copy_ops_add(&ops, &op);
        if (changes[i].acl) copy_acls_write(&s->lists, &changes[i], &ops);
    }
    const int code = tl_multi(s->client, ops.at, ops.count, NULL, NULL, &failed);
    if (code != 0 && code != TL_NOT_PERMITTED && failed >= 0 && s->side.status == 0) {
        s->side.status = report_error(s->o->command, code, ops.at[failed].path);
    }
    copy_ops_fini(&ops);
    return is_fine(s, code);
}

static bool count_on(struct copy_side *side, const char *folder, size_t count)
{
    struct copy_cluster *s = self_of(side);
    const size_t size = strlen(folder) + sizeof "/.import";
    char *path = mem_alloc(size);
    tl_op *pairs = mem_zalloc(2 * count * sizeof *pairs);

    snprintf(path, size, "%s/.import", strcmp(folder, "/") == 0 ? "" : folder);
    for (size_t i = 0; i < 2 * count; i++) {
        pairs[i] = (tl_op){ .kind = i % 2 == 0 ? TL_OP_CREATE : TL_OP_DELETE,
                            .path = path,
                            .version = -1 };
    }
    const int code = tl_multi(s->client, pairs, 2 * count, NULL, NULL, NULL);
    free(pairs);
    free(path);
    return is_fine(s, code);
}

static bool drop(struct copy_side *side, const char *path, uint64_t *deleted)
{
    struct copy_cluster *s = self_of(side);
    uint64_t count = 0;
    const int code = tl_delete_tree(s->client, path, NULL, &count);

    *deleted += count;
    return code == TL_NO_NODE || is_fine(s, code);
}

/* --- the side --- */

bool copy_cluster_open(struct copy_cluster *s, const struct options *o)
{
    const tl_options options = { .servers = o->servers,
                                 .timeout_ms = o->timeout_ms,
                                 .session_timeout_ms = SESSION_MS };

    *s = (struct copy_cluster){ .side = { .names = names,
                                          .read = read_nodes,
                                          .write = write_changes,
                                          .count_on = count_on,
                                          .drop = drop,
                                          .path_max = PATH_BYTES_MAX },
                                .o = o };
    copy_acls_init(&s->lists);
    return is_fine(s, tl_connect(&options, &s->client));
}

void copy_cluster_close(struct copy_cluster *s)
{
    tl_close(s->client);
    copy_acls_fini(&s->lists);
}
