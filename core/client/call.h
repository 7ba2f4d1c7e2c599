/* call.h -- one call: building its request, asking it, reading its answer.
 *
 *     struct client_call call;
 *     call_begin(&call, c, METHOD_GET);
 *     call_path(&call, path);
 *     handle = call_ask(&call, done, ctx);                       with a callback, or
 *     code = call_wait(&call, &(struct call_out){ .data = data });    waiting for it
 *
 * Arguments in the order of the method's row, options in any order. Both ends of it free
 * the call; what is wrong with it shows when it ends. */
#ifndef CORE_CLIENT_CALL_H
#define CORE_CLIENT_CALL_H

#include "core/client/client.h"
#include "core/client/protocol/guard_lines.h"

/* A limit of none: the call takes as long as it takes. */
#define CALL_LIMIT_NONE UINT64_MAX

/* What a call has to do with a grant: see grants.h. */
struct call_grant {
    const struct grant_function *function; /* NULL: nothing */
    bool is_typed; /* not tl_call(): the caller gets a tl_lock, or an error for a lost grant */
    bool is_late;  /* a release of a grant that has no hold */
    /* Of an acquisition: */
    const struct grant_function *release;
    const char *release_name; /* the caller's choice; else NULL */
    unsigned flags;           /* TL_TRY and the others */
    bool is_one_unit;         /* as in struct hold */
};

/* Which losses fail a call, besides those of its guards. */
enum call_fence {
    FENCE_NONE = 0, /* a read, the library's own call, or the opt-out */
    FENCE_CONTEXT,  /* the enclosing grants, and those of GUARDS_VARIABLE */
    FENCE_CLIENT,   /* those, and everything that the client holds */
};

struct client_call {
    tl_client *client;
    struct client_request request;
    struct buf params, options;
    uint64_t timeout_ms;   /* the client's, or the caller's own; CALL_LIMIT_NONE */
    uint64_t limit_ms;     /* 0: timeout_ms; or CALL_LIMIT_NONE */
    tl_reads reads;        /* the client's, or the caller's own */
    uint32_t max_lag_ms;
    uint32_t depth; /* as in tl_call_options */
    bool whole;            /* the result itself is the value */
    bool persists;         /* also before it is first sent; belongs to no scope */
    bool own_timeout;      /* timeout_ms is the caller's own, so a scope does not replace it */
    bool creates_ephemeral;
    enum call_fence fence;
    const char *context;   /* the lines of a struct guard_context; or NULL */
    struct guard_entries holding; /* the option `held` of an acquisition */
    bool is_pause;         /* nothing is sent: it succeeds after stop_after_ms */
    bool sends_itself;     /* its thread has nothing else to do: see turn_send() */
    uint64_t stop_after_ms; /* then it is cancelled and ends with ERR_TIMEOUT; NEVER_MS */
    struct call_grant grant;
    const tl_lock *release; /* of a transaction: the grant whose release follows it; or NULL */
    const tl_guard *guard;  /* of a transaction's options; or NULL */
    int ops_count;          /* of that transaction */
    unsigned interrupts;   /* the client's count when the call began */
    int code;              /* it will not be asked, but end with this; 0 = none */
    const char *why;       /* constant, or in why_text; NULL: the code's text */
    struct buf why_text;
    struct page_reader *listing; /* it reads all pages (listing.h); else NULL */
};

void call_begin(struct client_call *call, tl_client *c, enum method method);
void call_path(struct client_call *call, const char *path); /* NULL: ends with ERR_BAD_PATH */
void call_put_path(struct client_call *call, struct buf *b, const char *path); /* within a value */
void call_full_path(struct client_call *call, struct buf *full, const char *path); /* unpacked */
struct buf *call_arg(struct client_call *call); /* pack exactly one value into it */
struct buf *call_option(struct client_call *call, const char *name); /* and into this one */
void call_reads(struct client_call *call); /* a read: says how new it must be */
/* What the caller gave; before anything that depends on it. NULL: nothing. */
enum { USES_READS = 1, USES_LOCK = 2, USES_DEPTH = 4, USES_CALL = 8, USES_PAGES = 16,
       USES_RELEASE = 32 };
enum { CALL_OPTIONS_BYTES_MIN = offsetof(tl_call_options, release) }; /* its first size */
void call_options(struct client_call *call, const tl_call_options *options, unsigned uses);
uint64_t limit_of_ms(uint32_t ms); /* TL_FOREVER is CALL_LIMIT_NONE */
void call_fail(struct client_call *call, int code, const char *why); /* the first one counts */
/* A recipe's function, by METHOD_CALL or METHOD_QUERY, its args still to be packed. */
void call_function(struct client_call *call, tl_client *c, enum method method,
                   const char *function);
/* The same for a built-in recipe. The args are a map of `path` and `more` further members, which
 * the caller packs with call_member(). */
void call_recipe(struct client_call *call, tl_client *c, enum method method, const char *function,
                 const char *path, uint32_t more);
struct buf *call_member(struct client_call *call, const char *name); /* pack one value into it */
/* A member that is a byte string: data NULL is empty, and is rejected unless len is 0. */
void call_member_bytes(struct client_call *call, const char *name, const void *data, size_t len);
/* A call's limit on the server; 0 and TL_FOREVER: none. */
void call_wait_limit(struct client_call *call, uint32_t wait_ms);
/* call_wait() for a result that is a map with the integer `name`. `number` may be NULL. */
int call_wait_number(struct client_call *call, const char *name, int64_t *number);

/* --- guards.c --- */

struct guard_pairs {
    struct guard_entries entries;
    bool has_session;
};

void call_guard(struct client_call *call, const tl_guard *guard); /* NULL: none */
/* The same, for grants that the caller cannot release while the call waits. */
void call_guard_held(struct client_call *call, const tl_guard *held);
/* Adds the guard that the program has passed, which may be NULL, and sets the call's fence. */
void guard_list_add_given(struct guard_pairs *list, struct client_call *call, const tl_guard *guard);
/* Packs the guard's full path and its token, as two values. */
void call_put_guard(struct client_call *call, struct buf *b, const tl_guard *guard);
void guard_list_add(struct guard_pairs *list, struct client_call *call, const tl_guard *guard);
/* Adds the other locks that were acquired together with the guard's lock. */
void guard_list_add_siblings(struct guard_pairs *list, tl_client *c, const tl_guard *guard);
void guard_list_end(struct guard_pairs *list, struct client_call *call); /* frees the list */

/* --- fence.c: under the lock --- */

/* Adds the options `fence` and `holding`, or fails the call. It must be queued under the same hold
 * of the lock. */
void fence_call(struct client_call *call);
void fence_node_deleted(void *client, struct bytes path, uint64_t token, bool by_owner);

/* --- call.c --- */

void call_fini(struct client_call *call);

/* A request's params, decoded. What it lacks is empty or NULL. */
struct call_params {
    msgpack_unpacked function, args;
    struct bytes operation, path;
};

void call_params_read(struct call_params *p, enum method method, struct bytes params);
void call_params_fini(struct call_params *p);
const msgpack_object *call_argument(const struct call_params *p, const char *name);
const msgpack_object *call_element(const msgpack_object *list, uint32_t i); /* NULL: none */

/* --- value.c --- */

bool value_is_sound(struct bytes value); /* it is exactly one MessagePack value, and not too deep */

/* --- leader.c --- */

void call_campaign(struct client_call *call, tl_client *c, const char *path, const char *value,
                   unsigned flags);

/* --- asking.h and its files --- */

uint64_t call_ask(struct client_call *call, tl_done_fn done, void *ctx);
/* Those that wait end with ERR_CANCELLED. */
void calls_interrupt(tl_client *c);
/* A call that waits shall end: with ERR_CANCELLED, or its answer if that came first. */
void call_withdraw(tl_client *c, uint64_t handle);

/* Where the parts of a result go that the caller wants: copies, his to free. */
struct call_out {
    char **path, **data, **names;
    void **value;
    size_t *len, *count, *value_len;
    tl_stat *stat;
    bool *more;
    uint64_t *zxid;
    int *failed;
    tl_lock *lock;
    tl_nodes **nodes;
    uint64_t *nodes_count;
};
/* Under the lock. Nobody would ever answer: why; else NULL. */
const char *call_cannot_wait(const tl_client *c);
/* Returns the code; it and the message are this thread's last failure. */
int call_wait(struct client_call *call, const struct call_out *out);

/* --- answer.c --- */

struct answer {
    tl_result result; /* into what follows */
    struct buf path, data, names, value, texts;
    struct buf nodes;  /* tl_node */
    struct buf places; /* of the nodes' texts, while those grow */
    tl_stat stat;
    tl_lock lock;
    struct buf described; /* the message with the operation and the path */
    char message[384], name[64];
};

/* `end`: what the core knows of a failure; NULL: it was never asked. */
void answer_init(struct answer *a, int code, const char *message,
                 const struct client_end *end);
/* `object`: the result, or the details of the failure; may be NULL. */
void answer_fill(struct answer *a, const tl_client *c, const msgpack_object *object);
/* In its place, for several results of `children` or `tree`. */
void answer_add_page(struct answer *a, const tl_client *c, const msgpack_object *page);
void answer_end_pages(struct answer *a, const msgpack_object *last);
void answer_read_whole(struct answer *a, const msgpack_object *object);
void answer_fail(struct answer *a, int code, const char *message);
/* Adds to the message of a failure what it lacks of the request's operation and path. */
void answer_describe(struct answer *a, const tl_client *c, enum method method, struct bytes params);
/* Fills in the lock. False: `grant` has no usable path or token. */
bool answer_read_grant(struct answer *a, const tl_client *c, const msgpack_object *grant);
void answer_fini(struct answer *a);
void out_copy(const struct call_out *out, const tl_result *r);

#endif
