/* requests_watches.c -- builds the jobs that set one or several watches. */
#include <stdio.h>

#include "core/server/clients/mirror_leases.h"
#include "core/server/clients/msgpack/requests_inside.h"

/* Returns why the options conflict, or NULL. */
static const char *misfit(const struct watch_args *a)
{
    if (!a->data && !a->children)
        return "a watch needs at least one of the options `data` "
               "and `children`";
    if (a->recursive && a->children) {
        return "the option `children` cannot be combined with a recursive watch, which "
               "already reports every child";
    }
    if (a->recursive && !a->data)
        return "the option `data` must not be false in a "
               "recursive watch";
    if (a->snapshot && (a->children || a->once || a->resumes)) {
        return "the watch option `snapshot` cannot be combined with `children`, `once` or "
               "`since`";
    }
    return NULL;
}

int requests_watch(struct rpc_values *v, struct job *j)
{
    const struct rpc_value *data = &v->WATCH.data, *since = &v->WATCH.since;
    const struct watch_args args = { .path = v->WATCH.path.bytes,
                                     .id = v->WATCH.watch.number,
                                     .since = since->number,
                                     .resumes = since->given,
                                     .data = !data->given || data->number != 0,
                                     .children = v->WATCH.children.number != 0,
                                     .recursive = v->WATCH.recursive.number != 0,
                                     .once = v->WATCH.once.number != 0,
                                     .value = v->WATCH.value.number != 0,
                                     .snapshot = v->WATCH.snapshot.number != 0 };
    const char *why = misfit(&args);

    int code = requests_consistency(v, &v->WATCH.consistency, j);
    if (code != 0) return code;
    if (why != NULL) return requests_refuse(v, ERR_BAD_OPTION, why);
    if (since->given && j->class == JOB_LOCAL) {
        return requests_refuse(v, ERR_BAD_OPTION,
                               "the watch option `since` requires consistency \"strong\"");
    }
    job_build_watch(j, JOB_WATCHES, &args);
    return 0;
}

int requests_unwatch(struct rpc_values *v, struct job *j)
{
    /* Release the watch's lease immediately. If the job released it, the job could deadlock
     * behind an earlier write that waits for this lease. */
    leases_release(j->conn, v->UNWATCH.watch.number);
    j->class = JOB_LOCAL;
    j->kind = JOB_UNWATCHES;
    buf_put_uint(&j->body, v->UNWATCH.watch.number);
    return 0;
}

uint64_t unwatch_id_of(const struct job *j)
{
    struct reader r = reader_of(buf_bytes(&j->body));

    return read_uint(&r);
}

/* --- several watches --- */

/* Reads the options of one watch from its map. Returns why they are invalid, or NULL. */
static const char *options_read(const msgpack_object *map, struct watch_args *a)
{
    const struct {
        const char *name;
        bool *flag;
    } flags[] = { { "data", &a->data },
                  { "children", &a->children },
                  { "recursive", &a->recursive },
                  { "once", &a->once },
                  { "value", &a->value } };
    uint32_t known = 0;

    for (size_t i = 0; map != NULL && i < sizeof flags / sizeof flags[0]; i++) {
        const msgpack_object *flag = rpc_member(map, flags[i].name);
        if (flag == NULL || flag->type != MSGPACK_OBJECT_BOOLEAN) continue;
        known++;
        *flags[i].flag = flag->via.boolean;
    }
    if (map != NULL && known != map->via.map.size) {
        return "the watch options data, children, recursive, once and value must be true "
               "or false";
    }
    return misfit(a);
}

static int many_refuse(struct rpc_values *v, uint32_t watch, const char *why)
{
    snprintf(v->why, sizeof v->why, "watch %u: %s", watch, why);
    return ERR_BAD_PARAMS;
}

int requests_watch_many(struct rpc_values *v, struct job *j)
{
    const msgpack_object_array *list = &v->WATCH_MANY.watches.any->via.array;
    const struct rpc_value *since = &v->WATCH_MANY.since;

    j->class = JOB_READ;
    if (list->size == 0 || list->size > WATCH_MANY_MAX) {
        snprintf(v->why, sizeof v->why, "a request must set between 1 and %u watches",
                 WATCH_MANY_MAX);
        return list->size == 0 ? ERR_BAD_PARAMS : ERR_TOO_LARGE;
    }
    for (uint32_t i = 0; i < list->size; i++) {
        const msgpack_object_array *watch = &list->ptr[i].via.array;
        struct watch_args args = { .path = rpc_bytes(&watch->ptr[1]),
                                   .id = watch->ptr[0].via.u64,
                                   .since = since->number,
                                   .resumes = since->given,
                                   .data = true };
        const char *why = options_read(watch->size > 2 ? &watch->ptr[2] : NULL, &args);
        if (why != NULL) return many_refuse(v, i, why);
        job_build_watch(j, JOB_WATCHES_MANY, &args);
    }
    return 0;
}
