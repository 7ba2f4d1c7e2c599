/* recipe_viewer.h -- decides what a user may see of diagnostics: recipe statistics, logs, waiting
 * calls, explanations, busy paths, slow and denied requests, and metrics.
 *
 * An owned recipe reads only what its owner may read (recipe_owner.h), so the owner may see
 * everything about its runs. Other users see only what they can read directly, or what they
 * sent themselves. The `monitor` permission shows that requests and runs took place, but not
 * their arguments, their messages or the paths that the user may not read. Pure. */
#ifndef CORE_MACHINE_RECIPE_VIEWER_H
#define CORE_MACHINE_RECIPE_VIEWER_H

#include "core/access/permissions.h"
#include "core/tree/tx.h"

struct recipe_viewer {
    bool sees_all;     /* an administrator, or any user of a server that is not closed */
    bool is_anonymous; /* as in struct acl_subject */
    bool monitors;     /* `sees_all`, or the user has the `monitor` permission */
    char name[ACCESS_NAME_MAX + 1];
    struct kv_view *state;
    const struct rules *rules; /* NULL: none */
    struct bytes args;         /* of the call that is being explained; set by the caller */
};

/* The arguments are those of permissions_check(). The viewer is valid until the state's
 * rules change. */
struct recipe_viewer viewer_of(struct permissions *p, uint64_t changed, uint64_t by);
/* The client whose request `t` is, on a closed server. Without one, the viewer sees nothing. */
struct recipe_viewer viewer_of_writer(struct tx *t);

/* Whether the viewer may see everything about a run of `recipe` that belonged to `owner`. */
bool viewer_sees_run(const struct recipe_viewer *v, struct bytes recipe, const char *owner);
/* The same for a run of the current version, or of the replaced version that this zxid
 * stored. */
bool viewer_sees_version(const struct recipe_viewer *v, struct bytes recipe,
                         uint64_t replaced_version);

/* Whether the viewer may see the counters of a function: it monitors, or may call the function. */
bool viewer_sees_counters(const struct recipe_viewer *v, struct bytes recipe,
                          struct bytes function);

/* Whether the viewer may read the node. */
bool viewer_sees_path(const struct recipe_viewer *v, struct bytes path);
/* Returns `path` if a listing would show the node (visibility.h), and VIEWER_HIDDEN otherwise. A path that may have
 * been cut to `bytes_max` is hidden too, because a deny rule could name the whole path. */
struct bytes viewer_path(const struct recipe_viewer *v, struct bytes path,
                         size_t bytes_max);

/* Whether `text` is a path that the viewer may read, or is part of `args`. */
bool viewer_sees_text(const struct recipe_viewer *v, struct bytes text);

/* Longer arguments are not searched, because each step of a run would search them again. */
enum { VIEWER_ARGS_BYTES_MAX = 1024 };

#define VIEWER_HIDDEN "(hidden)"

#endif
