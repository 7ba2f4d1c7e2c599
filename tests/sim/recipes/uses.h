/* uses.h -- clients use a shipped recipe, all of them the same one (enum use_kind). Their
 * calls wait, time out and are cancelled, clients die while they wait or hold something,
 * and the recipe is replaced meanwhile.
 *
 * What must hold, known from what clients are told:
 *
 *     U1  who holds something and whose session certainly lives has it: nobody is granted
 *         beside it what excludes it, and it can be given back. So it is too when a reader
 *         becomes the writer or the writer a reader, and when a semaphore's limit changes
 *     U2  tokens rise: one that is granted is above all that were told before it was asked
 *     U3  an item that was added is taken once, or is there
 *     U4  a round of a barrier begins with all its members, and ends when all have left
 *     U5  in the end nobody waits, and nothing is left of those who did
 *     U6  a recipe that reacts hears of every node that comes and goes, whoever wrote it
 *         and however it went, once and in the same transaction
 *     U7  a limiter gives no more than its rate and burst, by the service's clock
 *     U8  sums of a counter, ids and versions follow each other in the order of their
 *         zxids: nothing counts twice, and between them is only what the dead asked for
 *     U9  a latch has as many left as were not counted yet, and lets nobody through before
 *     U10 a version has one value; who watches is told the next one, or that it is not
 *         kept; a value that was to follow a version does
 *     U11 the members listed are those whose sessions live and who have not left, in the
 *         state that they told
 *     U12 while a value is rolled out its members have it, the same ones each time, and the
 *         others the one before; once it is finished all have it, once it is stopped nobody
 *     U13 who waits for news of an election, a registry or a rollout gets the next change,
 *         unless the call times out just after the change, before it has run again
 */
#ifndef TESTS_SIM_USES_H
#define TESTS_SIM_USES_H

#include <msgpack.h>

#include "core/machine/request.h"
#include "core/machine/result.h"
#include "tests/sim/world/base.h"
#include "tests/sim/clients/clients.h"

struct client;
struct ask;

enum use_kind {
    USE_NOTHING,
    USE_QUEUE,
    USE_ELECTION,
    USE_SEMAPHORE,
    USE_RWLOCK,
    USE_BARRIER,
    USE_LIMITER,
    USE_COUNTER,
    USE_ID,
    USE_LATCH,
    USE_CONFIG,
    USE_REGISTRY,
    USE_ROLLOUT,
    USE_KINDS
};
const char *use_name(uint32_t kind);
bool use_follows(uint32_t kind); /* there is something to wait for without holding it */
bool use_adds(uint32_t kind); /* there is something that clients add: see struct use_item */

#define USE_TOP "/use" /* where it works */
enum {
    SEMAPHORE_LIMIT = 3,
    BARRIER_COUNT = 2,
    LIMITER_RATE = 3,
    LIMITER_PER_MS = 1000,
    LIMITER_BURST = 2,
    LIMITER_LATE_MS = 50, /* as in recipes/limiter.lua */
    LEASES = 2, /* ids that can be leased */
    LATCH_COUNT = 3,
    VERSIONS_KEPT = 3,
    MEMBERS = 3, /* names of members */
    ROLLOUT_FIRST = 1, /* the value that all have at first; the others are items */
    ROLLOUT_MEMBERS = 8,
};

enum use_step { USE_OUT, USE_ENTERS, USE_IN, USE_CHANGES, USE_LEAVES };

struct use { /* of one client */
    enum use_step step;
    bool writes;         /* USE_RWLOCK: not to read */
    bool claims;         /* USE_QUEUE: not to take out at once; USE_ROLLOUT: to finish it */
    bool tries;          /* USE_QUEUE: ... and not to wait */
    bool follows;        /* it enters nothing, and waits for news */
    bool says_limit;     /* USE_SEMAPHORE: nobody has changed it yet */
    uint32_t weight;     /* USE_SEMAPHORE */
    const char *change;  /* USE_CHANGES: the function that it calls */
    bool hands_over;     /* ... and holds nothing then */
    uint64_t drains;     /* USE_REGISTRY: the zxid since which it says so; 0: not yet */
    uint64_t timeout_ms; /* of a call that may wait */
    uint64_t floor;      /* U2 */
    uint64_t token, round;
    uint64_t after; /* what it knows: a version, a zxid; USE_COUNTER: the sum to wait for */
    uint32_t latch;
    uint32_t item; /* also the number of USE_ID, the member of USE_REGISTRY */
    char path[80], name[48]; /* of the grant; of the item, the member or the successor */
};

/* What a client adds: an item of a queue, a sum, some ids, a version, something that is
 * done before a latch, a limit of a semaphore, a value to roll out. Or it only asks: who
 * the members are, which value one of them has. */
struct use_item {
    bool added, taken, refused; /* as clients were told */
    bool creates;               /* USE_LATCH: it makes the latch */
    bool follows;               /* USE_CONFIG: to be the next version after `floor` */
    uint32_t count; /* how much; USE_ROLLOUT: the percentage, or the member that asks */
    uint32_t latch;
    uint64_t floor; /* what was told before it was asked: of how many, or up to which */
    uint64_t last;  /* the sum, the highest id, the version that it was */
    uint64_t zxid;
};

enum { USE_ITEMS_MAX = 1 << 14, USE_LATCHES_MAX = 1 << 12 };

struct use_left { /* what was given back, and when */
    uint64_t token, zxid;
};

/* What a client was told. Of a rollout: its start, its end, and which value a member has. */
struct use_sight {
    enum {
        SIGHT_START,
        SIGHT_NEW,
        SIGHT_OLD,
        SIGHT_STOP,
        SIGHT_FINISH,
        SIGHT_CHANGE, /* of an election or a registry */
        SIGHT_NOTHING /* in all the time that it waited for news */
    } kind;
    uint32_t value, member;
    uint64_t after; /* SIGHT_NOTHING: it knew what came up to there */
    uint64_t zxid;
};

struct uses { /* of all together */
    struct use_item items[USE_ITEMS_MAX];
    uint32_t items_count;
    uint64_t highest; /* of what items were told to be the last */
    struct {
        uint32_t asked, told; /* how many were to be done, and were */
    } latches[USE_LATCHES_MAX];
    uint32_t latch; /* the one that clients use */
    bool latch_ready;
    struct use_sight sights[USE_ITEMS_MAX];
    uint32_t sights_count;
    struct {
        uint64_t after, zxid; /* as the recipe says it, and when it was so */
    } known[ROLLOUT_MEMBERS]; /* to followers, as each member of a rollout; else the first */
    uint32_t lost;       /* rollouts that clients began or ended when they died */
    uint64_t lost_after; /* the first of them was asked when this zxid had been told */
    uint32_t taken_maybe; /* by clients that died before they were told */
    uint64_t token;       /* the highest told */
    struct use_left left[SIM_CLIENTS_MAX];
    uint64_t entered;     /* calls that entered a barrier, or tried to */
    uint64_t given[USE_ITEMS_MAX]; /* the zxids of a limiter's tokens, as they were told */
    uint32_t given_count;
};

/* True: it has enough to do with that, and asks for nothing else now. */
bool uses_next(struct client *c);
void uses_finish(struct client *c); /* nothing new: give back, and let others get on */
void uses_lost(struct client *c);   /* its session is over */
bool uses_idle(struct world *w);    /* nothing is left to take */
void uses_check_end(struct world *w);

/* uses_asks.c: calls as bytes */
uint32_t uses_set_up(struct world *w, struct buf *wants); /* how many wants */
void uses_encode(struct client *c, const struct ask *a, struct request *r,
                 struct buf *room);

/* uses_judge.c: who holds what */
void uses_answered(struct client *c, const struct ask *a, const struct result *r);
void uses_check_given(struct world *w); /* U7 */
/* It was told so, has not asked to leave or to hand over, and its session lives by its own
 * reckoning. */
bool uses_holds(const struct client *c);
uint32_t use_number(struct bytes text);

/* uses_numbers.c: what clients add */
uint32_t uses_new_item(struct client *c);
void uses_draw_wish(struct client *c); /* what it waits for */
void uses_added(struct client *c, uint32_t item, const msgpack_object *value,
                uint64_t zxid);
/* False: it waited for no number, but to hold something. */
bool uses_awaited(struct client *c, const msgpack_object *value);
void uses_check_rows(struct world *w); /* U8 */

/* uses_changes.c: what holders ask */
void uses_change(struct client *c); /* what it holds, if there is something to change */
void uses_changed(struct client *c, const msgpack_object *value, uint64_t zxid);
bool uses_stays(struct client *c); /* its change was refused, as may be: all is as before */
uint32_t uses_limit(const struct world *w, uint64_t zxid); /* the highest that may be */

/* uses_rollout.c: what members have */
void uses_saw_value(struct client *c, uint32_t member, const msgpack_object *value,
                    uint64_t zxid);
void uses_rolled_out(struct client *c, const msgpack_object *value, uint64_t zxid);
bool uses_rollout_stays(struct client *c); /* it was refused, as may be */
void uses_rollout_lost(struct client *c);
void uses_check_rollouts(struct world *w); /* U12 */

/* uses_follow.c: who waits for news */
void uses_note(struct client *c, struct use_sight sight);
void uses_note_change(struct client *c, uint64_t zxid); /* that is news */
bool uses_follow(struct client *c); /* false: it is not to */
void uses_knows(struct client *c, uint32_t member, uint64_t after, uint64_t zxid);
void uses_followed(struct client *c, const msgpack_object *value, uint64_t zxid);
void uses_followed_in_vain(struct client *c, uint64_t zxid);
void uses_sort_sights(struct uses *u); /* by their zxids */
/* True: the call that timed out at `one` had to return the change with the zxid `news`. */
bool uses_missed(struct world *w, const struct use_sight *one, uint64_t news);
_Noreturn void uses_left_waiting(struct world *w, const struct use_sight *one,
                                 uint64_t news);
void uses_check_followed(struct world *w); /* U13 */

/* uses_groups.c: who is there */
void uses_listed(struct client *c, const msgpack_object *value, uint64_t zxid);

#endif
