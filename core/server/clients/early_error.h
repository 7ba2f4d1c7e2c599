/* early_error.h -- handles a session's write that this server rejects itself, for example for
 * an unknown option or a wrong type.
 *
 * The leader expects every seq of a session, so a missing write blocks the next one forever.
 * The rejected write therefore becomes a placeholder that only skips its seq
 * (core/machine/resolver/rejected_request.h), and the client gets its error afterwards. If the
 * placeholder fails, for example without a quorum, the client gets the placeholder's error
 * instead and retries as it would for a valid write. */
#ifndef CORE_SERVER_CLIENTS_EARLY_ERROR_H
#define CORE_SERVER_CLIENTS_EARLY_ERROR_H

#include "core/machine/request.h"
#include "core/server/clients/job.h"

struct early_error {
    int code;
    char why[200];
};

/* Turns the job into a placeholder write that skips the seq of `r`. Only the session, seq
 * and ack of `r` are used. */
void early_error_take(struct job *j, const struct request *r, int code, const char *why);
/* Like early_error_take(), but decodes the request from the job's body, which must be valid. */
void early_error_make(struct job *j, int code, const char *why);
/* Returns the job's saved rejection, given that its placeholder write ended with `code`.
 * Returns NULL if the client should get `code` instead. */
const struct early_error *early_error_answer(const struct job *j, int code);

#endif
