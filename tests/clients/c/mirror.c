/* mirror.c -- the driver's commands for its one mirror. See driver.h. */
#include <sched.h>
#include <string.h>

#include "driver.h"

static tl_mirror *mirror; /* freed with the client */

int run_mirror(struct command *m)
{
    const tl_mirror_options options = { .max_staleness_ms =
                                            (uint32_t) number_of(m->args[1], 0),
                                        .max_bytes = (uint64_t) number_of(m->args[2], 0),
                                        .linearizable =
                                            (uint32_t) number_of(m->args[3], 0) };

    return tl_mirror_open(client, text_of(m, m->args[0]), &options, &mirror);
}

int run_mirror_close(struct command *m)
{
    (void) m;
    tl_mirror_close(mirror);
    mirror = NULL;
    return 0;
}

int run_mirror_get(struct command *m)
{
    char *data;
    size_t len;
    uint64_t mzxid;
    const int code = tl_mirror_get(mirror, text_of(m, m->args[0]), &data, &len, &mzxid);

    msgpack_pack_array(&m->out, 2);
    put_bytes(&m->out, data, len);
    msgpack_pack_uint64(&m->out, mzxid);
    tl_free(data);
    return code;
}

int run_mirror_exists(struct command *m)
{
    bool exists;
    const int code = tl_mirror_exists(mirror, text_of(m, m->args[0]), &exists);

    (void) (exists ? msgpack_pack_true(&m->out) : msgpack_pack_false(&m->out));
    return code;
}

int run_mirror_children(struct command *m)
{
    char *names;
    size_t count;
    const int code = tl_mirror_children(mirror, text_of(m, m->args[0]), &names, &count);

    msgpack_pack_array(&m->out, count);
    for (const char *name = names; count > 0; count--, name += strlen(name) + 1) {
        put_text(&m->out, name);
    }
    tl_free(names);
    return code;
}

int run_mirror_sizes(struct command *m)
{
    const char *path = text_of(m, m->args[0]);
    size_t least = SIZE_MAX, most = 0, count;
    char *names;
    int code;

    while ((code = tl_mirror_children(mirror, path, &names, &count)) == 0) {
        tl_free(names);
        if (count == 0) break;
        if (count < least) least = count;
        if (count > most) most = count;
        sched_yield(); /* a mutex is not fair */
    }
    msgpack_pack_array(&m->out, 2);
    msgpack_pack_uint64(&m->out, least);
    msgpack_pack_uint64(&m->out, most);
    return code;
}

int run_mirror_stats(struct command *m)
{
    tl_mirror_stats stats;

    tl_mirror_get_stats(mirror, &stats);
    msgpack_pack_array(&m->out, 4);
    msgpack_pack_uint64(&m->out, stats.local_reads);
    msgpack_pack_uint64(&m->out, stats.server_reads);
    msgpack_pack_uint64(&m->out, stats.bytes);
    put_text(&m->out, stats.problem == 0 ? NULL : tl_error_name(stats.problem));
    return 0;
}
