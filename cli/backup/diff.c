/* diff.c -- `tidelock backup diff` and `backup get`: reads backups without restoring
 * them.
 *
 * The entries of a backup are in key order, so two backups of any size are compared in
 * one merging pass. Large data follows the nodes (core/tree/node.h), so a change that keeps its
 * length is reported last. */
#include "cli/backup/diff.h"

#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "cli/backup/reader.h"
#include "cli/commands.h"
#include "cli/common/json.h"
#include "cli/common/report.h"
#include "core/backup/census.h"
#include "core/base/errors.h"
#include "core/base/os_time.h"

enum { FLUSH_BYTES = 65536 };

/* An iterator over the nodes of one backup, and then over their large data. */
struct nodes {
    struct backup_file file;
    struct reader cells;
    struct bytes key; /* the current cell's key; ptr is NULL at the end */
    struct node node; /* for large data, only node.data is valid */
};

static bool is_data_key(struct bytes key)
{
    return key.ptr[0] == 'o';
}

/* Returns 0, or prints the error and returns the exit status. */
static int nodes_next(struct nodes *n)
{
    struct bytes cells, value;
    int code;

    for (;;) {
        while (backup_cell_next(&n->cells, &n->key, &value)) {
            n->node.data = value;
            if (is_data_key(n->key)) return 0;
            if (n->key.ptr[0] != 'n') continue;
            code = node_decode(value, &n->node);
            return code == 0 ? 0 : backup_file_fail_node(&n->file, code);
        }
        n->key = (struct bytes){ 0 };
        code = backup_file_next(&n->file, &cells);
        if (code != 0 || cells.len == 0) return code;
        n->cells = reader_of(cells);
    }
}

static int nodes_open(struct nodes *n, const struct options *o, const char *name)
{
    *n = (struct nodes){ 0 };
    const int status = backup_file_open(&n->file, o, name);

    return status != 0 ? status : nodes_next(n);
}

static int expect_path(const struct options *o, const char *path)
{
    const int code = path_check_long(bytes_str(path));

    return code == 0 ? 0 : report_error(o->command, code, path_mistake(bytes_str(path)));
}

/* --- diff --- */

struct diff {
    const struct options *o;
    struct nodes before, after;
    struct bytes within;
    struct buf text, path;
    uint64_t count;
    /* The data keys of nodes that are equal except perhaps for large data. If one backup has that
     * data in the node, the value is its hash. */
    struct kv_overlay undecided;
};

static int put_change(struct diff *d, struct bytes key, char sign, const char *word)
{
    node_key_path(&d->path, key);
    if (!path_is_within(buf_bytes(&d->path), d->within)) return 0;
    if (d->o->json) {
        buf_printf(&d->text, "%s{\"change\":\"%s\",\"path\":", d->count > 0 ? ",\n" : "",
                   word);
        json_put_string(&d->text, buf_bytes(&d->path));
        buf_put_u8(&d->text, '}');
    } else {
        buf_printf(&d->text, "%c %.*s\n", sign, PRINTED(d->path));
    }
    d->count++;
    if (d->text.len < FLUSH_BYTES) return 0;
    const int status = report_write(d->o->command, buf_bytes(&d->text));
    buf_clear(&d->text);
    return status;
}

static void decide_later(struct diff *d)
{
    const struct node *a = &d->before.node, *b = &d->after.node;
    const struct node *whole = node_lacks_data(a) ? b : a;
    const uint64_t hash =
        node_lacks_data(whole) ? 0 : hash_keyed(whole->data, d->undecided.view.seed);
    uint8_t room[NODE_KEY_BYTES_MAX];

    kv_put(&d->undecided, node_data_key(room, d->before.key), bytes_of(&hash, sizeof hash),
           0);
}

/* Ignores changes to the list of children, because each child is reported separately. */
static bool is_changed(struct diff *d)
{
    const struct node *a = &d->before.node, *b = &d->after.node;

    if (a->czxid != b->czxid || a->owner != b->owner) return true;
    if (!bytes_equal(a->acl, b->acl) || a->data.len != b->data.len) return true;
    if (node_lacks_data(a) || node_lacks_data(b)) {
        decide_later(d);
        return false;
    }
    return (a->data.ptr == NULL) != (b->data.ptr == NULL) || !bytes_equal(a->data, b->data);
}

static bool is_data_changed(struct diff *d, const struct nodes *n, bool is_in_both)
{
    struct bytes kept;

    if (!kv_get(&d->undecided.view, n->key, &kept)) return false;
    if (is_in_both) return !bytes_equal(d->before.node.data, d->after.node.data);
    const uint64_t hash = hash_keyed(n->node.data, d->undecided.view.seed);

    return !bytes_equal(kept, bytes_of(&hash, sizeof hash));
}

static int diff_step(struct diff *d)
{
    struct nodes *a = &d->before, *b = &d->after;
    const int order = a->key.ptr == NULL   ? 1
                      : b->key.ptr == NULL ? -1
                                           : bytes_cmp(a->key, b->key);
    const struct nodes *first = order <= 0 ? a : b;
    int status = 0;

    if (is_data_key(first->key)) {
        if (is_data_changed(d, first, order == 0))
            status = put_change(d, first->key, '~', "changed");
    } else if (order != 0) {
        status = order < 0 ? put_change(d, a->key, '-', "deleted")
                           : put_change(d, b->key, '+', "created");
    } else if (is_changed(d)) {
        status = put_change(d, a->key, '~', "changed");
    }
    if (status == 0 && order <= 0) status = nodes_next(a);
    if (status == 0 && order >= 0) status = nodes_next(b);
    return status;
}

static int diff_all(struct diff *d)
{
    int status = 0;

    if (d->o->json) buf_put_u8(&d->text, '[');
    while (status == 0 && (d->before.key.ptr != NULL || d->after.key.ptr != NULL)) {
        status = diff_step(d);
    }
    if (d->o->json) buf_put_text(&d->text, "]\n");
    return status != 0 ? status : report_write(d->o->command, buf_bytes(&d->text));
}

int command_backup_diff(const struct options *o)
{
    const char *within = o->words_count > 2 ? o->words[2] : "/";
    struct diff *d;
    int status = expect_path(o, within);

    if (status != 0) return status;
    d = mem_zalloc(sizeof *d);
    d->o = o;
    d->within = bytes_str(within);
    kv_overlay_init(&d->undecided, NULL, os_seed());
    status = nodes_open(&d->before, o, o->words[0]);
    if (status == 0) status = nodes_open(&d->after, o, o->words[1]);
    if (status == 0) status = diff_all(d);
    backup_file_close(&d->after.file);
    backup_file_close(&d->before.file);
    kv_overlay_fini(&d->undecided);
    buf_fini(&d->text);
    buf_fini(&d->path);
    free(d);
    return status;
}

/* --- get --- */

static int print_data(const struct options *o, struct bytes data)
{
    struct buf text = { 0 };

    if (!o->json) {
        buf_put_bytes_raw(&text, data);
        if (isatty(STDOUT_FILENO) == 1) buf_put_u8(&text, '\n');
    } else {
        json_put_after(&text, "{\"path\":", o->words[1]);
        json_put_data_member(&text, data);
        buf_put_text(&text, "}\n");
    }
    return report_print(o->command, &text);
}

static int nodes_seek(struct nodes *n, struct bytes key)
{
    int status = 0;

    while (status == 0 && n->key.ptr != NULL && bytes_cmp(n->key, key) < 0)
        status = nodes_next(n);
    return status;
}

int backup_read_node(const struct options *o, const char *file, const char *path,
                     struct buf *data)
{
    struct nodes *n = mem_zalloc(sizeof *n);
    struct buf key = { 0 };
    int status = nodes_open(n, o, file);

    node_key(&key, bytes_str(path));
    if (status == 0) status = nodes_seek(n, buf_bytes(&key));
    if (status == 0 && bytes_equal(n->key, buf_bytes(&key)) && !node_lacks_data(&n->node))
        buf_put_bytes_raw(data, n->node.data);
    backup_file_close(&n->file);
    buf_fini(&key);
    free(n);
    return status;
}

/* Moves on to the cell with this key. Without one, it reports that the node is missing. */
static int nodes_find(struct nodes *n, const struct options *o, struct bytes key)
{
    const int status = nodes_seek(n, key);

    if (status != 0 || bytes_equal(n->key, key)) return status;
    return report_error(o->command, is_data_key(key) ? ERR_DAMAGED : ERR_NO_NODE,
                        o->words[1]);
}

int command_backup_get(const struct options *o)
{
    struct nodes *n;
    struct buf key = { 0 };
    int status = expect_path(o, o->words[1]);

    if (status != 0) return status;
    n = mem_zalloc(sizeof *n);
    node_key(&key, bytes_str(o->words[1]));
    status = nodes_open(n, o, o->words[0]);
    if (status == 0) status = nodes_find(n, o, buf_bytes(&key));
    if (status == 0 && node_lacks_data(&n->node))
        status = nodes_find(n, o, node_data_key(key.ptr, buf_bytes(&key)));
    if (status == 0) status = print_data(o, n->node.data);
    backup_file_close(&n->file);
    buf_fini(&key);
    free(n);
    return status;
}
