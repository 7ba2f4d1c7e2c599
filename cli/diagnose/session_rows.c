#include "cli/diagnose/session_rows.h"

#include <stdio.h>
#include <stdlib.h>

#include "cli/common/ask.h"
#include "cli/common/broadcast.h"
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

static void copy_member(char *to, size_t size, const msgpack_object *from, const char *name)
{
    const struct bytes s = rpc_bytes(rpc_member(from, name));

    snprintf(to, size, "%.*s", (int) s.len, s.len > 0 ? (const char *) s.ptr : "");
}

static void take_row(struct fetching *f, uint64_t node, const msgpack_object *from)
{
    struct session_row row = { .id = rpc_uint(rpc_member(from, "id"), 0),
                               .node = node,
                               .key = rpc_uint(rpc_member(from, "key"), 0) };

    if (f->attached > 0 && bsearch(&row, rows_of(f), f->attached, sizeof row, compare_ids))
        return;
    copy_member(row.user, sizeof row.user, from, "user");
    copy_member(row.name, sizeof row.name, from, "name");
    copy_member(row.address, sizeof row.address, from, "address");
    buf_put(&f->rows, &row, sizeof row);
}

static void on_page(void *ctx, const msgpack_object *result)
{
    const msgpack_object *list = rpc_member(result, "sessions");
    struct fetching *f = ctx;
    const uint64_t node = f->lists_all ? 0 : rpc_uint(rpc_member(result, "node"), 0);

    f->next = rpc_uint(rpc_member(result, "next"), 0);
    if (list == NULL || list->type != MSGPACK_OBJECT_ARRAY) return;
    for (uint32_t i = 0; i < list->via.array.size; i++)
        take_row(f, node, &list->via.array.ptr[i]);
}

static int ask_page(struct fetching *f, const struct options *o, struct remote *remote)
{
    struct ask a;

    ask_init(&a, o, METHOD_SESSION_LIST, false);
    ask_option(&a, "all");
    pack_bool(&a.options, true);
    ask_option(&a, "after");
    pack_uint(&a.options, f->next);
    const int code = ask_send(&a, remote, on_page, f);

    ask_fini(&a);
    return code;
}

/* After a strong read, the server has applied every session that was opened before. */
static int catch_up(const struct options *o, struct remote *remote)
{
    struct ask a;

    ask_init(&a, o, METHOD_MEMBER_LIST, false);
    const int code = ask_send(&a, remote, NULL, NULL);

    ask_fini(&a);
    return code;
}

/* Returns the exit status. Servers before 0.3.0 can list attached sessions only. */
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
    if (f->needs_all) code = catch_up(o, &remote);
    for (bool more = true; code == 0 && more; more = f->next != 0)
        code = ask_page(f, o, &remote);
    if (code != 0 && (code != ERR_BAD_OPTION || f->needs_all))
        status = report_error(o->command, code, remote.message);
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
