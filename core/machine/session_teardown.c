#include "core/machine/session_teardown.h"

#include "core/tree/op.h"

static struct end *find(struct ends *e, uint64_t session)
{
    for (unsigned i = 0; i < ENDS_MAX; i++) {
        if (e->at[i].session == session) return &e->at[i];
    }
    return NULL;
}

static struct end *take_place(struct ends *e, uint64_t session)
{
    struct end *end = find(e, session);

    if (end == NULL) end = find(e, 0);
    if (end == NULL) end = &e->at[e->next++ % ENDS_MAX];
    end->session = session;
    return end;
}

/* Functions that follow may delete other nodes, behind the first one. */
void ends_step(struct ends *e, uint64_t session, struct bytes ops)
{
    struct reader r = reader_of(ops);
    struct end *end;
    struct op op;

    if (reader_left(&r) == 0 || op_decode(&r, &op) != 0 || op.kind != OP_DELETE) return;
    end = take_place(e, session);
    buf_clear(&end->path);
    buf_put_bytes_raw(&end->path, op.path);
}

void ends_over(struct ends *e, uint64_t session)
{
    struct end *end = find(e, session);

    if (end == NULL) return;
    end->session = 0;
    buf_fini(&end->path);
}

struct bytes ends_path(const struct ends *e, uint64_t session)
{
    for (unsigned i = 0; i < ENDS_MAX; i++) {
        if (e->at[i].session == session) return buf_bytes(&e->at[i].path);
    }
    return (struct bytes){ 0 };
}

void ends_fini(struct ends *e)
{
    for (unsigned i = 0; i < ENDS_MAX; i++) buf_fini(&e->at[i].path);
    *e = (struct ends){ 0 };
}
