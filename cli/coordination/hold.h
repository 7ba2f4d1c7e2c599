/* hold.h -- runs a command while something is held that a recipe grants: a lock, an office.
 *
 * The grant has a path and a token, is bound to a session, and is taken and given back by
 * two functions of the recipe. The command runs in a process group of its own, under a
 * guardian (guardian.h); it finds path, token and servers in its environment. */
#ifndef CLI_COORDINATION_HOLD_H
#define CLI_COORDINATION_HOLD_H

#include "cli/common/options.h"
#include "cli/exec/guardian.h"
#include "core/rpc/rpc.h"

/* The call that ends a grant. It gets {path, token} and `arguments`, which are packed map members. */
struct hold_release {
    const char *function;
    const char *outcome; /* the field of its result that is false after a loss */
    struct buf arguments;
    uint32_t arguments_count;
};

struct hold_end {
    int status; /* of the command; -1: it was not started */
    bool is_unstartable;
    bool was_interrupted; /* at a shutdown */
    bool is_stopping;     /* a shutdown began before the command ended */
    bool is_overdue;      /* it was stopped at the worker's limit_ms */
};

/* What a queue's worker does differently. A first SIGINT lets its command finish. The command is
 * interrupted after --stop-timeout, at a second SIGINT, or at SIGTERM. */
struct hold_worker {
    void *ctx;
    int input; /* the command's standard input */
    /* Called with the grant. False: the command is not started. */
    bool (*prepare)(void *ctx, const msgpack_object *grant, struct guardian *g);
    void (*choose_release)(void *ctx, const struct hold_end *end, struct hold_release *release);
    const char *extend; /* takes {path, token} */
    uint64_t extend_ms; /* how often it is called; 0: never */
    uint64_t limit_ms;  /* for which the command may run */
    int claim_error;    /* set if the acquisition has failed */
};

struct hold_kind {
    const char *take; /* waits for the grant and answers {path, token}; nil: refused */
    /* Its arguments. With --wait 0 they say that it shall not wait. */
    void (*pack_take)(struct buf *params, const struct options *o);
    const char *give_back; /* takes {path, token}; NULL: the function declares its grant */
    const char *remaining; /* the same, for a time limit; NULL: TAKE._remaining */
    const char *given_back; /* the field of its result that is false after a loss */
    const char *name;      /* for messages: "the lock" */
    const char *meanwhile; /* "the lock stays taken" */
    const char *variable_path, *variable_token;
    const char *variable_paths, *variable_result; /* NULL: the command does not get it */
    struct hold_worker *worker; /* if set, it replaces give_back and given_back */
};

/* Takes it, runs o->rest, gives it back. Returns the exit status: the command's, 128 + a
 * signal's number, or one of ours, told already. */
int hold_run(const struct options *o, const struct hold_kind *kind);
/* In lock.c: hold_run() for the function of --call, which replaces those of `lock`. */
int lock_hold_declared(const struct options *o, struct hold_kind lock);

#endif
