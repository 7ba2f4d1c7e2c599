#include "core/machine/later.h"

#include <inttypes.h>

#include "core/access/permissions.h"
#include "core/base/errors.h"
#include "core/base/level.h"
#include "core/machine/later_rights.h"
#include "core/machine/recipe_stamp.h"
#include "core/machine/script.h"
#include "core/tree/path.h"

enum { FORMAT = 1, TIME_DIGITS = 16 };

void later_directory(struct buf *out, struct bytes recipe, bool retries)
{
    path_join(out, BYTES_LIT(LATER_DIRECTORY), recipe);
    if (retries) buf_put_text(out, LATER_RETRIES);
}

void later_prefix(struct buf *out, struct bytes recipe, bool retries, int64_t time_ms,
                  struct bytes payer)
{
    later_directory(out, recipe, retries);
    buf_printf(out, "/%0*" PRId64 "-", TIME_DIGITS, time_ms);
    if (payer.len > 0) buf_printf(out, "@%.*s@", (int) payer.len, (const char *) payer.ptr);
}

void later_encode(struct buf *out, const struct later *l)
{
    buf_clear(out);
    buf_put_u8(out, FORMAT);
    buf_put_bytes(out, l->function);
    buf_put_bytes(out, l->args);
    buf_put_uint(out, (uint64_t) l->due_ms);
    buf_put_uint(out, l->recipe_czxid);
    buf_put_uint(out, l->failures);
    buf_put_u8(out, (uint8_t) -l->code);
}

static bool time_parse(struct bytes name, int64_t *time_ms)
{
    *time_ms = 0;
    if (name.len <= TIME_DIGITS) return false;
    for (size_t i = 0; i < TIME_DIGITS; i++) {
        if (name.ptr[i] < '0' || name.ptr[i] > '9') return false;
        *time_ms = *time_ms * 10 + (name.ptr[i] - '0');
    }
    return true;
}

static struct bytes payer_parse(struct bytes name)
{
    enum { FIRST = TIME_DIGITS + 2 };

    if (name.len <= FIRST || name.ptr[FIRST - 1] != '@') return (struct bytes){ 0 };
    const uint8_t *end = memrchr(name.ptr + FIRST, '@', name.len - FIRST);
    const size_t len = end == NULL ? 0 : (size_t) (end - name.ptr) - FIRST;

    return bytes_of(name.ptr + FIRST, len <= ACCESS_NAME_MAX ? len : 0);
}

static struct bytes rights_parse(struct bytes name)
{
    const uint8_t *start = name.len == 0 ? NULL : memchr(name.ptr, '+', name.len);

    if (start == NULL) return (struct bytes){ 0 };
    return bytes_of(start, name.len - (size_t) (start - name.ptr));
}

bool later_decode(struct bytes name, const struct node *n, struct later *l,
                  int64_t *time_ms)
{
    struct reader reader = reader_of(n->data);
    const uint8_t format = read_u8(&reader);

    l->function = read_bytes(&reader, SCRIPT_NAME_BYTES_MAX);
    l->args = read_bytes(&reader, LATER_ARGS_BYTES_MAX);
    l->due_ms = (int64_t) read_uint(&reader);
    l->recipe_czxid = read_uint(&reader);
    l->failures = read_uint(&reader);
    l->code = -read_u8(&reader);
    l->payer = payer_parse(name);
    l->rights = rights_parse(name);
    return time_parse(name, time_ms) && format == FORMAT && reader_done(&reader) &&
           l->function.len > 0 && n->children == 0;
}

uint64_t later_recipe_czxid(struct kv_view *v, struct bytes recipe)
{
    struct buf path = { 0 };
    struct node n;

    path_join(&path, BYTES_LIT(SCRIPT_DIRECTORY), recipe);
    const bool exists = node_read(v, buf_bytes(&path), &n) && n.data.ptr != NULL;

    buf_fini(&path);
    if (!exists) return 0;
    const struct recipe_stamp stamp = recipe_stamp_read(v, recipe);

    return stamp.source_czxid == n.czxid ? stamp.first_czxid : n.czxid;
}

bool later_recipe_was_removed(struct kv_view *v, struct bytes recipe, uint64_t version)
{
    const uint64_t czxid = later_recipe_czxid(v, recipe);

    return czxid == 0 || czxid > version;
}

uint64_t later_count(struct kv_view *v, struct bytes recipe)
{
    struct buf path = { 0 };
    uint64_t count = 0;
    struct node n;

    for (int retries = 0; retries <= 1; retries++) {
        later_directory(&path, recipe, retries);
        if (node_read(v, buf_bytes(&path), &n)) count += n.children;
    }
    buf_fini(&path);
    return count;
}

/* All users share a built-in recipe, so it has no limit of its own where each of them has one
 * (later_share.h), and none for finishing work. */
static bool has_recipe_limit(const struct tx *t, const struct later *l)
{
    const bool is_closed = t->permissions != NULL && t->permissions->mode == ACCESS_CLOSED;

    return l->recipe_czxid != 0 || (!is_closed && t->overdraft != OVERDRAFT_ALL);
}

static int admit(struct tx *t, struct bytes recipe, const struct later *l)
{
    buf_clear(&t->why);
    if (t->read_only) return ERR_READ_ONLY;
    if (l->args.len > LATER_ARGS_BYTES_MAX) {
        buf_printf(&t->why,
                   "a timer's arguments are limited to %d bytes: store the data in a node "
                   "and pass its path",
                   LATER_ARGS_BYTES_MAX);
        return ERR_TOO_LARGE;
    }
    if (l->rights.len > LATER_RIGHTS_BYTES_MAX) {
        buf_printf(&t->why,
                   "the names of the users and functions that lead to a timer are limited "
                   "to %d bytes: set the timer through fewer nested calls",
                   LATER_RIGHTS_BYTES_MAX);
        return ERR_TOO_LARGE;
    }
    if (has_recipe_limit(t, l) && later_count(&t->over.view, recipe) >= LATER_TIMERS_MAX) {
        buf_printf(&t->why,
                   "this recipe has reached the limit of %d pending timers: retry after "
                   "some of the timers have run",
                   LATER_TIMERS_MAX);
        return ERR_OVER_QUOTA;
    }
    return 0;
}

/* The number comes before the rights, so that timers of one millisecond keep their order. */
static int create(struct tx *t, struct buf *prefix, struct bytes rights, struct bytes data,
                  struct buf *created)
{
    const struct bytes directory = path_parent(buf_bytes(prefix));
    struct node parent = { 0 };

    if (!node_read(&t->over.view, directory, &parent)) {
        const int code = tx_create(t, directory, (struct bytes){ 0 },
                                   TX_PARENTS | TX_CONTAINER, created);

        if (code != 0) return code;
    }
    buf_printf(prefix, "%010" PRIu64, parent.created);
    buf_put_bytes_raw(prefix, rights);
    return tx_create(t, buf_bytes(prefix), data, 0, created);
}

/* A waiting call must not be woken by other timers, so nothing here counts as a read. */
static int create_reserved(struct tx *t, struct buf *prefix, struct bytes rights,
                           struct bytes data, struct buf *created)
{
    const bool reserved_allowed = t->reserved_allowed, track_reads = t->track_reads;
    const struct tx_unasked unasked = tx_unasked_begin(t);

    t->reserved_allowed = true;
    t->track_reads = false;
    const int code = create(t, prefix, rights, data, created);

    t->reserved_allowed = reserved_allowed;
    t->track_reads = track_reads;
    tx_unasked_end(t, unasked);
    return code;
}

int later_add(struct tx *t, const struct later_request *q, struct buf *created)
{
    const struct later l = { .function = q->function,
                             .args = q->args,
                             .rights = q->rights,
                             .due_ms = t->time_ms + (int64_t) q->delay_ms,
                             .recipe_czxid = later_recipe_czxid(&t->over.view, q->recipe) };
    struct buf prefix = { 0 }, data = { 0 };
    int code = admit(t, q->recipe, &l);

    if (code != 0) return code;
    later_prefix(&prefix, q->recipe, false, l.due_ms, q->payer);
    later_encode(&data, &l);
    code = create_reserved(t, &prefix, q->rights, buf_bytes(&data), created);
    buf_fini(&prefix);
    buf_fini(&data);
    return code;
}
