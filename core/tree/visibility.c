#include "core/tree/visibility.h"

#include "core/tree/node.h"
#include "core/tree/path.h"

enum { LOOKUP_STEPS = 16, PATH_BYTES_OF_A_STEP = 16 };

static bool find_acl(struct observer *o, struct bytes path, struct bytes *acl)
{
    struct node n;

    o->steps += LOOKUP_STEPS + path.len / PATH_BYTES_OF_A_STEP;
    if (o->past_acl != NULL) return o->past_acl(o, path, acl);
    *acl = node_read_head(o->view, path, &n) ? n.acl : (struct bytes){ 0 };
    return true;
}

enum visibility visibility_walk(struct observer *o, struct bytes top, struct bytes path)
{
    struct bytes acl;

    for (;; path = path_parent(path)) {
        o->hiding_len = path.len;
        if (!find_acl(o, path, &acl)) return ACL_IS_LOST;
        if (!acl_admits(o->subject, path, acl, ACL_READ, &o->steps)) return HIDDEN_NODE;
        if (path.len <= top.len) return VISIBLE;
    }
}

bool visibility_has_past(struct observer *o, struct bytes path)
{
    struct bytes acl;

    return rules_let(o->subject.who, PERMISSION_WRITE, path) && find_acl(o, path, &acl) &&
           acl_admits(o->subject, path, acl, ACL_WRITE, &o->steps);
}

struct bytes visibility_config_of(struct bytes path)
{
    const struct bytes directory = BYTES_LIT("/.versions/");
    const size_t tail = directory.len + strlen("0000000042");
    uint64_t number;

    if (path.len <= tail ||
        !bytes_begin_with(bytes_of(path.ptr + path.len - tail, tail), directory) ||
        !path_sequence_number(path, &number))
        return (struct bytes){ 0 };
    return bytes_of(path.ptr, path.len - tail);
}
