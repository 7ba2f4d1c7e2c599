#include "core/offline/replay.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "core/access/principal.h"
#include "core/archive/carry.h"
#include "core/archive/later.h"
#include "core/base/errors.h"
#include "core/base/os_time.h"
#include "core/tree/node.h"

enum { LOOK_US = 1000 };

static int turn(void *state, uint64_t slot)
{
    state_turn_blocking(state, slot);
    return 0;
}

static uint64_t count_children(const struct machine *m, const char *path)
{
    struct node n;

    return node_read(&m->applied->view, bytes_str(path), &n) ? n.children : 0;
}

static void flush(struct state *state, uint64_t slot)
{
    state_flush(state, slot);
    while (state_flushed(state) < slot) {
        state_turn(state, slot);
        usleep(LOOK_US);
    }
}

/* --- up to the restore point --- */

static bool has_target(const struct replay_ask *ask)
{
    return ask->to_zxid != 0 || ask->to_time_ms != 0;
}

static int advance(struct archive_replay *r, char why[CONFIG_WHY_MAX])
{
    const int code = replay_advance(r);
    const bool may_go_on = r->lacks_slots && !has_target(r->ask);

    if (code == 0 || (may_go_on && r->ask->accepts_loss)) return 0;
    snprintf(why, CONFIG_WHY_MAX, "%.*s%s", CONFIG_WHY_MAX - 100, r->why,
             may_go_on ? ". To restore without the later writes, pass --accept-loss" : "");
    return code;
}

/* --- after the restore point --- */

struct carrying {
    struct state *state;
    struct carry carry;
};

static void on_op(void *ctx, const struct op *op)
{
    carry_op(&((struct carrying *) ctx)->carry, op);
}

static int on_slot(void *ctx)
{
    const struct carrying *c = ctx;

    return turn(c->state, machine_slot(c->carry.machine));
}

static void on_cluster_end(void *ctx)
{
    carry_access(&((struct carrying *) ctx)->carry);
}

static int expect_no_loss(const struct archive_replay *r, const struct later_scan *scan,
                          char why[CONFIG_WHY_MAX])
{
    if (r->ask->accepts_loss) return 0;
    if (scan->successor != 0 && !has_target(r->ask)) {
        snprintf(
            why, CONFIG_WHY_MAX,
            "the archive has later writes under the cluster ID %016" PRIx64
            ", which began with a restore or a recovery. Use a backup with that ID (see "
            "`tidelock backup list`), or pass --accept-loss to discard those writes",
            scan->successor);
        return ERR_WRONG_CLUSTER;
    }
    if (scan->missing[0] == '\0' || count_children(r->machine, ACCESS_USERS) == 0) return 0;
    snprintf(
        why, CONFIG_WHY_MAX,
        "keys that were revoked after the restore point could become valid again: %.*s. "
        "Complete the archive, or pass --accept-loss",
        CONFIG_WHY_MAX - 200, scan->missing);
    return ERR_DAMAGED;
}

static int carry_over(const struct archive_replay *r, struct replayed *done,
                      char why[CONFIG_WHY_MAX])
{
    struct carrying c = { .state = r->ctx };
    struct later_scan scan = { .archive = r->ask->archive,
                               .head = r->head,
                               .machine = r->machine,
                               .on_op = on_op,
                               .on_slot = on_slot,
                               .on_cluster_end = on_cluster_end,
                               .ctx = &c };

    carry_init(&c.carry, r->machine);
    if (scan.archive != NULL) (void) later_scan_run(&scan); /* on_slot() cannot fail */
    carry_key_expiry(&c.carry, (int64_t) os_ms(CLOCK_REALTIME));
    carry_finish(&c.carry);
    done->removed = c.carry.removed;
    done->narrowed = c.carry.narrowed;
    memcpy(done->missing, scan.missing, sizeof done->missing);
    return expect_no_loss(r, &scan, why);
}

int replay_run(struct state *state, const struct backup_head *head,
               const struct replay_ask *ask, struct replayed *done,
               char why[CONFIG_WHY_MAX])
{
    struct machine *m = mem_zalloc(sizeof *m);
    struct archive_replay r = {
        .ask = ask, .head = head, .machine = m, .applied = turn, .ctx = state
    };
    int code = machine_init(m, state_applied(state));

    if (code != 0) {
        snprintf(why, CONFIG_WHY_MAX,
                 "the data in the backup cannot be read: use another backup");
    }
    if (code == 0) code = advance(&r, why);
    if (code == 0) code = carry_over(&r, done, why);
    if (code == 0 && machine_slot(m) > head->slot) flush(state, machine_slot(m));
    done->zxid = m->zxid;
    done->nodes = m->tally.nodes;
    done->time_ms = m->time_ms;
    done->level = m->level.number;
    machine_fini(m);
    free(m);
    return code;
}
