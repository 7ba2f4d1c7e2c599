/* http_conn.h -- one HTTP connection to the admin port. It handles one request at a
 * time. */
#ifndef CORE_SERVER_ADMIN_HTTP_CONN_H
#define CORE_SERVER_ADMIN_HTTP_CONN_H

#include "core/server/admin/admin.h"
#include "core/server/admin/http.h"
#include "core/server/admin/session_lookup.h"

struct http_conn {
    struct admin *admin;
    struct list member;
    union {
        uv_stream_t stream;
        uv_tcp_t tcp;
        uv_pipe_t pipe;
    };
    struct out out;
    struct tls_accept tls;
    struct buf in;                /* decrypted */
    struct session_lookup lookup; /* for the current request */
    uint64_t since_ms;    /* when the current phase began: request, response or idle */
    uint64_t waits_ms;    /* the deadline of a deferred response; 0: none */
    bool last;            /* close the connection after the pending output */
    bool input_ended;     /* the client has closed its sending side */
    uint64_t audited_key; /* of the latest login in the audit log; 0: none */
    bool closing;
    bool near; /* on this machine */
    uv_shutdown_t parting;
};

void http_conn_accept(struct admin *a, uv_stream_t *listener);
void http_conn_close(struct http_conn *v);
/* Call periodically. Sends deferred responses and enforces timeouts. */
void http_conn_tick(struct http_conn *v, uint64_t now_ms);
/* Call before the loop sleeps. Sends the output of TLS handshakes. */
void http_conn_flush_all(struct admin *a);

/* True if the request can be answered now. Otherwise starts fetching the data that it
 * needs. */
bool admin_answers(struct http_conn *v, const struct http_request *r);
void admin_answer(struct http_conn *v, const struct http_request *r,
                  struct http_reply *reply);

#endif
