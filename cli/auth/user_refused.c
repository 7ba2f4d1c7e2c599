/* user_refused.c -- `tidelock user refused`: lists denied requests. It also lists requests
 * that would be denied with `access = closed`.
 *
 * Each server reports its own denials. Identical entries from several servers describe the same
 * requests, so their counts are not added up. */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

#include "cli/commands.h"
#include "cli/common/broadcast.h"
#include "cli/common/fields.h"
#include "cli/common/json.h"
#include "cli/common/report.h"
#include "core/access/rule.h"
#include "core/base/escape.h"

enum { DENIALS_MAX = 10000, SEQUENCE_DIGITS = 10 };

struct refused_row {
    /* The fields "user", "do", "path" and "needs", each with a length prefix. Entries with
     * equal fields and the same key are merged. */
    struct buf what;
    uint64_t key, time_ms, count;
    bool deny_rule; /* a deny rule blocks the request, so no allow rule would help */
};

struct refused_list {
    const char *user; /* NULL: all users */
    struct refused_row *at;
    size_t count;
};

static const char *const parts[] = { "user", "do", "path", "needs" };

enum { PART_USER, PART_DO, PART_PATH, PART_NEEDS, PARTS };

static struct refused_row *find(struct refused_list *all, const struct buf *what,
                                uint64_t key)
{
    for (size_t i = 0; i < all->count; i++) {
        if (all->at[i].key == key &&
            bytes_equal(buf_bytes(&all->at[i].what), buf_bytes(what)))
            return &all->at[i];
    }
    if (all->count == DENIALS_MAX) return NULL;
    all->at = mem_grow(all->at, (all->count + 1) * sizeof *all->at);
    all->at[all->count] = (struct refused_row){ .key = key };
    buf_put_bytes_raw(&all->at[all->count].what, buf_bytes(what));
    return &all->at[all->count++];
}

static void take(struct refused_list *all, const msgpack_object *from)
{
    const uint64_t time_ms = field_uint(from, "time_ms");
    const uint64_t count = rpc_uint(rpc_member(from, "count"), 1);
    struct buf what = { 0 };

    if (all->user != NULL &&
        !bytes_equal(field_bytes(from, "user"), bytes_str(all->user))) {
        return;
    }
    for (int i = 0; i < PARTS; i++) buf_put_bytes(&what, field_bytes(from, parts[i]));
    struct refused_row *r = find(all, &what, field_uint(from, "key"));

    if (r != NULL && time_ms > r->time_ms) r->time_ms = time_ms;
    if (r != NULL && count > r->count) r->count = count;
    if (r != NULL) r->deny_rule |= field_is_true(from, "deny_rule");
    buf_fini(&what);
}

static void on_refused(void *ctx, const msgpack_object *result)
{
    for (struct items each = field_items(result, "refused"); items_next(&each);)
        take(ctx, each.item);
}

static void read_parts(const struct refused_row *r, struct bytes part[PARTS])
{
    struct reader what = reader_of(buf_bytes(&r->what));

    for (int i = 0; i < PARTS; i++) part[i] = read_bytes(&what, SIZE_MAX);
}

/* --- one line for each suggested rule --- */

/* Returns the path to use in a suggested rule. For a sequential node, returns the parent's
 * path, so that the rule also covers future siblings. Never widens a path to "/". */
static struct bytes without_sequential_node(struct bytes path)
{
    size_t slash = 0, digits = 0;

    for (size_t i = 0; i < path.len; i++) {
        if (path.ptr[i] == '/') slash = i;
        digits = isdigit(path.ptr[i]) ? digits + 1 : 0;
    }
    return digits >= SEQUENCE_DIGITS && slash > 0 ? bytes_of(path.ptr, slash) : path;
}

static void fold_row(struct refused_list *folded, const struct refused_row *r)
{
    struct buf what = { 0 }, rule = { 0 };
    struct bytes part[PARTS];

    read_parts(r, part);
    const struct bytes path = without_sequential_node(part[PART_PATH]);

    if (path.len < part[PART_PATH].len && part[PART_NEEDS].len > 0) {
        buf_printf(&rule, "allow %.*s ", PRINTED(part[PART_DO]));
        rule_put_path(&rule, path);
        part[PART_PATH] = path;
        part[PART_NEEDS] = buf_bytes(&rule);
    }
    for (int i = 0; i < PARTS; i++) buf_put_bytes(&what, part[i]);
    struct refused_row *to = find(folded, &what, r->key);

    if (r->time_ms > to->time_ms) to->time_ms = r->time_ms;
    to->count += r->count;
    to->deny_rule |= r->deny_rule;
    buf_fini(&what);
    buf_fini(&rule);
}

static void fold(struct refused_list *all)
{
    struct refused_list folded = { .user = all->user };

    for (size_t i = 0; i < all->count; i++) {
        fold_row(&folded, &all->at[i]);
        buf_fini(&all->at[i].what);
    }
    free(all->at);
    *all = folded;
}

/* --- the output --- */

static int newest_first(const void *a, const void *b)
{
    const struct refused_row *x = a, *y = b;

    return x->time_ms == y->time_ms ? 0 : x->time_ms > y->time_ms ? -1 : 1;
}

static void put_json(struct buf *text, const struct refused_row *r,
                     const struct bytes *part)
{
    buf_printf(text, "%s{\"time_ms\":%llu,\"count\":%llu",
               text->ptr[text->len - 1] == '[' ? "" : ",", (unsigned long long) r->time_ms,
               (unsigned long long) r->count);
    if (r->key != 0) buf_printf(text, ",\"key\":%llu", (unsigned long long) r->key);
    if (r->deny_rule) buf_put_text(text, ",\"deny_rule\":true");
    for (int i = 0; i < PARTS; i++) {
        buf_printf(text, ",\"%s\":", parts[i]);
        json_put_string(text, part[i]);
    }
    buf_put_u8(text, '}');
}

static void put_plain(struct buf *text, const struct refused_row *r,
                      const struct bytes *part)
{
    buf_printf(text, "%s %6llu  ", report_time(r->time_ms).text,
               (unsigned long long) r->count);
    if (part[0].len == 0) buf_printf(text, "removed key %llu", (unsigned long long) r->key);
    escape_put(text, part[0]);
    buf_put_text(text, ": ");
    escape_put(text, part[1]);
    buf_put_u8(text, ' ');
    escape_put(text, part[2]);
    if (part[3].len > 0) buf_put_text(text, "  requires: ");
    escape_put(text, part[3]);
    if (r->deny_rule)
        buf_put_text(text, "  blocked by a deny rule: see `tidelock user can`");
    buf_put_u8(text, '\n');
}

int command_user_refused(const struct options *o)
{
    struct refused_list all = { .user = o->words_count > 0 ? o->words[0] : NULL };
    struct buf text = { 0 };
    int status = broadcast_request(o, METHOD_USER_REFUSED, on_refused, &all);

    if (o->json) buf_printf(&text, "{\"refused\":[");
    else fold(&all);
    if (all.count > 0) qsort(all.at, all.count, sizeof *all.at, newest_first);
    for (size_t i = 0; i < all.count; i++) {
        struct bytes part[PARTS];

        read_parts(&all.at[i], part);
        (o->json ? put_json : put_plain)(&text, &all.at[i], part);
        buf_fini(&all.at[i].what);
    }
    if (o->json) buf_printf(&text, "]}\n");
    if (status == 0) status = report_write(o->command, buf_bytes(&text));
    buf_fini(&text);
    free(all.at);
    return status;
}
