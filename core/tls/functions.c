#include "core/tls/functions.h"

static struct tls_keys *read_for_client(const char *files, char why[TLS_WHY_MAX])
{
    const struct tls_source from = { .files = files, .is_client = true };

    return tls_keys_read(&from, why);
}

static struct tls_keys *take_for_client(const char *name, struct bytes pem,
                                        char why[TLS_WHY_MAX])
{
    const struct tls_source from = { .files = name, .text = pem, .is_client = true };

    return tls_keys_read(&from, why);
}

const struct tls_functions tl_seal_functions = {
    .size = sizeof(struct tls_functions),
    .file_next = tls_file_next,
    .keys_read = read_for_client,
    .keys_hold = tls_keys_hold,
    .keys_drop = tls_keys_drop,
    .create = tls_new,
    .free = tls_free,
    .begin = tls_begin,
    .open = tls_open,
    .put = tls_put,
    .is_ready = tls_is_ready,
    .why = tls_error,
    .keys_take = take_for_client,
    .expect = tls_expect,
};
