/* put_recipes.c -- tl_put_recipes(), by the algorithm in clients/WRITING.md.
 *
 * It builds its own requests, because recipes are outside the client's prefix. */
#include <dirent.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "core/base/limits.h"
#include "core/base/os_file.h"
#include "core/base/os_input.h"
#include "core/client/call.h"

enum { PUT_ATTEMPTS = 3, MIGRATION_POLL_MS = 50 };

struct put_directory {
    tl_client *client;
    struct buf files; /* packed pairs of a name and a source */
    uint32_t count;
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
    struct buf path = { 0 }, source = { 0 };

    if (d->files.len > REQUEST_BYTES_MAX)
        return put_fail(ERR_TOO_LARGE, "the files in %s exceed 1 MiB", directory);
    buf_printf(&path, "%s/%s", directory, file);
    buf_put_u8(&path, 0);
    const int code = read_source((const char *) path.ptr, &source);

    d->count++;
    pack_array(&d->files, 2);
    pack_str(&d->files, bytes_of(file, strlen(file) - strlen(".lua")));
    pack_bin(&d->files, source.len > 0 ? buf_bytes(&source) : BYTES_LIT(""));
    buf_fini(&source);
    buf_fini(&path);
    return code;
}

static int read_directory(struct put_directory *d, const char *directory)
{
    struct dirent **entries;
    const int count = scandir(directory, &entries, is_recipe_file, alphasort);
    int code = 0;

    if (count < 0) return put_fail(ERR_BAD_PARAMS, "%s: %s", directory, strerror(errno));
    for (int i = 0; i < count; i++) {
        if (code == 0) code = add_file(d, directory, entries[i]->d_name);
        free(entries[i]);
    }
    free(entries);
    return code;
}

/* --- the cluster --- */

static int request_plan(const struct put_directory *d, bool verifies, void **plan,
                        size_t *len)
{
    struct client_call call;

    call_begin(&call, d->client, METHOD_RECIPE_PLAN);
    call.whole = true;
    struct buf *files = call_arg(&call);

    pack_array(files, d->count);
    buf_put_bytes_raw(files, buf_bytes(&d->files));
    pack_bool(call_option(&call, "verify"), verifies);
    return call_wait(&call, &(struct call_out){ .value = plan, .value_len = len });
}

/* Returns the first plan in which no migration is running. The caller frees it. */
static int await_plan(const struct put_directory *d, bool verifies, void **plan,
                      size_t *len)
{
    const void *name;
    size_t name_len;
    int code;

    while ((code = request_plan(d, verifies, plan, len)) == 0 &&
           tl_value_item(*plan, *len, "migrating", 0, &name, &name_len)) {
        tl_free(*plan);
        *plan = NULL;
        if ((code = tl_sleep(d->client, MIGRATION_POLL_MS)) != 0) break;
    }
    return code;
}

static int send_ops(tl_client *c, const msgpack_object *ops, size_t *changed)
{
    struct client_call call;

    if (ops == NULL || ops->type != MSGPACK_OBJECT_ARRAY)
        return client_fail(ERR_BAD_MESSAGE, "the result of recipe.plan has no `ops`");
    *changed = ops->via.array.size;
    if (*changed == 0) return 0;
    call_begin(&call, c, METHOD_MULTI);
    pack_object(call_arg(&call), ops);
    call_guard(&call, NULL);
    return call_wait(&call, &(struct call_out){ 0 });
}

static int store_changes(const struct put_directory *d, size_t *changed)
{
    msgpack_unpacked decoded;
    void *plan = NULL;
    size_t len = 0;
    int code = await_plan(d, false, &plan, &len);

    msgpack_unpacked_init(&decoded);
    if (code == 0) {
        (void) msgpack_unpack_next(&decoded, plan, len, NULL); /* nil if it fails */
        code = send_ops(d->client, rpc_member(&decoded.data, "ops"), changed);
    }
    msgpack_unpacked_destroy(&decoded);
    tl_free(plan);
    return code;
}

/* Another instance of the program may be storing the same files. */
static bool may_be_a_race(int code)
{
    return code == ERR_BAD_VERSION || code == ERR_NODE_EXISTS || code == ERR_NO_NODE ||
           code == ERR_REFUSED;
}

static int deploy(const struct put_directory *d, size_t *stored)
{
    void *plan = NULL;
    size_t len = 0, changed = 0;
    int code = store_changes(d, &changed);

    for (int attempt = 1; attempt < PUT_ATTEMPTS && may_be_a_race(code); attempt++) {
        code = store_changes(d, &changed);
    }
    if (code == 0 && changed > 0) code = await_plan(d, true, &plan, &len);
    tl_free(plan);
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
    buf_fini(&d.files);
    return code;
}
