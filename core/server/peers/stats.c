#include "core/server/peers/stats.h"

#include <stdio.h>

#include "core/base/check.h"
#include "core/server/peers/peers_inside.h"

struct peer_stats peers_stats(const struct peers *p, uint32_t node)
{
    const struct link *link = p->links[node - 1];
    struct peer_stats seen = { .to = link != NULL && link->state == LINK_UP };

    LIST_EACH(at, &p->inlets)
    {
        const struct inlet *i = CONTAINER_OF(at, struct inlet, member);
        if (i->peer.node == node && !i->closing) seen.from = true;
    }
    return seen;
}

void peers_missing(const struct peers *p, char *text, size_t size)
{
    const nodes_set unknown = identity_unknown(p->config.identity);
    size_t len = 0;

    text[0] = '\0';
    for (uint32_t id = 1; id <= NODES_MAX && len < size; id++) {
        if ((unknown & node_bit(id)) == 0) continue;
        len += (size_t) snprintf(text + len, size - len, "%s%u", len > 0 ? ", " : "",
                                 (unsigned) id);
    }
}
