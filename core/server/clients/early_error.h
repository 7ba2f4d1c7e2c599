/* early_error.h -- a write of a session that this server refuses by itself: an unknown option,
 * a value of a wrong type. No leader hears of it, and its session's next write would wait
 * for it.
 *
 * So it stays a job, which passes its seq (core/machine/resolver/rejected_request.h) in its turn, and is
 * answered then, with what was wrong. When that is not possible now (no quorum, say), it is
 * answered so: the client sends it again, as it would a sound one. */
#ifndef CORE_SERVER_CLIENTS_EARLY_ERROR_H
#define CORE_SERVER_CLIENTS_EARLY_ERROR_H

#include "core/machine/request.h"
#include "core/server/clients/job.h"

struct early_error {
    int code;
    char why[200];
};

/* Makes the job one that passes the seq of `r`, of which session, seq and ack count. */
void early_error_take(struct job *j, const struct request *r, int code, const char *why);
/* The same for a job with a sound request, whose body was counted. */
void early_error_make(struct job *j, int code, const char *why);
/* What such a job is answered with, instead of `code`, with which it ended; NULL: with
 * that. */
const struct early_error *early_error_answer(const struct job *j, int code);

#endif
