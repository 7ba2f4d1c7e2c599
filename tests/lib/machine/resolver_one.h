/* resolver_one.h -- the resolver of resolver_rig.h with two sessions. A test program
 * includes it once and has its own. */
#ifndef TESTS_LIB_RESOLVER_ONE_H
#define TESTS_LIB_RESOLVER_ONE_H

#include "tests/lib/machine/resolver_rig.h"
#include "tests/lib/tap.h"

static struct rig g;
static uint64_t a, b; /* two sessions */

static inline void begin(void)
{
    rig_init(&g, 7);
    a = rig_open(&g);
    b = rig_open(&g);
}

/* With one session, in a cluster that was founded at this format level. */
static inline void begin_cluster_at(uint32_t level)
{
    const struct roster roster = {
        .number = 1,
        .count = 1,
        .at = { { .id = 1, .kind = MEMBER_VOTER, .incarnation = 1, .peer = "h:1" } }
    };

    rig_init_at_level(&g, 7, &g.scripts, LEVEL_FIRST);
    resolver_found(g.resolver, &roster,
                   &(struct format_version){ .number = level, .founding = 1 }, g.now);
    rig_settle(&g);
    a = rig_open(&g);
}

static inline void end(void)
{
    rig_settle(&g);
    machine_check(&g.machine);
    IS(resolver_stats(g.resolver).pending_cells, 0);
    rig_fini(&g);
}

static inline struct rig_id id(uint64_t session, uint64_t seq)
{
    return (struct rig_id){ session, seq };
}

static inline int code(uint64_t tag)
{
    return rig_answer(&g, tag)->code;
}

static inline const char *message(uint64_t tag)
{
    static char text[1200];
    struct bytes m = rig_answer(&g, tag)->message;

    snprintf(text, sizeof text, "%.*s", (int)m.len, (const char *)m.ptr);
    return text;
}

static inline bool told_same(uint64_t tag, uint64_t other)
{
    return bytes_equal(buf_bytes(&g.answers[tag].bytes),
                       buf_bytes(&g.answers[other].bytes));
}

#endif
