#include "cli/import_export/copy_lifetimes.h"

#include <fnmatch.h>
#include <stdlib.h>

#include "cli/common/report.h"

enum { TTL_MS_MIN = 1000 }; /* A node must outlast the request that creates its children. */

struct copy_lifetime {
    char *pattern;
    int flags;       /* of fnmatch() */
    uint64_t ttl_ms; /* 0: a container */
    bool used;
};

static bool parse_ttl(struct copy_lifetime *one)
{
    char *equals = strrchr(one->pattern, '=');

    if (equals == NULL) return false;
    *equals = '\0';
    return options_read_number(equals + 1, TTL_MS_MIN, TTL_MS_MAX, &one->ttl_ms);
}

static bool parse_pattern(struct copy_lifetime *one)
{
    const char *deep = strstr(one->pattern, "**");
    const size_t len = strlen(one->pattern);

    one->flags = FNM_PATHNAME | (deep != NULL ? FNM_LEADING_DIR : 0);
    if (one->pattern[0] != '/' || one->pattern[len - 1] == '/') return false;
    return deep == NULL || (deep[-1] == '/' && deep[2] == '\0');
}

static bool parse_list(struct copy_lifetimes *l, const char *text, bool has_ttl)
{
    if (text == NULL) return true;
    for (const char *end = text; *text != '\0' || *end == ','; text = end + (*end == ',')) {
        end = strchrnul(text, ',');
        l->at = mem_grow(l->at, (l->count + 1) * sizeof *l->at);
        struct copy_lifetime *one = &l->at[l->count++];

        *one = (struct copy_lifetime){ .pattern = strndup(text, (size_t) (end - text)) };
        if ((has_ttl && !parse_ttl(one)) || !parse_pattern(one)) return false;
    }
    return true;
}

int copy_lifetimes_read(struct copy_lifetimes *l, const struct options *o)
{
    if (!parse_list(l, options_text(o, FLAG_TTL_NODES, NULL), true)) {
        return report_usage(o->command,
                            "--ttl-nodes needs absolute paths, each with a TTL of at least "
                            "1000 ms, such as '/leases/*=60000,/cache/**=5000'");
    }
    if (!parse_list(l, options_text(o, FLAG_CONTAINERS, NULL), false)) {
        return report_usage(o->command,
                            "--containers needs absolute paths, such as "
                            "'/jobs/*/lock,/locks/**'; ** must be the last name");
    }
    return CLI_OK;
}

void copy_lifetimes_fini(struct copy_lifetimes *l)
{
    for (size_t i = 0; i < l->count; i++) free(l->at[i].pattern);
    free(l->at);
}

/* The first match wins, and the TTL patterns come first. */
static struct copy_lifetime *find(const struct copy_lifetimes *l, const char *path)
{
    for (size_t i = 0; i < l->count && strlen(path) > 1; i++) {
        if (fnmatch(l->at[i].pattern, path, l->at[i].flags) == 0) return &l->at[i];
    }
    return NULL;
}

bool copy_lifetimes_apply(struct copy_lifetimes *l, struct copy_node *from,
                          struct copy_node *to)
{
    struct copy_lifetime *named = find(l, from->path);

    if (named == NULL) return true;
    if (named->ttl_ms != 0) to->has_ttl = false;
    if (!from->exists || from->ephemeral) return true;
    named->used = true;
    from->ttl_ms = named->ttl_ms;
    from->container = named->ttl_ms == 0;
    if (!to->exists || to->ephemeral) return true;
    return to->ttl_ms == from->ttl_ms && to->container == from->container;
}

bool copy_lifetimes_cover_parent(const struct copy_lifetimes *l, const char *path)
{
    if (l->count == 0) return false;
    char *parent = strndup(path, (size_t) (strrchr(path, '/') - path));
    const bool covered = find(l, parent) != NULL;

    free(parent);
    return covered;
}

void copy_lifetimes_warn_of_unused(const struct copy_lifetimes *l, const struct options *o)
{
    for (size_t i = 0; i < l->count; i++) {
        if (l->at[i].used) continue;
        report_note(
            o->command,
            "the pattern %s applied to no node; patterns are full paths, including any "
            "chroot",
            l->at[i].pattern);
    }
}
