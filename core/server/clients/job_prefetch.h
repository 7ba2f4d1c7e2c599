/* job_prefetch.h -- while the disk is cold (core/state/state.h), a request goes on only when
 * the cells that it will read have been read ahead. It stands in its connection's queue
 * meanwhile, or among the confirmed reads, and so do those behind it; other connections do
 * not notice. */
#ifndef CORE_SERVER_CLIENTS_JOB_PREFETCH_H
#define CORE_SERVER_CLIENTS_JOB_PREFETCH_H

#include "core/server/clients/job.h"

/* True: it has to wait, and its connection is woken when it has not to any more. */
bool job_waits_for_disk(struct job *j);

#endif
