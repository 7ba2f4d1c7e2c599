/* script.h -- how a recipe is run, without knowing what it is written in: by the leader as
 * a call (resolver.h), by any server to read only (query.h).
 *
 * The Lua host (lua/host/host.h) implements it; tests may bring their own. A run reads and writes
 * through `tx` only. It must be bounded in time and memory by itself. */
#ifndef CORE_MACHINE_SCRIPT_H
#define CORE_MACHINE_SCRIPT_H

#include <inttypes.h>

#include "core/tree/tx.h"

/* A child of this node with data is the recipe of that name. */
#define SCRIPT_DIRECTORY "/tidelock/recipes"

/* <here>/<name>/<zxid, 20 digits> holds the source that was put by that transaction and has
 * been replaced since; null: from that transaction on there was none in the tree. The newest
 * ones are kept. */
#define SCRIPT_HISTORY "/tidelock/history"
enum {
    SCRIPT_HISTORY_MAX = 20,
    SCRIPT_HISTORY_PINNED_MAX = LIMIT(1000, 40), /* while waiting calls use the oldest version */
};

/* <here>/<name> lists what the recipe of that name is bound to: script_bindings, encoded. */
#define SCRIPT_EVENTS "/tidelock/events"

enum {
    SCRIPT_NAME_BYTES_MAX = 64, /* of a recipe and of a function */
    SCRIPT_BINDINGS_MAX = 16,   /* of one recipe */
};
enum { SCRIPT_SOURCE_BYTES_PER_FUEL = 16 }; /* for a library that is read, but not run */

/* The progress of scheduled functions, and the pattern of a schedule among the bindings:
 * resolver/triggers/trigger_schedule.c. */
#define SCRIPT_TIMES "/tidelock/times"
#define SCRIPT_TIME_PATTERN "/../%" SCNd64 "/%" SCNd64 /* every so many ms, so many behind */
enum { SCRIPT_EVERY_MS_MIN = 1000 };

/* Of trees that recipes keep, and how they come from one version to the next: recipe_migrations.h. Their
 * functions stand among the bindings, as those above. */
#define SCRIPT_VERSIONS "/tidelock/versions"
#define SCRIPT_MIGRATIONS "/tidelock/migrations"
#define SCRIPT_MIGRATION_FAILED ".failed" /* no recipe's name has a dot */
#define SCRIPT_VERSION_PATTERN "/../version/%llu"

/* The node DIRECTORY/<name>; its data, or null bytes. Both borrow from the view. */
bool script_node_read(struct kv_view *v, const char *directory, struct bytes name,
                      struct node *n);
struct bytes script_node_data(struct kv_view *v, const char *directory, struct bytes name);
/* The <name> of a path at or below DIRECTORY/<name>; else null bytes. */
struct bytes script_name_of(const char *directory, struct bytes path);
/* Whether a list of names, each as buf_put_bytes(), contains this one. */
bool script_names_have(struct bytes names, struct bytes name);

/* A function that runs when a path that fits the pattern is written. */
struct script_binding {
    bool validates; /* it may only read: it judges. Else it may write, too */
    struct bytes pattern, function;
};

static inline void script_binding_put(struct buf *out, const struct script_binding *b)
{
    buf_put_u8(out, b->validates ? 1 : 0);
    buf_put_bytes(out, b->pattern);
    buf_put_bytes(out, b->function);
}

/* False at the end, and when the bytes are none. */
static inline bool script_binding_next(struct reader *r, struct script_binding *b)
{
    if (reader_left(r) == 0) return false;
    b->validates = read_u8(r) == 1;
    b->pattern = read_bytes(r, PATH_BYTES_MAX);
    b->function = read_bytes(r, PATH_BYTES_MAX);
    return !r->bad && b->pattern.len > 1 && b->pattern.ptr[0] == '/' && b->function.len > 0;
}

/* Why a node changed that nobody wrote to. */
enum script_cause {
    SCRIPT_WRITTEN, /* somebody did */
    SCRIPT_CLOSED,  /* the session that owned it was closed */
    SCRIPT_EXPIRED, /* ... or expired */
    SCRIPT_TTL,     /* its time was over */
    SCRIPT_EMPTIED, /* a container lost its last child */
    SCRIPT_DUE,     /* none did: it is time. due_ms and missed are set, and `data` is the
                     * previous step's cursor, as MessagePack */
    SCRIPT_LATER,   /* none did: a one-shot timer is due at due_ms. `data` are its arguments */
    SCRIPT_MIGRATES, /* none did: the tree goes to version due_ms. `data` is what the function
                      * answered last, as MessagePack */
};

/* What was written, for an event function. */
struct script_event {
    enum op_kind kind; /* CREATE, SET, DELETE */
    enum script_cause cause;
    struct bytes path;
    struct bytes data;   /* what is there now; null: null data, or nothing */
    struct bytes before; /* what was there before that write */
    size_t op_end, judged_end; /* the offset behind the write in tx->ops or tx->judged; 0: none */
    const struct tx *written_in; /* whose ops those are; NULL: the run's own */
    int64_t due_ms, missed; /* UTC; how many times before it were left out */
    const char *payer;      /* of a built-in recipe's timer: the user that it counts against */
    struct bytes rights;    /* of a one-shot timer: later_rights.h */
};

/* What one line of a recipe took, over all runs, with the C functions that it called. So many
 * are told, in the order in which they run. */
enum { SCRIPT_LINES_MAX = 100000 };
struct script_line {
    char source[68]; /* the recipe's name, or as much as there is room for */
    uint32_t line;
    uint64_t times, fuel, ns;
};

/* What a run does, step by step, for who wants to know before it is done: one MessagePack
 * value each, as the host makes them (lua/host/host.h); and what each line took. */
struct script_steps {
    const struct recipe_viewer *viewer; /* who reads them (recipe_viewer.h); NULL: anyone */
    struct buf list;
    uint32_t count;
    const struct buf *lines; /* of struct script_line; the host's, until somebody asks again */
};

/* A query of RECIPE._about or RECIPE.FUNCTION._about returns declarations. */
#define SCRIPT_ABOUT "_about"

struct script_call {
    struct bytes recipe, function; /* "lock", "acquire" */
    struct bytes args;             /* one MessagePack value */
    uint64_t session, seq;         /* tx.id is made of them; of a query: 0 */
    struct bytes user; /* who is throttled if the run exceeds its budget; empty: users without shares */
    uint64_t began; /* zxid of the first commit of a call that waited before; else 0 */
    uint32_t level; /* that the cluster stands at, and so the trees of shipped recipes */
    const struct script_event *event; /* instead of args, for an event function; else NULL */
    uint64_t fuel_max; /* 0: the normal budget */
    struct script_steps *steps; /* NULL: nobody asks */
    struct bytes migration; /* the lead of the migration that this run is part of; else null */
    bool cannot_wait; /* the run would be deferred if it were held, so a finishing migration lets it pass */
    struct buf *sources; /* gets the names of the other recipes that it uses, each once and as
                          * buf_put_bytes(); may be NULL */
    bool describes; /* return the declaration of `function`, or all for SCRIPT_ABOUT, instead */
    bool cancel; /* run the module's cancel(tx, args, function) instead, if it has one */
};

enum script_outcome {
    SCRIPT_DONE = 1, /* value: the call's answer */
    SCRIPT_WAIT,     /* paths, within_ms: run again when one of them changes */
    SCRIPT_ERROR,    /* code, message: nothing may be written */
};

struct script_result {
    enum script_outcome outcome;
    int code;
    struct buf value;   /* one MessagePack value; of an error: its details, or nothing */
    struct buf message; /* text for a person */
    struct buf paths;   /* each as buf_put_bytes(); empty = what tx read (tx->reads) */
    bool until_gone;    /* WAIT: run again only when none of `paths` is there */
    bool discards;      /* WAIT: the run's writes must be dropped */
    bool has_read_data; /* the function saw more of some node than that it exists */
    uint64_t within_ms; /* WAIT: run again then at the latest; 0 = only for a change */
    bool has_cancel;    /* WAIT: the recipe's `cancel` must run if the session ends first */
    bool is_grant;      /* the function declares one. With DONE, `paths` has the holder's nodes */
    bool is_built_in;   /* of a grant: its recipe */
    bool continues;     /* DONE, of SCRIPT_DUE: `value` is the cursor for another step */
    bool held;          /* ERR_BUSY: it needs a recipe that is part of a migration. `paths` has
                         * that recipe's node in SCRIPT_MIGRATIONS */
    uint64_t fuel;      /* what the run cost; SCRIPT_FUEL_MAX is near 10 ms */
};

/* Appends a path whose deletion ends the wait, but no other change. A trailing slash marks it. */
static inline void script_wait_put_deletion(struct buf *paths, struct bytes path)
{
    buf_put_uint(paths, path.len + 2);
    buf_put_bytes_raw(paths, path);
    buf_put_u8(paths, '/');
}

/* A wait sleeps through a write whose first word is an integer from `below` to `at_least` - 1. */
struct script_bounds {
    int64_t below, at_least;
};

/* Appends a path with bounds. A zero byte, with which no path begins, and the bounds precede it. */
static inline void script_wait_put_number(struct buf *paths, struct bytes path, struct script_bounds b)
{
    buf_put_uint(paths, path.len + sizeof b + 2);
    buf_put_u8(paths, 0);
    buf_put(paths, &b, sizeof b);
    buf_put_bytes_raw(paths, path);
}

/* Removes the bounds from an entry of `paths`. Without any, they are zero and include no number. */
static inline struct script_bounds script_wait_take_bounds(struct bytes *entry)
{
    struct script_bounds b = { 0 };

    if (entry->len <= sizeof b + 1 || entry->ptr[0] != 0) return b;
    memcpy(&b, entry->ptr + 1, sizeof b);
    *entry = bytes_of(entry->ptr + 1 + sizeof b, entry->len - 1 - sizeof b);
    return b;
}

/* The path that an entry of `paths` names, without the marks above. */
static inline struct bytes script_wait_path(struct bytes entry)
{
    (void) script_wait_take_bounds(&entry);
    return bytes_of(entry.ptr, entry.len - (entry.len > 1 && entry.ptr[entry.len - 1] == '/'));
}

static inline void script_result_clear(struct script_result *out)
{
    buf_clear(&out->value);
    buf_clear(&out->message);
    buf_clear(&out->paths);
    out->until_gone = out->has_cancel = out->continues = out->held = out->is_grant = false;
    out->has_read_data = out->discards = false;
    out->code = 0;
    out->fuel = out->within_ms = 0;
}

/* It touched what the one who asks may not. */
void script_result_deny(struct script_result *out, const struct permission_request *who);

struct scripts {
    /* `tx` is fresh; of a call track_reads is set, of a query read_only; `out` is empty.
     * Never fails otherwise. Once tx_gives_way() it ends, with any outcome, and is counted nowhere. */
    void (*run)(struct scripts *s, const struct script_call *call, struct tx *tx,
                struct script_result *out);
    /* Would this source do as the recipe of that name? Before it is stored, so that a call
     * never finds one that does not load. `tx` has the others that it may need; NULL: no tree is
     * at hand. Ends with SCRIPT_DONE and its bindings as the value
     * (script_binding_put()), or with SCRIPT_ERROR; `out` is empty. In both cases `paths`
     * gets the names that the source required, directly or not. NULL: anything may be stored. */
    void (*check)(struct scripts *s, struct tx *tx, struct bytes name, struct bytes source,
                  struct script_result *out);
    /* There is a recipe of that name, or a public function RECIPE.FUNCTION, for `tx` to call.
     * NULL: of any. */
    bool (*has)(struct scripts *s, struct tx *tx, uint32_t level, struct bytes name);
    bool (*is_built_in)(struct bytes name); /* NULL: none is */
    /* What a run wrote is lost, though it ended well: whoever judged or followed it failed,
     * which `why` tells. To be counted; NULL: nobody counts. */
    void (*undone)(struct scripts *s, const struct script_call *call, const struct tx *tx,
                   struct bytes why);
    /* Counts a trigger that did not run, because its owner may not see the node. May be NULL. */
    void (*skipped)(struct scripts *s, const struct script_call *call, const struct tx *tx);
};

#endif
