#include "core/server/admin/queues.h"

#include <stdlib.h>

#include "core/base/errors.h"
#include "core/base/os_time.h"
#include "core/kv/pause.h"
#include "core/machine/query.h"
#include "core/machine/recipe_viewer.h"
#include "core/rpc/rpc.h"
#include "core/server/admin/api_fields.h"
#include "core/server/admin/api_list.h"
#include "core/tree/path.h"

enum { SEARCH_DIRECTORIES_MAX = 2000, SEARCH_DISK_US_MAX = 5000, COUNT_CPU_US_MAX = 15000 };

/* --- the search --- */

static bool cut_suffix(struct bytes *path, const char *suffix)
{
    const size_t len = strlen(suffix);

    if (path->len <= len || memcmp(path->ptr + path->len - len, suffix, len) != 0)
        return false;
    path->len -= len;
    return true;
}

static bool is_item_name(struct bytes name)
{
    for (size_t i = 0; i < name.len; i++) {
        if (i == 3 ? name.ptr[i] != '-' : name.ptr[i] < '0' || name.ptr[i] > '9')
            return false;
    }
    return name.len >= strlen("500-0000000000");
}

/* Shortens a directory to the path of its queue. recipes/queue.lua has the layout. */
static bool cut_to_queue(struct kv_view *v, struct bytes *directory, struct bytes child)
{
    if (cut_suffix(directory, "/items") || cut_suffix(directory, "/claimed"))
        return is_item_name(child);
    if (cut_suffix(directory, "/.meta/ids")) return true;
    const struct bytes whole = *directory;
    struct buf path = { 0 };
    struct node n;

    if (!cut_suffix(directory, "/queue")) return false;
    path_join(&path, whole, child);
    const bool is_taker = node_read(v, buf_bytes(&path), &n) && n.owner != 0 &&
                          bytes_equal(n.data, BYTES_LIT("queue"));

    buf_fini(&path);
    return is_taker;
}

static bool is_empty(const struct queue_row *row)
{
    return row->is_known &&
           row->ready + row->claimed + row->abandoned + row->delayed + row->dead == 0;
}

static void add(struct queues *all, struct bytes path)
{
    struct queue_row *row = NULL;

    for (size_t i = 0; i < all->count; i++) {
        if (bytes_equal(buf_bytes(&all->rows[i].path), path)) return;
        if (is_empty(&all->rows[i])) row = &all->rows[i];
    }
    if (all->count < QUEUES_MAX) row = &all->rows[all->count++];
    else if (row != NULL) buf_fini(&row->path);
    else return;
    *row = (struct queue_row){ 0 };
    buf_put_bytes_raw(&row->path, path);
}

/* The key of a node is 'n', its directory, a zero byte and its name (node.h). */
static void visit(struct queues *all, struct kv_view *v, struct bytes key)
{
    const size_t end = strnlen((const char *) key.ptr, key.len);
    struct bytes directory = bytes_of(key.ptr + 1, end - 1);

    if (end < key.len &&
        cut_to_queue(v, &directory, bytes_of(key.ptr + end + 1, key.len - end - 1)))
        add(all, directory);
    buf_put(&all->key, key.ptr, end);
    buf_put_u8(&all->key, 1);
}

static void search(struct queues *all, struct kv_view *v)
{
    const uint64_t until_us = kv_took_us(v) + SEARCH_DISK_US_MAX;
    struct buf next = { 0 };

    if (all->key.len == 0) buf_put_u8(&all->key, 'n');
    for (int i = 0; i < SEARCH_DIRECTORIES_MAX && kv_took_us(v) < until_us; i++) {
        const enum kv_step step =
            kv_seek_step(v, BYTES_LIT("n"), buf_bytes(&all->key), KV_FORWARD, 0, &next);

        buf_clear(&all->key);
        all->is_searched |= step == KV_NONE;
        if (step == KV_NONE) break;
        if (step == KV_PAUSED) buf_put_bytes_raw(&all->key, buf_bytes(&next));
        else visit(all, v, buf_bytes(&next));
    }
    buf_fini(&next);
}

/* --- the counts --- */

static bool read_status(struct queue_row *row, const msgpack_object *status)
{
    const uint64_t claimed = rpc_uint(rpc_member(status, "claimed"), 0),
                   abandoned = rpc_uint(rpc_member(status, "abandoned"), 0);

    *row = (struct queue_row){ .path = row->path,
                               .ready = rpc_uint(rpc_member(status, "size"), 0),
                               .claimed = claimed - abandoned,
                               .abandoned = abandoned,
                               .delayed = rpc_uint(rpc_member(status, "delayed"), 0),
                               .dead = rpc_uint(rpc_member(status, "dead"), 0),
                               .waiting = rpc_uint(rpc_member(status, "waiting"), 0),
                               .oldest_ms = rpc_uint(rpc_member(status, "oldest"), 0),
                               .is_known = true };
    return status->type == MSGPACK_OBJECT_MAP;
}

/* Returns false if the path is no longer a queue. */
static bool count_items(struct queue_row *row, struct driver *driver)
{
    struct buf args = { 0 };
    struct result result;
    msgpack_unpacked status;

    pack_map(&args, 1);
    pack_cstr(&args, "path");
    pack_str(&args, buf_bytes(&row->path));
    const struct query query = { .recipe = BYTES_LIT("queue"),
                                 .function = BYTES_LIT("status"),
                                 .args = buf_bytes(&args),
                                 .by = PRINCIPAL_ADMIN,
                                 .tries = row->tries++ };
    const bool has_run = queries_run(driver_queries(driver), &query, &result);

    buf_fini(&args);
    if (!has_run || (result.code != 0 && result.code != ERR_REFUSED)) return true;
    msgpack_unpacked_init(&status);
    const bool is_queue =
        result.code == 0 && result.value.len > 0 &&
        msgpack_unpack_next(&status, (const char *) result.value.ptr, result.value.len,
                            NULL) == MSGPACK_UNPACK_SUCCESS &&
        read_status(row, &status.data);

    msgpack_unpacked_destroy(&status);
    return is_queue;
}

void queues_refresh(struct queues *all, struct driver *driver)
{
    search(all, driver_view(driver));
    const uint64_t until_us = os_us(CLOCK_THREAD_CPUTIME_ID) + COUNT_CPU_US_MAX;

    for (size_t left = all->count; left > 0 && os_us(CLOCK_THREAD_CPUTIME_ID) < until_us;
         left--) {
        /* Downwards, so that the row which fills a gap has had its turn. */
        all->turn = (all->turn == 0 ? all->count : all->turn) - 1;
        if (count_items(&all->rows[all->turn], driver)) continue;
        buf_fini(&all->rows[all->turn].path);
        all->rows[all->turn] = all->rows[--all->count];
    }
}

void queues_free(struct queues *all)
{
    for (size_t i = 0; i < all->count; i++) buf_fini(&all->rows[i].path);
    buf_fini(&all->key);
    free(all);
}

/* --- /api/queues --- */

void api_queues(struct buf *out, const struct api_request *q)
{
    const struct recipe_viewer viewer = login_viewer(q->admin, q->login);
    struct queues *all = q->admin->queues;
    struct api_list list;

    queues_refresh(all, q->admin->driver);
    api_list_begin(&list, q, out, "queues");
    for (const struct queue_row *row = all->rows; row < all->rows + all->count; row++) {
        if (api_list_skips(&list) || !row->is_known) continue;
        api_list_row_begin(&list);
        json_text(out, "path", viewer_path(&viewer, buf_bytes(&row->path), SIZE_MAX));
        json_number(out, "ready", (int64_t) row->ready);
        json_number(out, "claimed", (int64_t) row->claimed);
        json_number(out, "abandoned", (int64_t) row->abandoned);
        json_number(out, "delayed", (int64_t) row->delayed);
        json_number(out, "dead", (int64_t) row->dead);
        json_number(out, "waiting", (int64_t) row->waiting);
        json_number(out, "oldest_ms", (int64_t) row->oldest_ms);
        api_list_row_end(&list);
    }
    api_list_end_of(&list, all->count);
    json_bool(out, "complete", all->is_searched && all->count < QUEUES_MAX);
}
