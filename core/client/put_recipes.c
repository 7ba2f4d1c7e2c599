/* put_recipes.c -- tl_put_recipes(), by the algorithm in clients/WRITING.md.
 *
 * It builds its own requests, because recipes are outside the client's prefix and their sources
 * must be read linearizably. */
#include <dirent.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "core/base/limits.h"
#include "core/base/lua_requires.h"
#include "core/base/os_file.h"
#include "core/base/os_input.h"
#include "core/client/call.h"

#define RECIPES    "/tidelock/recipes/"
#define MIGRATIONS "/tidelock/migrations/"

enum { PUT_ATTEMPTS = 3, MIGRATION_POLL_MS = 50, PUT_NAME_BYTES_MAX = 64 };

struct put_file {
    char name[PUT_NAME_BYTES_MAX + 1];
    struct buf source;
    bool visited;
    bool exists, differs; /* in the tree, as of the last comparison */
    int64_t version;
};

struct put_directory {
    tl_client *client;
    struct put_file *files;
    size_t *order; /* indexes in `files`, with libraries first */
    size_t count, ordered, differing;
};

static __attribute__((format(printf, 2, 3))) int put_fail(int code, const char *format, ...)
{
    char message[256];
    va_list values;

    va_start(values, format);
    vsnprintf(message, sizeof message, format, values);
    va_end(values);
    return client_fail(code, message);
}

/* --- the files --- */

static bool has_suffix(const char *text, const char *suffix)
{
    const size_t len = strlen(text);

    return len > strlen(suffix) && strcasecmp(text + len - strlen(suffix), suffix) == 0;
}

static int is_recipe_file(const struct dirent *entry)
{
    const char *name = entry->d_name;

    return name[0] != '.' && has_suffix(name, ".lua") && !has_suffix(name, "_test.lua");
}

static int read_source(const char *path, struct buf *source)
{
    const int fd = os_input_open(path);
    const bool done = fd >= 0 && os_read_all(fd, source, REQUEST_BYTES_MAX);
    const int error = errno;

    if (fd >= 0) close(fd);
    if (source->len > REQUEST_BYTES_MAX)
        return put_fail(ERR_TOO_LARGE, "%s exceeds 1 MiB", path);
    if (!done) return put_fail(ERR_BAD_PARAMS, "%s: %s", path, strerror(error));
    return 0;
}

static int add_file(struct put_directory *d, const char *directory, const char *file)
{
    struct put_file *f = &d->files[d->count];
    const size_t len = strlen(file) - strlen(".lua");
    struct buf path = { 0 };

    if (len > PUT_NAME_BYTES_MAX)
        return put_fail(ERR_BAD_PATH, "%s: the recipe name is too long: rename the file",
                        file);
    snprintf(f->name, sizeof f->name, "%.*s", (int) len, file);
    for (size_t i = 0; i < d->count; i++) {
        if (strcmp(d->files[i].name, f->name) == 0)
            return put_fail(ERR_BAD_PARAMS, "%s has two files for the recipe %s", directory,
                            f->name);
    }
    buf_printf(&path, "%s/%s", directory, file);
    buf_put_u8(&path, 0);
    const int code = read_source((const char *) path.ptr, &f->source);

    if (code == 0 && !lua_source_requires(buf_bytes(&f->source), "tidelock")) d->count++;
    else buf_fini(&f->source);
    buf_fini(&path);
    return code;
}

static void order_file(struct put_directory *d, size_t index)
{
    if (d->files[index].visited) return;
    d->files[index].visited = true;
    for (size_t i = 0; i < d->count; i++) {
        if (lua_source_requires(buf_bytes(&d->files[index].source), d->files[i].name))
            order_file(d, i);
    }
    d->order[d->ordered++] = index;
}

static int read_directory(struct put_directory *d, const char *directory)
{
    struct dirent **entries;
    const int count = scandir(directory, &entries, is_recipe_file, alphasort);
    int code = 0;

    if (count < 0) return put_fail(ERR_BAD_PARAMS, "%s: %s", directory, strerror(errno));
    d->files = mem_zalloc(((size_t) count + 1) * sizeof *d->files);
    d->order = mem_zalloc(((size_t) count + 1) * sizeof *d->order);
    for (int i = 0; i < count; i++) {
        if (code == 0) code = add_file(d, directory, entries[i]->d_name);
        free(entries[i]);
    }
    free(entries);
    for (size_t i = 0; i < d->count; i++) order_file(d, i);
    if (code != 0 || d->count > 0) return code;
    return put_fail(ERR_BAD_PARAMS, "there is no recipe file (NAME.lua) in %s", directory);
}

/* --- the cluster --- */

static void pack_node(struct buf *out, const char *directory, const char *name,
                      const char *suffix)
{
    char path[PUT_NAME_BYTES_MAX + 64];

    snprintf(path, sizeof path, "%s%s%s", directory, name, suffix);
    pack_cstr(out, path);
}

static int get_node(tl_client *c, const char *directory, const char *name,
                    const char *suffix, const struct call_out *out)
{
    struct client_call call;

    call_begin(&call, c, METHOD_GET);
    pack_node(call_arg(&call), directory, name, suffix);
    return call_wait(&call, out);
}

static int await_migrations(const struct put_directory *d)
{
    for (size_t i = 0; i < d->count;) {
        int code =
            get_node(d->client, MIGRATIONS, d->files[i].name, "", &(struct call_out){ 0 });

        if (code == ERR_NO_NODE) i++;
        else if (code != 0 || (code = tl_sleep(d->client, MIGRATION_POLL_MS)) != 0)
            return code;
    }
    return 0;
}

static int compare_file(tl_client *c, struct put_file *f)
{
    char *data = NULL;
    size_t len = 0;
    tl_stat stat = { 0 };
    const int code =
        get_node(c, RECIPES, f->name, "",
                 &(struct call_out){ .data = &data, .len = &len, .stat = &stat });

    f->exists = code == 0;
    f->version = (int64_t) stat.version;
    f->differs = data == NULL || !bytes_equal(bytes_of(data, len), buf_bytes(&f->source));
    tl_free(data);
    return code == ERR_NO_NODE ? 0 : code;
}

/* A source is final only when its migration has ended. */
static int compare_all(struct put_directory *d)
{
    int code = await_migrations(d);

    d->differing = 0;
    for (size_t i = 0; i < d->count && code == 0; i++) {
        code = compare_file(d->client, &d->files[i]);
        d->differing += d->files[i].differs;
    }
    return code;
}

static int reject_built_in(const struct put_directory *d, struct bytes name)
{
    for (size_t i = 0; i < d->count; i++) {
        if (d->files[i].exists || !bytes_equal(bytes_str(d->files[i].name), name)) continue;
        return put_fail(
            ERR_REFUSED,
            "%s is a built-in recipe, so your file needs another name. If you intend to "
            "replace the built-in recipe, first deploy the file with `tidelock recipe "
            "put --shipped`",
            d->files[i].name);
    }
    return 0;
}

static int check_built_ins(const struct put_directory *d)
{
    void *status = NULL;
    const void *item;
    const char *name;
    size_t len = 0, item_len, name_len;
    int code = tl_status(d->client, &status, &len);

    for (size_t i = 0;
         code == 0 && tl_value_item(status, len, "shipped", i, &item, &item_len); i++) {
        if (tl_value_text(item, item_len, NULL, &name, &name_len)) {
            code = reject_built_in(d, bytes_of(name, name_len));
        }
    }
    tl_free(status);
    return code;
}

static void pack_write(struct buf *ops, const struct put_file *f)
{
    pack_array(ops, 4);
    pack_cstr(ops, f->exists ? "set" : "create");
    pack_node(ops, RECIPES, f->name, "");
    pack_bin(ops, buf_bytes(&f->source));
    if (f->exists) {
        pack_int(ops, f->version);
        return;
    }
    pack_map(ops, 1);
    pack_cstr(ops, "parents");
    pack_bool(ops, true);
}

static int store_changes(struct put_directory *d)
{
    struct client_call call;
    int code = compare_all(d);

    if (code != 0 || d->differing == 0 || (code = check_built_ins(d)) != 0) return code;
    call_begin(&call, d->client, METHOD_MULTI);
    struct buf *ops = call_arg(&call);

    pack_array(ops, (uint32_t) d->differing);
    for (size_t i = 0; i < d->count; i++) {
        if (d->files[d->order[i]].differs) pack_write(ops, &d->files[d->order[i]]);
    }
    return call_wait(&call, &(struct call_out){ 0 });
}

/* The servers have found that the files are those of an older release. */
static bool is_replaced(int code)
{
    return code == ERR_REFUSED && strcmp(tl_recipe_code(), "replaced") == 0;
}

static void log_kept(tl_client *c)
{
    client_lock(c);
    log_event(c, (tl_log_event){ .level = TL_LOG_WARNING,
                                 .event = "recipes_kept",
                                 .cause = tl_message() });
    client_unlock(c);
}

/* Another instance of the program may be storing the same files. */
static bool may_be_a_race(int code)
{
    return code == ERR_BAD_VERSION || code == ERR_NODE_EXISTS || code == ERR_NO_NODE ||
           (code == ERR_REFUSED && !is_replaced(code));
}

static int check_migration(tl_client *c, const struct put_file *f)
{
    char *reason = NULL;
    size_t len;
    int code = get_node(c, MIGRATIONS, f->name, ".failed",
                        &(struct call_out){ .data = &reason, .len = &len });

    if (code == 0) {
        code = put_fail(ERR_REFUSED,
                        "the data migration of recipe %s failed and was undone: %s",
                        f->name, reason != NULL ? reason : "");
    }
    tl_free(reason);
    return code == ERR_NO_NODE ? 0 : code;
}

static int deploy(struct put_directory *d, size_t *stored)
{
    int code = store_changes(d);

    for (int attempt = 1; attempt < PUT_ATTEMPTS && may_be_a_race(code); attempt++) {
        code = store_changes(d);
    }
    if (is_replaced(code)) {
        log_kept(d->client);
        return 0;
    }
    const size_t changed = d->differing;

    if (code == 0) code = compare_all(d);
    for (size_t i = 0; i < d->count && code == 0; i++) {
        if (d->files[i].differs) code = check_migration(d->client, &d->files[i]);
    }
    if (code == 0 && stored != NULL) *stored = changed;
    return code;
}

int tl_put_recipes(tl_client *c, const char *directory, size_t *stored)
{
    CLIENT_RETAINED(c);
    struct put_directory d = { .client = c };

    if (stored != NULL) *stored = 0;
    if (directory == NULL)
        return client_fail(ERR_BAD_PARAMS, "the recipe directory must not be NULL");
    int code = read_directory(&d, directory);

    if (code == 0) code = deploy(&d, stored);
    for (size_t i = 0; i < d.count; i++) buf_fini(&d.files[i].source);
    free(d.files);
    free(d.order);
    return code;
}
