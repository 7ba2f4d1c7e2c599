/* subtree.c -- commands on whole subtrees: delete --recursive, copy, quota. */
#include "cli/nodes/subtree.h"

#include <inttypes.h>

#include "cli/common/ask.h"
#include "cli/commands.h"
#include "cli/common/fields.h"
#include "cli/common/report.h"
#include "core/base/limits.h"

/* --- delete --- */

struct delete_step {
    uint64_t deleted; /* in all steps */
    bool more;
};

static void on_step(void *ctx, const msgpack_object *result)
{
    struct delete_step *s = ctx;

    s->deleted += rpc_uint(rpc_member(result, "deleted"), 0);
    s->more = rpc_is_true(rpc_member(result, "more"));
}

static int ask_step(const struct options *o, struct remote *remote, bool partly,
                    struct delete_step *s)
{
    struct ask a;

    ask_init_with(&a, o, METHOD_DELETE_TREE, true, bytes_str(o->words[0]));
    if (partly) ask_option_true(&a, "partly");
    s->more = false;
    return ask_send_once(&a, remote, on_step, s);
}

int subtree_delete(const struct options *o)
{
    struct delete_step s = { 0 };
    struct remote remote;
    struct buf text = { 0 };
    int code;

    if (options_given(o, FLAG_VERSION)) {
        return report_usage(
            o->command,
            "--version applies to a single node and cannot be combined with --recursive");
    }
    code = remote_open(&remote, o, SESSION_TIMEOUT_DEFAULT_MS);
    if (code != 0) return ask_fail(o, code, remote.message);
    code = ask_step(o, &remote, false, &s);
    if (code == ERR_TOO_LARGE || code == ERR_OVER_BUDGET) { /* the budget of its triggers */
        do code = ask_step(o, &remote, true, &s);
        while (code == 0 && s.more);
    }
    if (o->json) buf_printf(&text, "{\"deleted\":%" PRIu64 "}\n", s.deleted);
    return ask_conclude(o, &remote, code, &text);
}

/* --- copy and quota --- */

int command_copy(const struct options *o)
{
    struct ask a;

    ask_init(&a, o, METHOD_COPY, true);
    pack_cstr(&a.params, o->words[0]);
    pack_cstr(&a.params, o->words[1]);
    a.args_count = 2;
    return ask_finish(&a, ask_print_json);
}

static void put_limit(struct buf *text, uint64_t used, uint64_t max, const char *what)
{
    buf_printf(text, "  %" PRIu64, used);
    if (max > 0) buf_printf(text, " of %" PRIu64, max);
    buf_printf(text, " %s", what);
}

static void print_quotas(void *ctx, const msgpack_object *result)
{
    const struct printer *p = ctx;
    const msgpack_object *quotas = rpc_member(result, "quotas");

    if (p->o->json) {
        ask_print_json(ctx, result);
        return;
    }
    buf_printf(p->text, "the whole tree");
    put_limit(p->text, field_uint(result, "nodes"), 0, "nodes");
    put_limit(p->text, field_uint(result, "bytes"), 0, "bytes\n");
    for (uint32_t i = 0; quotas != NULL && i < quotas->via.array.size; i++) {
        const msgpack_object *q = &quotas->via.array.ptr[i];

        buf_put_bytes_raw(p->text, rpc_bytes(rpc_member(q, "path")));
        put_limit(p->text, field_uint(q, "nodes_used"), field_uint(q, "nodes"), "nodes");
        put_limit(p->text, field_uint(q, "bytes_used"), field_uint(q, "bytes"), "bytes\n");
    }
}

int command_quota(const struct options *o)
{
    const bool sets = o->words_count > 0;
    struct ask a;

    if (sets != (options_given(o, FLAG_QUOTA_NODES) || options_given(o, FLAG_QUOTA_BYTES))) {
        return report_usage(o->command,
                            "to set a quota, pass a PATH with --nodes, --bytes or both; to "
                            "list all quotas, pass no arguments");
    }
    ask_init(&a, o, sets ? METHOD_QUOTA_SET : METHOD_QUOTA_LIST, sets);
    if (sets) {
        pack_cstr(&a.params, o->words[0]);
        a.args_count = 1;
        ask_number(&a, FLAG_QUOTA_NODES, "nodes");
        ask_number(&a, FLAG_QUOTA_BYTES, "bytes");
    }
    return ask_finish(&a, sets ? ask_print_json : print_quotas);
}
