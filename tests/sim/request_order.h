/* request_order.h -- whether a connection keeps the order of what is asked on it.
 *
 * Reads behind writes, and writes behind reads: each is answered after all of the other
 * kind that were asked before it (G6). It reads the bytes of one connection in both
 * directions, so it knows what a client that asks again does not tell. Reads among
 * themselves, and writes, are judged elsewhere. */
#ifndef TESTS_SIM_REQUEST_ORDER_H
#define TESTS_SIM_REQUEST_ORDER_H

#include "core/base/bytes.h"
#include "tests/sim/base.h"

enum { REQUEST_ORDER_MAX = 256 }; /* requests that are watched at once */

struct request_order {
    struct buf in; /* what is no whole message yet */
    uint32_t count;
    struct turn {
        uint32_t msgid;
        bool reads;
    } asked[REQUEST_ORDER_MAX];
};

void request_order_begin(struct request_order *t); /* a new connection */
void request_order_fini(struct request_order *t);
void request_order_sent(struct request_order *t, struct bytes messages); /* whole ones */
void request_order_received(struct request_order *t, struct world *w, uint32_t guest,
                            struct bytes bytes);

#endif
