/* driver.h -- lets the conformance suite drive the C client; ../README.md lists the commands.
 *
 *     driver.c    reads commands, and runs each on a thread and in a scope of its own
 *     tables.c    the grants and streams, by key
 *     mirror.c    the commands for mirrors
 *     bodies.c    blocks and leader tasks that run until they are told to end
 *     places.c    writes from threads, callbacks and a second client
 *     services.c  the log, the status, registrations and registry followers
 *     commands.c  the commands, which use only tidelock.h */
#ifndef TESTS_CLIENTS_C_DRIVER_H
#define TESTS_CLIENTS_C_DRIVER_H

#include <msgpack.h>
#include <pthread.h>
#include <stdatomic.h>
#include <tidelock.h>

enum { ARGS_MAX = 4, LOCKS_MAX = 2 };

struct command {
    struct command *next;
    uint64_t number;
    tl_scope scope;
    msgpack_unpacked words;
    char *line;
    const char *name;
    msgpack_object args[ARGS_MAX]; /* nil beyond the last one */
    msgpack_sbuffer value;         /* empty: nil */
    msgpack_packer out;            /* appends to `value` */
    const char *recipe_code;
    const char *own_error; /* an error name that the library did not return */
};

extern tl_client *client; /* changes only while no other command runs */

/* --- driver.c --- */

const char *text_of(struct command *m,
                    msgpack_object o); /* NULL for nil; lives as long as `m` */
int64_t number_of(msgpack_object o, int64_t if_nil); /* true is 1 */
msgpack_object member_of(msgpack_object map, const char *name);
void put_text(msgpack_packer *out, const char *text);              /* NULL: nil */
void put_bytes(msgpack_packer *out, const void *data, size_t len); /* NULL: nil */

/* Writes an event of `count` elements: its name, and what the caller packs before event_end(). */
msgpack_packer *event_begin(const char *name, size_t count);
void event_end(void);

/* --- bodies.c --- */

int run_block(struct command *m);
int run_loop(struct command *m);
int run_tell(struct command *m);
int run_close(struct command *m);

/* --- places.c --- */

int run_write_everywhere(struct command *m);

/* --- services.c --- */

void on_log(void *ctx, const tl_log_event *e);
int run_status(struct command *m);
int run_register(struct command *m);
int run_register_update(struct command *m);
int run_follow_members(struct command *m);
int run_give_back_unused(struct command *m);

/* --- commands.c --- */

int command_run(struct command *m); /* 0 or the library's code */

/* --- mirror.c --- */

int run_mirror(struct command *m);
int run_mirror_close(struct command *m);
int run_mirror_get(struct command *m);
int run_mirror_exists(struct command *m);
int run_mirror_children(struct command *m);
int run_mirror_sizes(struct command *m);
int run_mirror_stats(struct command *m);

/* --- tables.c --- */

struct grant {
    tl_lock lock;
    tl_lock all[LOCKS_MAX]; /* from tl_lock_acquire_all(); `lock` is the first */
    size_t count;
    char id[64]; /* of a claim's item */
    uint64_t attempts;
    char result[1024]; /* of tl_acquire() */
    size_t result_len;
    tl_lock_watcher *watcher;
    int (*release)(tl_client *c, const tl_lock *lock);
    atomic_bool released;
};

struct stream {
    char *key;
    struct item *first;
    int code; /* why it has ended; 0: it has not */
    uint64_t watch;
    tl_config *config;
    tl_registration *registration;
    tl_registry_follower *follower;
    char *value;        /* of a leader loop, which has a thread and a scope */
    char function[128]; /* of its own election, or empty */
    pthread_t thread;
    tl_scope scope;
};

/* Both stay allocated until tables_clear(), because other threads may still use a replaced one. */
struct grant *grant_add(const char *key, const struct grant *grant);
struct stream *stream_add(const char *key);
struct grant *grant_find(const char *key); /* NULL: none, or `key` is NULL */
struct stream *stream_find(const char *key);
int grant_release(struct grant *g); /* only the first call releases it */
void streams_each(void (*fn)(struct stream *s));
void tables_clear(void);

/* Begins an item of `count` elements, and locks the stream until item_end(). */
msgpack_packer *item_begin(struct stream *s, const char *kind, size_t count);
void item_end(void);
void stream_end(struct stream *s, int code);
/* Appends the next item to `to`, if one arrives in time. Returns the code of an ended stream. */
int stream_next(struct stream *s, int64_t wait_ms, msgpack_sbuffer *to);

#endif
