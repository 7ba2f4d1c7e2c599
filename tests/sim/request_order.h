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

enum { TURNS_MAX = 256 }; /* requests that are watched at once */

struct turns {
    struct buf in; /* what is no whole message yet */
    uint32_t count;
    struct turn {
        uint32_t msgid;
        bool reads;
    } asked[TURNS_MAX];
};

void turns_begin(struct turns *t); /* a new connection */
void turns_fini(struct turns *t);
void turns_sent(struct turns *t, struct bytes messages); /* whole ones */
void turns_came(struct turns *t, struct world *w, uint32_t guest, struct bytes bytes);

#endif
