/* http_conn.h -- one HTTP connection to the admin port. It handles one request at a
 * time. */
#ifndef CORE_SERVER_ADMIN_HTTP_CONN_H
#define CORE_SERVER_ADMIN_HTTP_CONN_H

#include <netinet/in.h>

#include "core/server/admin/admin.h"
#include "core/server/admin/api_fetch.h"
#include "core/server/clients/http/message.h"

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
    struct buf in;          /* the decrypted input */
    struct api_fetch fetch; /* of the current request */
    /* Start time for timeouts. Reset when a request starts arriving or a response is queued. */
    uint64_t since_ms;
    uint64_t served_ms; /* the loop time of the latest response */
    uint64_t waits_ms;  /* the deadline of the deferred response, or 0 if there is none */
    uint64_t read_in;   /* the loop iteration of the latest read */
    bool last;          /* close the connection after the pending output */
    bool input_ended;   /* the client has closed its sending side */
    /* The number of the access key whose login was last written to the audit log for this
     * connection, or 0. */
    uint64_t audited_key;
    bool closing;
    bool near;               /* the client is on this machine */
    struct in6_addr address; /* the client's address; IPv4 is mapped to IPv6 */
    uv_shutdown_t parting;
};

void http_conn_accept(struct admin *a, uv_stream_t *listener);
void http_conn_adopt(struct admin *a, const struct http_socket *socket);
/* Chooses a connection to close, or returns NULL if the connection limit is not exceeded. Finds
 * the client address with the most connections, and picks its longest-waiting one. */
struct http_conn *http_conn_to_evict(const struct admin *a);
void http_conn_close(struct http_conn *v);
/* Call periodically. Sends deferred responses and enforces timeouts. */
void http_conn_tick(struct http_conn *v, uint64_t now_ms);
/* Call before the loop sleeps. Sends the output of TLS handshakes. */
void http_conn_flush_all(struct admin *a);

/* True if the request must wait, because the admin port has used up its time
 * budget. `was_served` says that the connection already got a response in this iteration.
 * Otherwise a health probe is always answered. */
bool admin_is_busy(const struct admin *a, const struct http_request *r, bool was_served);
void admin_pay_slice(struct admin *a);
/* How long the request may wait for its data. */
uint64_t admin_waits_ms(const struct http_request *r);
/* True if the request can be answered now. Otherwise starts fetching the data that it
 * needs. */
bool admin_answers(struct http_conn *v, const struct http_request *r);
void admin_answer(struct http_conn *v, const struct http_request *r,
                  struct http_reply *reply);

#endif
