/* job_prefetch.h -- delays a request until the entries that it will read have been
 * prefetched, while the cache is cold (core/state/state.h).
 *
 * The request waits in its connection's queue or among its confirmed reads, and so do
 * later requests of that connection. Other connections are not affected. */
#ifndef CORE_SERVER_CLIENTS_JOB_PREFETCH_H
#define CORE_SERVER_CLIENTS_JOB_PREFETCH_H

#include "core/server/clients/job.h"

/* True: it has to wait, and its connection is woken when it has not to any more. */
bool job_waits_for_disk(struct job *j);

#endif
