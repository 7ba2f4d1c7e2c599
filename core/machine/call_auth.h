/* call_auth.h -- the permission check that precedes a recipe call, query or explanation. */
#ifndef CORE_MACHINE_CALL_AUTH_H
#define CORE_MACHINE_CALL_AUTH_H

#include "core/access/permissions.h"
#include "core/machine/script.h"

/* Runs the function, unless the caller may not call it (rules_may_call()). Such a
 * caller gets ERR_NOT_PERMITTED before any Lua code runs. `tx->who` is
 * NULL or comes from the latest permissions_check() on `permissions`. */
void call_auth_run(struct scripts *scripts, struct permissions *permissions,
                   const struct script_call *call, struct tx *tx,
                   struct script_result *out);

#endif
