/* hot_paths.h -- which parts of the tree are asked about most.
 *
 * One request in BUSY_SAMPLE is looked at. What it is about, a path's first three parts,
 * has one of BUSY_PLACES; when all are taken the least asked one makes room, and the
 * newcomer goes on from its count: so whatever is asked often is there, and counted too
 * high at most by what stood in its place. Counting begins anew every BUSY_WINDOW_MS; what
 * is told is the last whole window. */
#ifndef CORE_SERVER_CLIENTS_HOT_PATHS_H
#define CORE_SERVER_CLIENTS_HOT_PATHS_H

#include "core/base/bytes.h"

enum { BUSY_SAMPLE = 16, BUSY_PLACES = 128, BUSY_PATH_BYTES = 96, BUSY_WINDOW_MS = 10000 };

struct busy_path {
    uint32_t asked; /* of those looked at */
    uint32_t len;
    uint8_t path[BUSY_PATH_BYTES];
};

struct busy_window {
    struct busy_path at[BUSY_PLACES];
    uint32_t count;
    uint64_t began_ms, lasted_ms;
};

struct busy {
    uint32_t asked; /* of all time */
    uint32_t now;   /* which window is filled */
    struct busy_window windows[2];
};

/* With each request; `about` is no path, or one that may be cut anywhere. */
void busy_note(struct busy *b, struct bytes about, uint64_t now_ms);
/* What can be told now. The window that is filled, while there is no whole one. */
const struct busy_window *busy_told(struct busy *b, uint64_t now_ms);

#endif
