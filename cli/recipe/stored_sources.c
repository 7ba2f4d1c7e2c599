#include "cli/recipe/stored_sources.h"

#include "cli/common/ask.h"
#include "core/base/errors.h"
#include "lua/host/shipped.h"

static void on_source(void *ctx, const msgpack_object *result)
{
    buf_put_bytes_raw(ctx, rpc_bytes(rpc_member(result, "data")));
}

static int read_source(const struct stored_sources *s, struct bytes name,
                       struct buf *source)
{
    struct buf path = { 0 };
    struct ask a;

    buf_printf(&path, SCRIPT_DIRECTORY "/%.*s", (int) name.len, (const char *) name.ptr);
    ask_init(&a, s->o, METHOD_GET, false);
    pack_str(&a.params, buf_bytes(&path));
    a.args_count = 1;
    const int code = ask_send(&a, s->remote, on_source, source);

    ask_fini(&a);
    buf_fini(&path);
    return code;
}

bool stored_sources_find(void *ctx, struct bytes name, struct bytes *source)
{
    const struct recipe_shipped *r = RECIPES_SHIPPED;
    struct stored_sources *s = ctx;

    if (s->count == STORED_SOURCES_MAX) return false;
    struct buf *stored = &s->at[s->count++];

    s->code = s->remote == NULL ? ERR_NO_NODE : read_source(s, name, stored);
    while (r->name != NULL && !bytes_equal(bytes_str(r->name), name)) r++;
    *source = stored->len > 0 ? buf_bytes(stored) : bytes_of(r->source, r->len);
    return stored->len > 0 || r->name != NULL;
}

void stored_sources_fini(struct stored_sources *s)
{
    for (size_t i = 0; i < s->count; i++) buf_fini(&s->at[i]);
    s->count = 0;
}
