#include "core/server/clients/early_error.h"

#include <stdio.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/resolver/txn/rejected_request.h"
#include "core/server/clients/authenticate.h"

void early_error_take(struct job *j, const struct request *r, int code, const char *why)
{
    j->refusal = mem_alloc(sizeof *j->refusal);
    j->refusal->code = code;
    snprintf(j->refusal->why, sizeof j->refusal->why, "%s", why);
    j->class = JOB_WRITE;
    j->kind = JOB_PLAIN;
    j->session = r->session;
    j->flow = auth_flow(j->conn);
    buf_clear(&j->body);
    rejected_request_encode(&j->body, auth_principal(j->conn), r->session, r->seq, r->ack);
}

/* The client gets the error only after the placeholder write (early_error.h) completes.
 * This applies even to a request without a sequence number. */
void early_error_make(struct job *j, int code, const char *why)
{
    struct request r;

    CHECK(request_decode(buf_bytes(&j->body), &r) == 0);
    early_error_take(j, &r, code, why);
}

/* With ERR_NOT_ATTACHED, the placeholder write did not consume the sequence number. The
 * client still gets the original error. */
const struct early_error *early_error_answer(const struct job *j, int code)
{
    return code == 0 || code == ERR_NOT_ATTACHED ? j->refusal : NULL;
}
