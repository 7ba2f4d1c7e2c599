/* session.c -- `tidelock session list` and `session end`: other people's sessions. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "cli/ask.h"
#include "cli/commands.h"
#include "cli/everyone.h"
#include "cli/json.h"
#include "cli/report.h"
#include "core/base/errors.h"

struct session_printer {
    struct buf text;
    bool json;
};

static void put_session(struct session_printer *p, uint64_t node,
                        const msgpack_object *from)
{
    const struct bytes name = rpc_bytes(rpc_member(from, "name"));
    const struct bytes address = rpc_bytes(rpc_member(from, "address"));
    const uint64_t id = rpc_uint(rpc_member(from, "id"), 0);

    if (!p->json) {
        buf_printf(&p->text, "%-20" PRIu64 " %-7" PRIu64 " %-22.*s %.*s\n", id, node,
                   (int) address.len, (const char *) address.ptr, (int) name.len,
                   (const char *) name.ptr);
        return;
    }
    buf_printf(&p->text, "%s{\"id\":%" PRIu64 ",\"server\":%" PRIu64 ",\"address\":",
               p->text.ptr[p->text.len - 1] == '[' ? "" : ",", id, node);
    json_put_string(&p->text, address);
    buf_printf(&p->text, ",\"name\":");
    json_put_string(&p->text, name);
    buf_put_u8(&p->text, '}');
}

static void on_sessions(void *ctx, const msgpack_object *result)
{
    const msgpack_object *list = rpc_member(result, "sessions");

    if (list == NULL || list->type != MSGPACK_OBJECT_ARRAY) return;
    for (uint32_t i = 0; i < list->via.array.size; i++)
        put_session(ctx, rpc_uint(rpc_member(result, "node"), 0), &list->via.array.ptr[i]);
}

int command_session_list(const struct options *o)
{
    struct session_printer p = { .json = o->json };

    buf_printf(&p.text, p.json ? "{\"sessions\":[" : "%-20s %-7s %-22s %s\n", "session",
               "server", "address", "client");
    int status = everyone_ask(o, METHOD_SESSION_LIST, on_sessions, &p);
    if (p.json) buf_printf(&p.text, "]}\n");
    if (status == 0) status = report_write(o->command, buf_bytes(&p.text));
    buf_fini(&p.text);
    return status;
}

static void on_ended(void *ctx, const msgpack_object *result)
{
    (void) ctx;
    (void) result;
}

int command_session_end(const struct options *o)
{
    struct buf text = { 0 };
    struct ask a;
    char *end;
    const uint64_t id = strtoull(o->words[0], &end, 10);

    if (*end != '\0' || id == 0)
        return report_usage(o->command,
                            "a session is a number, as in `tidelock session list`, "
                            "not '%s'",
                            o->words[0]);
    ask_init(&a, o, METHOD_SESSION_END, false);
    pack_uint(&a.params, id);
    a.args_count = 1;
    const int status = ask_run(&a, on_ended, NULL, &text);
    ask_fini(&a);
    return status;
}
