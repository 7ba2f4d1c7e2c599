/* fence.c -- a loss fences the client.
 *
 * A write without a guard lists every grant that the program has not finished with, held or lost,
 * and the servers check the list in the write's own transaction. The list is made under the lock
 * that also orders the session's writes, so a write that names a grant precedes its release.
 * The client itself refuses a write only after a loss that the servers may not have seen yet.
 * Beyond LISTED_MAX grants, a write lists only those that are known to be lost. */
#include "core/client/grants.h"

enum { LISTED_MAX = 1000 };

static const char DAMAGED[] =
    GUARDS_VARIABLE " is damaged: pass it on unchanged, or unset it";

static void refuse(struct client_call *call, int code, struct bytes path,
                   const char *reason)
{
    const struct bytes shown = prefix_strip(call->client, path);

    if (call->code != 0) return;
    buf_printf(&call->why_text, "%.*s %s, or pass UNGUARDED as the write's guard",
               (int) shown.len, (const char *) shown.ptr, reason);
    buf_put_u8(&call->why_text, 0);
    call_fail(call, code, (const char *) call->why_text.ptr);
}

static void add_hold(struct client_call *call, struct guard_entries *list,
                     const struct hold *h, uint64_t now_ms)
{
    if (h->has_expired) {
        refuse(call, h->in_block ? ERR_GUARD_FAILED : ERR_SESSION_EXPIRED, h->path,
               "was lost with its session: release that grant first");
    } else if (now_ms >= h->deadline_ms) {
        refuse(call, ERR_GUARD_FAILED, h->path,
               "was lost at its time limit: release that grant first");
    }
    if (call->client->holds.count > LISTED_MAX && !h->lost) return;
    if (h->paths.len == 0) guard_entries_add(list, h->path, h->token);
    for (struct reader r = reader_of(buf_bytes(&h->paths)); reader_left(&r) > 0;)
        guard_entries_add(list, read_bytes(&r, SIZE_MAX), h->token);
}

static void add_client(struct client_call *call, struct guard_entries *list)
{
    const struct bytes node = ephemerals_first_lost(call->client);
    const uint64_t now_ms = list_empty(&call->client->fence) ? 0 : client_now_ms();

    LIST_EACH(at, &call->client->fence)
    add_hold(call, list, CONTAINER_OF(at, struct hold, in_fence), now_ms);
    if (node.len == 0 || (call->creates_ephemeral && call->request.method == METHOD_CREATE))
        return;
    refuse(call, ERR_SESSION_EXPIRED, node,
           "was an ephemeral node of an expired session: create it again, call "
           "reopen_session");
}

static bool put_option(struct client_call *call, const char *name,
                       struct guard_entries *list)
{
    if (!guard_entries_add_lines(list, call->context) ||
        !guard_entries_add_lines(list, call->client->job_guards)) {
        call_fail(call, ERR_CONFIG, DAMAGED);
    }
    const uint32_t count = guard_entries_take(list, name, &call->options);

    call->request.options_count += count;
    return count > 0;
}

/* Only a limit that the servers know exempts a wait from deadlock detection. */
static void put_holding(struct client_call *call)
{
    const tl_scope *scope = scope_current();

    if (!put_option(call, "holding", &call->holding)) return;
    if (scope == NULL || scope->deadline_ms == NEVER_MS || call->request.wait_ms != 0)
        return;
    const uint64_t now_ms = client_now_ms();

    call->request.wait_ms = scope->deadline_ms > now_ms ? scope->deadline_ms - now_ms : 1;
}

/* release_begin() deals with a release that is sent. */
static void note_end(const struct client_call *call, enum grant_role role)
{
    struct call_params p;

    call_params_read(&p, METHOD_CALL, buf_bytes(&call->params));
    struct hold *h = hold_find(call->client, rpc_uint(call_argument(&p, "token"), 0));

    if (h != NULL && h->has_expired) (void) hold_release(call->client, &p.args.data);
    else if (h != NULL && call->code == 0 && role == GRANT_END)
        hold_set_fence(call->client, h, false);
    call_params_fini(&p);
}

void fence_call(struct client_call *call)
{
    tl_client *c = call->client;
    const enum grant_role role = call_role(call);
    struct guard_entries list = { 0 };

    if (role == GRANT_END || (role == GRANT_RELEASE && call->code != 0))
        note_end(call, role);
    /* The write may delete one of the grants, or later writes may not list them. */
    if (call->request.write && !list_empty(&c->fence) &&
        (!call->grant.is_typed || c->holds.count >= LISTED_MAX))
        client_core_report_deletions(c->core);
    if (call->fence == FENCE_NONE || call->persists) return;
    if (role == GRANT_NONE) {
        if (call->fence == FENCE_CLIENT) add_client(call, &list);
        (void) put_option(call, "fence", &list);
    }
    if (call->request.method == METHOD_CALL &&
        (role == GRANT_NONE || role == GRANT_ACQUIRE))
        put_holding(call);
}

void fence_node_deleted(void *client, struct bytes path, uint64_t token, bool by_owner)
{
    struct hold *h = hold_find(client, token);

    ephemerals_forget(client, path);
    if (h == NULL || !hold_has_node(h, path)) return;
    if (!by_owner) h->lost = true;
    else if (!h->in_block) hold_set_fence(client, h, false);
}
