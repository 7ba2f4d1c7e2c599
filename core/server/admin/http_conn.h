/* http_conn.h -- one HTTP connection to the admin port. It handles one request at a
 * time. */
#ifndef CORE_SERVER_ADMIN_HTTP_CONN_H
#define CORE_SERVER_ADMIN_HTTP_CONN_H

#include "core/server/admin/admin.h"
#include "core/server/admin/http.h"

struct http_conn {
    struct admin *admin;
    struct list member;
    union {
        uv_stream_t stream;
        uv_tcp_t tcp;
        uv_pipe_t pipe;
    };
    struct out out;
    struct buf in;
    uint64_t since_ms; /* of the step at hand: a request, an answer, or nothing */
    uint64_t
        waits_ms; /* a request whose answer is due then, at the latest; 0: there is none */
    bool last;    /* the connection ends behind what is on its way */
    bool closing;
    bool near; /* on this machine */
    uv_shutdown_t parting;
};

void http_conn_accept(struct admin *a, uv_stream_t *listener);
void http_conn_close(struct http_conn *v);
/* Now and then: answers what waited, and ends what takes too long. */
void http_conn_tick(struct http_conn *v, uint64_t now_ms);

/* Whether it is answered now; else what it needs to know was asked for. */
bool admin_answers(struct admin *a, const struct http_request *r);
/* `near`: the visitor is on this machine. */
void admin_answer(struct admin *a, const struct http_request *r, bool near,
                  struct http_reply *reply);

#endif
