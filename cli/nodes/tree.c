/* tree.c -- `tidelock tree`: a node and all below it.
 *
 * The server lists a subtree depth first, as of one moment. A node is closed (which JSON needs)
 * when one comes that is not below it. */
#include "cli/common/ask.h"
#include "cli/common/columns.h"
#include "cli/commands.h"
#include "cli/common/fields.h"
#include "cli/common/json.h"
#include "cli/common/listing.h"
#include "cli/common/report.h"
#include "core/base/escape.h"

enum { FLUSH_BYTES = 65536 };

struct printing {
    const struct options *o;
    struct buf text;
    struct buf last;   /* the last path that came */
    uint64_t levels;   /* --depth */
    uint64_t top;      /* slashes of the first path */
    uint64_t open;     /* nodes that are not closed: the last one and those above it */
    bool terminal; /* standard output is one */
    bool coloured; /* nodes with children stand out, and data stands back */
    int status; /* of a failed write to stdout */
};

/* --- a node --- */

static uint64_t slashes(struct bytes path)
{
    uint64_t count = 0;

    for (size_t i = 0; i < path.len && path.len > 1; i++) count += path.ptr[i] == '/';
    return count;
}

/* The first node is named by its path, all others by the last part of theirs. */
static struct bytes name_of(struct bytes path, uint64_t level)
{
    const uint8_t *slash = memrchr(path.ptr, '/', path.len);
    const size_t skip = slash == NULL || level == 0 ? 0 : (size_t) (slash - path.ptr) + 1;

    return bytes_of(path.ptr + skip, path.len - skip);
}

static void put_colour(struct printing *p, const char *colour)
{
    if (p->coloured) buf_put_bytes_raw(&p->text, bytes_str(colour));
}

static void put_data(struct printing *p, const msgpack_object *data)
{
    struct buf json = { 0 };

    json_from_msgpack(&json, data);
    (p->terminal ? escape_put_lines : buf_put_bytes_raw)(&p->text, buf_bytes(&json));
    buf_fini(&json);
}

static void put_plain(struct printing *p, struct bytes name, uint64_t level, bool parent,
                      const msgpack_object *data)
{
    buf_printf(&p->text, "%*s", (int) (2 * level), "");
    put_colour(p, parent ? "\x1b[1;34m" : "");
    if (p->terminal) escape_put(&p->text, name);
    else buf_put_bytes_raw(&p->text, name);
    put_colour(p, parent ? "\x1b[0m" : "");
    if (data != NULL) {
        buf_put_u8(&p->text, ' ');
        put_colour(p, "\x1b[2m");
        put_data(p, data);
        put_colour(p, "\x1b[0m");
    }
    buf_put_u8(&p->text, '\n');
}

/* Closes the nodes from this level on. Those above --depth have a list of children. */
static void close_nodes(struct printing *p, uint64_t level)
{
    while (p->open > level) {
        p->open--;
        if (!p->o->json) continue;
        if (p->open < p->levels) buf_put_u8(&p->text, ']');
        buf_put_u8(&p->text, '}');
    }
}

static void put_json(struct printing *p, struct bytes name, uint64_t level,
                     const msgpack_object *data)
{
    buf_put_bytes_raw(&p->text, bytes_str(level == 0 ? "{\"path\":" : "{\"name\":"));
    json_put_string(&p->text, name);
    if (data != NULL) json_put_data_member(&p->text, rpc_bytes(data));
    if (level < p->levels) buf_put_bytes_raw(&p->text, BYTES_LIT(",\"children\":["));
}

static void put_path(struct printing *p, struct bytes path, bool parent,
                     const msgpack_object *data)
{
    const uint64_t level = slashes(path) - p->top;
    const bool has_sibling = p->open > level;

    close_nodes(p, level);
    if (p->o->json) {
        if (has_sibling) buf_put_u8(&p->text, ',');
        put_json(p, name_of(path, level), level, data);
    } else {
        put_plain(p, name_of(path, level), level, parent, data);
    }
    p->open = level + 1;
    buf_clear(&p->last);
    buf_put_bytes_raw(&p->last, path);
}

/* The server omits a node that the user may not read, but not its readable descendants. Such
 * a node is printed by its name alone, so that they appear under their real parent. */
static void put_missing_parents(struct printing *p, struct bytes path)
{
    size_t same = 0;

    if (p->last.len == 0) return;
    while (same < path.len && same < p->last.len && path.ptr[same] == p->last.ptr[same]) same++;
    if (same == p->last.len && same < path.len && path.ptr[same] == '/') same++;
    for (size_t i = same; i < path.len; i++) {
        if (path.ptr[i] == '/') put_path(p, bytes_of(path.ptr, i), true, NULL);
    }
}

static void put_node(struct printing *p, const msgpack_object *node)
{
    const struct bytes path = rpc_bytes(rpc_member(node, "path"));
    const msgpack_object *stat = rpc_member(node, "stat");

    put_missing_parents(p, path);
    put_path(p, path, rpc_uint(rpc_member(stat, "numChildren"), 0) > 0, rpc_member(node, "data"));
}

/* --- pages --- */

static void on_page(void *ctx, const msgpack_object *result)
{
    struct printing *p = ctx;

    for (struct items each = field_items(result, "nodes"); items_next(&each);) put_node(p, each.item);
}

static int read_pages(struct printing *p, struct listing *listing, struct remote *remote,
                      const char *path)
{
    struct ask a;

    ask_init_with(&a, p->o, METHOD_TREE, false, bytes_str(path));
    ask_level(&a);
    ask_number(&a, FLAG_LEVELS, "depth");
    ask_switch(&a, FLAG_DATA, "data");
    return listing_read(listing, &a, remote);
}

static void flush(struct printing *p, size_t at_least)
{
    if (p->text.len < at_least) return;
    const bool has_colours = p->coloured && !p->o->json;

    p->status = (has_colours ? report_write_raw : report_write)(p->o->command, buf_bytes(&p->text));
    buf_clear(&p->text);
}

int command_tree(const struct options *o)
{
    const char *path = o->words_count > 0 ? o->words[0] : "/";
    struct printing p = { .o = o,
                          .levels = options_number(o, FLAG_LEVELS, UINT64_MAX),
                          .top = slashes(bytes_str(path)),
                          .terminal = columns_of_terminal() > 0,
                          .coloured = columns_coloured() };
    struct listing listing = { 0 };
    struct remote remote;
    int code = remote_open(&remote, o, 0);

    if (code != 0) return ask_fail(o, code, remote.message);
    code = read_pages(&p, &listing, &remote, path);
    while (code == 0 && p.status == 0 && listing.pages_left > 0) {
        code = listing_next(&listing, &remote, on_page, &p);
        flush(&p, FLUSH_BYTES);
    }
    if (code == 0 && p.status == 0) {
        close_nodes(&p, 0);
        if (o->json) buf_put_u8(&p.text, '\n');
        flush(&p, 0);
    }
    if (code != 0) p.status = ask_fail(o, code, remote.message);
    /* Few users may read the server's own nodes, so a listing of "/" is complete without them. */
    if (p.status == 0 && (strcmp(path, "/") == 0 ? listing.partial_data : listing.partial))
        p.status = listing_report_partial(o, path);
    remote_close(&remote);
    listing_fini(&listing);
    buf_fini(&p.text);
    buf_fini(&p.last);
    return p.status;
}
