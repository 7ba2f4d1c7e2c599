/* hot_paths.h -- estimates which parts of the tree get the most requests.
 *
 * One request in HOT_PATHS_SAMPLE is sampled. The first three components of its path
 * occupy one of HOT_PATHS_SLOTS slots. If all slots are taken, the new path replaces the
 * path with the lowest count and inherits that count. A frequent path is therefore
 * always present, and is overestimated by at most the inherited count. Counts are reset
 * every HOT_PATHS_WINDOW_MS, and reports cover the last complete window. */
#ifndef CORE_SERVER_CLIENTS_HOT_PATHS_H
#define CORE_SERVER_CLIENTS_HOT_PATHS_H

#include "core/base/bytes.h"

enum {
    HOT_PATHS_SAMPLE = 16,
    HOT_PATHS_SLOTS = 128,
    HOT_PATHS_PATH_BYTES = 96,
    HOT_PATHS_WINDOW_MS = 10000
};

struct hot_path {
    uint32_t asked; /* the number of sampled requests */
    uint32_t len;
    uint8_t path[HOT_PATHS_PATH_BYTES];
};

struct hot_paths_window {
    struct hot_path at[HOT_PATHS_SLOTS];
    uint32_t count;
    uint64_t began_ms, lasted_ms;
};

struct hot_paths {
    uint32_t asked; /* the number of requests so far, sampled or not */
    uint32_t now;   /* the index of the window being filled */
    struct hot_paths_window windows[2];
};

/* Whether the next hot_paths_note() looks at its path. */
static inline bool hot_paths_samples_next(const struct hot_paths *b)
{
    return b->asked % HOT_PATHS_SAMPLE == 0;
}

/* Counts a request. `about` is its subject, usually a path, and may be truncated. */
void hot_paths_note(struct hot_paths *b, struct bytes about, uint64_t now_ms);
/* Returns the last complete window, or the current window if none is complete yet. */
const struct hot_paths_window *hot_paths_report(struct hot_paths *b, uint64_t now_ms);

#endif
