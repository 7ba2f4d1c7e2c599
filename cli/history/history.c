/* history.c -- the commands `history` and `get --at`. */
#include <inttypes.h>
#include <unistd.h>

#include "cli/commands.h"
#include "cli/common/ask.h"
#include "cli/common/fields.h"
#include "cli/common/json.h"
#include "cli/common/listing.h"
#include "cli/common/report.h"
#include "cli/history/entries.h"
#include "core/base/escape.h"
#include "core/base/utf8.h"

enum { LIMIT_DEFAULT = 20, SHOWN_BYTES_MAX = 200 };

struct history_text {
    const struct options *o;
    struct buf text;
    uint64_t left;
    bool is_cut, has_hidden;
};

static void put_named(struct buf *text, const char *label, struct bytes name)
{
    if (name.len == 0) return;
    buf_printf(text, "  %s ", label);
    escape_put(text, name);
}

/* Omits the first `skipped` bytes. */
static void put_value(struct buf *text, const char *label, struct bytes data,
                      size_t skipped)
{
    if (data.ptr == NULL) {
        buf_printf(text, "    %s null\n", label);
        return;
    }
    const struct bytes shown =
        utf8_head(bytes_of(data.ptr + skipped, data.len - skipped), SHOWN_BYTES_MAX);

    buf_printf(text, "    %s %s\"", label, skipped > 0 ? "..." : "");
    escape_put(text, shown);
    buf_put_u8(text, '"');
    if (skipped + shown.len < data.len) buf_put_text(text, "...");
    if (shown.len < data.len) buf_printf(text, " (%zu bytes)", data.len);
    buf_put_u8(text, '\n');
}

static void put_values(struct buf *text, const msgpack_object *entry)
{
    const struct bytes old = field_bytes(entry, "old"), new = field_bytes(entry, "new");
    const size_t skipped = utf8_before_difference(old, new, SHOWN_BYTES_MAX);

    if (!entry_is(entry, "create")) put_value(text, "old", old, skipped);
    if (!entry_is(entry, "delete")) put_value(text, "new", new, skipped);
}

static void put_gap(struct buf *text, const msgpack_object *entry)
{
    const uint64_t from_ms = field_uint(entry, "from_time_ms");

    if (from_ms == 0)
        buf_put_text(text, "    no server that responds has history up to here\n");
    else
        buf_printf(text, "    no server that responds has history from %s to here\n",
                   report_time(from_ms).text);
}

static void put_entry(struct buf *text, const msgpack_object *entry)
{
    buf_printf(text, "%s  zxid %" PRIu64 "  ",
               report_time(field_uint(entry, "time_ms")).text, field_uint(entry, "zxid"));
    escape_put(text, field_bytes(entry, "kind"));
    buf_put_u8(text, ' ');
    escape_put(text, field_bytes(entry, "path"));
    put_named(text, "user", field_bytes(entry, "user"));
    put_named(text, "client", field_bytes(entry, "client"));
    put_named(text, "recipe", field_bytes(entry, "recipe"));
    buf_put_u8(text, '\n');
    if (entry_is_change(entry) && !field_is_true(entry, "hidden")) put_values(text, entry);
    if (entry_is(entry, "thinned"))
        buf_put_text(text, "    earlier creations and deletions here may have been "
                           "discarded to save space\n");
    if (entry_is(entry, "gap")) put_gap(text, entry);
    if (entry_is(entry, "forgotten"))
        buf_put_text(
            text,
            "    this change and the node's earlier ones were discarded to save space\n");
}

/* A binary value is in `old_base64` or `new_base64`, like `data_base64` of `get`. */
static void put_entry_json(struct buf *text, const msgpack_object *entry)
{
    const uint32_t count = entry->type == MSGPACK_OBJECT_MAP ? entry->via.map.size : 0;

    buf_put_u8(text, '{');
    for (uint32_t i = 0; i < count; i++) {
        const msgpack_object_kv *field = &entry->via.map.ptr[i];
        const struct bytes name = rpc_bytes(&field->key), value = rpc_bytes(&field->val);
        const bool is_data =
            bytes_equal(name, BYTES_LIT("old")) || bytes_equal(name, BYTES_LIT("new"));

        if (i > 0) buf_put_u8(text, ',');
        if (is_data && !utf8_is_text(value)) {
            buf_printf(text, "\"%.*s_base64\":", PRINTED(name));
            json_put_data(text, value);
        } else {
            json_put_string(text, name);
            buf_put_u8(text, ':');
            json_from_msgpack(text, &field->val);
        }
    }
    buf_put_text(text, "}\n");
}

static bool list_entry(void *ctx, const msgpack_object *entry)
{
    struct history_text *l = ctx;

    l->is_cut = l->left == 0;
    if (l->is_cut) return false;
    l->left--;
    l->has_hidden |= field_is_true(entry, "hidden");
    if (l->o->json) put_entry_json(&l->text, entry);
    else put_entry(&l->text, entry);
    return true;
}

int command_history(const struct options *o)
{
    struct history_text l = { .o = o,
                              .left = options_number(o, FLAG_LIMIT, LIMIT_DEFAULT) };
    struct entries e = { .each = list_entry,
                         .ctx = &l,
                         .page_size = l.left + 1,
                         .recursive = options_given(o, FLAG_RECURSIVE) };
    struct remote remote;
    int code = remote_open(&remote, o, 0);

    if (code != 0) return ask_fail(o, code, remote.message);
    code = entries_read(o, &remote, &e);
    const bool is_empty = l.text.len == 0;

    if (e.is_partial && o->json) {
        json_put_after(&l.text, "{\"kind\":\"partial\",\"path\":", o->words[0]);
        buf_put_text(&l.text, "}\n");
    }
    const int status = ask_conclude(o, &remote, code, &l.text);

    if (status != 0) return status;
    if (l.is_cut)
        report_note(o->command, "there are older entries: raise --limit to see them");
    if (l.has_hidden)
        report_note(o->command, "past values need the permission `write` on their path");
    if (e.is_partial) return listing_report_partial(o, o->words[0]);
    if (is_empty)
        report_note(o->command, "no changes are recorded for this path; ephemeral nodes, "
                                "locks and /tidelock have no history");
    return 0;
}

static void print_value(void *ctx, const msgpack_object *result)
{
    const struct printer *p = ctx;
    const struct bytes data = field_bytes(result, "data");

    if (!p->o->json) {
        buf_put_bytes_raw(p->text, data);
        if (isatty(STDOUT_FILENO)) buf_put_u8(p->text, '\n');
        return;
    }
    json_put_after(p->text, "{\"path\":", p->o->words[0]);
    json_put_data_member(p->text, data);
    buf_put_text(p->text, "}\n");
}

int command_get_now_or_at(const struct options *o)
{
    struct buf text = { 0 };
    struct printer printer = { o, &text };
    struct remote remote;
    struct moment at;

    if (!options_given(o, FLAG_AT)) return command_get(o);
    int code = moment_parse(o, &at);

    if (code != 0) return code;
    code = remote_open(&remote, o, 0);
    if (code != 0) return ask_fail(o, code, remote.message);
    code = moment_read_value(o, &remote, at, print_value, &printer);
    return history_conclude(o, &remote, code, &text);
}
