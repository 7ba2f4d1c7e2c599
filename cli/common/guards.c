#include "cli/common/guards.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

static const char *inherited_lines(void)
{
    const char *lines = getenv(GUARDS_VARIABLE);

    return lines == NULL ? "" : lines;
}

void guards_put_inherited(struct buf *lines)
{
    buf_put_bytes_raw(lines, bytes_str(inherited_lines()));
}

void guards_put_line(struct buf *lines, const struct remote *remote, struct bytes path,
                     uint64_t token)
{
    buf_printf(lines, "%s%" PRIx64 " %" PRIu64 " %.*s", lines->len > 0 ? "\n" : "",
               client_core_server(remote->connection.core).founding, token, (int) path.len,
               (const char *) path.ptr);
}

static int add_inherited(struct guard_entries *list, struct remote *remote)
{
    if (guard_entries_add_lines(list, inherited_lines())) return 0;
    snprintf(remote->message, sizeof remote->message,
             GUARDS_VARIABLE " is damaged: pass it on unchanged, or unset it");
    return ERR_CONFIG;
}

int guards_pack_option(const struct options *o, struct remote *remote, struct buf *options,
                       uint32_t *options_count)
{
    struct guard_entries list = { 0 };

    for (size_t i = 0; i < o->guards_count; i++)
        guard_entries_add(&list, o->guards[i].path, o->guards[i].token);
    const int code = o->is_unguarded ? 0 : add_inherited(&list, remote);

    *options_count += guard_entries_take(&list, "guard", options);
    return code;
}

int guards_pack_holding(struct remote *remote, struct buf *options, uint32_t *options_count)
{
    struct guard_entries list = { 0 };
    const int code = add_inherited(&list, remote);

    *options_count += guard_entries_take(&list, "holding", options);
    return code;
}
