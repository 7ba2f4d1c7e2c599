/* job_query.h -- runs a query on the state that this server has applied. */
#ifndef CORE_SERVER_CLIENTS_JOB_QUERY_H
#define CORE_SERVER_CLIENTS_JOB_QUERY_H

#include "core/server/clients/service_state.h"

/* Writes the response. False: it gave way after long disk waits, and must run again. */
bool job_query_now(struct job *j);

/* Call after job_build_query(). If the query returns a page, `path` is the subtree that it lists
 * (listing_pages.h). When the wire encodes the result, job.snapshot is that of the next page. */
void query_set_subtree(struct job *j, struct bytes path);

#endif
