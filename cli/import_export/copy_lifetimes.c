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

static bool parse_pattern(struct copy_lifetime *one)
{
    const char *deep = strstr(one->pattern, "**");
    const size_t len = strlen(one->pattern);

    one->flags = FNM_PATHNAME | (deep != NULL ? FNM_LEADING_DIR : 0);
    if (one->pattern[0] != '/' || one->pattern[len - 1] == '/') return false;
    return deep == NULL || (deep[-1] == '/' && deep[2] == '\0');
}

static int refuse_pattern(const struct options *o, enum flag flag)
{
    return report_usage(o->command,
                        "--%s needs absolute paths, such as '%s'; ** must be the "
                        "last name",
                        options_flag(flag).name,
                        flag == FLAG_TTL_NODES ? "/leases/*=60s,/cache/**=5m"
                                               : "/jobs/*/lock,/locks/**");
}

static int parse_ttl(struct copy_lifetime *one, const struct options *o)
{
    char *equals = strrchr(one->pattern, '=');

    if (equals == NULL) return refuse_pattern(o, FLAG_TTL_NODES);
    *equals++ = '\0';
    if (options_read_duration(equals, TTL_MS_MIN, TTL_MS_MAX, &one->ttl_ms)) return CLI_OK;
    return options_refuse_duration(o->command, "ttl-nodes", equals, TTL_MS_MIN, TTL_MS_MAX);
}

static int parse_list(struct copy_lifetimes *l, const struct options *o, enum flag flag)
{
    const char *text = options_text(o, flag, "");

    for (const char *end = text; *text != '\0' || *end == ','; text = end + (*end == ',')) {
        end = strchrnul(text, ',');
        l->at = mem_grow(l->at, (l->count + 1) * sizeof *l->at);
        struct copy_lifetime *one = &l->at[l->count++];

        *one = (struct copy_lifetime){ .pattern = strndup(text, (size_t) (end - text)) };
        const int status = flag == FLAG_TTL_NODES ? parse_ttl(one, o) : CLI_OK;

        if (status != CLI_OK) return status;
        if (!parse_pattern(one)) return refuse_pattern(o, flag);
    }
    return CLI_OK;
}

int copy_lifetimes_read(struct copy_lifetimes *l, const struct options *o)
{
    const int status = parse_list(l, o, FLAG_TTL_NODES);

    return status == CLI_OK ? parse_list(l, o, FLAG_CONTAINERS) : status;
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
