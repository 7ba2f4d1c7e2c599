#include "cli/diagnose/session_rows.h"

#include <stdlib.h>

#include "cli/common/ask.h"
#include "cli/common/broadcast.h"
#include "cli/common/fields.h"
#include "cli/common/report.h"
#include "core/base/errors.h"

struct fetching {
    struct buf rows; /* of struct session_row */
    size_t attached; /* the first rows, sorted by ID */
    bool needs_all;
    bool lists_all; /* the response is a page of all sessions */
    uint64_t next;
};

static struct session_row *rows_of(const struct fetching *f)
{
    return (struct session_row *) (void *) f->rows.ptr;
}

static int compare_ids(const void *a, const void *b)
{
    const struct session_row *x = a, *y = b;

    return (x->id > y->id) - (x->id < y->id);
}

static void take_row(struct fetching *f, uint64_t node, const msgpack_object *from)
{
    struct session_row row = { .id = field_uint(from, "id"),
                               .node = node,
                               .key = field_uint(from, "key") };

    if (f->attached > 0 && bsearch(&row, rows_of(f), f->attached, sizeof row, compare_ids))
        return;
    field_copy(row.user, sizeof row.user, from, "user");
    field_copy(row.name, sizeof row.name, from, "name");
    field_copy(row.address, sizeof row.address, from, "address");
    buf_put(&f->rows, &row, sizeof row);
}

static void on_page(void *ctx, const msgpack_object *result)
{
    struct fetching *f = ctx;
    const uint64_t node = f->lists_all ? 0 : field_uint(result, "node");

    f->next = field_uint(result, "next");
    for (struct items each = field_items(result, "sessions"); items_next(&each);)
        take_row(f, node, each.item);
}

static int ask_page(struct fetching *f, const struct options *o, struct remote *remote)
{
    struct ask a;

    ask_init(&a, o, METHOD_SESSION_LIST, false);
    ask_option_true(&a, "all");
    ask_option_uint(&a, "after", f->next);
    return ask_send_once(&a, remote, on_page, f);
}

/* Returns the exit status. */
static int fetch_detached(struct fetching *f, const struct options *o)
{
    struct remote remote;
    int code = remote_open(&remote, o, 0), status = 0;

    if (code != 0) return report_error(o->command, code, remote.message);
    f->attached = f->rows.len / sizeof(struct session_row);
    if (f->attached > 0)
        qsort(rows_of(f), f->attached, sizeof(struct session_row), compare_ids);
    f->lists_all = true;
    f->next = 0;
    /* After a linearizable read, the server has every session that was opened before. */
    if (f->needs_all) code = ask_plain(o, &remote, METHOD_MEMBER_LIST, NULL, NULL);
    for (bool more = true; code == 0 && more; more = f->next != 0)
        code = ask_page(f, o, &remote);
    if (code != 0) status = report_error(o->command, code, remote.message);
    remote_close(&remote);
    return status;
}

/* `admin` and `anybody` have no key, and a session without a user has none either. */
static bool may_have_key(const struct session_row *row)
{
    return row->user[0] != '\0' && strcmp(row->user, "admin") != 0 &&
           strcmp(row->user, "anybody") != 0;
}

static void keep_matching(struct session_rows *rows, size_t count, const struct options *o)
{
    const char *user = options_text(o, FLAG_SESSION_USER, NULL);
    const uint64_t key = options_number(o, FLAG_SESSION_KEY, 0);

    for (size_t i = 0; i < count; i++) {
        const struct session_row *row = &rows->at[i];

        if (user != NULL && strcmp(user, row->user) != 0) continue;
        if (key == 0 || key == row->key) rows->at[rows->count++] = *row;
        else rows->undecided += row->key == 0 && may_have_key(row);
    }
}

int session_rows_fetch(struct session_rows *rows, const struct options *o)
{
    struct fetching f = { .needs_all = rows->needs_all };

    /* An unset shell variable must not select every session that has no user. */
    if (options_text(o, FLAG_SESSION_USER, "-")[0] == '\0')
        return report_usage(o->command, "--user must not be empty");
    int status = broadcast_request(o, METHOD_SESSION_LIST, on_page, &f);

    if (status == 0) status = fetch_detached(&f, o);
    rows->at = rows_of(&f);
    keep_matching(rows, f.rows.len / sizeof *rows->at, o);
    return status;
}

void session_rows_fini(struct session_rows *rows)
{
    free(rows->at);
}
