/* config.c -- `tidelock config`: values with versions, by the recipe config.lua, whose head
 * comment says what each answer holds. */
#include <stdio.h>
#include <unistd.h>

#include "cli/common/ask.h"
#include "cli/commands.h"
#include "cli/common/fields.h"
#include "cli/common/input.h"
#include "cli/common/json.h"
#include "cli/common/report.h"
#include "cli/coordination/version.h"
#include "core/base/escape.h"

struct config_printer {
    const struct options *o;
    struct buf *text;
    bool missing; /* nothing was ever stored there */
};

/* Asks, prints with `fn`, and frees the question. */
static int finish(struct ask *a, remote_result_fn fn)
{
    struct buf text = { 0 };
    struct config_printer p = { .o = a->o, .text = &text };
    int status = ask_run(a, fn, &p, &text);

    if (p.missing) status = report_error(a->o->command, ERR_NO_NODE, a->o->words[0]);
    buf_fini(&text);
    ask_fini(a);
    return status;
}

static void begin(struct ask *a, const struct options *o, const char *function,
                  uint32_t count)
{
    ask_init_call(a, o, function, count);
    pack_cstr(&a->params, "path");
    pack_cstr(&a->params, o->words[0]);
}

static void begin_read(struct ask *a, const struct options *o, const char *function,
                       uint32_t count)
{
    ask_init_query(a, o, function, count);
    pack_cstr(&a->params, "path");
    pack_cstr(&a->params, o->words[0]);
}

static void pack_number(struct ask *a, const char *name, uint64_t number)
{
    pack_cstr(&a->params, name);
    pack_uint(&a->params, number);
}

/* --- put, rollback --- */

static void print_stored(void *ctx, const msgpack_object *result)
{
    const struct config_printer *p = ctx;
    const msgpack_object *value = rpc_member(result, "value");

    if (p->o->json) {
        json_from_msgpack(p->text, value);
    } else {
        buf_printf(p->text, "%llu",
                   (unsigned long long) rpc_uint(rpc_member(value, "version"), 0));
    }
    buf_put_u8(p->text, '\n');
}

/* VALUE, -, --file FILE, or @FILE. Returns 0, or the exit status of a mistake that was told. */
static int pack_value(struct ask *a)
{
    const struct options *o = a->o;
    const char *word = o->words_count > 1 ? o->words[1] : "";
    struct buf data = { 0 };
    bool given = true;
    int status;

    if (word[0] == '@' && !options_given(o, FLAG_FILE)) {
        status = input_read(o, word + 1, &data);
    } else {
        status = input_take(o, 1, &data, &given);
    }
    if (!given) {
        status = report_usage(o->command,
                              "the value is missing; pass it as an argument, or use - for "
                              "standard input, or --file FILE");
    }
    pack_cstr(&a->params, "data");
    pack_bin(&a->params, buf_bytes(&data));
    buf_fini(&data);
    return status;
}

int command_config_put(const struct options *o)
{
    const bool newest = options_given(o, FLAG_VERSION), keep = options_given(o, FLAG_KEEP);
    struct ask a;

    begin(&a, o, "config.put", 2u + newest + keep);
    if (newest) pack_number(&a, "version", o->number[FLAG_VERSION]);
    if (keep) pack_number(&a, "keep", o->number[FLAG_KEEP]);
    a.mistake = pack_value(&a);
    return finish(&a, print_stored);
}

int command_config_rollback(const struct options *o)
{
    uint64_t version;
    struct ask a;

    if (!options_read_number(o->words[1], 1, UINT32_MAX, &version)) {
        return report_usage(o->command, "N must be a version number, not '%s'",
                            o->words[1]);
    }
    begin(&a, o, "config.rollback", 2);
    pack_number(&a, "version", version);
    return finish(&a, print_stored);
}

/* --- get --- */

static void print_version(void *ctx, const msgpack_object *result)
{
    struct config_printer *p = ctx;
    const msgpack_object *value = rpc_member(result, "value");

    const struct bytes data = rpc_bytes(rpc_member(value, "data"));
    const tl_version version = {
        .number = rpc_uint(rpc_member(value, "version"), 0),
        .zxid = rpc_uint(rpc_member(value, "zxid"), 0),
        .data = (const char *) data.ptr,
        .len = data.len,
        .time = (int64_t) rpc_uint(rpc_member(value, "time"), 0),
        .session = rpc_uint(rpc_member(value, "session"), 0),
    };

    p->missing = version.number == 0;
    if (p->missing) return;
    if (p->o->json) {
        version_put_json(p->text, bytes_str(p->o->words[0]), &version);
        return;
    }
    buf_put_bytes_raw(p->text, data);
    if (isatty(STDOUT_FILENO)) buf_put_u8(p->text, '\n');
}

int command_config_get(const struct options *o)
{
    const bool given = options_given(o, FLAG_KEPT);
    struct ask a;

    begin_read(&a, o, "config.get", given ? 2 : 1);
    if (given) pack_number(&a, "version", o->number[FLAG_KEPT]);
    return finish(&a, print_version);
}

/* --- versions --- */

static void put_row(struct buf *text, const msgpack_object *version)
{
    const uint64_t session = rpc_uint(rpc_member(version, "session"), 0);
    const msgpack_object *bytes = rpc_member(version, "size"); /* not of old ones, if large */
    const struct bytes user = rpc_bytes(rpc_member(version, "user"));
    char size[24] = "-";

    buf_printf(text, "%8llu ",
               (unsigned long long) rpc_uint(rpc_member(version, "version"), 0));
    buf_printf(text, "%-20s", report_time(rpc_uint(rpc_member(version, "time"), 0)).text);
    if (bytes != NULL) snprintf(size, sizeof size, "%llu", (unsigned long long) rpc_uint(bytes, 0));
    buf_printf(text, " %8s ", size);
    if (user.len > 0) escape_put(text, user);
    else if (session != 0) buf_printf(text, "session %llu", (unsigned long long) session);
    else buf_put_u8(text, '-');
    buf_put_u8(text, '\n');
}

static void begin_versions(const struct config_printer *p)
{
    if (p->o->json) {
        json_put_after(p->text, "{\"path\":", p->o->words[0]);
        buf_put_bytes_raw(p->text, BYTES_LIT(",\"versions\":["));
    } else {
        buf_printf(p->text, "%8s %-20s %8s %s\n", "version", "time", "bytes", "author");
    }
}

static void put_versions(const struct config_printer *p, const msgpack_object *versions, bool first)
{
    if (versions == NULL || versions->type != MSGPACK_OBJECT_ARRAY) return;
    for (uint32_t i = 0; i < versions->via.array.size; i++) {
        if (!p->o->json) {
            put_row(p->text, &versions->via.array.ptr[i]);
            continue;
        }
        if (i > 0 || !first) buf_put_u8(p->text, ',');
        json_from_msgpack(p->text, &versions->via.array.ptr[i]);
    }
}

static void end_versions(const struct config_printer *p)
{
    if (p->o->json) buf_put_bytes_raw(p->text, BYTES_LIT("]}\n"));
}

static void print_versions(void *ctx, const msgpack_object *result)
{
    begin_versions(ctx);
    put_versions(ctx, rpc_member(result, "value"), true);
    end_versions(ctx);
}

/* A page at a time: the values may be large, and their sizes are told. */
struct config_listing {
    struct config_printer p;
    uint64_t last; /* the version that was listed last; 0: none */
    bool more;
};

static void put_page(void *ctx, const msgpack_object *result)
{
    struct config_listing *l = ctx;
    const msgpack_object *value = rpc_member(result, "value");
    const msgpack_object *versions = rpc_member(value, "versions");

    put_versions(&l->p, versions, l->last == 0);
    l->more = rpc_is_true(rpc_member(value, "more"));
    if (array_length(versions) == 0) {
        l->more = false;
        return;
    }
    const msgpack_object *last = &versions->via.array.ptr[versions->via.array.size - 1];

    l->last = rpc_uint(rpc_member(last, "version"), 0);
}

static int list_page(struct config_listing *l, struct remote *remote)
{
    struct ask a;

    begin_read(&a, l->p.o, "config.list", 1 + (l->last > 0));
    if (l->last > 0) pack_number(&a, "after", l->last);
    return ask_send_once(&a, remote, put_page, l);
}

/* By config.versions, whole: when a value that was written past
 * the recipe has to become a version first. */
static int list_at_once(const struct options *o)
{
    struct ask a;

    begin_read(&a, o, "config.versions", 1);
    return finish(&a, print_versions);
}

int command_config_versions(const struct options *o)
{
    struct buf text = { 0 };
    struct config_listing l = { .p = { .o = o, .text = &text }, .more = true };
    struct remote remote;
    int status, code = remote_open(&remote, o, 0);

    if (code != 0) return ask_fail(o, code, remote.message);
    begin_versions(&l.p);
    while (code == 0 && l.more) code = list_page(&l, &remote);
    end_versions(&l.p);
    if (code == 0) {
        status = report_write(o->command, buf_bytes(&text));
    } else if (code == ERR_READ_ONLY) {
        status = list_at_once(o);
    } else {
        status = ask_fail(o, code, remote.message);
    }
    remote_close(&remote);
    buf_fini(&text);
    return status;
}

/* --- diff --- */

static void print_lines(void *ctx, const msgpack_object *result)
{
    const struct config_printer *p = ctx;
    const msgpack_object *value = rpc_member(result, "value");

    if (p->o->json) {
        json_put_line(p->text, value);
        return;
    }
    for (struct items each = field_items(value, "lines"); items_next(&each);) {
        buf_put_bytes_raw(p->text, rpc_bytes(each.item));
        buf_put_u8(p->text, '\n');
    }
}

int command_config_diff(const struct options *o)
{
    static const char *const names[] = { "path", "from", "to" };
    uint64_t versions[3] = { 0 };
    struct ask a;

    for (size_t i = 1; i < o->words_count; i++) {
        if (options_read_number(o->words[i], 1, UINT32_MAX, &versions[i])) continue;
        return report_usage(o->command, "FROM and TO must be version numbers, not '%s'",
                            o->words[i]);
    }
    begin_read(&a, o, "config.diff", 1 + (uint32_t) o->words_count);
    for (size_t i = 1; i < o->words_count; i++) pack_number(&a, names[i], versions[i]);
    pack_number(&a, "context", options_number(o, FLAG_CONTEXT, 3));
    return finish(&a, print_lines);
}
