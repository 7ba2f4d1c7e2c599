/* trial_one.h -- one server in memory (lua/trial/trial.h) with one session, and writes by
 * clients that have none. A test program includes it once and has its own. */
#ifndef TESTS_LIB_TRIAL_ONE_H
#define TESTS_LIB_TRIAL_ONE_H

#include "core/base/errors.h"
#include "lua/trial/trial.h"
#include "tests/lib/tap.h"

static struct trial t;
static uint64_t session;

/* Of code 1 while there is none. */
static inline const struct result *answer(size_t call)
{
    static struct result result;

    if (!trial_answer(&t, call, &result)) result = (struct result){ .code = 1 };
    return &result;
}

static inline size_t send_wants(const struct want *list, uint32_t count)
{
    struct request q = { .kind = REQUEST_WRITE,
                         .single = count == 1,
                         .wants_count = count };
    struct buf wants = { 0 };

    for (uint32_t i = 0; i < count; i++) want_encode(&wants, &list[i]);
    q.wants = buf_bytes(&wants);
    const size_t call = trial_send(&t, 0, &q);
    buf_fini(&wants);
    return call;
}

static inline struct want want(enum want_kind kind, const char *path, const char *data)
{
    struct want w = { .kind = kind, .path = bytes_str(path), .version = -1 };

    if (data != NULL) w.data = bytes_str(data);
    if (kind == WANT_CREATE) w.flags = TX_PARENTS;
    return w;
}

static inline int write_node(enum want_kind kind, const char *path, const char *data)
{
    const struct want w = want(kind, path, data);

    return answer(send_wants(&w, 1))->code;
}

/* `source` takes the place of the recipe, as any client would do that. */
static inline int put_source(const char *name, const char *source)
{
    char path[80];
    int code;

    snprintf(path, sizeof path, "/tidelock/recipes/%s", name);
    code = write_node(WANT_SET, path, source);
    return code == ERR_NO_NODE ? write_node(WANT_CREATE, path, source) : code;
}

static inline void begin(void)
{
    trial_init(&t);
    session = trial_open(&t, 10000);
}

static inline void end(void)
{
    machine_check(&t.machine);
    trial_fini(&t);
}

#endif
