/* auth_users.c -- creates and deletes users and their keys, which are nodes below
 * /tidelock/access.
 *
 * The server that receives the request generates the key's secret, and sends only its
 * hash to the leader. If the response is lost, the client may retry through another
 * server, which generates another secret. The key then stores the hashes of both secrets,
 * so the secret that the client finally receives is valid. Keeping the first hash is
 * harmless, because no client received its secret. */
#include <stdio.h>

#include "core/access/principal.h"
#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/resolver/inside.h"
#include "core/session/session.h"

enum {
    /* The most keys per cluster. Removing a user scans all keys. */
    KEYS_MAX = 10000,
    USER_OPS_MAX = KEYS_MAX + 16,
};

static const char admin_rule[] = "allow admin /\n";

static struct bytes user_path(struct buf *out, struct bytes name)
{
    buf_clear(out);
    buf_put_bytes_raw(out, BYTES_LIT(ACCESS_USERS "/"));
    buf_put_bytes_raw(out, name);
    return buf_bytes(out);
}

static int create(struct resolver *r, struct bytes path, struct bytes text, uint64_t ttl_ms)
{
    const struct tx_creation how = { .flags = TX_PARENTS, .ttl_ms = ttl_ms };
    struct buf created = { 0 };
    const int code = tx_create_as(&r->tx, path, text, &how, &created);

    buf_fini(&created);
    return code;
}

/* --- add --- */

static bool has_line(struct bytes text, struct bytes line)
{
    while (text.len >= line.len) {
        if (memcmp(text.ptr, line.ptr, line.len) == 0) return true;
        const uint8_t *end = memchr(text.ptr, '\n', text.len);

        if (end == NULL) return false;
        text = bytes_of(end + 1, text.len - (size_t) (end + 1 - text.ptr));
    }
    return false;
}

/* Creates the user if necessary, and adds the admin rule if it was requested. */
static int put_user(struct resolver *r, const struct user_ask *u)
{
    const struct bytes rule = BYTES_LIT(admin_rule);
    struct buf path = { 0 }, text = { 0 };
    struct node n;
    int code = 0;

    (void) user_path(&path, u->name);
    if (!tx_read(&r->tx, buf_bytes(&path), &n)) {
        code = create(r, buf_bytes(&path), u->admin ? rule : BYTES_LIT(""), 0);
    } else if (u->admin && !has_line(n.data, rule)) {
        buf_put_bytes_raw(&text, n.data);
        if (text.len > 0 && text.ptr[text.len - 1] != '\n') buf_put_u8(&text, '\n');
        buf_put_bytes_raw(&text, rule);
        code = tx_set(&r->tx, buf_bytes(&path), buf_bytes(&text), -1);
    }
    buf_fini(&path);
    buf_fini(&text);
    return code;
}

/* Creates the node that maps the certificate's name to its key. */
static int put_cert(struct resolver *r, struct bytes cert, uint64_t number)
{
    struct buf path = { 0 };
    char text[24];
    int code = ERR_BAD_PARAMS;

    snprintf(text, sizeof text, "%llu", (unsigned long long) number);
    if (principal_cert_path(&path, cert)) {
        const uint64_t before = principal_cert_find(&r->tx.over.view, cert);
        struct key_record key;

        /* An existing mapping may be overwritten if the key that it points to has expired. */
        const bool stale =
            before != 0 && !principal_key_read(&r->tx.over.view, before, &key);

        code = stale ? tx_set(&r->tx, buf_bytes(&path), bytes_str(text), -1)
                     : create(r, buf_bytes(&path), bytes_str(text), 0);
    }
    buf_fini(&path);
    return code;
}

static int put_key(struct resolver *r, const struct user_ask *u, uint64_t number)
{
    struct key_record key = { .user = u->name, .cert = u->cert, .note = u->note };
    struct buf path = { 0 }, text = { 0 };
    int code;

    if (u->hash.ptr != NULL)
        memcpy(key.hashes[key.hashes_count++], u->hash.ptr, u->hash.len);
    if (u->ttl_ms != 0) key.until_ms = (uint64_t) r->tx.time_ms + u->ttl_ms;
    key_record_put(&text, &key);
    principal_key_path(&path, number);
    code = create(r, buf_bytes(&path), buf_bytes(&text), u->ttl_ms);
    buf_fini(&path);
    buf_fini(&text);
    return code;
}

static const char *add_key(struct resolver *r, const struct user_ask *u, uint64_t number,
                           int *code)
{
    struct node keys;

    if (tx_read(&r->tx, BYTES_LIT(ACCESS_KEYS), &keys) && keys.children >= KEYS_MAX) {
        *code = ERR_TOO_LARGE;
        return "the cluster has reached the limit of 10000 keys: remove unused keys";
    }
    *code = put_user(r, u);
    if (*code == 0) *code = put_key(r, u, number);
    if (*code != 0 || u->cert.ptr == NULL) return "";
    *code = put_cert(r, u->cert, number);
    if (*code == ERR_NODE_EXISTS) return "another user already has this certificate name";
    return *code == ERR_BAD_PARAMS ? "invalid certificate name" : "";
}

/* --- remove --- */

static int remove_key(struct resolver *r, const struct key_record *key, uint64_t number)
{
    struct buf path = { 0 };
    int code = 0;

    if (key->cert.ptr != NULL && principal_cert_path(&path, key->cert) &&
        principal_cert_find(&r->tx.over.view, key->cert) == number) {
        code = tx_delete(&r->tx, buf_bytes(&path), -1);
    }
    principal_key_path(&path, number);
    if (code == 0) code = tx_delete(&r->tx, buf_bytes(&path), -1);
    buf_fini(&path);
    return code;
}

static uint64_t number_of(struct bytes name)
{
    uint64_t number = 0;

    for (size_t i = 0; i < name.len; i++)
        number = number * 10 + (uint64_t) (name.ptr[i] - '0');
    return number;
}

static int remove_keys(struct resolver *r, struct bytes user)
{
    struct buf name = { 0 }, next = { 0 };
    struct key_record key;
    int code = 0;

    while (code == 0 && node_child_next(&r->tx.over.view, BYTES_LIT(ACCESS_KEYS),
                                        buf_bytes(&name), KV_FORWARD, &next)) {
        const uint64_t number = number_of(buf_bytes(&next));
        struct buf swap = name;

        name = next;
        next = swap;
        if (r->attempt.is_active && io_budget_has_waited_long(&r->attempt.io_budget)) {
            r->attempt.io_budget.gave_way = true;
            code = ERR_PENDING;
        } else if (principal_key_read(&r->tx.over.view, number, &key) &&
                   bytes_equal(key.user, user)) {
            code = remove_key(r, &key, number);
        }
    }
    buf_fini(&name);
    buf_fini(&next);
    return code;
}

static const char *delete_user(struct resolver *r, const struct user_ask *u, int *code)
{
    struct buf path = { 0 };
    struct key_record key;
    struct node n;

    if (u->number != 0) {
        *code = ERR_NO_NODE;
        if (!principal_key_read(&r->tx.over.view, u->number, &key) ||
            !bytes_equal(key.user, u->name)) {
            return "this user has no key with this number: see `tidelock user list`";
        }
        *code = remove_key(r, &key, u->number);
        return "";
    }
    script_result_clear(&r->out);
    if (tx_read(&r->tx, user_path(&path, u->name), &n) &&
        rules_have_heir(r, u->name, &r->out.message)) {
        buf_fini(&path);
        buf_put_u8(&r->out.message, '\0');
        *code = ERR_IN_USE;
        return (const char *) r->out.message.ptr;
    }
    *code = r->attempt.io_budget.gave_way ? ERR_PENDING : remove_keys(r, u->name);
    if (*code == 0) *code = tx_delete(&r->tx, user_path(&path, u->name), -1);
    buf_fini(&path);
    return *code == ERR_NO_NODE ? "there is no such user" : "";
}

/* --- shared by add and remove --- */

static bool is_reserved_name(struct bytes name)
{
    return bytes_equal(name, BYTES_LIT(PRINCIPAL_ADMIN_NAME)) ||
           bytes_equal(name, BYTES_LIT(PRINCIPAL_ANYBODY_NAME));
}

static const char *change(struct resolver *r, const struct user_ask *u, uint64_t number,
                          int *code)
{
    if (u->action == USER_REMOVE) return delete_user(r, u, code);
    if (!is_reserved_name(u->name)) return add_key(r, u, number, code);
    *code = ERR_BAD_PARAMS;
    if (bytes_equal(u->name, BYTES_LIT(PRINCIPAL_ANYBODY_NAME))) {
        return "the name `anybody` is reserved for clients without a key: give them "
               "permissions with `tidelock user allow anybody PERMISSIONS PATH`";
    }
    return "the user name `admin` is reserved for the Unix root user on a server's host: "
           "choose another name. To create an administrator, run `tidelock user add NAME "
           "--admin`";
}

void user_resolve(struct resolver *r, const struct asker *a, const struct request *q)
{
    struct result result = { .index = -1, .parts_count = 1 };
    struct result_part part = { .path = q->user.name };
    const char *why;
    int code;

    if (principal_administers(r, a) != 0) {
        txn_refuse_script(r, a);
        return;
    }
    txn_begin(r, a->session, USER_OPS_MAX);
    r->tx.reserved_allowed = true;
    /* The new key's ID is derived from the zxid, which makes the ID unique. The added
     * constant keeps it above the reserved principal IDs. */
    part.id = r->tx.zxid + PRINCIPAL_KEYS_FIRST - 1;
    why = change(r, &q->user, part.id, &code);
    if (code == ERR_PENDING) return;
    if (code != 0) {
        txn_refuse(r, a, code, bytes_str(why), -1);
        return;
    }
    if (txn_put_off_for_recall(r)) return;
    buf_clear(&r->parts);
    result_part_encode(&r->parts, &part);
    result.parts = buf_bytes(&r->parts);
    txn_answer(r, a, &result);
}

/* Adds a hash to the key. If the key already has KEY_HASHES_MAX hashes, the oldest is
 * dropped, because the response with its secret was lost. */
static void hash_add(struct key_record *key, struct bytes hash)
{
    if (key_record_fits(key, hash)) return;
    if (key->hashes_count == KEY_HASHES_MAX) {
        memmove(key->hashes[0], key->hashes[1], sizeof key->hashes - sizeof key->hashes[0]);
        key->hashes_count--;
    }
    memcpy(key->hashes[key->hashes_count++], hash.ptr, hash.len);
}

bool user_repeat(struct resolver *r, const struct asker *a, const struct request *q)
{
    struct result first;
    struct result_part part;
    struct key_record key;
    struct bytes stored;

    if (q->kind != REQUEST_USER || q->user.hash.ptr == NULL) return false;
    if (principal_administers(r, a) != 0) return false;
    if (!session_result(&r->pending.view, a->session, a->seq, &stored)) return false;
    if (result_decode(stored, &first) != 0 || first.code != 0 || first.parts_count != 1)
        return false;

    struct result_parts parts = result_parts_of(&first);

    if (result_part_next(&parts, &part) != 0 || !bytes_equal(part.path, q->user.name))
        return false;
    if (!principal_key_read(&r->pending.view, part.id, &key) ||
        !bytes_equal(key.user, part.path))
        return false;

    struct buf path = { 0 }, text = { 0 };

    buf_clear(&r->result);
    buf_put_bytes_raw(&r->result, stored);
    hash_add(&key, q->user.hash);
    key_record_put(&text, &key);
    principal_key_path(&path, part.id);
    txn_begin(r, a->session, 1);
    r->tx.reserved_allowed = true;
    const int code = tx_set(&r->tx, buf_bytes(&path), buf_bytes(&text), -1);

    if (code == 0 && !txn_put_off_for_recall(r))
        txn_commit(r, a, TXN_FINAL, buf_bytes(&r->result));
    buf_fini(&path);
    buf_fini(&text);
    return code == 0;
}
