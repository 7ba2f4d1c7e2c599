/* dispatch.h -- from a job to its answer. See service.h for the order. */
#ifndef CORE_SERVER_CLIENTS_DISPATCH_H
#define CORE_SERVER_CLIENTS_DISPATCH_H

#include "core/server/clients/conn.h"

/* For a wire: a place for a request, to be filled (job_builders.h) and given to dispatch_request()
 * before anything else. NULL: too many are under way, so it is to be refused as ERR_BUSY.
 */
struct job *dispatch_job(struct conn *c);
/* The path or the function that it names first, if it names one: for those who look. */
void dispatch_about(struct job *j, struct bytes about);
/* Its request is whole; or makes no sense, for this reason. */
void dispatch_request(struct job *j, int code, const char *why);
/* Answers reads that waited for room, and starts what may start. */
void dispatch_resume(struct conn *c);
/* The connection ends: its jobs are forgotten. What the replica has goes on there, and its
 * answer finds nobody. */
void dispatch_abandon(struct conn *c);

/* What the driver tells; `tag` may be of a job that is gone. */
void dispatch_answer(struct service *s, uint64_t tag, int code, struct bytes result);
void dispatch_ready(struct service *s, uint64_t tag, int code);

#endif
