#include "cli/cluster/security_warnings.h"

#include <stdio.h>

bool door_is_open(const struct probe *p, struct door *d)
{
    *d = (struct door){ 0 };
    if (p->node == 0 || !p->exposed) return false;
    snprintf(d->what, sizeof d->what,
             "server %u is open: any client that can connect can read and write all data",
             (unsigned) p->node);
    d->to_do = "enable TLS and authentication (docs/operations/security.md), or "
               "listen on a loopback address only";
    return true;
}

bool door_ends(const struct probe *p, struct door *d)
{
    *d = (struct door){ .bad = p->tls_days <= 3 };
    if (p->node == 0 || !p->tls_ends || p->tls_days > DOORS_DAYS) return false;
    snprintf(d->what, sizeof d->what, "the certificate of server %u expires in %u days",
             (unsigned) p->node, (unsigned) p->tls_days);
    d->to_do = "replace the files in its `tls` setting; the server reloads them "
               "within seconds";
    return true;
}
