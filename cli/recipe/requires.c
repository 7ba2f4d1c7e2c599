#include "cli/recipe/requires.h"

#include <stdio.h>
#include <unistd.h>

#include "cli/common/report.h"
#include "core/base/limits.h"
#include "core/base/os_file.h"
#include "core/base/os_input.h"

/* Appends the file's content. Returns false if it is unreadable or too large for a recipe. */
static bool read_file(const char *path, struct buf *source)
{
    const int fd = os_input_open(path);
    const bool done = fd >= 0 && os_read_all(fd, source, REQUEST_BYTES_MAX);

    if (fd >= 0) close(fd);
    return done && source->len > 0 && source->len <= REQUEST_BYTES_MAX;
}

static bool find(void *ctx, struct bytes name, struct bytes *source)
{
    struct libraries *l = ctx;
    const char *slash = strrchr(l->file, '/');
    const int folder = slash == NULL ? 0 : (int) (slash - l->file + 1);
    char path[4096];
    size_t i = 0;

    while (i < l->count && !bytes_equal(bytes_str(l->at[i].name), name)) i++;
    if (i == l->count) {
        if (i == LIBRARIES_MAX || !recipe_name_is_legal(name)) return false;
        snprintf(l->at[i].name, sizeof l->at[i].name, "%.*s", PRINTED(name));
        snprintf(path, sizeof path, "%.*s%s.lua", folder, l->file, l->at[i].name);
        recipe_match_extension(path);
        if (!read_file(path, &l->at[i].source)) {
            buf_fini(&l->at[i].source);
            return false;
        }
        l->count++;
    }
    *source = buf_bytes(&l->at[i].source);
    return true;
}

struct host_beside libraries_begin(struct libraries *l, const char *file)
{
    *l = (struct libraries){ .file = file };
    if (strcmp(file, "-") == 0) return (struct host_beside){ 0 };
    return (struct host_beside){ find, l };
}

void libraries_fini(struct libraries *l)
{
    for (size_t i = 0; i < l->count; i++) buf_fini(&l->at[i].source);
    l->count = 0;
}
