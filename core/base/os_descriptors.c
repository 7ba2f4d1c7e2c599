#include "core/base/os_descriptors.h"

#include <sys/resource.h>

enum {
    OTHERS = 512,
    KEPT_SHARE = 16,
    CONNECTIONS_MAX = 1000000,
    LIMIT_MAX = 2 * CONNECTIONS_MAX,
};

struct descriptor_shares os_descriptor_shares(void)
{
    struct rlimit files;
    uint32_t limit = LIMIT_MAX;

    if (getrlimit(RLIMIT_NOFILE, &files) == 0 && files.rlim_cur < LIMIT_MAX)
        limit = (uint32_t) files.rlim_cur;
    if (limit <= 4 * OTHERS) return (struct descriptor_shares){ limit / 2, limit / 4 };
    const uint32_t kept = limit / KEPT_SHARE > 2 * OTHERS ? limit / KEPT_SHARE : 2 * OTHERS;
    const uint32_t left = limit - kept;

    return (struct descriptor_shares){ left < CONNECTIONS_MAX ? left : CONNECTIONS_MAX,
                                       kept - OTHERS };
}
