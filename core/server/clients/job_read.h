/* job_read.h -- answers a read from the state that this server has applied. */
#ifndef CORE_SERVER_CLIENTS_JOB_READ_H
#define CORE_SERVER_CLIENTS_JOB_READ_H

#include "core/kv/pause.h"
#include "core/server/clients/conn.h"

/* The applied state. A seek that pauses sets job.unfinished, and the response must then be dropped. */
struct kv_view *job_seek_view(struct job *j, struct kv_pausable *pausable);
/* Writes the response. False: the job is a watch that must catch up first, and watches.h
 * ends it later. */
bool job_read_now(struct job *j);
/* Writes the response of a started job, and ends the job. */
void job_read_and_finish(struct job *j);
/* 0 if the session that the job renews or attaches exists and belongs to its caller. */
int job_check_session(struct job *j);

#endif
