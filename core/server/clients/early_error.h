/* early_error.h -- handles a write that this server rejects before it reaches the leader,
 * for example for an unknown option.
 *
 * The leader runs a session's writes in sequence-number order, so a missing write would
 * block the session forever. This server therefore sends a placeholder write that only
 * consumes the number (core/resolver/txn/rejected_request.h), and then returns the
 * original error. If the placeholder fails, for example without a quorum, the client gets
 * that failure instead and retries. */
#ifndef CORE_SERVER_CLIENTS_EARLY_ERROR_H
#define CORE_SERVER_CLIENTS_EARLY_ERROR_H

#include "core/machine/request.h"
#include "core/server/clients/job.h"

struct early_error {
    int code;
    char why[200];
};

/* Turns the job into a placeholder write, which only consumes the sequence number of `r`.
 * Uses only r->session, r->seq and r->ack. */
void early_error_take(struct job *j, const struct request *r, int code, const char *why);
/* Like early_error_take(), but decodes the request from the job's body, which must be valid. */
void early_error_make(struct job *j, int code, const char *why);
/* Call with the result `code` of the placeholder write. Returns the error for which this
 * server rejected the request. Returns NULL if the placeholder write failed, in which case
 * the client gets `code`. */
const struct early_error *early_error_answer(const struct job *j, int code);

#endif
