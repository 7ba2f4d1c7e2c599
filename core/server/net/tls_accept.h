/* tls_accept.h -- what was received on a connection that somebody else has dialled, as it was
 * meant.
 *
 * One port takes plain connections and TLS: only TLS begins with byte 0x16, which no
 * message of ours does. Whoever reads gives all that it has received to gate_take(), and
 * hears what was said; what it appends to `out` leaves in the same way.
 *
 *     FRESH   -> PLAIN [take]     the first byte is none of TLS, or there are no keys
 *     FRESH   -> SHAKING [take]
 *     SHAKING -> OPEN [on_shaken] the thread's last step is done (tls_handshake_thread.h). While it has
 * one nothing is read, so that what comes stays in the kernel any     -> CLOSED
 * [gate_close] */
#ifndef CORE_SERVER_NET_TLS_ACCEPT_H
#define CORE_SERVER_NET_TLS_ACCEPT_H

#include "core/server/net/keyring.h"
#include "core/server/net/out.h"

struct gate_owner {
    void (*heard)(void *ctx, struct bytes said); /* may close the connection */
    /* No TLS comes about, or it has broken: to be closed. */
    void (*failed)(void *ctx, const char *why);
    void (*reads)(void *ctx, bool reads); /* to stop reading, or go on */
};

struct gate {
    struct keyring *keyring; /* NULL: all is plain */
    enum seal_kind kind;
    struct out *out;
    const struct gate_owner *owner;
    void *ctx;
    enum gate_state {
        GATE_FRESH = 1,
        GATE_PLAIN,
        GATE_SHAKING,
        GATE_OPEN,
        GATE_CLOSED
    } state;
    struct seal *seal;
    struct shake *shake; /* with the thread; NULL: none is */
    uint64_t turned_ms;  /* when the handshake went on last; 0: never */
};

/* `g` has its configuration, down to `ctx`. */
void gate_init(struct gate *g);
void gate_take(struct gate *g, struct bytes received);
void gate_close(struct gate *g); /* nothing is heard any more */
void gate_fini(struct gate *g);  /* once nothing can be written any more */

/* Nothing has come for a while: seal_rest(). */
void gate_rest(struct gate *g);
bool gate_is_plain(const struct gate *g);
/* The other side has shown that it is a server of this cluster. */
bool gate_is_server(const struct gate *g);
/* The names of its certificate: seal_any_name(). */
bool gate_names(const struct gate *g, bool (*each)(void *ctx, struct bytes name),
                void *ctx);
/* When the other side's time began to run: it does not while its handshake waits for a
 * turn. `opened_ms`: when it connected. */
uint64_t gate_since_ms(const struct gate *g, uint64_t opened_ms);

/* For keyring_free(): a step whose connection is gone. */
void gate_drop(struct shake *s);

#endif
