#include "core/server/clients/hot_paths.h"

#include <string.h>

enum { PARTS = 3 };

static struct bytes first_parts(struct bytes path)
{
    unsigned slashes = 0;

    if (path.len > HOT_PATHS_PATH_BYTES) path.len = HOT_PATHS_PATH_BYTES;
    for (size_t i = 0; i < path.len; i++) {
        if (path.ptr[i] == '/' && ++slashes > PARTS) return bytes_of(path.ptr, i);
    }
    return path;
}

/* Returns the slot of this path. A path that has no slot is assigned one. */
static struct hot_path *place_of(struct hot_paths_window *w, struct bytes path)
{
    struct hot_path *least = &w->at[0];

    for (uint32_t i = 0; i < w->count; i++) {
        struct hot_path *p = &w->at[i];
        if (p->len == path.len && memcmp(p->path, path.ptr, path.len) == 0) return p;
        if (p->asked < least->asked) least = p;
    }
    if (w->count < HOT_PATHS_SLOTS) {
        least = &w->at[w->count++];
        least->asked = 0;
    }
    least->len = (uint32_t) path.len;
    memcpy(least->path, path.ptr, path.len);
    return least;
}

/* Starts a new window once the current window has lasted HOT_PATHS_WINDOW_MS. A window that
 * ends late records its actual duration. */
static void turn(struct hot_paths *b, uint64_t now_ms)
{
    struct hot_paths_window *w = &b->windows[b->now];

    if (w->began_ms == 0) w->began_ms = now_ms;
    w->lasted_ms = now_ms - w->began_ms;
    if (w->lasted_ms < HOT_PATHS_WINDOW_MS) return;
    b->now ^= 1;
    w = &b->windows[b->now];
    w->count = 0;
    w->began_ms = now_ms;
    w->lasted_ms = 0;
}

void hot_paths_note(struct hot_paths *b, struct bytes about, uint64_t now_ms)
{
    if (b->asked++ % HOT_PATHS_SAMPLE != 0 || about.len == 0 || about.ptr[0] != '/') return;
    turn(b, now_ms);
    place_of(&b->windows[b->now], first_parts(about))->asked++;
}

const struct hot_paths_window *hot_paths_report(struct hot_paths *b, uint64_t now_ms)
{
    turn(b, now_ms);
    const struct hot_paths_window *whole = &b->windows[b->now ^ 1];
    return whole->lasted_ms > 0 ? whole : &b->windows[b->now];
}
