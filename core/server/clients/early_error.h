/* early_error.h -- handles a session's write that this server rejects itself, for
 * example for an unknown option or a wrong type.
 *
 * The leader would never see that write, so the session's next write would wait for it
 * forever. The write therefore remains a job that passes its seq
 * (core/machine/resolver/rejected_request.h), and gets its error afterwards. If the seq
 * cannot be passed, for example without a quorum, the client gets that error instead and
 * retries as it would for a valid write. */
#ifndef CORE_SERVER_CLIENTS_EARLY_ERROR_H
#define CORE_SERVER_CLIENTS_EARLY_ERROR_H

#include "core/machine/request.h"
#include "core/server/clients/job.h"

struct early_error {
    int code;
    char why[200];
};

/* Turns the job into one that passes the seq of `r`. Only session, seq and ack are used. */
void early_error_take(struct job *j, const struct request *r, int code, const char *why);
/* The same for a job with a valid request, whose body is already counted. */
void early_error_make(struct job *j, int code, const char *why);
/* Returns the error to send for a job that ended with `code`, or NULL to send `code`. */
const struct early_error *early_error_answer(const struct job *j, int code);

#endif
