#include "core/machine/acl_auth.h"

#include "core/access/permissions.h"
#include "core/base/errors.h"
#include "core/tree/acl_access.h"

struct tx_acl_mode acl_auth_enter(struct tx *t, const struct script_call *call)
{
    const struct tx_acl_mode before = t->acls;

    t->acls.are_checked = false;
    if (call->event != NULL && t->permissions != NULL)
        t->acls.is_anonymous = t->permissions->mode == ACCESS_OPEN;
    return before;
}

static bool hides(struct tx *t, struct bytes path, const struct node *n)
{
    const struct acl_subject subject = { t->who, t->acls.is_anonymous };
    uint64_t steps = 0;

    return !acl_admits(subject, path, n->acl, ACL_READ, &steps);
}

bool acl_auth_hides_event(struct tx *t, const struct script_call *call)
{
    struct node n;

    if (call->event == NULL || call->event->path.len == 0) return false;
    if (t->who == NULL && !t->acls.is_anonymous) return false;
    const struct bytes path = call->event->path;
    const bool exists = node_read_head(&t->over.view, path, &n);

    if (exists && hides(t, path, &n)) return true;
    if (t->tally.private_deleted_zxid != t->zxid) return false;
    /* A deleted node's ACL is only in the state below, and lost if the transaction created it. */
    return node_read_head(t->permissions->state, path, &n) ? hides(t, path, &n) : !exists;
}

void acl_auth_redact(struct script_result *out)
{
    if (out->outcome != SCRIPT_ERROR) return;
    buf_clear(&out->value);
    buf_clear(&out->message);
    buf_put_text(&out->message,
                 "a validating trigger rejected the change. Its message is hidden, because "
                 "the node's ZooKeeper ACL does not let that recipe read the node");
}

void acl_auth_leave(struct tx *t, struct tx_acl_mode before, bool is_outermost,
                    struct script_result *out)
{
    const uint64_t fuel = out->fuel;

    t->acls = before;
    if (t->acl_denial.len == 0) return;
    script_result_clear(out);
    out->fuel = fuel;
    out->outcome = SCRIPT_ERROR;
    out->code = ERR_NOT_PERMITTED;
    buf_put_bytes_raw(&out->message, buf_bytes(&t->acl_denial));
    if (is_outermost) buf_clear(&t->acl_denial);
}
