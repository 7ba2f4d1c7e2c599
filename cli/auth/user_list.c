/* user_list.c -- `tidelock user list`: lists the users with their permissions and keys. */
#include <stdio.h>

#include "cli/common/ask.h"
#include "cli/commands.h"
#include "cli/common/fields.h"
#include "cli/common/report.h"
#include "core/base/escape.h"

static void put_member(struct buf *text, const msgpack_object *item, const char *name)
{
    escape_put(text, field_bytes(item, name));
}

static void put_key(struct buf *text, const msgpack_object *key)
{
    const uint64_t until = field_uint(key, "until_ms");

    buf_printf(text, "    key %llu created %s",
               (unsigned long long) field_uint(key, "number"),
               report_time(field_uint(key, "created_ms")).text);
    if (until != 0) buf_printf(text, ", until %s", report_time(until).text);
    if (field_bytes(key, "note").len > 0) {
        buf_printf(text, ": ");
        put_member(text, key, "note");
    }
    buf_put_u8(text, '\n');
}

static void put_user(struct buf *text, const msgpack_object *user)
{
    put_member(text, user, "name");
    buf_put_u8(text, '\n');
    for (struct items each = field_items(user, "rules"); items_next(&each);) {
        buf_put_text(text, "    ");
        escape_put(text, rpc_bytes(each.item));
        buf_put_u8(text, '\n');
    }
    if (field_bytes(user, "problem").len > 0) {
        buf_printf(text, "    WARNING: these rules do not work as written: ");
        put_member(text, user, "problem");
        buf_put_u8(text, '\n');
    }
    for (struct items each = field_items(user, "keys"); items_next(&each);)
        put_key(text, each.item);
}

static void print_users(void *ctx, const msgpack_object *result)
{
    const struct printer *p = ctx;
    struct items users = { .array = result };

    if (result->type != MSGPACK_OBJECT_ARRAY) users = field_items(result, "users");
    ask_print_json(ctx, result);
    while (!p->o->json && items_next(&users)) put_user(p->text, users.item);
}

int command_user_list(const struct options *o)
{
    struct ask a;

    ask_init(&a, o, METHOD_USER_LIST, false);
    if (o->words_count > 0) ask_option_text(&a, "user", bytes_str(o->words[0]));
    return ask_finish(&a, print_users);
}
