#include "cli/deploy/first_admin.h"

#include <stdio.h>
#include <sys/random.h>

#include "cli/common/ask.h"
#include "core/access/principal.h"
#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/tls/digest.h"

#define MARKER ACCESS_TOP "/deployed"

/* Servers derive key numbers from transaction IDs, so they never assign this one later. */
enum { KEY_NUMBER = PRINCIPAL_KEYS_FIRST };

void first_admin_draw(struct buf *line, char hash[FIRST_ADMIN_HASH_SIZE])
{
    struct access_key key = { .name = BYTES_LIT(FIRST_ADMIN_NAME), .number = KEY_NUMBER };
    uint8_t digest[TLS_DIGEST_BYTES];

    CHECK(getrandom(key.secret, sizeof key.secret, 0) == (ssize_t) sizeof key.secret);
    key_put(line, &key);
    tls_digest(bytes_of(key.secret, sizeof key.secret), digest);
    explicit_bzero(key.secret, sizeof key.secret);
    for (size_t i = 0; i < sizeof digest; i++) snprintf(hash + 2 * i, 3, "%02x", digest[i]);
}

bool first_admin_hash_is_valid(const char *hash)
{
    const size_t digits = strspn(hash, "0123456789abcdef");

    return digits == FIRST_ADMIN_HASH_SIZE - 1 && hash[digits] == '\0';
}

static void pack_create(struct buf *ops, struct bytes path, struct bytes data)
{
    pack_array(ops, 4);
    pack_cstr(ops, "create");
    pack_str(ops, path);
    pack_bin(ops, data);
    pack_map(ops, 1);
    pack_cstr(ops, "parents");
    pack_bool(ops, true);
}

static int create_nodes(const struct options *o, struct remote *remote, const char *hash)
{
    struct buf path = { 0 }, record = { 0 };
    struct ask a;

    principal_key_path(&path, KEY_NUMBER);
    buf_printf(&record, "user " FIRST_ADMIN_NAME "\nhash %s\nnote tidelock deploy new\n",
               hash);
    ask_init(&a, o, METHOD_MULTI, true);
    pack_array(&a.params, 3);
    pack_create(&a.params, BYTES_LIT(MARKER), BYTES_LIT(""));
    pack_create(&a.params, BYTES_LIT(ACCESS_USERS "/" FIRST_ADMIN_NAME),
                BYTES_LIT("allow admin /\n"));
    pack_create(&a.params, buf_bytes(&path), buf_bytes(&record));
    a.args_count = 1;
    const int code = ask_send_once(&a, remote, NULL, NULL);

    buf_fini(&path);
    buf_fini(&record);
    return code;
}

int first_admin_create(const struct options *o, struct remote *remote, const char *hash)
{
    char message[sizeof remote->message];
    const int code = create_nodes(o, remote, hash);

    memcpy(message, remote->message, sizeof message);
    if (code == 0 || ask_about(o, remote, METHOD_STAT, BYTES_LIT(MARKER), NULL, NULL) == 0)
        return 0;
    memcpy(remote->message, message, sizeof message);
    return code;
}
