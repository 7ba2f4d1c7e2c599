#include "core/access/principal.h"

#include <stdio.h>

#include "core/tree/node.h"
#include "core/tree/path.h"

const char *access_mode_name(enum access_mode mode)
{
    static const char *const names[] = { "open", "watch", "closed" };

    return names[mode];
}

static void name_set(struct access_principal *who, struct bytes name)
{
    memcpy(who->name, name.ptr, name.len);
    who->name[name.len] = '\0';
}

bool principal_find(struct kv_view *v, uint64_t key, struct access_principal *who)
{
    struct key_record r;

    *who = (struct access_principal){ .key = key, .admin = key <= PRINCIPAL_ADMIN };
    if (key == PRINCIPAL_UNCHECKED) return true;
    if (key == PRINCIPAL_ANYBODY) {
        name_set(who, BYTES_LIT(PRINCIPAL_ANYBODY_NAME));
    } else if (key == PRINCIPAL_ADMIN) {
        name_set(who, BYTES_LIT(PRINCIPAL_ADMIN_NAME));
    } else {
        if (!principal_key_read(v, key, &r)) return false;
        name_set(who, r.user);
    }
    return true;
}

void principal_key_path(struct buf *out, uint64_t number)
{
    char path[sizeof ACCESS_KEYS + 24];

    snprintf(path, sizeof path, "%s/%llu", ACCESS_KEYS, (unsigned long long) number);
    buf_clear(out);
    buf_put_bytes_raw(out, bytes_str(path));
}

bool principal_key_read(struct kv_view *v, uint64_t number, struct key_record *r)
{
    struct buf path = { 0 };
    struct node n;
    bool found;

    principal_key_path(&path, number);
    found = node_find(v, buf_bytes(&path), &n);
    buf_fini(&path);
    return found && key_record_read(n.data, r);
}

/* Escapes slashes, which would split the path, and the escape character itself. */
bool principal_cert_path(struct buf *out, struct bytes cert)
{
    buf_clear(out);
    buf_put_bytes_raw(out, BYTES_LIT(ACCESS_CERTS "/"));
    for (size_t i = 0; i < cert.len; i++) {
        if (cert.ptr[i] == '/') {
            buf_put_bytes_raw(out, BYTES_LIT("%2F"));
        } else if (cert.ptr[i] == '%') {
            buf_put_bytes_raw(out, BYTES_LIT("%25"));
        } else {
            buf_put_u8(out, cert.ptr[i]);
        }
    }
    return cert.len > 0 && cert.len <= KEY_CERT_MAX && path_check(buf_bytes(out)) == 0;
}

uint64_t principal_cert_find(struct kv_view *v, struct bytes cert)
{
    struct buf path = { 0 };
    struct node n;
    uint64_t number = 0;

    if (principal_cert_path(&path, cert) && node_find(v, buf_bytes(&path), &n)) {
        for (size_t i = 0; i < n.data.len && n.data.ptr[i] >= '0' && n.data.ptr[i] <= '9';
             i++) {
            number = number * 10 + (uint64_t) (n.data.ptr[i] - '0');
        }
    }
    buf_fini(&path);
    return number;
}
