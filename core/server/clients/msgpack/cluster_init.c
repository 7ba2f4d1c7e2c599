#include "core/server/clients/msgpack/cluster_init.h"

#include "core/base/errors.h"
#include "core/rpc/rpc.h"

void cluster_init_answer(const struct service *s, uint32_t msgid, struct buf *out)
{
    char why[CONFIG_WHY_MAX] = "this server already belongs to a cluster";
    const int code = driver_founding(s->driver) != 0
                         ? ERR_MEMBER_EXISTS
                         : peers_permit_bootstrap(driver_peers(s->driver), why);

    if (code != 0) {
        rpc_error(out, msgid, code, why);
        return;
    }
    rpc_response_begin(out, msgid);
    pack_nil(out);
}
