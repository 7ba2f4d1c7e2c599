#include "core/server/clients/msgpack/certificates.h"

#include "core/rpc/rpc.h"
#include "core/server/clients/msgpack/fields.h"

static void put_pem(struct buf *out, const char *name, const struct keyring *k,
                    void (*put)(const struct tls_keys *keys, struct buf *pem))
{
    struct buf pem = { 0 };

    pack_cstr(out, name);
    if (k == NULL) {
        pack_nil(out);
        return;
    }
    put(k->keys, &pem);
    pack_str(out, buf_bytes(&pem));
    buf_fini(&pem);
}

void certificates_answer(const struct service *s, uint32_t msgid, struct buf *out)
{
    rpc_response_begin(out, msgid);
    pack_map(out, 4);
    put_uint(out, "node", s->config->id);
    put_uint(out, "members", driver_roster(s->driver)->count);
    put_pem(out, "certificate", s->keyring, tls_keys_put_certificate);
    put_pem(out, "ca", s->keyring, tls_keys_put_ca);
}
