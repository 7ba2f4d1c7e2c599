#include "cli/doors.h"

#include <stdio.h>

bool door_is_open(const struct probe *p, struct door *d)
{
    *d = (struct door){ 0 };
    if (p->node == 0 || !p->exposed) return false;
    snprintf(d->what, sizeof d->what,
             "server %u is open: whoever can reach it reads and writes everything",
             (unsigned) p->node);
    d->to_do = "close it: docs/operations/security.md; or let it listen on an address of "
               "this machine only";
    return true;
}

bool door_ends(const struct probe *p, struct door *d)
{
    *d = (struct door){ .bad = p->tls_days <= 3 };
    if (p->node == 0 || !p->tls_ends || p->tls_days > DOORS_DAYS) return false;
    snprintf(d->what, sizeof d->what, "the certificate of server %u ends in %u days",
             (unsigned) p->node, (unsigned) p->tls_days);
    d->to_do = "renew the files that its `tls` names: they count within seconds";
    return true;
}
