/* uses_rollout.c -- what members are told of a value that is rolled out, and whether it may
 * be so: U12. All that clients were told is put in the order of its zxids, and followed
 * from the first to the last. What the dead asked for may have been done in between. */
#include <stdlib.h>

#include "core/base/check.h"
#include "core/rpc/rpc.h"
#include "tests/sim/clients/client.h"
#include "tests/sim/world/world.h"

enum { NOBODY_KNOWS = 0 };

struct value {
    bool over; /* its rollout */
    bool past; /* all had it, and have another one now */
};

struct course { /* of the rollouts, up to where we are */
    struct world *world;
    struct value *values;
    uint32_t old, new; /* what members have; or NOBODY_KNOWS */
    uint64_t started;  /* the zxid; 0: it is not known */
    /* Who waited for news as this member, and was not told of the start. */
    const struct use_sight *untold[ROLLOUT_MEMBERS];
    bool finished;    /* so all have another value than the last that was seen */
    uint32_t changes; /* of the old value that nobody was told of */
    uint32_t without; /* a set of members that had the old one since `new` was seen */
    uint32_t least[ROLLOUT_MEMBERS],
        most[ROLLOUT_MEMBERS]; /* least <= a member's share < most */
};

/* --- what clients are told --- */

static void note(struct client *c, struct use_sight sight)
{
    struct uses *u = &c->world->shared->uses;

    uses_note(c, sight);
    if (sight.zxid > u->highest) u->highest = sight.zxid;
}

void uses_saw_value(struct client *c, uint32_t member, const msgpack_object *value,
                    uint64_t zxid)
{
    const uint32_t seen = use_number(rpc_bytes(rpc_member(value, "data")));

    if (seen < ROLLOUT_FIRST || seen >= c->world->shared->uses.items_count) {
        broken(c->world, "member %u is told a value that nobody wrote", member);
    }
    uses_knows(c, member, rpc_uint(rpc_member(value, "after"), 0), zxid);
    note(c, (struct use_sight){ .kind = rpc_member(value, "new")->via.boolean ? SIGHT_NEW
                                                                              : SIGHT_OLD,
                                .value = seen,
                                .member = member,
                                .zxid = zxid });
}

void uses_rolled_out(struct client *c, const msgpack_object *value, uint64_t zxid)
{
    const msgpack_object *stopped = rpc_member(value, "stopped");
    struct use_sight sight = { .kind = SIGHT_START, .value = c->use.item, .zxid = zxid };

    if (c->use.step == USE_LEAVES) sight.kind = stopped == NULL ? SIGHT_FINISH : SIGHT_STOP;
    if (stopped == NULL || stopped->via.boolean) note(c, sight);
}

/* Another one is on, whose client may be dead: so this one may end it. Or it has ended. */
bool uses_rollout_stays(struct client *c)
{
    const bool began = c->use.step == USE_ENTERS;

    if (c->world->options.use != USE_ROLLOUT || c->use.follows) return false;
    c->use.step = began && chance(c->world, 300) ? USE_IN : USE_OUT;
    return true;
}

void uses_rollout_lost(struct client *c)
{
    struct uses *u = &c->world->shared->uses;

    if (c->use.step != USE_ENTERS && c->use.step != USE_LEAVES) return;
    if (c->use.follows) return;
    if (u->lost++ == 0 || c->use.floor < u->lost_after) u->lost_after = c->use.floor;
}

/* --- whether it may be so --- */

static void end_rollout(struct course *s)
{
    s->values[s->new].over = true;
    s->new = NOBODY_KNOWS;
    s->without = 0;
    memset(s->untold, 0, sizeof s->untold);
}

static void is_rolled_out(struct course *s, uint32_t value)
{
    if (s->values[value].over) {
        broken(s->world, "value %u is rolled out, and its rollout was over", value);
    }
    if (s->new == value) return;
    end_rollout(s);
    s->new = value;
}

static void judge_share(const struct course *s, uint32_t member)
{
    if (s->least[member] < s->most[member]) return;
    broken(s->world, "member %u gets what goes to %u of 100, and not what goes to %u",
           member, s->most[member], s->least[member]);
}

/* Who had the old one while this one was there is not among those who get it. */
static void judge_shares(struct course *s, uint32_t percent)
{
    for (uint32_t i = 0; i < ROLLOUT_MEMBERS; i++) {
        if ((s->without >> i & 1) == 0) continue;
        if (percent > s->least[i]) s->least[i] = percent;
        judge_share(s, i);
    }
    s->without = 0;
}

static void has_new(struct course *s, const struct use_sight *sight)
{
    const uint32_t percent = s->world->shared->uses.items[sight->value].count;

    is_rolled_out(s, sight->value);
    if (s->untold[sight->member] != NULL) {
        uses_left_waiting(s->world, s->untold[sight->member], s->started);
    }
    judge_shares(s, percent);
    if (percent < s->most[sight->member]) s->most[sight->member] = percent;
    judge_share(s, sight->member);
}

static void has_old(struct course *s, const struct use_sight *sight)
{
    const uint32_t value = sight->value;

    if (s->values[value].past) {
        broken(s->world, "member %u has value %u again, which was replaced", sight->member,
               value);
    }
    if (s->new == value) end_rollout(s);
    if (s->new != NOBODY_KNOWS) s->without |= 1u << sight->member;
    if (s->old == value) return;
    s->changes += !s->finished;
    s->finished = false;
    s->values[s->old].past = s->values[value].over = true;
    s->old = value;
}

/* When it is known what was rolled out, all have that now. */
static void finish(struct course *s, uint64_t zxid)
{
    const struct uses *u = &s->world->shared->uses;
    const bool certain = u->lost == 0 || zxid <= u->lost_after;

    s->values[s->old].past = true;
    s->finished = !certain;
    s->old = certain ? s->new : NOBODY_KNOWS;
    end_rollout(s);
}

static void follow(struct course *s, const struct use_sight *sight)
{
    switch (sight->kind) {
    case SIGHT_START:
        is_rolled_out(s, sight->value);
        s->started = sight->zxid;
        return;
    case SIGHT_NEW:
        has_new(s, sight);
        return;
    case SIGHT_OLD:
        has_old(s, sight);
        return;
    case SIGHT_STOP:
        end_rollout(s);
        return;
    case SIGHT_FINISH:
        finish(s, sight->zxid);
        return;
    case SIGHT_NOTHING:
        if (s->new != NOBODY_KNOWS && uses_missed(s->world, sight, s->started)) {
            s->untold[sight->member] = sight;
        }
        return;
    case SIGHT_CHANGE:
        return;
    }
}

void uses_check_rollouts(struct world *w)
{
    struct uses *u = &w->shared->uses;
    struct course s = { .world = w, .old = ROLLOUT_FIRST };

    if (w->options.use != USE_ROLLOUT) return;
    s.values = mem_zalloc(u->items_count * sizeof *s.values);
    for (uint32_t i = 0; i < ROLLOUT_MEMBERS; i++)
        s.most[i] = 100;
    uses_sort_sights(u);
    for (uint32_t i = 0; i < u->sights_count; i++)
        follow(&s, &u->sights[i]);
    if (s.changes > u->lost) {
        broken(w, "%u times all got another value, and clients that died asked for %u",
               s.changes, u->lost);
    }
    free(s.values);
}
