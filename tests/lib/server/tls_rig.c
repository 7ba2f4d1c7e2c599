#include "tests/lib/server/tls_rig.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "tests/lib/scratch.h"
#include "tests/lib/tap.h"

static char folder[200];

const char *tls_rig_path(const char *name)
{
    static char path[TLS_RIG_PATH_MAX];

    if (folder[0] == '\0') CHECK(scratch_make(folder, sizeof folder, "seal"));
    snprintf(path, sizeof path, "%s/%s", folder, name);
    return path;
}

void tls_rig_write(const char *name, struct bytes content)
{
    FILE *f = fopen(tls_rig_path(name), "w");

    CHECK(f != NULL);
    if (content.len > 0) CHECK(fwrite(content.ptr, content.len, 1, f) == 1);
    CHECK(fclose(f) == 0);
}

void tls_rig_wipe(void)
{
    if (folder[0] != '\0') scratch_wipe(folder);
}

void tls_rig_ca_make(struct tls_rig_ca *ca, const char *cluster)
{
    *ca = (struct tls_rig_ca){ 0 };
    tls_make_ca(cluster, &ca->key, &ca->certificate);
}

void tls_rig_ca_free(struct tls_rig_ca *ca)
{
    tls_wipe(&ca->key);
    buf_fini(&ca->certificate);
}

void tls_rig_server(const struct tls_rig_ca *ca, const char *name,
                    const struct tls_cert_request *order)
{
    struct buf out = { 0 };

    CHECK(tls_make_server(order, buf_bytes(&ca->key), buf_bytes(&ca->certificate), &out));
    buf_put_bytes_raw(&out, buf_bytes(&ca->certificate));
    tls_rig_write(name, buf_bytes(&out));
    tls_rig_write("ca.pem", buf_bytes(&ca->certificate));
    tls_wipe(&out);
}

struct tls_keys *tls_rig_keys(const char *name, bool is_client)
{
    char why[TLS_WHY_MAX] = "";
    const struct tls_source from = { .files = tls_rig_path(name), .is_client = is_client };
    struct tls_keys *k = tls_keys_read(&from, why);

    STR(why, "");
    return k;
}

void tls_rig_pair_make(struct tls_rig_pair *p, struct tls_keys *dials,
                       struct tls_keys *accepts, enum tls_kind kind, const char *host)
{
    const bool is_client = kind == TLS_CLIENT;

    *p = (struct tls_rig_pair){ 0 };
    p->dials.tls_conn = tls_new(dials, kind, host);
    p->accepts.tls_conn =
        tls_new(accepts, is_client ? TLS_SERVICE : TLS_PEER_ACCEPTS, NULL);
    CHECK(tls_begin(p->dials.tls_conn, &p->dials.wire));
}

static void side_free(struct tls_rig_side *s)
{
    tls_free(s->tls_conn);
    buf_fini(&s->heard);
    buf_fini(&s->wire);
}

void tls_rig_pair_free(struct tls_rig_pair *p)
{
    side_free(&p->dials);
    side_free(&p->accepts);
}

void tls_rig_give(struct tls_rig_side *to, struct bytes wire)
{
    if (!tls_open(to->tls_conn, wire, &to->heard, &to->wire)) to->failed = true;
}

static void pass(struct tls_rig_side *from, struct tls_rig_side *to, size_t step)
{
    struct buf taken = from->wire;

    from->wire = (struct buf){ 0 };
    for (size_t at = 0; at < taken.len; at += step) {
        const size_t len = taken.len - at < step ? taken.len - at : step;

        tls_rig_give(to, bytes_of(taken.ptr + at, len));
    }
    buf_fini(&taken);
}

void tls_rig_run(struct tls_rig_pair *p, size_t step)
{
    while (p->dials.wire.len + p->accepts.wire.len > 0) {
        pass(&p->dials, &p->accepts, step);
        pass(&p->accepts, &p->dials, step);
    }
}

void tls_rig_send(struct tls_rig_side *from, struct bytes text)
{
    OK(tls_put(from->tls_conn, text, &from->wire));
}

bool tls_rig_received(const struct tls_rig_side *by, const char *text)
{
    return bytes_equal(buf_bytes(&by->heard), bytes_str(text));
}
