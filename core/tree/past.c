#include "core/tree/past.h"

#include <stdlib.h>

#include "core/base/check.h"
#include "core/tree/path.h"

enum {
    SUFFIX_BYTES = 1 + sizeof(uint64_t), /* of an entry's key */
    ENTRY_OVERHEAD_BYTES = 96,           /* links, hash table and rounding */
    SKIP_US = 2,                         /* what a seek takes to pass one newer node */
};

static void buf_assign(struct buf *b, struct bytes content)
{
    buf_clear(b);
    buf_put_bytes_raw(b, content);
}

void past_init(struct past_log *p, struct kv_view *current)
{
    *p = (struct past_log){ .current = current };
    kv_overlay_init(&p->entries, NULL, current->seed);
}

void past_fini(struct past_log *p)
{
    kv_overlay_fini(&p->entries);
    buf_fini(&p->key);
    buf_fini(&p->entry);
    buf_fini(&p->cell);
}

static struct bytes entry_key(struct past_log *p, struct bytes key, uint64_t zxid)
{
    uint8_t suffix[SUFFIX_BYTES] = { 0 };

    put_u64_be(suffix + 1, zxid);
    buf_assign(&p->key, key);
    buf_put(&p->key, suffix, sizeof suffix);
    return buf_bytes(&p->key);
}

/* Finds the node's first entry above `zxid`, and leaves the entry's key in p->entry. An empty
 * `cell` means that there was no node. */
static bool find_entry(struct past_log *p, struct bytes key, uint64_t zxid,
                       struct bytes *cell)
{
    if (p->entries.count == 0) return false;
    const struct bytes from = entry_key(p, key, zxid);

    return kv_seek(&p->entries.view, bytes_of(from.ptr, key.len + 1), from, KV_FORWARD,
                   &p->entry) &&
           kv_get(&p->entries.view, buf_bytes(&p->entry), cell);
}

/* An entry is one cell, so it includes data that is apart. */
static struct bytes current_cell(struct past_log *p, const struct past_change *change)
{
    struct node n;

    CHECK(node_read_head(p->current, change->path, &n));
    if (change->omits_data) n.data = BYTES_LIT("");
    else CHECK(node_load_data(p->current, change->path, &n));
    node_encode(&p->cell, &n);
    return buf_bytes(&p->cell);
}

void past_record(struct past_log *p, const struct past_change *change)
{
    struct bytes cell = BYTES_LIT("");

    node_key(&p->cell, change->path);
    const struct bytes key = buf_bytes(&p->cell);

    if (find_entry(p, key, change->newest, &cell)) {
        /* No reader sees a node that came and went, so locks and queues leave nothing behind. */
        if (!change->deletes || cell.len > 0) return;
        do kv_delete(&p->entries, buf_bytes(&p->entry), change->zxid);
        while (find_entry(p, key, change->newest, &cell));
        return;
    }
    const struct bytes entry = entry_key(p, key, change->zxid);

    if (!change->creates) cell = current_cell(p, change);
    kv_put(&p->entries, entry, cell, change->zxid);
}

void past_forget(struct past_log *p, uint64_t oldest)
{
    kv_overlay_forget(&p->entries, oldest);
}

size_t past_bytes(const struct past_log *p)
{
    return p->entries.bytes + p->entries.count * ENTRY_OVERHEAD_BYTES;
}

/* --- the view --- */

static bool view_get(struct kv_view *view, struct bytes key, uint64_t hash,
                     struct bytes *value)
{
    struct past_view *v = CONTAINER_OF(view, struct past_view, view);
    struct kv_view *current = v->past->current;

    if (find_entry(v->past, key, v->zxid, value)) return value->len > 0;
    return current->get(current, key, hash, value);
}

/* True if `prefix` is that of the children of a node in the subtree. */
static bool is_covered(const struct past_view *v, struct bytes prefix)
{
    return prefix.len > 2 && prefix.ptr[0] == 'n' && prefix.ptr[prefix.len - 1] == '\0' &&
           path_is_within(bytes_of(prefix.ptr + 1, prefix.len - 2), v->top);
}

struct past_seek {
    struct past_view *view;
    struct bytes prefix;
    enum kv_direction direction;
    struct buf passed;  /* no node of the view lies between the start and this key */
    struct buf changed; /* the next key that has an entry */
};

static int compare(const struct past_seek *s, struct bytes a, struct bytes b)
{
    return s->direction == KV_FORWARD ? bytes_cmp(a, b) : bytes_cmp(b, a);
}

static bool next_changed(struct past_seek *s)
{
    struct past_log *p = s->view->past;
    const struct bytes passed = buf_bytes(&s->passed);
    const struct bytes from =
        s->direction == KV_FORWARD ? entry_key(p, passed, UINT64_MAX) : passed;

    if (!kv_seek(&p->entries.view, s->prefix, from, s->direction, &s->changed))
        return false;
    s->changed.len -= SUFFIX_BYTES;
    return true;
}

static bool must_pause(struct kv_far *far)
{
    if (far == NULL) return false;
    far->took_us += SKIP_US;
    far->pause.is_reached = far->pause.after_us != 0 &&
                            far->took_us - far->pause.began_us >= far->pause.after_us;
    return far->pause.is_reached;
}

static bool is_paused(const struct kv_far *far)
{
    return far != NULL && far->pause.is_reached;
}

/* Merges the current keys with those that have entries. `key` holds the next current key. */
static bool merge(struct past_seek *s, struct buf *key)
{
    struct past_log *p = s->view->past;
    bool has_current = false, is_passed = true;
    struct bytes cell;

    do {
        if (is_passed)
            has_current =
                kv_seek(p->current, s->prefix, buf_bytes(&s->passed), s->direction, key);
        if (is_paused(p->current->far)) break;
        if (!next_changed(s)) return has_current;
        const struct bytes changed = buf_bytes(&s->changed);
        const int order = has_current ? compare(s, changed, buf_bytes(key)) : -1;

        if (order > 0) return true;
        is_passed = order == 0;
        if (find_entry(p, changed, s->view->zxid, &cell) ? cell.len > 0 : is_passed) {
            buf_assign(key, changed);
            return true;
        }
        buf_assign(&s->passed, changed);
    } while (!must_pause(p->current->far));
    buf_assign(key, buf_bytes(&s->passed));
    return true;
}

static void save_progress(struct past_view *v, struct bytes start, struct bytes passed)
{
    if (v->progress == NULL) {
        v->progress = mem_alloc(sizeof *v->progress);
        kv_overlay_init(v->progress, NULL, v->view.seed);
    }
    kv_put(v->progress, start, passed, 0);
}

/* A client's cursor may contain a zero byte, which would sort among the suffixes. No name has one,
 * so this byte can replace the rest of the cursor without changing its order among the names. */
static void start_at(struct past_seek *s, struct bytes from)
{
    const size_t skipped = from.len < s->prefix.len ? from.len : s->prefix.len;
    const uint8_t *zero = memchr(from.ptr + skipped, '\0', from.len - skipped);

    buf_assign(&s->passed,
               zero == NULL ? from : bytes_of(from.ptr, (size_t) (zero - from.ptr)));
    if (zero != NULL) buf_put_u8(&s->passed, 1);
}

static bool view_seek(struct kv_view *view, struct bytes prefix, struct bytes from,
                      enum kv_direction direction, struct buf *key)
{
    struct past_view *v = CONTAINER_OF(view, struct past_view, view);
    struct past_seek s = { .view = v, .prefix = prefix, .direction = direction };
    struct buf start = { 0 };

    if (v->past->entries.count == 0 || !is_covered(v, prefix))
        return kv_seek(v->past->current, prefix, from, direction, key);
    buf_put_u8(&start, (uint8_t) direction);
    buf_put_bytes_raw(&start, from);
    if (v->progress != NULL) (void) kv_get(&v->progress->view, buf_bytes(&start), &from);
    start_at(&s, from);
    const bool found = merge(&s, key);

    if (is_paused(view->far)) save_progress(v, buf_bytes(&start), buf_bytes(&s.passed));
    buf_fini(&start);
    buf_fini(&s.passed);
    buf_fini(&s.changed);
    return found;
}

void past_view_init(struct past_view *v, struct past_log *p, struct bytes top,
                    uint64_t zxid)
{
    *v = (struct past_view){ .view = { p->current->seed, view_get, view_seek,
                                       p->current->far },
                             .past = p,
                             .top = top,
                             .zxid = zxid };
}

void past_view_trim(struct past_view *v)
{
    if (v->progress != NULL) kv_overlay_fini(v->progress);
    free(v->progress);
    v->progress = NULL;
}
