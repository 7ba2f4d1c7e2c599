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

/* Saves the first path that the step deleted as the position to resume from. The step's
 * other deletions are not used, because triggers may have made them. */
void session_teardown_step(struct session_teardown *e, uint64_t session, struct bytes ops)
{
    struct reader r = reader_of(ops);
    struct teardown_entry *end;
    struct op op;

    if (reader_left(&r) == 0 || op_decode(&r, &op) != 0 || op.kind != OP_DELETE) return;
    end = take_place(e, session);
    buf_clear(&end->path);
    buf_put_bytes_raw(&end->path, op.path);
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
