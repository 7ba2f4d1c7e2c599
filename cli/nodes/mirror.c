/* mirror.c -- the commands that enable linearizable mirrors for a subtree. */
#include <inttypes.h>

#include "cli/commands.h"
#include "cli/common/ask.h"
#include "cli/common/json.h"
#include "cli/common/report.h"
#include "core/base/errors.h"

static void print_in_json_only(void *ctx, const msgpack_object *result)
{
    const struct printer *p = ctx;

    if (!p->o->json) return;
    json_from_msgpack(p->text, result);
    buf_put_u8(p->text, '\n');
}

static void ask_about_path(struct ask *a, const struct options *o, enum method method)
{
    ask_init(a, o, method, true);
    pack_cstr(&a->params, o->words[0]);
    a->args_count = 1;
}

struct lease_setting {
    struct bytes path;
    uint64_t lease_ms; /* 0: the path is not enabled */
};

static void find_setting(void *ctx, const msgpack_object *result)
{
    struct lease_setting *setting = ctx;
    const msgpack_object *subtrees = rpc_member(result, "subtrees");

    if (subtrees == NULL || subtrees->type != MSGPACK_OBJECT_ARRAY) return;
    for (uint32_t i = 0; i < subtrees->via.array.size; i++) {
        const msgpack_object *s = &subtrees->via.array.ptr[i];

        if (bytes_equal(rpc_bytes(rpc_member(s, "path")), setting->path))
            setting->lease_ms = rpc_uint(rpc_member(s, "lease_ms"), 0);
    }
}

/* Returns an exit status. */
static int read_setting(const struct options *o, struct lease_setting *setting)
{
    struct buf no_output = { 0 };
    struct ask a;

    ask_init(&a, o, METHOD_MIRROR_LIST, false);
    const int status = ask_run(&a, find_setting, setting, &no_output);

    ask_fini(&a);
    return status;
}

int command_mirror_enable(const struct options *o)
{
    struct lease_setting current = { .path = bytes_str(o->words[0]) };
    const int status =
        options_given(o, FLAG_MIRROR_LEASE) ? CLI_OK : read_setting(o, &current);
    struct ask a;

    if (status != CLI_OK) return status;
    ask_about_path(&a, o, METHOD_MIRROR_ENABLE);
    ask_number(&a, FLAG_MIRROR_LEASE, "lease_ms");
    if (current.lease_ms != 0) {
        ask_option(&a, "lease_ms");
        pack_uint(&a.options, current.lease_ms);
    }
    return ask_finish(&a, print_in_json_only);
}

/* The usual text for no_node would claim that the user's node does not exist. */
static int report_disable_error(const struct options *o, int code, const char *message)
{
    if (code != ERR_NO_NODE) return ask_fail(o, code, message);
    report_note(o->command,
                "no_node: linearizable mirrors are not enabled for this exact path; run "
                "`tidelock mirror list` to see the paths that you can disable");
    return CLI_NOT_FOUND;
}

int command_mirror_disable(const struct options *o)
{
    struct buf text = { 0 };
    struct printer p = { .o = o, .text = &text };
    struct remote remote;
    struct ask a;
    int code = remote_open(&remote, o, SESSION_TIMEOUT_DEFAULT_MS);

    if (code != 0) return ask_fail(o, code, remote.message);
    ask_about_path(&a, o, METHOD_MIRROR_DISABLE);
    code = ask_send(&a, &remote, print_in_json_only, &p);
    const int status = code != 0 ? report_disable_error(o, code, remote.message)
                                 : report_write(o->command, buf_bytes(&text));

    remote_close(&remote);
    ask_fini(&a);
    buf_fini(&text);
    return status;
}

static void print_subtrees(void *ctx, const msgpack_object *result)
{
    const struct printer *p = ctx;
    const msgpack_object *subtrees = rpc_member(result, "subtrees");

    print_in_json_only(ctx, result);
    if (p->o->json || subtrees == NULL || subtrees->type != MSGPACK_OBJECT_ARRAY) return;
    for (uint32_t i = 0; i < subtrees->via.array.size; i++) {
        const msgpack_object *s = &subtrees->via.array.ptr[i];

        buf_put_bytes_raw(p->text, rpc_bytes(rpc_member(s, "path")));
        buf_printf(p->text, "  lease %" PRIu64 " ms\n",
                   rpc_uint(rpc_member(s, "lease_ms"), 0));
    }
}

int command_mirror_list(const struct options *o)
{
    struct ask a;

    ask_init(&a, o, METHOD_MIRROR_LIST, false);
    return ask_finish(&a, print_subtrees);
}
