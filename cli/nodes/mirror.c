/* mirror.c -- the commands that enable linearizable mirrors for a subtree. */
#include <inttypes.h>

#include "cli/commands.h"
#include "cli/common/ask.h"
#include "cli/common/fields.h"
#include "cli/common/report.h"
#include "core/base/errors.h"

struct lease_setting {
    struct bytes path;
    uint64_t lease_ms; /* 0: the path is not enabled */
};

static void find_setting(void *ctx, const msgpack_object *result)
{
    struct lease_setting *setting = ctx;

    for (struct items each = field_items(result, "subtrees"); items_next(&each);) {
        const msgpack_object *s = each.item;

        if (bytes_equal(field_bytes(s, "path"), setting->path))
            setting->lease_ms = field_uint(s, "lease_ms");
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
    ask_init_with(&a, o, METHOD_MIRROR_ENABLE, true, current.path);
    ask_number(&a, FLAG_MIRROR_LEASE, "lease_ms");
    if (current.lease_ms != 0) ask_option_uint(&a, "lease_ms", current.lease_ms);
    return ask_finish(&a, ask_print_json);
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
    ask_init_with(&a, o, METHOD_MIRROR_DISABLE, true, bytes_str(o->words[0]));
    code = ask_send_once(&a, &remote, ask_print_json, &p);
    const int status = code != 0 ? report_disable_error(o, code, remote.message)
                                 : report_write(o->command, buf_bytes(&text));

    remote_close(&remote);
    buf_fini(&text);
    return status;
}

static void print_subtrees(void *ctx, const msgpack_object *result)
{
    const struct printer *p = ctx;

    ask_print_json(ctx, result);
    if (p->o->json) return;
    for (struct items each = field_items(result, "subtrees"); items_next(&each);) {
        const msgpack_object *s = each.item;

        buf_put_bytes_raw(p->text, field_bytes(s, "path"));
        buf_printf(p->text, "  lease %" PRIu64 " ms\n", field_uint(s, "lease_ms"));
    }
}

int command_mirror_list(const struct options *o)
{
    struct ask a;

    ask_init(&a, o, METHOD_MIRROR_LIST, false);
    return ask_finish(&a, print_subtrees);
}
