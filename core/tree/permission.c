#include "core/tree/permission.h"

#include "core/base/limits.h"

bool permission_check(struct permission_request *who, unsigned right, struct bytes path)
{
    if (who == NULL) return true;
    if (who->around != NULL && !permission_check(who->around, right, path)) return false;
    return permission_check_one(who, right, path);
}

bool permission_holds(const struct permission_request *who, unsigned right,
                      struct bytes path)
{
    while (who != NULL && (who->only_notes || who->may(who, right, path)))
        who = who->around;
    return who == NULL;
}

bool permission_check_one(struct permission_request *who, unsigned right, struct bytes path)
{
    if (who->may(who, right, path)) return true;
    if (who->denied == 0) {
        who->denied = right;
        buf_clear(&who->denied_at);
        /* It goes into messages and logs. An overlong path must stay invalid. */
        if (path.len > LONG_PATH_BYTES_MAX) path.len = LONG_PATH_BYTES_MAX + 1;
        buf_put_bytes_raw(&who->denied_at, path);
        if (who->refused != NULL) who->refused(who);
    }
    return who->only_notes;
}
