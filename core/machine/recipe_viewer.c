#include "core/machine/recipe_viewer.h"

#include "core/machine/recipe_owner.h"
#include "core/tree/path.h"
#include "core/tree/visibility.h"

struct recipe_viewer viewer_of(struct permissions *p, uint64_t changed, uint64_t by)
{
    struct recipe_viewer v = { .state = p->state };

    v.sees_all =
        p->mode != ACCESS_CLOSED || permissions_grant(p, changed, by, CLUSTER_ADMIN);
    v.monitors = v.sees_all || permissions_grant(p, changed, by, CLUSTER_MONITOR);
    v.is_anonymous = permissions_is_anonymous(p, changed, by);
    if (v.sees_all) return v;
    const struct bytes name = permissions_limited_user(p, changed, by);

    memcpy(v.name, name.ptr, name.len);
    v.rules = permissions_of_user(p, changed, bytes_str(v.name));
    return v;
}

struct recipe_viewer viewer_of_writer(struct tx *t)
{
    struct recipe_viewer v = { .state = &t->over.view };
    struct access_principal who;

    if (t->by == PRINCIPAL_UNCHECKED || !principal_find(v.state, t->by, &who)) return v;
    memcpy(v.name, who.name, sizeof v.name);
    v.rules = owner_rules(t, bytes_str(v.name));
    v.sees_all = who.admin || (v.rules != NULL && rules_grant(v.rules, CLUSTER_ADMIN));
    return v;
}

bool viewer_sees_run(const struct recipe_viewer *v, struct bytes recipe, const char *owner)
{
    return v->sees_all || (v->rules != NULL && strcmp(owner, v->name) == 0 &&
                           rules_deploy(v->rules, recipe));
}

bool viewer_sees_version(const struct recipe_viewer *v, struct bytes recipe,
                         uint64_t replaced_version)
{
    struct recipe_owner owner;

    if (v->sees_all) return true;
    if (!owner_read(v->state, recipe, &owner)) return false;
    return (replaced_version == 0 || replaced_version >= owner.since) &&
           viewer_sees_run(v, recipe, owner.name);
}

bool viewer_sees_counters(const struct recipe_viewer *v, struct bytes recipe,
                          struct bytes function)
{
    struct recipe_owner owner;

    return v->sees_all || v->monitors ||
           rules_may_call(v->rules, recipe, function, owner_read(v->state, recipe, &owner));
}

bool viewer_sees_path(const struct recipe_viewer *v, struct bytes path)
{
    return v->sees_all || (v->rules != NULL && path_check(path) == 0 &&
                           rules_may(v->rules, 0, PERMISSION_READ, path));
}

struct viewer_request {
    struct permission_request who;
    const struct rules *rules;
};

static bool may(const struct permission_request *who, unsigned right, struct bytes path)
{
    return rules_may(((const struct viewer_request *) who)->rules, 0,
                     (enum permission)(right & ~(unsigned) PERMISSION_ALONE), path);
}

/* The path is a client's text, and may have been cut. */
static bool is_in_private_directory(const struct recipe_viewer *v, struct bytes path)
{
    const struct viewer_request user = { { .name = v->name, .may = may }, v->rules };
    struct observer o = { .subject = { v->sees_all ? NULL : &user.who, v->is_anonymous },
                          .view = v->state };

    if (v->sees_all && !v->is_anonymous) return false;
    while (path.len > 0 && path.ptr[--path.len] != '/') continue;
    return path.len > 0 && path_check_long(path) == 0 &&
           visibility_walk(&o, BYTES_LIT("/"), path) != VISIBLE;
}

struct bytes viewer_path(const struct recipe_viewer *v, struct bytes path, size_t bytes_max)
{
    enum { CHARACTER_BYTES_MAX = 4 }; /* a cut does not split a character */
    const bool is_whole = path.len + CHARACTER_BYTES_MAX <= bytes_max;
    const bool may_read = v->sees_all || (is_whole && viewer_sees_path(v, path));

    return may_read && !is_in_private_directory(v, path) ? path : BYTES_LIT(VIEWER_HIDDEN);
}

static bool contains(struct bytes all, struct bytes part)
{
    return part.len <= all.len && memmem(all.ptr, all.len, part.ptr, part.len) != NULL;
}

bool viewer_sees_text(const struct recipe_viewer *v, struct bytes text)
{
    if (text.len == 0 || viewer_sees_path(v, text)) return true;
    return v->args.len <= VIEWER_ARGS_BYTES_MAX && contains(v->args, text);
}
