/* job_finish.h -- ends a job: counts it, releases its resources and wakes its connection. */
#ifndef CORE_SERVER_CLIENTS_JOB_FINISH_H
#define CORE_SERVER_CLIENTS_JOB_FINISH_H

#include "core/server/clients/conn.h"

/* For a job that is not counted as started. job_end() requires that its response has been
 * written; job_refuse() writes an error response. */
void job_end(struct job *j);
void job_refuse(struct job *j, int code, const char *why);

/* Removes a started job from its connection's counts of reads, writes and calls. */
void job_uncount(struct job *j);
/* job_uncount(), followed by job_end() or job_refuse(). */
void job_finish(struct job *j);
void job_fail(struct job *j, int code, const char *why);

/* True if the code is ERR_DISK_FULL and no other server could accept the write either. */
bool job_met_full_cluster(const struct job *j, int code);
/* Describes a read or a query for core/machine/quarantine.h. */
struct guarded_work job_guarded_work(const struct job *j, const char *stage);

#endif
