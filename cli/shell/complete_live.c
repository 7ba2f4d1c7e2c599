/* complete_live.c -- completions that come from the cluster: paths, recipes and
 * functions. */
#include <poll.h>

#include "cli/common/ask.h"
#include "cli/common/clock.h"
#include "cli/common/fields.h"
#include "cli/shell/complete.h"
#include "cli/shell/path.h"
#include "cli/common/shipped.h"
#include "core/base/utf8.h"
#include "lua/host/host.h"
#include "lua/tools/tools.h"

enum { DESCRIPTION_BYTES_MAX = 100 };

/* Like ask_send(), but always returns within COMPLETE_MS. */
static bool ask(struct remote *r, struct ask *a, remote_result_fn fn, void *ctx)
{
    struct client_request request = { .method = a->method,
                                      .params = buf_bytes(&a->params),
                                      .options = buf_bytes(&a->options),
                                      .args_count = a->args_count,
                                      .options_count = a->options_count };
    struct remote_question q = { .fn = fn, .ctx = ctx };
    const uint64_t until = clock_now_ms() + COMPLETE_MS;
    struct pollfd fd;

    remote_begin(r, &q, &request, COMPLETE_MS);
    q.until_ms = q.ready_by_ms = until;
    while (!remote_done(&q)) remote_poll(r, &fd, 1, until);
    ask_fini(a);
    return q.code == 0;
}

/* --- paths --- */

struct live_names {
    struct buf all; /* The names, each encoded with buf_put_bytes(). */
    size_t count;
    struct bytes given; /* the prefix of the names */
};

static void on_names(void *ctx, const msgpack_object *result)
{
    struct live_names *n = ctx;

    for (struct items each = field_items(result, "children"); items_next(&each);) {
        const struct bytes name = rpc_bytes(each.item);

        if (name.len < n->given.len || memcmp(name.ptr, n->given.ptr, n->given.len) != 0)
            return;
        buf_put_bytes(&n->all, name);
        n->count++;
    }
}

/* Lists the children of `folder` whose names begin with n->given. The server has no prefix
 * filter, so the listing starts just before the prefix: for "abc", it starts after
 * "abb\xff". */
static bool ask_names(struct remote *r, const struct options *o, struct bytes folder,
                      struct live_names *n)
{
    struct ask a;

    ask_init_with(&a, o, METHOD_CHILDREN, false, folder);
    ask_level(&a);
    ask_option_uint(&a, "limit", COMPLETE_COUNT_MAX);
    if (n->given.len > 0) {
        struct buf after = { 0 };

        buf_put_bytes_raw(&after, n->given);
        after.ptr[after.len - 1]--;
        buf_put_u8(&after, 0xff);
        ask_option(&a, "after");
        pack_bin(&a.options, buf_bytes(&after));
        buf_fini(&after);
    }
    return ask(r, &a, on_names, n);
}

static void add_paths(struct complete *c, const struct live_names *n, struct bytes front,
                      struct bytes head)
{
    struct reader r = reader_of(buf_bytes(&n->all));

    while (reader_left(&r) > 0) {
        struct buf word = { 0 };

        buf_put_bytes_raw(&word, front);
        buf_put_bytes_raw(&word, head);
        buf_put_bytes_raw(&word, read_bytes(&r, n->all.len));
        complete_add(c, front, buf_bytes(&word), "");
        buf_fini(&word);
    }
}

/* Refines a completion that matched exactly one node. If the node has children, the user
 * may continue the path, so no space is appended. If the node's name is already fully
 * typed, the children become the completions. */
static void go_on(struct complete *c, struct remote *r, const struct options *o,
                  struct bytes front, struct bytes given)
{
    struct reader words = reader_of(buf_bytes(&c->words));
    const struct bytes line = read_raw(&words, c->words.len);
    const struct bytes word = bytes_of(line.ptr + front.len, line.len - front.len - 2);
    struct live_names below = { 0 };
    struct buf head = { 0 };
    char folder[SHELL_PATH_MAX];

    buf_put_bytes_raw(&head, word);
    buf_put_u8(&head, '/');
    if (shell_path(c->folder, word, folder) && ask_names(r, o, bytes_str(folder), &below) &&
        below.count > 0) {
        c->mode = COMPLETE_GOES_ON;
        if (bytes_equal(word, given)) {
            buf_clear(&c->words);
            c->count = 0;
            add_paths(c, &below, front, buf_bytes(&head));
        }
    }
    buf_fini(&head);
    buf_fini(&below.all);
}

void complete_path(struct complete *c, const struct options *o, struct bytes front,
                   struct bytes given)
{
    const uint8_t *slash = given.len == 0 ? NULL : memrchr(given.ptr, '/', given.len);
    size_t head = slash == NULL ? 0 : (size_t) (slash - given.ptr) + 1;
    struct live_names n = { .given = bytes_of(given.ptr + head, given.len - head) };
    struct bytes start = bytes_of(given.ptr, head);
    char folder[SHELL_PATH_MAX];
    struct remote r;

    if (c->folder == NULL && given.len == 0) start = BYTES_LIT("/");
    if (!shell_path(c->folder, start, folder) || remote_open(&r, o, 0) != 0) return;
    if (ask_names(&r, o, bytes_str(folder), &n)) {
        if (n.count != 1) c->mode = COMPLETE_GOES_ON;
        add_paths(c, &n, front, start);
        if (n.count == 1) go_on(c, &r, o, front, given);
    }
    remote_close(&r);
    buf_fini(&n.all);
}

/* --- recipes --- */

static void add_recipe(struct complete *c, struct bytes given, struct bytes name,
                       const char *end, const char *what)
{
    struct buf word = { 0 };

    buf_put_bytes_raw(&word, name);
    buf_put_text(&word, end);
    complete_add(c, given, buf_bytes(&word), what);
    buf_fini(&word);
}

static void add_recipes(struct complete *c, const struct options *o, struct bytes given,
                        const char *end)
{
    struct live_names n = { .given = given };
    struct remote r;

    if (remote_open(&r, o, 0) == 0) {
        (void) ask_names(&r, o, BYTES_LIT(RECIPES_DIRECTORY), &n);
        remote_close(&r);
    }
    struct reader names = reader_of(buf_bytes(&n.all));

    while (reader_left(&names) > 0) {
        add_recipe(c, given, read_bytes(&names, n.all.len), end, "stored recipe");
    }
    for (const struct recipe_shipped *s = RECIPES_SHIPPED; s->name != NULL; s++) {
        if (shipped_has(buf_bytes(&n.all), bytes_str(s->name))) continue;
        add_recipe(c, given, bytes_str(s->name), end, "built-in recipe");
    }
    buf_fini(&n.all);
}

void complete_recipe(struct complete *c, const struct options *o, struct bytes given)
{
    add_recipes(c, o, given, "");
}

static void on_about(void *ctx, const msgpack_object *result)
{
    const msgpack_object *value = rpc_member(result, "value");

    if (value != NULL) pack_object(ctx, value);
}

/* `name` is RECIPE or RECIPE.FUNCTION. */
static bool query_about(struct remote *r, const struct options *o, struct bytes name,
                        struct buf *about)
{
    struct buf target = { 0 };
    struct ask a;

    buf_put_bytes_raw(&target, name);
    buf_put_text(&target, "." SCRIPT_ABOUT);
    ask_init(&a, o, METHOD_QUERY, false);
    pack_str(&a.params, buf_bytes(&target));
    pack_nil(&a.params);
    a.args_count = 2;
    ask_level(&a);
    buf_fini(&target);
    return ask(r, &a, on_about, about);
}

/* Gets the description of a recipe or function from the server, or else from a built-in source. */
static bool find_about(const struct options *o, struct bytes recipe, struct bytes name,
                       struct buf *about)
{
    const struct recipe_shipped *s = RECIPES_SHIPPED;
    struct remote r;

    if (remote_open(&r, o, 0) != 0) return false;
    const bool found = query_about(&r, o, name, about);

    remote_close(&r);
    while (s->name != NULL && !bytes_equal(recipe, bytes_str(s->name))) s++;
    return found || (s->name != NULL && host_about(recipe, bytes_of(s->source, s->len),
                                                   (struct host_beside){ 0 }, about, NULL));
}

/* `name` is RECIPE for its functions, or RECIPE.FUNCTION for its arguments. */
static void add_declared(struct complete *c, const struct options *o, struct bytes name,
                         struct bytes given)
{
    struct buf about = { 0 }, lines = { 0 };
    struct bytes function = name;
    struct tool_input input = { .recipe = bytes_cut(&function, '.'), .text = given };
    const bool found = find_about(o, input.recipe, name, &about);

    input.about = buf_bytes(&about);
    if (function.len > 0) input.only = function;
    if (!found || !tool_run("completion", &input, &lines)) buf_clear(&lines);
    for (struct bytes rest = buf_bytes(&lines); rest.len > 0;) {
        struct bytes line = bytes_cut(&rest, '\n');
        const struct bytes word = bytes_cut(&line, '\t');
        const struct bytes head = utf8_head(line, DESCRIPTION_BYTES_MAX);
        char what[DESCRIPTION_BYTES_MAX + 1] = "";

        if (head.len > 0) memcpy(what, head.ptr, head.len);
        complete_add(c, given, word, what);
    }
    buf_fini(&about);
    buf_fini(&lines);
}

void complete_function(struct complete *c, const struct options *o, struct bytes given)
{
    const uint8_t *dot = given.len == 0 ? NULL : memchr(given.ptr, '.', given.len);

    if (dot == NULL) {
        c->mode = COMPLETE_GOES_ON;
        add_recipes(c, o, given, ".");
        return;
    }
    add_declared(c, o, bytes_of(given.ptr, (size_t) (dot - given.ptr)), given);
}

void complete_arguments(struct complete *c, const struct options *o, struct bytes function,
                        struct bytes given)
{
    c->mode = COMPLETE_GOES_ON;
    if (memchr(function.ptr, '.', function.len) != NULL)
        add_declared(c, o, function, given);
}
