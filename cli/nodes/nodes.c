/* nodes.c -- the commands on one node: create, get, set, put, delete, touch, stat.
 *
 * Plain output is what a script wants to read: get prints the raw data, create the path that
 * it made, set, delete and touch nothing. JSON output holds all that the
 * service answered. */
#include <unistd.h>

#include "cli/common/ask.h"
#include "cli/commands.h"
#include "cli/common/fields.h"
#include "cli/common/input.h"
#include "cli/common/json.h"
#include "cli/common/report.h"
#include "cli/nodes/subtree.h"
#include "core/base/limits.h"

/* --- input --- */

/* Packs the data behind the path; null when there is none. Returns whether there is. */
static bool pack_data(struct ask *a)
{
    struct buf data = { 0 };
    bool given;

    a->mistake = input_take(a->o, 1, &data, &given);
    pack_bin(&a->params, buf_bytes(&data));
    a->args_count++;
    buf_fini(&data);
    return given;
}

static void ask_begin(struct ask *a, const struct options *o, enum method method,
                      bool write)
{
    ask_init_with(a, o, method, write, bytes_str(o->words[0]));
}

/* --- output --- */

static void put_key(struct buf *text, const char *key)
{
    if (text->ptr[text->len - 1] != '{') buf_put_u8(text, ',');
    json_put_string(text, bytes_str(key));
    buf_put_u8(text, ':');
}

static void put_member(struct buf *text, const msgpack_object *result, const char *key)
{
    const msgpack_object *value = rpc_member(result, key);

    if (value == NULL) return;
    put_key(text, key);
    json_from_msgpack(text, value);
}

/* {"path": ..., "stat": ..., "zxid": ...}: the result of create names its path itself. */
static void print_write(void *ctx, const msgpack_object *result)
{
    const struct printer *p = ctx;
    const msgpack_object *path = rpc_member(result, "path");

    if (!p->o->json) {
        if (path == NULL) return;
        buf_put_bytes_raw(p->text, rpc_bytes(path));
        buf_put_u8(p->text, '\n');
        return;
    }
    buf_put_u8(p->text, '{');
    put_key(p->text, "path");
    json_put_string(p->text, path != NULL ? rpc_bytes(path) : bytes_str(p->o->words[0]));
    put_member(p->text, result, "created");
    put_member(p->text, result, "stat");
    put_member(p->text, result, "zxid");
    buf_put_bytes_raw(p->text, BYTES_LIT("}\n"));
}

static void print_get(void *ctx, const msgpack_object *result)
{
    const struct printer *p = ctx;
    const struct bytes data = field_bytes(result, "data");

    if (!p->o->json) {
        buf_put_bytes_raw(p->text, data);
        if (isatty(STDOUT_FILENO)) buf_put_u8(p->text, '\n');
        return;
    }
    buf_put_u8(p->text, '{');
    put_key(p->text, "path");
    json_put_string(p->text, bytes_str(p->o->words[0]));
    json_put_data_member(p->text, data);
    put_member(p->text, result, "stat");
    put_member(p->text, result, "zxid");
    put_member(p->text, result, "age_ms"); /* with --any */
    buf_put_bytes_raw(p->text, BYTES_LIT("}\n"));
}

static void print_stat(void *ctx, const msgpack_object *result)
{
    const struct printer *p = ctx;
    const msgpack_object *stat = rpc_member(result, "stat");

    if (p->o->json) {
        print_write(ctx, result);
        return;
    }
    if (stat == NULL || stat->type != MSGPACK_OBJECT_MAP) return;
    for (uint32_t i = 0; i < stat->via.map.size; i++) {
        const struct bytes name = rpc_bytes(&stat->via.map.ptr[i].key);
        buf_printf(p->text, "%-16.*s ", (int) name.len, (const char *) name.ptr);
        json_put_line(p->text, &stat->via.map.ptr[i].val);
    }
}

/* --- commands --- */

int command_create(const struct options *o)
{
    struct ask a;

    if (options_given(o, FLAG_EPHEMERAL)) {
        return report_usage(
            o->command, "an ephemeral node would be deleted as soon as this command exits "
                        "and closes its session; use `tidelock lock` or a client library");
    }
    ask_begin(&a, o, METHOD_CREATE, true);
    const bool given = pack_data(&a);
    ask_switch(&a, FLAG_SEQUENTIAL, "sequential");
    ask_switch(&a, FLAG_PARENTS, "parents");
    ask_switch(&a, FLAG_CONTAINER, "container");
    ask_number(&a, FLAG_TTL, "ttl_ms");
    const int status = ask_finish(&a, print_write);

    if (status == 0 && !given) input_unread(o);
    return status;
}

static int write_data(const struct options *o, enum method method)
{
    struct ask a;

    ask_begin(&a, o, method, true);
    if (!pack_data(&a)) {
        ask_fini(&a);
        return report_usage(o->command,
                            "the data is missing; pass it as an argument, or use - for "
                            "standard input, or --file FILE");
    }
    ask_number(&a, FLAG_VERSION, "version");
    ask_number(&a, FLAG_TTL, "ttl_ms");
    return ask_finish(&a, print_write);
}

int command_set(const struct options *o)
{
    return write_data(o, METHOD_SET);
}

int command_put(const struct options *o)
{
    return write_data(o, METHOD_PUT);
}

int command_delete(const struct options *o)
{
    struct ask a;

    if (options_given(o, FLAG_RECURSIVE)) return subtree_delete(o);
    ask_begin(&a, o, METHOD_DELETE, true);
    ask_number(&a, FLAG_VERSION, "version");
    return ask_finish(&a, print_write);
}

int command_touch(const struct options *o)
{
    struct ask a;

    ask_begin(&a, o, METHOD_TOUCH, true);
    return ask_finish(&a, print_write);
}

int command_get(const struct options *o)
{
    struct ask a;

    ask_begin(&a, o, METHOD_GET, false);
    ask_level(&a);
    return ask_finish(&a, print_get);
}

int command_stat(const struct options *o)
{
    struct ask a;

    ask_begin(&a, o, METHOD_STAT, false);
    ask_level(&a);
    return ask_finish(&a, print_stat);
}
