/* downgrade.c -- makes the stored data readable by the previous version after a
 * rollback.
 *
 * Once the cluster's format level is lowered, nothing is written in the higher format. The
 * Paxos log still contains entries in that format, because old entries are kept for peers
 * and watches. The server therefore flushes the state past them, deletes those log files
 * (log_part()), and then records the lower level in its identity file. A peer that needs
 * those slots gets a snapshot, and a watch gets `lagged`. */
#include "core/base/log.h"
#include "core/server/loop/driver_inside.h"

enum { FLUSH_SOON_MS = 1000 };

static void settle(struct driver *d)
{
    struct identity *i = &d->config.datadir->identity;
    const uint32_t level = replica_status(d->replica).level.number;
    char why[CONFIG_WHY_MAX];

    if (identity_set_level(i, level, why) != 0) {
        log_line(LOG_ERROR, "server",
                 "msg=\"cannot save the cluster's format level in the data directory; "
                 "retrying\" why=\"%s\"",
                 why);
        return; /* the next tick retries */
    }
    replica_level_settle(d->replica);
    d->parted_slot = 0;
    log_line(LOG_INFO, "server", "msg=\"the format level changed\" level=%u",
             (unsigned) level);
}

void driver_lower_level(struct driver *d, uint64_t now_ms)
{
    const uint64_t slot = replica_level_slot(d->replica);

    /* This call is unrelated to the format level, but must also run on every tick. */
    driver_follow_places(d);
    if (slot == 0) return;
    if (d->flush_due_ms > now_ms + FLUSH_SOON_MS) d->flush_due_ms = now_ms + FLUSH_SOON_MS;
    if (state_flushed(d->state) < slot) return;
    if (d->parted_slot != slot) {
        d->parted_slot = slot;
        log_part(d->log, replica_status(d->replica).chosen);
        d->appended = true;
    } else if (log_parted(d->log)) {
        settle(d);
    }
}
