#include "core/machine/session_teardown.h"

#include "core/tree/op.h"

static struct teardown_entry *find(struct session_teardown *e, uint64_t session)
{
    for (unsigned i = 0; i < SESSION_TEARDOWN_MAX; i++) {
        if (e->at[i].session == session) return &e->at[i];
    }
    return NULL;
}

static struct teardown_entry *take_place(struct session_teardown *e, uint64_t session)
{
    struct teardown_entry *end = find(e, session);

    if (end == NULL) end = find(e, 0);
    if (end == NULL) end = &e->at[e->next++ % SESSION_TEARDOWN_MAX];
    end->session = session;
    return end;
}

/* The last path that the step is known to have deleted in path order. Triggers may have made
 * any deletion after `first`, except those before OP_SESSION_END. That op is in the first step,
 * which is by far the largest. */
static struct bytes resume_path(struct reader *rest, struct bytes first)
{
    struct bytes last = first;
    struct op op;

    while (reader_left(rest) > 0 && op_decode_valid(rest, &op) == 0) {
        if (op.kind == OP_SESSION_END) return last;
        if (op.kind == OP_DELETE) last = op.path;
    }
    return first;
}

void session_teardown_step(struct session_teardown *e, uint64_t session, struct bytes ops)
{
    struct reader r = reader_of(ops);
    struct teardown_entry *end;
    struct op op;

    if (reader_left(&r) == 0 || op_decode_valid(&r, &op) != 0 || op.kind != OP_DELETE)
        return;
    end = take_place(e, session);
    buf_clear(&end->path);
    buf_put_bytes_raw(&end->path, resume_path(&r, op.path));
}

void session_teardown_over(struct session_teardown *e, uint64_t session)
{
    struct teardown_entry *end = find(e, session);

    if (end == NULL) return;
    end->session = 0;
    buf_fini(&end->path);
}

struct bytes session_teardown_path(const struct session_teardown *e, uint64_t session)
{
    for (unsigned i = 0; i < SESSION_TEARDOWN_MAX; i++) {
        if (e->at[i].session == session) return buf_bytes(&e->at[i].path);
    }
    return (struct bytes){ 0 };
}

void session_teardown_fini(struct session_teardown *e)
{
    for (unsigned i = 0; i < SESSION_TEARDOWN_MAX; i++) buf_fini(&e->at[i].path);
    *e = (struct session_teardown){ 0 };
}
