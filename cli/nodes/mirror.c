/* mirror.c -- the commands that enable linearizable mirrors for a subtree. */
#include <inttypes.h>

#include "cli/commands.h"
#include "cli/common/ask.h"
#include "cli/common/json.h"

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

int command_mirror_enable(const struct options *o)
{
    struct ask a;

    ask_about_path(&a, o, METHOD_MIRROR_ENABLE);
    ask_number(&a, FLAG_MIRROR_LEASE, "lease_ms");
    return ask_finish(&a, print_in_json_only);
}

int command_mirror_disable(const struct options *o)
{
    struct ask a;

    ask_about_path(&a, o, METHOD_MIRROR_DISABLE);
    return ask_finish(&a, print_in_json_only);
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
