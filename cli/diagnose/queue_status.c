/* queue_status.c -- `tidelock queue status`, `queue dead` and `queue requeue`. */
#include "cli/diagnose/queue_status.h"

#include <inttypes.h>
#include <stdio.h>

#include "cli/commands.h"
#include "cli/common/ask.h"
#include "cli/common/fields.h"
#include "cli/common/json.h"
#include "cli/common/report.h"
#include "cli/diagnose/lock_rows.h"
#include "core/base/errors.h"
#include "core/base/escape.h"

struct queue_listing {
    const struct options *o;
    struct buf *out;
    void (*put)(struct queue_listing *l, const msgpack_object *item);
    struct buf after; /* empty after the last page */
    uint64_t count;
};

/* A query of the queue's recipe, with `after` unless that is empty. */
static int query(const struct options *o, struct remote *remote, const char *function,
                 struct bytes after, remote_result_fn fn, void *ctx)
{
    struct ask a;

    ask_init_query(&a, o, function, after.len > 0 ? 2 : 1);
    pack_cstr(&a.params, "path");
    pack_cstr(&a.params, o->words[0]);
    if (after.len > 0) {
        pack_cstr(&a.params, "after");
        pack_str(&a.params, after);
    }
    return ask_send_once(&a, remote, fn, ctx);
}

/* --- the summary --- */

static void take_status(void *ctx, const msgpack_object *result)
{
    const struct printer *p = ctx;
    const msgpack_object *s = rpc_member(result, "value");

    if (s == NULL || s->type != MSGPACK_OBJECT_MAP) return;
    if (p->o->json) return json_from_msgpack(p->text, s);
    buf_printf(p->text, "items: %" PRIu64 " ready", field_uint(s, "size"));
    if (field_uint(s, "size") > 0)
        buf_printf(p->text, " (the oldest for %s)", span_of(field_uint(s, "oldest")).text);
    buf_printf(p->text,
               ", %" PRIu64 " claimed, %" PRIu64 " abandoned, %" PRIu64 " delayed, %" PRIu64
               " dead; idle workers: %" PRIu64 "\n",
               field_uint(s, "claimed") - field_uint(s, "abandoned"),
               field_uint(s, "abandoned"), field_uint(s, "delayed"), field_uint(s, "dead"),
               field_uint(s, "waiting"));
}

int queue_status_fetch(const struct options *o, struct remote *remote, struct buf *out)
{
    const size_t before = out->len;
    const int code = query(o, remote, "queue.status", BYTES_LIT(""), take_status,
                           &(struct printer){ .o = o, .text = out });

    if (code != 0 || out->len > before) return code;
    snprintf(remote->message, sizeof remote->message, "there is no queue at %s",
             o->words[0]);
    return ERR_NO_NODE;
}

/* --- lists of items --- */

static void take_page(void *ctx, const msgpack_object *result)
{
    struct queue_listing *l = ctx;
    const msgpack_object *page = rpc_member(result, "value");

    for (struct items each = field_items(page, "items"); items_next(&each); l->count++)
        l->put(l, each.item);
    buf_clear(&l->after);
    if (field_is_true(page, "more"))
        buf_put_bytes_raw(&l->after, field_bytes(page, "after"));
}

static int list(struct queue_listing *l, struct remote *remote, const char *function)
{
    int code;

    do code = query(l->o, remote, function, buf_bytes(&l->after), take_page, l);
    while (code == 0 && l->after.len > 0);
    buf_fini(&l->after);
    return code;
}

static void put_state(struct buf *out, const msgpack_object *item)
{
    const struct bytes state = field_bytes(item, "state");

    if (state.len == 0 || bytes_equal(state, BYTES_LIT("dead"))) {
        buf_put_text(out, "dead");
    } else if (bytes_equal(state, BYTES_LIT("delayed"))) {
        buf_printf(out, "retried in %s", span_of(field_uint(item, "due")).text);
    } else if (bytes_equal(state, BYTES_LIT("abandoned"))) {
        buf_put_text(out, "abandoned");
    } else {
        buf_printf(out, "%s for %s", escape_text(state).text,
                   span_of(field_uint(item, "age")).text);
    }
}

static void put_item(struct queue_listing *l, const msgpack_object *item)
{
    const struct bytes id = field_bytes(item, "id"), error = field_bytes(item, "error");

    if (l->o->json) {
        if (l->count > 0) buf_put_u8(l->out, ',');
        return json_from_msgpack(l->out, item);
    }
    escape_put(l->out, id.len > 0 ? id : field_bytes(item, "item"));
    buf_put_text(l->out, ": ");
    put_state(l->out, item);
    buf_printf(l->out, ", attempts: %" PRIu64 "\n  value: %s\n",
               field_uint(item, "attempts"), escape_text(field_bytes(item, "value")).text);
    if (error.len == 0) return;
    buf_put_text(l->out, "  last error: ");
    escape_put(l->out, error);
    buf_put_u8(l->out, '\n');
}

static int print_items(const struct options *o, const char *function, bool has_summary)
{
    struct remote remote;
    struct buf text = { 0 };
    struct queue_listing l = { .o = o, .out = &text, .put = put_item };
    int code = remote_open(&remote, o, 0);

    if (code != 0) return ask_fail(o, code, remote.message);
    code = queue_status_fetch(o, &remote, &text);
    if (code != 0) return ask_conclude(o, &remote, code, &text);
    text.len = !has_summary ? 0
               : o->json    ? text.len - 1
                            : text.len; /* reopens the object */
    if (o->json) buf_put_text(&text, has_summary ? ",\"items\":[" : "{\"items\":[");
    code = list(&l, &remote, function);
    if (o->json) buf_put_text(&text, "]}\n");
    return ask_conclude(o, &remote, code, &text);
}

int command_queue_status(const struct options *o)
{
    return print_items(o, "queue.inspect", true);
}

int command_queue_dead(const struct options *o)
{
    return print_items(o, "queue.dead", false);
}

/* --- queue requeue --- */

static void put_id(struct queue_listing *l, const msgpack_object *item)
{
    buf_put_bytes(l->out, field_bytes(item, "id"));
}

static void take_requeued(void *ctx, const msgpack_object *result)
{
    *(bool *) ctx = field_is_true(rpc_member(result, "value"), "requeued");
}

static int requeue(const struct options *o, struct remote *remote, struct bytes id,
                   bool *was_dead)
{
    struct ask a;

    ask_init_call(&a, o, "queue.requeue", 2);
    pack_cstr(&a.params, "path");
    pack_cstr(&a.params, o->words[0]);
    pack_cstr(&a.params, "id");
    pack_str(&a.params, id);
    return ask_send_once(&a, remote, take_requeued, was_dead);
}

/* With --all, the IDs are listed first, so that an item which fails again is not requeued twice. */
static int collect_ids(const struct options *o, struct remote *remote, struct buf *ids)
{
    const int code = queue_status_fetch(o, remote, ids);

    buf_clear(ids);
    for (size_t i = 1; i < o->words_count; i++) buf_put_bytes(ids, bytes_str(o->words[i]));
    if (code != 0 || o->words_count > 1) return code;
    return list(&(struct queue_listing){ .o = o, .out = ids, .put = put_id }, remote,
                "queue.dead");
}

int command_queue_requeue(const struct options *o)
{
    struct remote remote;
    struct buf ids = { 0 }, text = { 0 };
    uint64_t count = 0;
    int status = 0;

    if (options_given(o, FLAG_ALL) == (o->words_count > 1)) {
        return report_usage(
            o->command,
            "pass either IDs or --all; put quotes around an ID that starts with #");
    }
    int code = remote_open(&remote, o, SESSION_TIMEOUT_DEFAULT_MS);

    if (code != 0) return ask_fail(o, code, remote.message);
    code = collect_ids(o, &remote, &ids);
    for (struct reader each = reader_of(buf_bytes(&ids));
         code == 0 && reader_left(&each) > 0;) {
        const struct bytes id = read_bytes(&each, SIZE_MAX);
        bool was_dead = false;

        code = requeue(o, &remote, id, &was_dead);
        count += was_dead;
        if (code != 0 || was_dead || o->words_count == 1) continue;
        report_note(o->command, "no dead letter has the ID %s", escape_text(id).text);
        status = CLI_NOT_FOUND;
    }
    buf_fini(&ids);
    buf_printf(&text, o->json ? "{\"requeued\":%" PRIu64 "}\n" : "requeued: %" PRIu64 "\n",
               count);
    code = ask_conclude(o, &remote, code, &text);
    return code != 0 ? code : status;
}
