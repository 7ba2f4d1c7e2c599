/* session.c -- `tidelock session list` and `session end`: manages other clients'
 * sessions. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "cli/common/ask.h"
#include "cli/commands.h"
#include "cli/common/broadcast.h"
#include "cli/common/json.h"
#include "cli/common/report.h"
#include "core/base/errors.h"

struct session_printer {
    struct buf text;
    bool json;
    struct buf attached; /* of uint64_t: the ids that are printed already */
    uint64_t next;       /* of the list of all sessions */
};

static void put_text_row(struct buf *text, uint64_t node, const msgpack_object *from)
{
    static const char *const names[] = { "address", "user", "name" };
    static const int widths[] = { 22, 16, 0 };

    buf_printf(text, "%-20" PRIu64, rpc_uint(rpc_member(from, "id"), 0));
    if (node == 0) buf_printf(text, " %-7s", "-");
    else buf_printf(text, " %-7" PRIu64, node);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        struct bytes value = rpc_bytes(rpc_member(from, names[i]));

        if (value.len == 0)
            value = node == 0 && i == 0 ? BYTES_LIT("detached") : BYTES_LIT("-");
        buf_printf(text, " %-*.*s", widths[i], (int) value.len, (const char *) value.ptr);
    }
    buf_put_u8(text, '\n');
}

static void put_json_member(struct buf *text, const msgpack_object *from, const char *name)
{
    const struct bytes value = rpc_bytes(rpc_member(from, name));

    buf_printf(text, ",\"%s\":", name);
    json_put_string(text, value.len > 0 ? value : BYTES_LIT(""));
}

/* `node` 0: the session is attached to no server that answers. */
static void put_session(struct session_printer *p, uint64_t node,
                        const msgpack_object *from)
{
    if (!p->json) {
        put_text_row(&p->text, node, from);
        return;
    }
    buf_printf(&p->text, "%s{\"id\":%" PRIu64 ",\"server\":%" PRIu64,
               p->text.ptr[p->text.len - 1] == '[' ? "" : ",",
               rpc_uint(rpc_member(from, "id"), 0), node);
    put_json_member(&p->text, from, "address");
    put_json_member(&p->text, from, "name");
    put_json_member(&p->text, from, "user");
    buf_put_u8(&p->text, '}');
}

static void on_attached(void *ctx, const msgpack_object *result)
{
    const msgpack_object *list = rpc_member(result, "sessions");
    struct session_printer *p = ctx;

    if (list == NULL || list->type != MSGPACK_OBJECT_ARRAY) return;
    for (uint32_t i = 0; i < list->via.array.size; i++) {
        const uint64_t id = rpc_uint(rpc_member(&list->via.array.ptr[i], "id"), 0);

        put_session(p, rpc_uint(rpc_member(result, "node"), 0), &list->via.array.ptr[i]);
        buf_put(&p->attached, &id, sizeof id);
    }
}

static int compare_ids(const void *a, const void *b)
{
    const uint64_t first = *(const uint64_t *) a, second = *(const uint64_t *) b;

    return (first > second) - (first < second);
}

static bool is_attached(const struct session_printer *p, uint64_t id)
{
    return p->attached.len > 0 && bsearch(&id, p->attached.ptr, p->attached.len / sizeof id,
                                          sizeof id, compare_ids);
}

static void on_all(void *ctx, const msgpack_object *result)
{
    const msgpack_object *list = rpc_member(result, "sessions");
    struct session_printer *p = ctx;

    p->next = rpc_uint(rpc_member(result, "next"), 0);
    if (list == NULL || list->type != MSGPACK_OBJECT_ARRAY) return;
    for (uint32_t i = 0; i < list->via.array.size; i++) {
        const msgpack_object *session = &list->via.array.ptr[i];

        if (!is_attached(p, rpc_uint(rpc_member(session, "id"), 0)))
            put_session(p, 0, session);
    }
}

static int ask_page(struct remote *remote, struct session_printer *p, uint64_t limit_ms)
{
    struct client_request request = { .method = METHOD_SESSION_LIST, .options_count = 2 };
    struct buf options = { 0 };

    pack_cstr(&options, "all");
    pack_bool(&options, true);
    pack_cstr(&options, "after");
    pack_uint(&options, p->next);
    request.options = buf_bytes(&options);
    const int code = remote_ask(remote, &request, limit_ms, on_all, p);

    buf_fini(&options);
    return code;
}

/* Returns the exit status. Servers before 0.3.0 can list attached sessions only. */
static int put_detached(const struct options *o, struct session_printer *p)
{
    struct remote remote;
    int code = remote_open(&remote, o, 0), status = 0;

    if (code != 0) return report_error(o->command, code, remote.message);
    if (p->attached.len > 0)
        qsort(p->attached.ptr, p->attached.len / sizeof(uint64_t), sizeof(uint64_t),
              compare_ids);
    do code = ask_page(&remote, p, o->timeout_ms);
    while (code == 0 && p->next != 0);
    if (code != 0 && code != ERR_BAD_OPTION)
        status = report_error(o->command, code, remote.message);
    remote_close(&remote);
    return status;
}

int command_session_list(const struct options *o)
{
    struct session_printer p = { .json = o->json };

    buf_printf(&p.text, p.json ? "{\"sessions\":[" : "%-20s %-7s %-22s %-16s %s\n",
               "session", "server", "address", "user", "client");
    int status = broadcast_request(o, METHOD_SESSION_LIST, on_attached, &p);
    if (status == 0) status = put_detached(o, &p);
    if (p.json) buf_printf(&p.text, "]}\n");
    if (status == 0) status = report_write(o->command, buf_bytes(&p.text));
    buf_fini(&p.text);
    buf_fini(&p.attached);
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
        return report_usage(
            o->command,
            "a session ID must be a number from `tidelock session list`, not '%s'",
            o->words[0]);
    ask_init(&a, o, METHOD_SESSION_END, false);
    pack_uint(&a.params, id);
    a.args_count = 1;
    const int status = ask_run(&a, on_ended, NULL, &text);
    ask_fini(&a);
    return status;
}
