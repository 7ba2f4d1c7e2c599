/* import_json.c -- `tidelock import json`: makes a subtree match a file.
 *
 * The file's nodes and the cluster's nodes come in the same order (nodes_walk.h), so one
 * merging pass compares them. Differences are written one transaction at a time. Each
 * change is conditional on the version that was read, so concurrent writes are never
 * overwritten. Deletions come last, children first. */
#include <errno.h>
#include <inttypes.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/common/ask.h"
#include "cli/commands.h"
#include "cli/common/clock.h"
#include "cli/import_export/import_sequences.h"
#include "cli/common/report.h"
#include "cli/common/nodes_walk.h"
#include "core/base/os_input.h"

enum {
    OPS_MAX = 500,
    OPS_BYTES = 256 << 10, /* of one transaction, or a single larger change */
    SESSION_MS = 30000,
};

struct importing {
    const struct options *o;
    struct json_tree tree;
    size_t next; /* the first node of the file that is not dealt with */
    struct buf
        ops; /* for each change, its number of ops (u8), and those as buf_put_bytes() */
    struct buf gone; /* nodes to be deleted: path as buf_put_bytes(), version */
    struct buf text; /* of a dry run */
    uint64_t created, changed, same, deleted, kept;
};

/* --- what is to be done --- */

static void tell(struct importing *im, const char *what, struct bytes path)
{
    if (!options_given(im->o, FLAG_DRY_RUN) || im->o->json) return;
    buf_printf(&im->text, "%s %.*s\n", what, (int) path.len, (const char *) path.ptr);
}

/* The ops of one change are sent in the same transaction. */
static void add_ops(struct importing *im, struct buf *ops, uint8_t count)
{
    buf_put_u8(&im->ops, count);
    buf_put_bytes(&im->ops, buf_bytes(ops));
    buf_fini(ops);
}

/* Only a transaction with a `restore` may create a long path (core/tree/path.h). This `restore`
 * sets the values that a new node has anyway. */
static void put_restore(struct buf *ops, struct bytes path)
{
    const uint64_t now_ms = clock_utc_ms();

    pack_array(ops, 3);
    pack_cstr(ops, "restore");
    pack_str(ops, path);
    pack_map(ops, 2);
    pack_cstr(ops, "ctime");
    pack_uint(ops, now_ms);
    pack_cstr(ops, "mtime");
    pack_uint(ops, now_ms);
}

static void create(struct importing *im, const struct json_node *n)
{
    const bool is_long = n->path.len > PATH_BYTES_MAX;
    struct buf op = { 0 };

    pack_array(&op, 4);
    pack_cstr(&op, "create");
    pack_str(&op, n->path);
    pack_bin(&op, n->data);
    pack_map(&op, 1u + n->container + (n->ttl_ms != 0));
    pack_cstr(&op, "parents");
    pack_bool(&op, true);
    if (n->container) {
        pack_cstr(&op, "container");
        pack_bool(&op, true);
    }
    if (n->ttl_ms != 0) {
        pack_cstr(&op, "ttl_ms");
        pack_uint(&op, n->ttl_ms);
    }
    if (is_long) put_restore(&op, n->path);
    add_ops(im, &op, is_long ? 2 : 1);
    tell(im, "create", n->path);
    im->created++;
}

static void change(struct importing *im, const struct json_node *n, uint64_t version)
{
    struct buf op = { 0 };

    pack_array(&op, 4);
    pack_cstr(&op, "set");
    pack_str(&op, n->path);
    pack_bin(&op, n->data);
    pack_uint(&op, version);
    add_ops(im, &op, 1);
    tell(im, "set", n->path);
    im->changed++;
}

/* A parent that the file leaves out stands there because of what is below it. */
static bool is_needed(const struct importing *im, struct bytes path)
{
    return im->next < im->tree.count &&
           nodes_walk_is_below(im->tree.at[im->next].path, path);
}

static void on_node(void *ctx, const struct walked_node *live)
{
    struct importing *im = ctx;
    const struct json_node *n = &im->tree.at[im->next];

    for (; im->next < im->tree.count && nodes_walk_cmp(n->path, live->path) < 0;
         im->next++, n++) {
        create(im, n);
    }
    if (im->next < im->tree.count && bytes_equal(n->path, live->path)) {
        const bool equal = bytes_equal(n->data, live->data) &&
                           (n->data.ptr == NULL) == (live->data.ptr == NULL);

        if (equal) im->same++;
        else change(im, n, live->version);
        im->next++;
    } else if (options_given(im->o, FLAG_MIRROR) && !is_needed(im, live->path)) {
        buf_put_bytes(&im->gone, live->path);
        buf_put_u64(&im->gone, live->version);
        buf_put_u8(&im->gone, live->owner != 0);
        buf_put_u8(&im->gone, live->container && live->children > 0);
    }
}

/* --- doing it --- */

static int send_ops(struct importing *im, struct remote *remote, struct bytes ops,
                    uint32_t count)
{
    struct ask a;

    ask_init(&a, im->o, METHOD_MULTI, true);
    pack_array(&a.params, count);
    buf_put_bytes_raw(&a.params, ops);
    a.args_count = 1;
    const int code = ask_send(&a, remote, NULL, NULL);

    ask_fini(&a);
    return code;
}

/* Sends what there is; `all` false: only while there is enough for a transaction. */
static int flush(struct importing *im, struct remote *remote, bool all)
{
    struct reader r = reader_of(buf_bytes(&im->ops));
    struct buf batch = { 0 };
    uint32_t count = 0;
    int code = 0;

    if (options_given(im->o, FLAG_DRY_RUN)) buf_clear(&im->ops);
    if (im->ops.len == 0 || (!all && im->ops.len < OPS_BYTES)) return 0;
    while (reader_left(&r) > 0 && code == 0) {
        const uint8_t more = read_u8(&r);
        const struct bytes op = read_bytes(&r, im->ops.len);

        if (count + more > OPS_MAX || (count > 0 && batch.len + op.len > OPS_BYTES)) {
            code = send_ops(im, remote, buf_bytes(&batch), count);
            buf_clear(&batch);
            count = 0;
        }
        buf_put_bytes_raw(&batch, op);
        count += more;
    }
    if (code == 0) code = send_ops(im, remote, buf_bytes(&batch), count);
    buf_clear(&im->ops);
    buf_fini(&batch);
    return code;
}

struct extra {
    struct bytes path;
    uint64_t version;
    bool ephemeral, goes_by_itself; /* a container goes with its last child */
};

/* Ephemeral nodes belong to somebody who is there, and so do the nodes above them. */
static void delete_extras(struct importing *im)
{
    struct reader r = reader_of(buf_bytes(&im->gone));
    struct buf list = { 0 };
    struct bytes kept = { 0 };

    while (reader_left(&r) > 0) {
        struct extra e = { .path = read_bytes(&r, im->gone.len), .version = read_u64(&r) };

        e.ephemeral = read_u8(&r) != 0;
        e.goes_by_itself = read_u8(&r) != 0;
        buf_put(&list, &e, sizeof e);
    }
    const struct extra *all = (const void *) list.ptr;

    for (size_t i = list.len / sizeof *all; i-- > 0;) {
        const struct extra *e = &all[i];
        struct buf op = { 0 };

        if (e->ephemeral || (kept.ptr != NULL && nodes_walk_is_below(kept, e->path))) {
            kept = e->path;
            im->kept++;
            continue;
        }
        im->deleted++;
        tell(im, "delete", e->path);
        if (e->goes_by_itself) continue;
        pack_array(&op, 3);
        pack_cstr(&op, "delete");
        pack_str(&op, e->path);
        pack_uint(&op, e->version);
        add_ops(im, &op, 1);
    }
    buf_fini(&list);
}

/* What the file says it is of, or else what all its nodes are below. */
static void put_top(const struct importing *im, struct buf *top)
{
    const struct bytes last = im->tree.at[im->tree.count - 1].path;
    struct bytes first = im->tree.top.len > 0 ? im->tree.top : im->tree.at[0].path;

    while (!nodes_walk_is_below(last, first)) {
        while (first.len > 1 && first.ptr[first.len - 1] != '/') first.len--;
        if (first.len > 1) first.len--;
    }
    buf_put_bytes_raw(top, first);
    buf_put_u8(top, '\0');
}

/* A long path without a node fails with ERR_TOO_LARGE. */
static bool is_missing(int code, const char *path)
{
    return code == ERR_NO_NODE || (code == ERR_TOO_LARGE && strlen(path) > PATH_BYTES_MAX);
}

static int import_all(struct importing *im, struct remote *remote)
{
    struct buf top = { 0 };
    int code;

    put_top(im, &top);
    struct nodes_walk walk = {
        .o = im->o, .path = (const char *) top.ptr, .fn = on_node, .ctx = im
    };

    do {
        code = nodes_walk_page(&walk, remote);
        if (is_missing(code, walk.path)) code = 0; /* all of it is new */
        if (code == 0) code = flush(im, remote, false);
    } while (code == 0 && walk.more);
    for (; code == 0 && im->next < im->tree.count; im->next++)
        create(im, &im->tree.at[im->next]);
    /* Before the deletions, which can take a container with them. */
    if (code == 0 && im->tree.sequences_count > 0 && !options_given(im->o, FLAG_DRY_RUN)) {
        code = flush(im, remote, true);
        if (code == 0) code = import_sequences(im->o, remote, &im->tree);
    }
    if (code == 0) delete_extras(im);
    if (code == 0) code = flush(im, remote, true);
    nodes_walk_fini(&walk);
    buf_fini(&top);
    return code;
}

/* --- the command --- */

/* All nodes are sorted in memory, which takes up to three times the size of their text. A
 * regular file is limited by its own size; a stream by the memory that this process may
 * use. */
static uint64_t input_bytes_max(FILE *file)
{
    uint64_t memory = (uint64_t) sysconf(_SC_PHYS_PAGES) * (uint64_t) sysconf(_SC_PAGESIZE);
    struct rlimit limit;
    struct stat st;

    if (getrlimit(RLIMIT_AS, &limit) == 0 && limit.rlim_cur < memory)
        memory = limit.rlim_cur;
    const bool regular = fstat(fileno(file), &st) == 0 && S_ISREG(st.st_mode);

    return regular && (uint64_t) st.st_size > memory / 3 ? (uint64_t) st.st_size
                                                         : memory / 3;
}

static int report_input(const struct options *o, const struct os_input *in, const char *why)
{
    if (in->status == OS_INPUT_FAILED) {
        report_note(o->command, "%s: %s", o->words[0], strerror(in->error));
        return CLI_FAILED;
    }
    if (in->status == OS_INPUT_TOO_LARGE) {
        report_note(o->command,
                    "%s: the input is too large; import one subtree at a time. The limit "
                    "is %" PRIu64 " bytes (one third of the available memory)",
                    o->words[0], in->bytes_max);
        return CLI_FAILED;
    }
    return why == NULL ? 0 : report_usage(o->command, "%s: %s", o->words[0], why);
}

/* json_tree_fini() is due only after a return of 0. */
static int read_tree(const struct options *o, struct json_tree *tree)
{
    FILE *file = strcmp(o->words[0], "-") == 0 ? stdin : fopen(o->words[0], "re");

    if (file == NULL) {
        report_note(o->command, "%s: %s", o->words[0], strerror(errno));
        return CLI_FAILED;
    }
    struct os_input in = { .file = file, .bytes_max = input_bytes_max(file) };
    const char *why =
        json_tree_read_stream(tree, &in, o->words_count > 1 ? o->words[1] : NULL);
    const int status = report_input(o, &in, why);

    if (file != stdin) fclose(file);
    if (status != 0) json_tree_fini(tree);
    return status;
}

static int tell_result(struct importing *im)
{
    const bool dry = options_given(im->o, FLAG_DRY_RUN);

    if (im->o->json) {
        buf_printf(&im->text,
                   "{\"created\":%" PRIu64 ",\"changed\":%" PRIu64 ",\"same\":%" PRIu64
                   ",\"deleted\":%" PRIu64 ",\"kept\":%" PRIu64 ",\"dry_run\":%s}\n",
                   im->created, im->changed, im->same, im->deleted, im->kept,
                   dry ? "true" : "false");
    } else {
        buf_printf(&im->text,
                   "%s%" PRIu64 " created, %" PRIu64 " changed, %" PRIu64 " unchanged, "
                   "%" PRIu64 " deleted\n",
                   dry ? "would be: " : "", im->created, im->changed, im->same,
                   im->deleted);
    }
    if (im->kept > 0) {
        report_note(im->o->command,
                    "--mirror does not delete ephemeral nodes or their ancestors, so it "
                    "kept some nodes that are not in the file. Nodes kept: %" PRIu64,
                    im->kept);
    }
    return report_write(im->o->command, buf_bytes(&im->text));
}

int command_import_json(const struct options *o)
{
    struct importing im = { .o = o };
    struct remote remote;
    int status = read_tree(o, &im.tree), code;

    if (status != 0) return status;
    if (im.tree.count == 0) {
        status = report_usage(o->command, "%s: the file contains no nodes", o->words[0]);
    } else if (options_given(o, FLAG_MIRROR) && im.tree.top.len == 0) {
        status =
            report_usage(o->command,
                         "%s: --mirror requires a top-level \"path\" field in the file; "
                         "add the field, with the path of the subtree to replace",
                         o->words[0]);
    } else if ((code = remote_open(&remote, o, SESSION_MS)) != 0) {
        status = ask_fail(o, code, remote.message);
    } else {
        code = import_all(&im, &remote);
        status = code == 0 ? tell_result(&im) : ask_fail(o, code, remote.message);
        remote_close(&remote);
    }
    json_tree_fini(&im.tree);
    buf_fini(&im.ops);
    buf_fini(&im.gone);
    buf_fini(&im.text);
    return status;
}
