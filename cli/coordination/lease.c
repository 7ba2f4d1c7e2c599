/* lease.c -- `tidelock renew` and `tidelock unlock`, for the leases of `tidelock lock --keep`. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "cli/commands.h"
#include "cli/common/ask.h"
#include "cli/common/guards.h"
#include "cli/common/json.h"
#include "cli/common/report.h"
#include "core/base/check.h"
#include "core/base/limits.h"

struct lease_answer {
    const struct options *o;
    struct remote remote;
    struct buf text, guards;
    char token[24];
    bool is_released;
};

static void take_answer(void *ctx, const msgpack_object *result)
{
    struct lease_answer *l = ctx;
    const msgpack_object *value = rpc_member(result, "value"),
                         *list = rpc_member(value, "guards");

    l->is_released = rpc_is_true(rpc_member(value, "released"));
    if (l->o->json && l->o->rest[0] == NULL) json_put_line(&l->text, value);
    snprintf(l->token, sizeof l->token, "%" PRIu64,
             rpc_uint(rpc_member(value, "token"), 0));
    guards_put_inherited(&l->guards);
    for (uint32_t i = 0; list != NULL && i < list->via.array.size; i++) {
        const msgpack_object *guard = list->via.array.ptr[i].via.array.ptr;

        guards_put_line(&l->guards, &l->remote, rpc_bytes(&guard[0]),
                        rpc_uint(&guard[1], 0));
    }
    buf_put_u8(&l->guards, 0);
}

/* Returns the exit status. Like any release, the call is not guarded by enclosing locks. */
static int call_with_handle(struct lease_answer *l, const char *function)
{
    struct options unguarded = *l->o;
    struct ask a;
    int code = remote_open(&l->remote, l->o, SESSION_TIMEOUT_DEFAULT_MS);

    if (code != 0) return ask_fail(l->o, code, l->remote.message);
    unguarded.is_unguarded = true;
    ask_init_call(&a, &unguarded, function, 1);
    pack_cstr(&a.params, "handle");
    pack_cstr(&a.params, l->o->words[0]);
    code = ask_send_once(&a, &l->remote, take_answer, l);
    return ask_conclude(l->o, &l->remote, code, &l->text);
}

int command_renew(const struct options *o)
{
    struct lease_answer l = { .o = o };
    int status = call_with_handle(&l, "_lease.renew");

    if (status == CLI_OK && o->rest[0] != NULL) {
        CHECK(setenv(GUARDS_VARIABLE, (const char *) l.guards.ptr, 1) == 0);
        CHECK(setenv("TIDELOCK_LOCK_TOKEN", l.token, 1) == 0);
        CHECK(setenv("TIDELOCK_SERVERS", o->servers, 1) == 0);
        execvp(o->rest[0], (char *const *) o->rest);
        status = errno == ENOENT ? 127 : 126;
        report_note(o->command, "cannot run %s: %s", o->rest[0], strerror(errno));
    }
    buf_fini(&l.guards);
    return status;
}

int command_unlock(const struct options *o)
{
    struct lease_answer l = { .o = o };
    const int status = call_with_handle(&l, "_lease.release");

    buf_fini(&l.guards);
    if (status != CLI_OK || l.is_released) return status;
    return ask_fail(o, ERR_GUARD_FAILED,
                    "guard_failed: the lease had ended, or had lost a grant");
}
