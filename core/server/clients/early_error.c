#include "core/server/clients/early_error.h"

#include <stdio.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/machine/resolver/rejected_request.h"

void early_error_take(struct job *j, const struct request *r, int code, const char *why)
{
    j->refusal = mem_alloc(sizeof *j->refusal);
    j->refusal->code = code;
    snprintf(j->refusal->why, sizeof j->refusal->why, "%s", why);
    j->class = JOB_WRITE;
    j->kind = JOB_PLAIN;
    j->session = r->session;
    buf_clear(&j->body);
    rejected_request_encode(&j->body, r->session, r->seq, r->ack);
}

/* Always submits a placeholder write, even for a request without a seq. The client gets its
 * error after that write completes. */
void early_error_make(struct job *j, int code, const char *why)
{
    struct request r;

    CHECK(request_decode(buf_bytes(&j->body), &r) == 0);
    early_error_take(j, &r, code, why);
}

/* Returns the original error if the placeholder write succeeded. Also returns it after
 * ERR_NOT_ATTACHED, although the seq was not skipped in that case. */
const struct early_error *early_error_answer(const struct job *j, int code)
{
    return code == 0 || code == ERR_NOT_ATTACHED ? j->refusal : NULL;
}
