/* conn_flush.h -- writes the output of connections, and limits the memory that it takes. */
#ifndef CORE_SERVER_CLIENTS_CONN_FLUSH_H
#define CORE_SERVER_CLIENTS_CONN_FLUSH_H

#include "core/server/clients/conn.h"

void conn_flush(struct conn *c);
enum step_result conn_flush_step(struct work_source *source);
/* At the end of an iteration. Writes responses, and then events, for STAGE_US. The scheduler gets the
 * rest. */
void conns_flush(struct service *s);
void conn_release_buffers(struct conn *c);

#endif
