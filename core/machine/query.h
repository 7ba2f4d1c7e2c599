/* query.h -- a recipe's function run only to read: on the applied state, on any server.
 *
 * What it is not: a call. It stands in no batch and in no log, takes no zxid and no seq,
 * has no session, and sees nothing of what a leader has resolved and not yet applied.
 * Whether the state is new enough to answer from is the caller's matter, as it is for a
 * plain read.
 *
 * In `struct tx`: read_only is set; zxid is that of the newest transaction that is applied;
 * times are this server's, never before those of that transaction (clock.h); session is 0.
 *
 * Invariants: Q1 a query changes nothing: its first attempt to write or to wait fails with
 * ERR_READ_ONLY. Q2 it sees the applied state, or a pin of it, and of that only what the one who
 * asks may read. */
#ifndef CORE_MACHINE_QUERY_H
#define CORE_MACHINE_QUERY_H

#include "core/access/permissions.h"
#include "core/machine/machine.h"
#include "core/machine/result.h"
#include "core/machine/script.h"

struct query {
    struct bytes recipe, function; /* "config", "get" */
    struct bytes args;             /* one MessagePack value */
    uint64_t by;                   /* who asks: core/access/principal.h */
    uint32_t tries;                /* that gave way before: core/tree/io_budget.h */
    struct kv_view *view;          /* a pin's (core/tree/pins.h); NULL: the applied state */
};

struct queries {             /* work space */
    struct scripts *scripts; /* borrowed; NULL: every query is refused */
    struct machine *machine; /* borrowed */
    struct io_budget io_budget; /* of the run at hand */
    struct permissions permissions; /* of the applied state; its mode is the caller's to set */
    struct tx tx;
    struct script_result out;
    struct buf message;
    uint64_t work; /* of the run at hand, such as compiling: tx.work */
};

void queries_init(struct queries *q, struct scripts *scripts, struct machine *machine,
                  uint64_t seed);
void queries_fini(struct queries *q);

/* For one read of the applied state, by whatever way it is read: permissions.h. */
struct permission_request *queries_ask(struct queries *q, uint64_t by, struct bytes recipe);

/* Runs it now. `result` is as for a call (value, or code, message and details), its zxid
 * the newest that the query could see; borrowed until the next run. False: it gave way to
 * others, has no result, and is to be run again in a later turn. */
bool queries_run(struct queries *q, const struct query *query, struct result *result);

#endif
