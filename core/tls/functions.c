#include "core/tls/functions.h"

static struct seal_keys *read_for_client(const char *files, char why[SEAL_WHY_MAX])
{
    const struct seal_source from = { .files = files, .is_client = true };

    return seal_keys_read(&from, why);
}

static struct seal_keys *take_for_client(const char *name, struct bytes pem,
                                         char why[SEAL_WHY_MAX])
{
    const struct seal_source from = { .files = name, .text = pem, .is_client = true };

    return seal_keys_read(&from, why);
}

const struct seal_functions tl_seal_functions = {
    .size = sizeof(struct seal_functions),
    .file_next = seal_file_next,
    .keys_read = read_for_client,
    .keys_hold = seal_keys_hold,
    .keys_drop = seal_keys_drop,
    .create = seal_new,
    .free = seal_free,
    .begin = seal_begin,
    .open = seal_open,
    .put = seal_put,
    .is_ready = seal_is_ready,
    .why = seal_why,
    .keys_take = take_for_client,
    .expect = seal_expect,
};
