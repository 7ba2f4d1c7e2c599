#include "tests/lib/tls_rig.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "tests/lib/scratch.h"
#include "tests/lib/tap.h"

static char folder[200];

const char *seal_rig_path(const char *name)
{
    static char path[SEAL_RIG_PATH_MAX];

    if (folder[0] == '\0') CHECK(scratch_make(folder, sizeof folder, "seal"));
    snprintf(path, sizeof path, "%s/%s", folder, name);
    return path;
}

void seal_rig_write(const char *name, struct bytes content)
{
    FILE *f = fopen(seal_rig_path(name), "w");

    CHECK(f != NULL);
    if (content.len > 0) CHECK(fwrite(content.ptr, content.len, 1, f) == 1);
    CHECK(fclose(f) == 0);
}

void seal_rig_wipe(void)
{
    if (folder[0] != '\0') scratch_wipe(folder);
}

void seal_rig_ca_make(struct seal_rig_ca *ca, const char *cluster)
{
    *ca = (struct seal_rig_ca){ 0 };
    seal_make_ca(cluster, &ca->key, &ca->certificate);
}

void seal_rig_ca_free(struct seal_rig_ca *ca)
{
    seal_wipe(&ca->key);
    buf_fini(&ca->certificate);
}

void seal_rig_server(const struct seal_rig_ca *ca, const char *name,
                     const struct seal_order *order)
{
    struct buf out = { 0 };

    CHECK(seal_make_server(order, buf_bytes(&ca->key), buf_bytes(&ca->certificate), &out));
    buf_put_bytes_raw(&out, buf_bytes(&ca->certificate));
    seal_rig_write(name, buf_bytes(&out));
    seal_rig_write("ca.pem", buf_bytes(&ca->certificate));
    seal_wipe(&out);
}

struct seal_keys *seal_rig_keys(const char *name, bool is_client)
{
    char why[SEAL_WHY_MAX] = "";
    const struct seal_source from = { .files = seal_rig_path(name),
                                      .is_client = is_client };
    struct seal_keys *k = seal_keys_read(&from, why);

    STR(why, "");
    return k;
}

void seal_rig_pair_make(struct seal_rig_pair *p, struct seal_keys *dials,
                        struct seal_keys *accepts, enum seal_kind kind, const char *host)
{
    const bool is_client = kind == SEAL_CLIENT;

    *p = (struct seal_rig_pair){ 0 };
    p->dials.seal = seal_new(dials, kind, host);
    p->accepts.seal = seal_new(accepts, is_client ? SEAL_SERVICE : SEAL_PEER_ACCEPTS, NULL);
    CHECK(seal_begin(p->dials.seal, &p->dials.wire));
}

static void side_free(struct seal_rig_side *s)
{
    seal_free(s->seal);
    buf_fini(&s->heard);
    buf_fini(&s->wire);
}

void seal_rig_pair_free(struct seal_rig_pair *p)
{
    side_free(&p->dials);
    side_free(&p->accepts);
}

void seal_rig_give(struct seal_rig_side *to, struct bytes wire)
{
    if (!seal_open(to->seal, wire, &to->heard, &to->wire)) to->failed = true;
}

static void pass(struct seal_rig_side *from, struct seal_rig_side *to, size_t step)
{
    struct buf taken = from->wire;

    from->wire = (struct buf){ 0 };
    for (size_t at = 0; at < taken.len; at += step) {
        const size_t len = taken.len - at < step ? taken.len - at : step;

        seal_rig_give(to, bytes_of(taken.ptr + at, len));
    }
    buf_fini(&taken);
}

void seal_rig_run(struct seal_rig_pair *p, size_t step)
{
    while (p->dials.wire.len + p->accepts.wire.len > 0) {
        pass(&p->dials, &p->accepts, step);
        pass(&p->accepts, &p->dials, step);
    }
}

void seal_rig_say(struct seal_rig_side *from, struct bytes text)
{
    OK(seal_put(from->seal, text, &from->wire));
}

bool seal_rig_heard(const struct seal_rig_side *by, const char *text)
{
    return bytes_equal(buf_bytes(&by->heard), bytes_str(text));
}
