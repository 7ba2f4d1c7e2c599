/* locks.c -- `tidelock locks`: ranks locks by waiting time, with their holders and waiters. */
#include <inttypes.h>
#include <stdlib.h>

#include "cli/commands.h"
#include "cli/common/ask.h"
#include "cli/common/broadcast.h"
#include "cli/common/fields.h"
#include "cli/common/json.h"
#include "cli/common/report.h"
#include "cli/diagnose/lock_rows.h"
#include "core/base/errors.h"
#include "core/base/escape.h"

struct locks_listing {
    const struct options *o;
    struct remote remote;
    struct session_owners owners;
    struct buf text;
    bool is_brief; /* without holders and waiters */
};

static void put_row(struct buf *out, const msgpack_object *lock)
{
    const uint64_t holds = field_uint(lock, "holds");
    struct buf name = { 0 };

    escape_put(&name, field_bytes(lock, "path"));
    buf_printf(out, "%-36.*s %-10s %7" PRIu64 " %7" PRIu64 " %9" PRIu64 " %9s %9s\n",
               PRINTED(buf_bytes(&name)),
               field_bytes(lock, "recipe").len > 0
                   ? escape_text(field_bytes(lock, "recipe")).text
                   : "-",
               field_uint(lock, "holder_count"),
               field_uint(lock, "waiter_count") + field_uint(lock, "absent_waiters"),
               field_uint(lock, "acquisitions"), span_of(field_uint(lock, "wait_ms")).text,
               holds == 0 ? "-" : span_of(field_uint(lock, "hold_ms") / holds).text);
    buf_fini(&name);
}

static bool is_in_use(const msgpack_object *lock)
{
    return field_uint(lock, "holder_count") > 0 || field_uint(lock, "waiter_count") > 0 ||
           field_uint(lock, "absent_waiters") > 0 || field_is_true(lock, "in_delay");
}

static void put_plain(struct locks_listing *l, const msgpack_object *result)
{
    struct buf *out = &l->text;
    const uint64_t listed = array_length(rpc_member(result, "locks")),
                   count = field_uint(result, "count");

    locks_put_deadlocks(out, result);
    buf_printf(out, "%-36s %-10s %7s %7s %9s %9s %9s\n", "path", "recipe", "holders",
               "waiters", "acquired", "waited", "mean hold");
    for (struct items each = field_items(result, "locks"); items_next(&each);) {
        put_row(out, each.item);
        if (!l->is_brief && is_in_use(each.item))
            lock_put_parties(out, "  ", result, each.item, &l->owners);
    }
    if (count > listed)
        buf_printf(out, "... and %" PRIu64 " more: see `tidelock locks PATH --limit N`\n",
                   count - listed);
    if (field_uint(result, "since_ms") != 0) {
        buf_printf(
            out, "totals cover the current leader's term, the last %s\n",
            span_of(ms_since(field_uint(result, "now_ms"), field_uint(result, "since_ms")))
                .text);
    }
    locks_put_caveats(out, result);
}

static int list(struct locks_listing *l, uint64_t session)
{
    const struct lock_request request = {
        .path = l->o->words_count > 0 ? l->o->words[0] : NULL,
        .recursive = true,
        .session = session,
        .limit = options_given(l->o, FLAG_LIMIT) ? l->o->number[FLAG_LIMIT] : 0
    };
    msgpack_unpacked result;

    msgpack_unpacked_init(&result);
    const int code = lock_rows_fetch(l->o, &l->remote, &request, &l->owners, &result);

    if (code == 0 && l->o->json) json_put_line(&l->text, &result.data);
    else if (code == 0) put_plain(l, &result.data);
    msgpack_unpacked_destroy(&result);
    return code;
}

/* `client` is a session's ID, or the beginning of a client's name. Returns the exit status. */
static int list_selected(struct locks_listing *l, const char *client)
{
    char *end = NULL;
    uint64_t session = client == NULL ? 0 : strtoull(client, &end, 10);
    const bool is_name = client != NULL && (*end != '\0' || session == 0);
    size_t at = 0;
    int code = 0;

    if (is_name && (session = session_owners_find(&l->owners, client, &at)) == 0) {
        remote_close(&l->remote);
        return report_error(l->o->command, ERR_NO_NODE,
                            "no connected client has this name, or this user lacks "
                            "`monitor`: pass a session ID");
    }
    do code = list(l, session);
    while (code == 0 && is_name &&
           (session = session_owners_find(&l->owners, client, &at)) != 0);
    return ask_conclude(l->o, &l->remote, code, &l->text);
}

static int run(const struct options *o, bool is_brief)
{
    struct locks_listing l = { .o = o, .is_brief = is_brief };
    int status = broadcast_open_leader(o, &l.remote);

    if (status != 0) return status;
    session_owners_fetch(&l.owners, o);
    status = list_selected(&l, options_text(o, FLAG_HOLDER, NULL));
    session_owners_fini(&l.owners);
    return status;
}

int command_locks(const struct options *o)
{
    return run(o, false);
}

int command_top_locks(const struct options *o)
{
    return run(o, true);
}
