#include "core/server/clients/slow_watchers.h"

#include "core/server/clients/user_load.h"

void slow_watcher_note_response(const struct job *j)
{
    struct conn *c = j->conn;

    if (c->is_behind && !j->express && !load_is_for_session(j))
        c->slow.awaited_zxid = c->service->feed.zxid;
}

static bool has_waiting_request(const struct conn *c, uint64_t position)
{
    return !list_empty(&c->queued) || !list_empty(&c->confirmed) ||
           position < c->slow.awaited_zxid;
}

bool slow_watcher_sweep(struct conn *c)
{
    struct feed *feed = &c->service->feed;
    const uint64_t owner = (uintptr_t) c, backlog = feed_backlog(feed, owner);

    if (backlog == 0) c->slow.sweeps = 0;
    if (backlog == 0 || c->slow.sweeps++ % SLOW_WATCHER_SWEEPS != 0) return false;
    const bool has_lost_ground = c->slow.sweeps > 1 && backlog > c->slow.backlog;
    const uint64_t position = feed_position(feed, owner);

    c->slow.backlog = backlog;
    if (!has_lost_ground || !has_waiting_request(c, position)) return false;
    c->slow.given_up_zxid = position;
    feed_give_up(feed, owner);
    return true;
}
