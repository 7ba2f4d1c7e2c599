/* cells.h -- which cells of the state a request or a batch will read, for state_ahead().
 *
 * As far as their bytes tell: a recipe reads what it likes, and what was not foreseen is read
 * from the disk by the loop. Cells that are in memory are left out, so mostly nothing is
 * added. Bytes that do not decode add nothing: whoever takes them says what is wrong. */
#ifndef CORE_SERVER_LOOP_CELLS_H
#define CORE_SERVER_LOOP_CELLS_H

#include "core/replica/frame.h"
#include "core/state/state.h"

/* One request of a client. */
struct will_read {
    struct bytes request; /* core/machine/request.h; empty: none */
    struct bytes path;    /* of a read; empty: none */
    bool children;        /* ... and so many of its children after that one; 0: as many as usual */
    struct bytes after;
    uint64_t limit;
};

void cells_of_request(struct state *s, const struct will_read *w, struct buf *cells);
/* The cells of batches that were added already, so that repeated changes of a large node do not
 * read it again and again. A collision only repeats or skips a prefetch. Zeroed: empty. */
struct cells_seen {
    uint64_t round; /* a new value forgets all */
    uint32_t marks[1 << 16];
};

/* Returns the number of added cells. It stops early if a sample of the transactions
 * shows that there are far fewer than `count_min`. */
uint32_t cells_of_batch(struct state *s, struct bytes batch, uint32_t count_min, struct cells_seen *seen,
                        struct buf *cells);
void cells_of_forwarded(struct state *s, const struct frame *f, struct buf *cells);

#endif
