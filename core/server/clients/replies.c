#include "core/server/clients/replies.h"

#include "core/base/check.h"
#include "core/server/clients/buf_trim.h"

/* The response is discarded if the connection is closing or closed. */
struct buf *reply_begin(struct job *j)
{
    struct service *s = j->conn->service;

    if (j->conn->who.key > PRINCIPAL_ADMIN) s->before_reply(j->conn);
    if (reply_is_due(j) && conn_hears(j->conn)) return conn_out(j->conn);
    buf_clear(&s->early);
    buf_trim(&s->early, BUF_TRIM_OUTPUT_BYTES);
    return &s->early;
}

static void keep(struct job *j)
{
    struct service *s = j->conn->service;
    struct list *at = &j->conn->answered;

    /* A copy, because `early` may have the capacity of another, much larger response. */
    job_drop_body(j);
    buf_put_bytes_raw(&j->body, buf_bytes(&s->early));
    while (at->prev != &j->conn->answered &&
           CONTAINER_OF(at->prev, struct job, member)->number > j->number) {
        at = at->prev;
    }
    list_remove(&j->member);
    list_push(at, &j->member); /* inserts the job before `at` */
}

bool reply_end(struct job *j)
{
    if (!reply_is_due(j)) {
        keep(j);
        return false;
    }
    j->conn->answered_count++;
    return true;
}

struct job *reply_next(struct conn *c)
{
    if (list_empty(&c->answered)) return NULL;
    struct job *j = LIST_FIRST(&c->answered, struct job, member);

    if (!reply_is_due(j)) return NULL;
    if (conn_hears(c)) buf_put_bytes_raw(conn_out(c), buf_bytes(&j->body));
    c->answered_count++;
    return j;
}
