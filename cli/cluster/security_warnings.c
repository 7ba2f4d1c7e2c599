#include "cli/cluster/security_warnings.h"

#include <stdio.h>

bool security_warning_open(const struct probe *p, struct server_security *d)
{
    *d = (struct server_security){ 0 };
    if (p->node == 0 || !p->exposed) return false;
    snprintf(d->what, sizeof d->what,
             "server %u is open: any client that can connect can read and write all data",
             (unsigned) p->node);
    d->to_do = "enable TLS and authentication (docs/operations/security.md), or "
               "listen on a loopback address only";
    return true;
}

bool security_warning_expiry(const struct probe *p, struct server_security *d)
{
    *d = (struct server_security){ .bad = p->tls_days <= 3 };
    if (p->node == 0 || !p->tls_ends || p->tls_days > CERT_WARNING_DAYS) return false;
    snprintf(d->what, sizeof d->what, "the certificate of server %u expires in %u days",
             (unsigned) p->node, (unsigned) p->tls_days);
    d->to_do = "replace the files in its `tls` setting; the server reloads them "
               "within seconds";
    return true;
}
