/* user_list.c -- `tidelock user list`: lists the users with their permissions and keys. */
#include <stdio.h>

#include "cli/common/ask.h"
#include "cli/commands.h"
#include "cli/common/json.h"
#include "cli/common/report.h"
#include "core/base/escape.h"

typedef void (*put_fn)(struct buf *text, const msgpack_object *item);

struct user_printer {
    struct buf text;
    bool json;
    const char *member; /* of the result: the list */
    put_fn put;
    uint32_t count;
};

static void put_each(struct buf *text, const msgpack_object *list, put_fn put)
{
    if (list == NULL || list->type != MSGPACK_OBJECT_ARRAY) return;
    for (uint32_t i = 0; i < list->via.array.size; i++) put(text, &list->via.array.ptr[i]);
}

static void on_list(void *ctx, const msgpack_object *result)
{
    struct user_printer *p = ctx;
    const msgpack_object *list =
        result->type == MSGPACK_OBJECT_ARRAY ? result : rpc_member(result, p->member);

    buf_clear(&p->text);
    if (p->json) {
        json_from_msgpack(&p->text, result);
        buf_put_u8(&p->text, '\n');
        return;
    }
    put_each(&p->text, list, p->put);
}

static int print(const struct options *o, enum method method, const char *member,
                 put_fn put)
{
    struct user_printer p = { .json = o->json, .member = member, .put = put };
    struct ask a;

    ask_init(&a, o, method, false);
    if (o->words_count > 0) {
        ask_option(&a, "user");
        pack_cstr(&a.options, o->words[0]);
    }
    const int status = ask_run(&a, on_list, &p, &p.text);

    ask_fini(&a);
    buf_fini(&p.text);
    return status;
}

static void put_member(struct buf *text, const msgpack_object *item, const char *name)
{
    escape_put(text, rpc_bytes(rpc_member(item, name)));
}

/* --- list --- */

static void put_key(struct buf *text, const msgpack_object *key)
{
    const uint64_t until = rpc_uint(rpc_member(key, "until_ms"), 0);

    buf_printf(text, "    key %llu created %s",
               (unsigned long long) rpc_uint(rpc_member(key, "number"), 0),
               report_time(rpc_uint(rpc_member(key, "created_ms"), 0)).text);
    if (until != 0) buf_printf(text, ", until %s", report_time(until).text);
    if (rpc_bytes(rpc_member(key, "note")).len > 0) {
        buf_printf(text, ": ");
        put_member(text, key, "note");
    }
    buf_put_u8(text, '\n');
}

static void put_rule(struct buf *text, const msgpack_object *from)
{
    buf_put_text(text, "    ");
    escape_put(text, rpc_bytes(from));
    buf_put_u8(text, '\n');
}

static void put_user(struct buf *text, const msgpack_object *user)
{
    put_member(text, user, "name");
    buf_put_u8(text, '\n');
    put_each(text, rpc_member(user, "rules"), put_rule);
    if (rpc_bytes(rpc_member(user, "problem")).len > 0) {
        buf_printf(text, "    WARNING: these rules do not work as written: ");
        put_member(text, user, "problem");
        buf_put_u8(text, '\n');
    }
    put_each(text, rpc_member(user, "keys"), put_key);
}

int command_user_list(const struct options *o)
{
    return print(o, METHOD_USER_LIST, "users", put_user);
}
