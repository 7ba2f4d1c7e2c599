/* status_facts.h -- reads a server's health facts from its `status` response. */
#ifndef CLI_COMMON_STATUS_FACTS_H
#define CLI_COMMON_STATUS_FACTS_H

#include "core/health/facts.h"
#include "core/rpc/rpc.h"

void status_facts_read(const msgpack_object *status, struct server_facts *s);

#endif
