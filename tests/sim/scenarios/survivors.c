/* survivors.c -- scenarios 22 and 25 of the catalogue: a majority is lost for good, and who
 * survived goes on alone, in a cluster of its own, with numbers that leap. There are no
 * guests here: what they were told is lost with the others. */
#include "core/base/check.h"
#include "tests/sim/operator/admin.h"
#include "tests/sim/scenarios/scenarios.h"

/* 22: a majority is lost in the midst of a change of the members, and a survivor goes on
 * alone. One of the lost comes back with its memory: nobody listens to it, and it decides
 * nothing. Then all join anew, and the leader is removed. */
static void survivor_goes_on_alone(struct world *w)
{
    for (uint32_t i = 0; i < 3; i++) {
        const uint32_t survivor = i == 1 ? scene_follower(w) : scene_leader(w);
        const uint32_t old = scene_other(w, survivor, 0),
                       gone = scene_other(w, survivor, old);
        const uint64_t leap = (uint64_t)(i + 1) << 33;

        admin_begin(w, MEMBER_REMOVE, scene_node(w, gone));
        scene_run(w, i);
        scene_refound(w, survivor, leap, leap);
        scene_start(w, old);
        scene_run(w, 1000);
        if (scene_leader(w) != survivor) broken(w, "a server of the past leads");
        scene_replace(w, old, MEMBER_ADD);
        scene_replace(w, gone, MEMBER_ADD);
        scene_change(w, MEMBER_REMOVE, survivor);
        scene_await_end(w, survivor);
        scene_expect_writes(w, scene_leader(w));
        scene_replace(w, survivor, MEMBER_ADD);
    }
}

/* 25: zxids and rounds pass the ends of 31 and of 32 bits, with batches in flight. */
static void numbers_outgrow_32_bits(struct world *w)
{
    enum { BEFORE = 40, ROUNDS_BEFORE = 2 };

    for (uint32_t bits = 31; bits <= 32; bits++) {
        const uint64_t edge = (uint64_t)1 << bits;
        const uint32_t survivor = scene_leader(w);

        scene_refound(w, survivor, edge - BEFORE, edge - ROUNDS_BEFORE);
        for (uint32_t id = 1; id <= w->options.nodes; id++) {
            if (id != survivor) scene_replace(w, id, MEMBER_ADD);
        }
        for (uint32_t i = 0; i < 4; i++) {
            const uint32_t leader = scene_leader(w);

            scene_crash(w, leader);
            scene_run(w, 400);
            scene_start(w, leader);
            scene_expect_writes(w, scene_leader(w));
        }
        if (replica_status(scene_node(w, scene_leader(w))->replica).zxid <= edge) {
            broken(w, "too little was written to pass %u bits", bits);
        }
    }
}

const struct scenario scenarios_survivors[] = {
    { "22-survivor-goes-on-alone", 3, survivor_goes_on_alone },
    { "25-numbers-outgrow-32-bits", 3, numbers_outgrow_32_bits },
    { NULL, 0, NULL },
};
