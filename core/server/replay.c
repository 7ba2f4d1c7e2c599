#include "core/server/replay.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "core/access/principal.h"
#include "core/tree/node.h"

enum { LOOK_US = 1000 };

static int turn(void *state, uint64_t slot)
{
    state_turn_blocking(state, slot);
    return 0;
}

static uint64_t count_keys(const struct machine *m)
{
    struct node keys;

    return node_read(&m->applied->view, BYTES_LIT(ACCESS_KEYS), &keys) ? keys.children : 0;
}

static void flush(struct state *state, uint64_t slot)
{
    state_flush(state, slot);
    while (state_flushed(state) < slot) {
        state_turn(state, slot);
        usleep(LOOK_US);
    }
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
    } else if ((code = replay_advance(&r)) != 0) {
        snprintf(why, CONFIG_WHY_MAX, "%.*s", CONFIG_WHY_MAX - 1, r.why);
    } else if (machine_slot(m) > head->slot) {
        flush(state, machine_slot(m));
    }
    *done = (struct replayed){ m->zxid, m->tally.nodes, m->time_ms, m->level.number,
                               count_keys(m) };
    machine_fini(m);
    free(m);
    return code;
}
