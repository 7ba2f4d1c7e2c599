/* request_order.h -- checks that a connection keeps its reads and writes in order.
 *
 * A read is answered after all earlier writes, and a write after all earlier reads (G6).
 * The checker reads the connection's bytes in both directions, so it also sees retries
 * that the client hides. Other checkers cover the order among reads and among writes. */
#ifndef TESTS_SIM_REQUEST_ORDER_H
#define TESTS_SIM_REQUEST_ORDER_H

#include "core/base/bytes.h"
#include "tests/sim/world/base.h"

enum { REQUEST_ORDER_MAX = 256 }; /* requests that are tracked at once */

struct request_order {
    struct buf in; /* the start of an incomplete message */
    uint32_t count;
    struct turn {
        uint32_t msgid;
        bool reads;
    } asked[REQUEST_ORDER_MAX];
};

void request_order_begin(struct request_order *t); /* call for each new connection */
void request_order_fini(struct request_order *t);
/* Takes complete messages. */
void request_order_sent(struct request_order *t, struct bytes messages);
void request_order_received(struct request_order *t, struct world *w, uint32_t guest,
                            struct bytes bytes);

#endif
