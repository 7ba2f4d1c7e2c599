#include "cli/import_export/copy_tree.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "cli/common/clock.h"
#include "cli/common/report.h"
#include "core/client/tidelock.h"

enum {
    SOME = 100,             /* children that are asked about together */
    SOME_BYTES = 256 << 10, /* of their data that are written together, or a single one */
    DIGITS = 10,            /* of a sequence number */
    NUMBERS = 500,          /* that are counted together */
};

struct copy {
    const struct options *o;
    struct copy_side *from, *to;
    struct buf folders; /* still to come, each ended by a zero byte */
    size_t next;
    struct copy_node some[SOME], there[SOME];
    size_t count;
    uint64_t created, changed, same, deleted, passing, listed, closed, too_long;
    uint64_t told_ms;
    bool failed; /* and told */
};

static void tell_progress(struct copy *c)
{
    const uint64_t now_ms = clock_now_ms();

    if (now_ms - c->told_ms < 1000) return;
    c->told_ms = now_ms;
    if (!options_given(c->o, FLAG_PROGRESS) && !isatty(STDERR_FILENO)) return;
    report_note(c->o->command, "%llu created, %llu changed, %llu as they were",
                (unsigned long long) c->created, (unsigned long long) c->changed,
                (unsigned long long) c->same);
}

/* --- names and paths --- */

static char *path_of(const char *folder, const char *name)
{
    const char *parent = strcmp(folder, "/") == 0 ? "" : folder;
    const size_t size = strlen(parent) + strlen(name) + 2;
    char *path = mem_alloc(size);

    snprintf(path, size, "%s/%s", parent, name);
    return path;
}

/* Both services have nodes of their own. */
static bool is_left_out(const char *folder, const char *name)
{
    return strcmp(folder, "/") == 0 &&
           (strcmp(name, "zookeeper") == 0 || strcmp(name, "tidelock") == 0);
}

/* The number behind a name, if a server has counted it; -1: it has none. */
static int64_t number_of(const char *name)
{
    const size_t len = strlen(name);
    int64_t number = 0;

    if (len < DIGITS) return -1;
    for (const char *at = name + len - DIGITS; *at != '\0'; at++) {
        if (*at < '0' || *at > '9') return -1;
        number = 10 * number + (*at - '0');
    }
    return number;
}

/* --- some nodes --- */

static void nodes_clear(struct copy_node *nodes, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        buf_fini(&nodes[i].data);
        buf_fini(&nodes[i].acl);
        free(nodes[i].path);
        nodes[i] = (struct copy_node){ 0 };
    }
}

static void some_clear(struct copy *c)
{
    nodes_clear(c->some, c->count);
    nodes_clear(c->there, c->count);
    c->count = 0;
}

static bool is_taken(struct copy *c, const struct copy_node *n)
{
    c->closed += n->closed;
    c->passing += n->exists && n->passes;
    if (!n->exists || n->passes || n->closed) return false;
    c->listed += n->acl.len > 0;
    if (n->has_children) buf_put(&c->folders, n->path, strlen(n->path) + 1);
    return true;
}

/* ZooKeeper's root has empty data, ours null, until somebody sets them. */
static bool is_same_data(const struct copy_node *a, const struct copy_node *b)
{
    return bytes_equal(buf_bytes(&a->data), buf_bytes(&b->data)) &&
           (a->null == b->null || strcmp(a->path, "/") == 0);
}

static struct copy_change change_of(const struct copy_node *from,
                                    const struct copy_node *to)
{
    const bool data = !to->exists || !is_same_data(from, to);
    const bool acl = to->exists ? !bytes_equal(buf_bytes(&from->acl), buf_bytes(&to->acl))
                                : from->acl.len > 0;

    return (struct copy_change){ .from = from, .to = to, .data = data, .acl = acl };
}

static void write_some(struct copy *c)
{
    struct copy_change changes[SOME];
    size_t count = 0, bytes = 0;

    for (size_t i = 0; i < c->count && !c->failed; i++) {
        if (!is_taken(c, &c->some[i])) continue;
        const struct copy_change change = change_of(&c->some[i], &c->there[i]);
        if (!change.data && !change.acl) {
            c->same++;
            continue;
        }
        *(change.to->exists ? &c->changed : &c->created) += 1;
        if (count > 0 && bytes + c->some[i].data.len > SOME_BYTES) {
            c->failed = !c->to->write(c->to, changes, count);
            count = bytes = 0;
        }
        changes[count++] = change;
        bytes += c->some[i].data.len + c->some[i].acl.len;
    }
    if (count > 0 && !c->failed) c->failed = !c->to->write(c->to, changes, count);
}

static void take_some(struct copy *c)
{
    for (size_t i = 0; i < c->count; i++) c->there[i].path = strdup(c->some[i].path);
    if (!c->failed && c->count > 0) {
        c->failed = !c->from->read(c->from, c->some, c->count) ||
                    !c->to->read(c->to, c->there, c->count);
    }
    write_some(c);
    some_clear(c);
    tell_progress(c);
}

static void add_node(struct copy *c, char *path)
{
    if (strlen(path) > c->to->path_max) {
        c->too_long++;
        free(path);
        return;
    }
    c->some[c->count++].path = path;
    if (c->count == SOME) take_some(c);
}

static struct copy_node read_one(struct copy *c, struct copy_side *s, const char *path)
{
    struct copy_node n = { .path = strdup(path) };

    if (!c->failed) c->failed = !s->read(s, &n, 1);
    return n;
}

/* --- a folder --- */

/* Names that are counted from now on come behind those that were counted at the source,
 * up to `newest`. A name may end in digits that nobody has counted, such as a date. */
static void count_on(struct copy *c, const char *folder, int64_t newest)
{
    while (!c->failed) {
        struct copy_node from = read_one(c, c->from, folder);
        struct copy_node to = read_one(c, c->to, folder);
        const uint64_t last = (uint64_t) newest + 1;
        const uint64_t wanted = from.counted < last ? from.counted : last;
        const uint64_t missing = wanted > to.counted ? wanted - to.counted : 0;

        nodes_clear(&from, 1);
        nodes_clear(&to, 1);
        if (missing == 0 || c->failed) return;
        c->failed =
            !c->to->count_on(c->to, folder, missing < NUMBERS ? (size_t) missing : NUMBERS);
        tell_progress(c);
    }
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(*(const char *const *) a, *(const char *const *) b);
}

static void drop_some(struct copy *c)
{
    if (!c->failed && c->count > 0) c->failed = !c->to->read(c->to, c->some, c->count);
    for (size_t i = 0; i < c->count && !c->failed; i++) {
        if (!c->some[i].exists || c->some[i].passes) continue;
        c->failed = !c->to->drop(c->to, c->some[i].path, &c->deleted);
    }
    some_clear(c);
}

/* Deletes the children that the source does not have. */
static void delete_others(struct copy *c, const char *folder, const struct buf *names)
{
    const char *at = (const char *) names->ptr, *end = at + names->len;
    struct buf there = { 0 };
    size_t count = 0;

    for (size_t i = 0; i < names->len; i++) count += names->ptr[i] == '\0';
    const char **sorted = mem_zalloc((count + 1) * sizeof *sorted);
    for (size_t i = 0; at != end; at += strlen(at) + 1) sorted[i++] = at;
    qsort(sorted, count, sizeof *sorted, compare_names);
    c->failed = !c->to->names(c->to, folder, &there);
    at = (const char *) there.ptr;
    for (end = at + there.len; at != end && !c->failed; at += strlen(at) + 1) {
        if (is_left_out(folder, at)) continue;
        if (bsearch(&at, sorted, count, sizeof *sorted, compare_names) != NULL) continue;
        c->some[c->count++].path = path_of(folder, at);
        if (c->count == SOME) drop_some(c);
    }
    drop_some(c);
    buf_fini(&there);
    free(sorted);
}

static void copy_folder(struct copy *c, const char *folder)
{
    struct buf names = { 0 };
    int64_t newest = -1;

    c->failed = !c->from->names(c->from, folder, &names);
    const char *at = (const char *) names.ptr, *end = at + names.len;
    for (; at != end && !c->failed; at += strlen(at) + 1) {
        if (is_left_out(folder, at)) continue;
        if (number_of(at) > newest) newest = number_of(at);
        add_node(c, path_of(folder, at));
    }
    take_some(c);
    if (!c->failed && newest >= 0) count_on(c, folder, newest);
    if (!c->failed && options_given(c->o, FLAG_MIRROR)) delete_others(c, folder, &names);
    buf_fini(&names);
}

/* --- the whole --- */

/* Those above `top` that are missing: empty, and open to all. */
static void make_parents(struct copy *c, const char *top)
{
    for (const char *slash = strchr(top + 1, '/'); slash != NULL && !c->failed;
         slash = strchr(slash + 1, '/')) {
        char *path = strndup(top, (size_t) (slash - top));
        struct copy_node to = read_one(c, c->to, path);
        const struct copy_node from = { .path = path, .null = true };
        const struct copy_change change = { .from = &from, .to = &to, .data = true };

        if (!c->failed && !to.exists) c->failed = !c->to->write(c->to, &change, 1);
        nodes_clear(&to, 1);
        free(path);
    }
}

static bool is_there(struct copy *c, const char *top)
{
    struct copy_node n = read_one(c, c->from, top);
    const bool there = n.exists || n.closed;

    nodes_clear(&n, 1);
    if (!c->failed && !there) {
        c->failed = true;
        c->from->status = report_error(c->o->command, TL_NO_NODE,
                                       "the path does not exist at the source");
    }
    return !c->failed;
}

static int summary(const struct copy *c)
{
    struct buf text = { 0 };

    buf_printf(&text,
               c->o->json ? "{\"created\":%llu,\"changed\":%llu,\"same\":%llu,"
                            "\"deleted\":%llu,\"ephemeral\":%llu,\"restricted\":%llu,"
                            "\"left_out\":%llu}\n"
                          : "%llu created, %llu changed, %llu as they were, "
                            "%llu deleted; left out: %llu ephemeral; "
                            "%llu with access lists\n",
               (unsigned long long) c->created, (unsigned long long) c->changed,
               (unsigned long long) c->same, (unsigned long long) c->deleted,
               (unsigned long long) c->passing, (unsigned long long) c->listed,
               (unsigned long long) (c->closed + c->too_long));
    const int status = report_write(c->o->command, buf_bytes(&text));
    buf_fini(&text);
    if (c->too_long > 0) {
        report_note(c->o->command,
                    "%llu paths were skipped because they are longer than %zu bytes",
                    (unsigned long long) c->too_long, c->to->path_max);
    }
    if (c->closed > 0) {
        report_note(c->o->command,
                    "%llu nodes and their descendants were skipped because their ACLs "
                    "cannot be read in full. Set TIDELOCK_ZOOKEEPER_AUTH to the "
                    "NAME:PASSWORD of ZooKeeper's super user, or of a user with the "
                    "ADMIN permission on these nodes, and run the command again",
                    (unsigned long long) c->closed);
        return CLI_NOT_PERMITTED;
    }
    return c->too_long > 0 ? CLI_FAILED : status;
}

int copy_tree(const struct options *o, struct copy_side *from, struct copy_side *to,
              const char *top)
{
    struct copy *c = mem_zalloc(sizeof *c);
    int status;

    c->o = o;
    c->from = from;
    c->to = to;
    if (is_there(c, top)) {
        make_parents(c, top);
        add_node(c, strdup(top));
        take_some(c);
    }
    while (!c->failed && c->next < c->folders.len) {
        char *folder = strdup((const char *) c->folders.ptr + c->next);
        c->next += strlen(folder) + 1;
        copy_folder(c, folder);
        free(folder);
    }
    if (c->failed) {
        status = from->status != 0 ? from->status : to->status;
    } else {
        status = summary(c);
    }
    some_clear(c);
    buf_fini(&c->folders);
    free(c);
    return status;
}
