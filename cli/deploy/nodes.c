#include "cli/deploy/nodes.h"

#include "cli/common/ask.h"
#include "cli/common/fields.h"
#include "core/base/errors.h"

enum { PEEK_MS = 5000 };

static void on_node(void *data, const msgpack_object *result)
{
    buf_put_bytes_raw(data, field_bytes(result, "data"));
}

bool nodes_peek(const struct options *o, const char *path, struct buf *data)
{
    struct options local = *o;
    struct remote remote;
    struct ask a;

    local.given |= FLAG_BIT(ANY);
    local.timeout_ms = PEEK_MS;
    if (remote_open(&remote, &local, 0) != 0) return false;
    ask_init_with(&a, &local, METHOD_GET, false, bytes_str(path));
    ask_level(&a);
    const int code = ask_send_once(&a, &remote, on_node, data);

    remote_close(&remote);
    return code == 0;
}

static int write_node(const struct options *o, struct remote *remote, enum method method,
                      const char *path, struct bytes data)
{
    struct ask a;

    ask_init_with(&a, o, method, true, bytes_str(path));
    pack_bin(&a.params, data);
    a.args_count = 2;
    if (method == METHOD_CREATE) ask_option_true(&a, "parents");
    return ask_send_once(&a, remote, NULL, NULL);
}

int nodes_store(const struct options *o, const char *path, struct bytes data)
{
    struct buf nothing = { 0 };
    struct remote remote;
    int code = remote_open(&remote, o, SESSION_TIMEOUT_DEFAULT_MS);

    if (code != 0) return ask_fail(o, code, remote.message);
    code = write_node(o, &remote, METHOD_CREATE, path, data);
    if (code == ERR_NODE_EXISTS) code = write_node(o, &remote, METHOD_SET, path, data);
    return ask_conclude(o, &remote, code, &nothing);
}
