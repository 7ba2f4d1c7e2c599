#include "cli/import_export/copy_ensemble.h"

#include <stdio.h>
#include <stdlib.h>

#include "cli/common/report.h"
#include "core/client/tidelock.h"

enum {
    ALL_PERMISSIONS = 31,
    REQUEST_BYTES =
        0xfffff, /* that a server takes, unless jute.maxbuffer is raised there */
};

static struct copy_ensemble *self_of(struct copy_side *s)
{
    return (struct copy_ensemble *) (void *) s;
}

static bool lost(struct copy_ensemble *s)
{
    if (s->side.status == 0)
        s->side.status = report_error(s->o->command, TL_UNREACHABLE, s->client.why);
    return false;
}

static bool refused(struct copy_ensemble *s, const char *path, int status, const char *why)
{
    report_note(s->o->command, "%s: %s", path, why);
    s->side.status = status;
    return false;
}

static bool failed(struct copy_ensemble *s, const char *path, int error)
{
    char text[64];

    switch (error) {
    case JUTE_NO_AUTH:
        return refused(s, path, CLI_NOT_PERMITTED,
                       "a ZooKeeper ACL denies this operation; set "
                       "TIDELOCK_ZOOKEEPER_AUTH to the NAME:PASSWORD of the ensemble's "
                       "super user");
    case JUTE_INVALID_ACL:
        return refused(s, path, CLI_FAILED,
                       "ZooKeeper rejected the node's ACL, which uses a scheme that the "
                       "ensemble does not support");
    case JUTE_QUOTA_EXCEEDED:
        return refused(s, path, CLI_FAILED,
                       "a quota in the ZooKeeper ensemble is exceeded");
    case JUTE_BAD_ARGUMENTS:
        return refused(s, path, CLI_FAILED,
                       "this path is not valid in ZooKeeper; rename the node");
    case JUTE_NO_NODE:
    case JUTE_NODE_EXISTS:
        return refused(
            s, path, CLI_CONFLICT,
            "another client is modifying this node in ZooKeeper; run the command again");
    }
    snprintf(text, sizeof text, "ZooKeeper returned error %d", error);
    return refused(s, path, CLI_FAILED, text);
}

/* --- reading --- */

static bool names(struct copy_side *side, const char *folder, struct buf *all)
{
    struct copy_ensemble *s = self_of(side);
    struct reader r;
    struct bytes name;
    int error;

    zookeeper_client_send_path(&s->client, JUTE_GET_CHILDREN, bytes_str(folder));
    if (!zookeeper_client_receive(&s->client, &error, &r)) return lost(s);
    if (error == JUTE_NO_NODE) return true; /* it went meanwhile */
    if (error != JUTE_OK) return failed(s, folder, error);
    struct jute_list list = jute_strings(&r);
    while (jute_string_next(&list, &name)) {
        buf_put_bytes_raw(all, name);
        buf_put_u8(all, '\0');
    }
    return true;
}

static void take_stat(struct copy_node *n, struct reader *r)
{
    n->czxid = (uint64_t) jute_long(r);
    (void) read_raw(r, 24); /* mzxid, ctime, mtime */
    (void) jute_int(r);
    const int32_t cversion = jute_int(r);
    n->aversion = jute_int(r);
    n->passes = jute_long(r) != 0;
    (void) jute_int(r);
    const int32_t children = jute_int(r);
    n->has_children = children > 0;
    n->counted = ((uint64_t) (uint32_t) cversion + (uint32_t) children) / 2;
}

/* A list as it is kept: empty if it is open to all. Who has no right to administer a node
 * gets "name:x" for "name:HASH", and that would let nobody in. */
static void take_list(struct copy_node *n, struct reader *r)
{
    const struct reader begin = *r;
    struct jute_list list = jute_acls(r);
    const bool alone = list.count == 1;
    struct jute_acl a = { 0 };

    if (r->bad || list.count <= 0) {
        n->closed = true;
        return;
    }
    buf_put(&n->acl, begin.at, (size_t) (r->at - begin.at));
    while (jute_acl_next(&list, &a)) {
        n->closed |= bytes_equal(a.scheme, BYTES_LIT("digest")) && a.id.len > 2 &&
                     memcmp(a.id.ptr + a.id.len - 2, ":x", 2) == 0;
    }
    if (alone && bytes_equal(a.scheme, BYTES_LIT("world")) &&
        a.permissions == ALL_PERMISSIONS)
        buf_clear(&n->acl);
}

static bool take_node(struct copy_ensemble *s, struct copy_node *n)
{
    struct reader r;
    int error;

    if (!zookeeper_client_receive(&s->client, &error, &r)) return lost(s);
    n->closed = error == JUTE_NO_AUTH;
    n->exists = error == JUTE_OK;
    if (n->exists) {
        const struct bytes data = jute_bytes(&r);
        n->null = data.ptr == NULL;
        buf_put_bytes_raw(&n->data, data);
        take_stat(n, &r);
    }
    if (!zookeeper_client_receive(&s->client, &error, &r)) return lost(s);
    if (error == JUTE_OK) take_list(n, &r);
    if (error == JUTE_NO_NODE) n->exists = false; /* it has just gone */
    return true;
}

static bool read_nodes(struct copy_side *side, struct copy_node *some, size_t count)
{
    struct copy_ensemble *s = self_of(side);

    for (size_t i = 0; i < count; i++) {
        zookeeper_client_send_path(&s->client, JUTE_GET_DATA, bytes_str(some[i].path));
        zookeeper_client_send_path(&s->client, JUTE_GET_ACL, bytes_str(some[i].path));
    }
    for (size_t i = 0; i < count; i++) {
        if (!take_node(s, &some[i])) return false;
    }
    return true;
}

/* --- writing --- */

static void put_list(struct buf *body, const struct copy_node *n)
{
    if (n->acl.len > 0) {
        buf_put_bytes_raw(body, buf_bytes(&n->acl));
        return;
    }
    jute_put_int(body, 1);
    jute_put_int(body, ALL_PERMISSIONS);
    jute_put_bytes(body, BYTES_LIT("world"));
    jute_put_bytes(body, BYTES_LIT("anyone"));
}

static void put_data(struct buf *body, const struct copy_node *n)
{
    struct bytes data = buf_bytes(&n->data);

    if (data.len == 0) data = BYTES_LIT("");
    if (n->null) data = (struct bytes){ 0 };
    jute_put_bytes(body, data);
}

/* Flags or version, which stand last. */
static int32_t number_of(int32_t op)
{
    if (op == JUTE_CREATE) return JUTE_PERSISTENT;
    return op == JUTE_CREATE_CONTAINER ? JUTE_CONTAINER : -1;
}

static bool ask(struct copy_ensemble *s, int32_t op, const struct copy_node *n)
{
    struct buf body = { 0 };

    jute_put_bytes(&body, bytes_str(n->path));
    if (op != JUTE_SET_ACL) put_data(&body, n);
    if (op != JUTE_SET_DATA) put_list(&body, n);
    jute_put_int(&body, number_of(op));
    const bool fits = body.len + 8 <= REQUEST_BYTES;
    if (fits) zookeeper_client_send(&s->client, op, buf_bytes(&body));
    buf_fini(&body);
    return fits ||
           refused(s, n->path, CLI_FAILED,
                   "the node is too large for ZooKeeper, which limits path and data "
                   "together to 1 MiB");
}

static bool ask_change(struct copy_ensemble *s, const struct copy_change *change)
{
    if (!change->to->exists) {
        return ask(s, change->from->container ? JUTE_CREATE_CONTAINER : JUTE_CREATE,
                   change->from);
    }
    return (!change->data || ask(s, JUTE_SET_DATA, change->from)) &&
           (!change->acl || ask(s, JUTE_SET_ACL, change->from));
}

static bool write_changes(struct copy_side *side, const struct copy_change *changes,
                          size_t count)
{
    struct copy_ensemble *s = self_of(side);
    struct reader r;
    int error;

    for (size_t i = 0; i < count; i++) {
        if (!ask_change(s, &changes[i])) return false;
    }
    for (size_t i = 0; i < count; i++) {
        const struct copy_change *c = &changes[i];
        const int answers = c->to->exists ? c->data + c->acl : 1;

        for (int k = 0; k < answers; k++) {
            if (!zookeeper_client_receive(&s->client, &error, &r)) return lost(s);
            if (error != JUTE_OK) return failed(s, c->from->path, error);
        }
    }
    return true;
}

static void ask_delete(struct copy_ensemble *s, const char *path)
{
    struct buf body = { 0 };

    jute_put_bytes(&body, bytes_str(path));
    jute_put_int(&body, -1);
    zookeeper_client_send(&s->client, JUTE_DELETE, buf_bytes(&body));
    buf_fini(&body);
}

static bool count_on(struct copy_side *side, const char *folder, size_t count)
{
    struct copy_ensemble *s = self_of(side);
    const size_t size = strlen(folder) + sizeof "/.export";
    struct copy_node n = { .path = mem_alloc(size), .null = true };
    bool fine = true;
    struct reader r;

    snprintf(n.path, size, "%s/.export", strcmp(folder, "/") == 0 ? "" : folder);
    for (size_t i = 0; i < count; i++) {
        (void) ask(s, JUTE_CREATE, &n);
        ask_delete(s, n.path);
    }
    for (size_t i = 0; i < 2 * count && fine; i++) {
        int error;
        fine = zookeeper_client_receive(&s->client, &error, &r) || lost(s);
        if (fine && error != JUTE_OK) fine = failed(s, n.path, error);
    }
    free(n.path);
    return fine;
}

/* Parents before their children; deleted from the end. */
static bool list_all(struct copy_ensemble *s, const char *path, struct buf *all)
{
    buf_put(all, path, strlen(path) + 1);
    for (size_t at = 0; at < all->len;) {
        char *folder = strdup((const char *) all->ptr + at);
        struct buf below = { 0 };
        const bool fine = names(&s->side, folder, &below);
        const char *name = (const char *) below.ptr;

        for (const char *end = name + below.len; name != end; name += strlen(name) + 1) {
            buf_put(all, folder, strlen(folder));
            buf_put_u8(all, '/');
            buf_put(all, name, strlen(name) + 1);
        }
        at += strlen(folder) + 1;
        free(folder);
        buf_fini(&below);
        if (!fine) return false;
    }
    return true;
}

static bool drop(struct copy_side *side, const char *path, uint64_t *deleted)
{
    struct copy_ensemble *s = self_of(side);
    struct buf all = { 0 };
    bool fine = list_all(s, path, &all);

    for (size_t end = all.len; fine && end > 0;) {
        size_t begin = end - 1;
        struct reader r;
        int error;

        while (begin > 0 && all.ptr[begin - 1] != '\0') begin--;
        const char *one = (const char *) all.ptr + begin;
        ask_delete(s, one);
        fine = zookeeper_client_receive(&s->client, &error, &r) || lost(s);
        if (fine && error != JUTE_OK && error != JUTE_NO_NODE) fine = failed(s, one, error);
        *deleted += fine && error == JUTE_OK;
        end = begin;
    }
    buf_fini(&all);
    return fine;
}

/* --- the side --- */

bool copy_ensemble_open(struct copy_ensemble *s, const struct options *o,
                        const char *servers)
{
    *s = (struct copy_ensemble){ .side = { .names = names,
                                           .read = read_nodes,
                                           .write = write_changes,
                                           .count_on = count_on,
                                           .drop = drop,
                                           .path_max = REQUEST_BYTES / 2 },
                                 .o = o };
    return zookeeper_client_open(&s->client, servers) || lost(s);
}

void copy_ensemble_close(struct copy_ensemble *s)
{
    zookeeper_client_close(&s->client);
}
