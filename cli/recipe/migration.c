#include "cli/recipe/migration.h"

#include <stdio.h>
#include <time.h>

#include "cli/common/ask.h"
#include "cli/recipe/recipe.h"
#include "cli/common/report.h"
#include "core/machine/script.h"

enum { LOOK_MS = 50 };

static void on_data(void *ctx, const msgpack_object *result)
{
    buf_put_bytes_raw(ctx, rpc_bytes(rpc_member(result, "data")));
}

/* 0, ERR_NO_NODE, or another code. */
static int look(const struct options *o, struct remote *remote, struct bytes name,
                const char *end, struct buf *data)
{
    char path[sizeof SCRIPT_MIGRATIONS + RECIPE_NAME_BYTES_MAX + 10];
    struct ask a;

    snprintf(path, sizeof path, SCRIPT_MIGRATIONS "/%.*s%s", (int) name.len,
             (const char *) name.ptr, end);
    ask_init(&a, o, METHOD_GET, false);
    pack_cstr(&a.params, path);
    a.args_count = 1;
    buf_clear(data);
    const int code = ask_send(&a, remote, on_data, data);

    ask_fini(&a);
    return code;
}

static int tell_failure(const struct options *o, struct bytes name, const struct buf *why)
{
    report_note(o->command,
                "%.*s: the recipe's data could not be migrated to the new version, "
                "so the previous version was restored: %.*s",
                (int) name.len, (const char *) name.ptr, (int) why->len,
                (const char *) why->ptr);
    return CLI_FAILED;
}

int migration_await(const struct options *o, struct remote *remote, struct bytes name)
{
    const struct timespec pause = { .tv_nsec = LOOK_MS * 1000000 };
    struct buf data = { 0 };
    int code, status = 0;

    while ((code = look(o, remote, name, "", &data)) == 0) nanosleep(&pause, NULL);
    if (code == ERR_NO_NODE) code = look(o, remote, name, SCRIPT_MIGRATION_FAILED, &data);
    if (code == 0) status = tell_failure(o, name, &data);
    else if (code != ERR_NO_NODE) status = ask_fail(o, code, remote->message);
    buf_fini(&data);
    return status;
}
