/* member.c -- `tidelock member`: who belongs to the cluster, and changes of that.
 *
 * Each change names the configuration that it is meant for, so it is sent again by itself when
 * a connection is lost. What is printed is the configuration behind the change. */
#include <stdio.h>
#include <unistd.h>

#include "cli/common/ask.h"
#include "cli/common/clock.h"
#include "cli/commands.h"
#include "cli/common/fields.h"
#include "cli/common/json.h"
#include "cli/cluster/member.h"
#include "cli/cluster/placement.h"
#include "cli/cluster/spare_check.h"
#include "cli/common/report.h"
#include "core/base/errors.h"
#include "core/base/removed_members.h"

enum { LOOK_US = 100000, WORD_MAX = 16, COMES_MS = 5000 /* until a new server is a member */ };

struct listed { /* one member, as a result has it */
    uint64_t id, incarnation;
    char kind[WORD_MAX];
    struct bytes peer, client, zone;
    uint64_t lead_priority;
};

static struct listed member_of(const msgpack_object *o)
{
    struct listed m = { .id = rpc_uint(rpc_member(o, "id"), 0),
                        .incarnation = rpc_uint(rpc_member(o, "incarnation"), 0),
                        .peer = rpc_bytes(rpc_member(o, "peer")),
                        .zone = rpc_bytes(rpc_member(o, "zone")),
                        .lead_priority = rpc_uint(rpc_member(o, "lead_priority"), 0),
                        .client = rpc_bytes(rpc_member(o, "client")) };
    const struct bytes kind = rpc_bytes(rpc_member(o, "kind"));

    snprintf(m.kind, sizeof m.kind, "%.*s", (int) (kind.len < WORD_MAX ? kind.len : 0),
             (const char *) kind.ptr);
    return m;
}

/* --- printing --- */

static void put_json_member(struct buf *text, const struct listed *m)
{
    buf_printf(text, "{\"id\":%llu,\"kind\":\"%s\",\"incarnation\":\"%016llx\",\"peer\":",
               (unsigned long long) m->id, m->kind, (unsigned long long) m->incarnation);
    json_put_string(text, m->peer);
    buf_put_bytes_raw(text, BYTES_LIT(",\"client\":"));
    json_put_string(text, m->client);
    placement_put_json(text, m->zone, m->lead_priority);
    buf_put_u8(text, '}');
}

static void put_plain_member(struct buf *text, const struct listed *m, bool has_placement)
{
    const struct bytes client = m->client.len > 0 ? m->client : BYTES_LIT("-");

    buf_printf(text, "%-3llu %-8s %-24.*s %-*.*s", (unsigned long long) m->id, m->kind,
               (int) m->peer.len, (const char *) m->peer.ptr, has_placement ? 24 : 0,
               (int) client.len, (const char *) client.ptr);
    if (has_placement) placement_put_columns(text, m->zone, m->lead_priority);
    buf_put_text(text, m->incarnation == 0 ? " place kept\n" : "\n");
}

static bool lists_placement(const msgpack_object *list)
{
    for (uint32_t i = 0; i < list->via.array.size; i++) {
        if (rpc_member(&list->via.array.ptr[i], "zone") != NULL) return true;
    }
    return false;
}

static void print_members(void *ctx, const msgpack_object *result)
{
    const struct printer *p = ctx;
    const msgpack_object *id = rpc_member(result, "id"),
                         *list = rpc_member(result, "members");
    const unsigned long long number = rpc_uint(rpc_member(result, "number"), 0);

    if (list == NULL || list->type != MSGPACK_OBJECT_ARRAY) return;
    const bool has_placement = lists_placement(list);

    if (p->o->json) {
        buf_printf(p->text, "{\"number\":%llu,", number);
        if (id != NULL)
            buf_printf(p->text, "\"id\":%llu,", (unsigned long long) rpc_uint(id, 0));
        buf_put_bytes_raw(p->text, BYTES_LIT("\"members\":["));
    } else {
        buf_printf(p->text, "configuration %llu\n%-3s %-8s %-24s %s\n", number, "id",
                   "kind", "peer",
                   has_placement ? "client                  " PLACEMENT_HEADINGS : "client");
    }
    for (uint32_t i = 0; i < list->via.array.size; i++) {
        const struct listed m = member_of(&list->via.array.ptr[i]);

        if (p->o->json && i > 0) buf_put_u8(p->text, ',');
        if (p->o->json) {
            put_json_member(p->text, &m);
        } else {
            put_plain_member(p->text, &m, has_placement);
        }
    }
    if (p->o->json) buf_put_bytes_raw(p->text, BYTES_LIT("]}\n"));
}

/* --- asking --- */

/* Word `at` as an id; 0 when it is none, which was told. */
static uint64_t id_of(const struct options *o, size_t at)
{
    uint64_t id;

    if (options_read_number(o->words[at], 1, NODES_MAX, &id)) return id;
    report_usage(o->command, "a member ID must be 1 to %u, not '%s'", NODES_MAX,
                 o->words[at]);
    return 0;
}

/* --- changing --- */

static void take_number(void *ctx, const msgpack_object *result)
{
    uint64_t *number = ctx;

    *number = rpc_uint(rpc_member(result, "number"), 0);
}

typedef void (*put_fn)(struct ask *a); /* what is asked, from the command's words and flags */

static int change_once(const struct options *o, enum method method, put_fn put,
                       struct remote *remote, struct printer *p, int *refusal)
{
    uint64_t number = 0;
    struct ask a;

    int code = ask_plain(o, remote, METHOD_MEMBER_LIST, take_number, &number);
    if (code != 0) return code;
    /* After the number was read, so that the check is repeated if another change comes first. */
    if (method == METHOD_MEMBER_REMOVE || method == METHOD_MEMBER_DEMOTE)
        *refusal = spare_check(o, (uint32_t) id_of(o, 0));
    if (*refusal != CLI_OK) return 0;
    ask_init(&a, o, method, false);
    put(&a);
    ask_option_uint(&a, "number", number);
    return ask_send_once(&a, remote, options_given(o, FLAG_QUIET) ? NULL : print_members, p);
}

/* Of the configuration that was looked at, and of no later one: so what is sent again over a
 * new connection is not done twice. When another change came first, it looks again. */
static int change(const struct options *o, enum method method, put_fn put)
{
    const uint64_t until_ms = clock_now_ms() + o->timeout_ms;
    struct buf text = { 0 };
    struct printer p = { .o = o, .text = &text };
    struct remote remote;
    int refusal = CLI_OK;

    int code = remote_open(&remote, o, 0);
    if (code != 0) return ask_fail(o, code, remote.message);
    do {
        code = change_once(o, method, put, &remote, &p, &refusal);
    } while (code == ERR_BAD_VERSION && clock_now_ms() < until_ms);
    const int status = ask_conclude(o, &remote, code, &text);

    return refusal != CLI_OK ? refusal : status;
}

static void put_id(struct ask *a)
{
    pack_uint(&a->params, id_of(a->o, 0));
    a->args_count = 1;
}

static int change_known(const struct options *o, enum method method)
{
    return id_of(o, 0) == 0 ? CLI_USAGE : change(o, method, put_id);
}

int command_member_list(const struct options *o)
{
    struct ask a;

    ask_init(&a, o, METHOD_MEMBER_LIST, false);
    return ask_finish(&a, print_members);
}

static void put_place(struct ask *a)
{
    pack_cstr(&a->params, a->o->words[0]);
    a->args_count = 1;
    ask_text(a, FLAG_CLIENT, "client");
    ask_number(a, FLAG_ID, "id");
    ask_switch(a, FLAG_LEARNER, "learner");
}

/* The port may be left out, as in the servers' own configuration. */
int command_member_add(const struct options *o)
{
    const char *given = o->words[0], *bracket = strrchr(given, ']');
    const bool has_port = strchr(bracket == NULL ? given : bracket, ':') != NULL;
    char peer[300];
    struct options there = *o;

    snprintf(peer, sizeof peer, "%.280s%s", given, has_port ? "" : ":7401");
    there.words[0] = peer;
    return change(&there, METHOD_MEMBER_ADD, put_place);
}

int member_keep_place(const struct options *o, const char *peer, unsigned id)
{
    struct remote remote;
    struct ask a;

    int code = remote_open(&remote, o, 0);
    if (code != 0) return ask_fail(o, code, remote.message);
    ask_init_with(&a, o, METHOD_MEMBER_ADD, false, bytes_str(peer));
    ask_option_uint(&a, "id", id);
    ask_switch(&a, FLAG_LEARNER, "learner");
    code = ask_send_once(&a, &remote, NULL, NULL);
    remote_close(&remote);
    return code == 0 || code == ERR_MEMBER_EXISTS ? CLI_OK
                                                  : ask_fail(o, code, remote.message);
}

int command_member_promote(const struct options *o)
{
    return change_known(o, METHOD_MEMBER_PROMOTE);
}

int command_member_demote(const struct options *o)
{
    return change_known(o, METHOD_MEMBER_DEMOTE);
}

struct removal {
    uint64_t id;
    uint64_t number; /* of the member list */
    char peer[SERVER_TEXT_MAX]; /* "": no server has this ID */
    bool votes;
    bool never_joined; /* its address may be that of any other server */
    unsigned voters_left;
};

static void look_at_removal(void *ctx, const msgpack_object *result)
{
    struct removal *r = ctx;

    r->number = rpc_uint(rpc_member(result, "number"), 0);
    for (struct items each = field_items(result, "members"); items_next(&each);) {
        const struct listed m = member_of(each.item);
        const bool votes = strcmp(m.kind, "voter") == 0;

        r->voters_left += votes && m.id != r->id;
        r->never_joined |= m.id == r->id && m.incarnation == 0;
        if (m.id != r->id || m.incarnation == 0 || m.peer.len == 0) continue;
        r->votes = votes;
        snprintf(r->peer, sizeof r->peer, "%.*s", (int) m.peer.len, (const char *) m.peer.ptr);
    }
}

/* `method` creates or deletes the record. */
static int change_record(const struct options *o, struct remote *remote, enum method method,
                         const struct removal *r)
{
    char path[sizeof REMOVED_MEMBERS + sizeof r->peer];
    struct ask a;

    if (r->peer[0] == '\0') return 0;
    snprintf(path, sizeof path, REMOVED_MEMBERS "/%s", r->peer);
    ask_init_with(&a, o, method, false, bytes_str(path));
    if (method == METHOD_CREATE) {
        char number[24];

        snprintf(number, sizeof number, "%llu", (unsigned long long) r->number);
        pack_bin(&a.params, bytes_str(number));
        a.args_count = 2;
        ask_option_true(&a, "parents");
    }
    const int code = ask_send_once(&a, remote, NULL, NULL);

    return code == ERR_NODE_EXISTS ? 0 : code;
}

static void report_removal(const struct options *o, const struct removal *r, int record_code)
{
    if (r->never_joined) return;
    if (!options_given(o, FLAG_QUIET)) {
        report_note(o->command,
                    "now run `systemctl disable tidelockd` on the machine of the removed server %s",
                    o->words[0]);
    }
    if (record_code != 0) {
        report_note(o->command,
                    "WARNING: the removal was not recorded (%s), so the server joins again if "
                    "it starts with an empty data directory",
                    error_name(record_code));
    }
    if (!r->votes || r->voters_left >= 3) return;
    report_note(o->command,
                "WARNING: the cluster now has only %u voter%s, so one server failure causes an "
                "outage; add a server",
                r->voters_left, r->voters_left == 1 ? "" : "s");
}

/* The record comes first, so that an interrupted command never leaves a removal without it. */
int command_member_remove(const struct options *o)
{
    struct removal r = { .id = id_of(o, 0) };
    struct remote remote;

    if (r.id == 0) return CLI_USAGE;
    int code = remote_open(&remote, o, 0);
    if (code != 0) return ask_fail(o, code, remote.message);
    code = ask_plain(o, &remote, METHOD_MEMBER_LIST, look_at_removal, &r);
    const int record_code = code == 0 ? change_record(o, &remote, METHOD_CREATE, &r) : code;
    const int status = code == 0 ? change(o, METHOD_MEMBER_REMOVE, put_id)
                                 : ask_fail(o, code, remote.message);

    if (status == CLI_CONFLICT && record_code == 0)
        (void) change_record(o, &remote, METHOD_DELETE, &r);
    remote_close(&remote);
    if (status == CLI_OK && !o->json) report_removal(o, &r, record_code);
    return status;
}

/* --- replacing --- */

struct replacing {
    const struct options *o;
    uint64_t old, fresh; /* fresh 0: whichever is joining, or has come since, once it is known */
    uint32_t known;      /* the members that were there at first: 1 << (id - 1); 0: not looked */
    unsigned joining;    /* how many are, apart from `old` */
    bool votes;          /* the fresh one does */
    bool there;          /* and is a member at all */
};

static bool is_known(const struct replacing *r, uint64_t id)
{
    return id >= 1 && id <= NODES_MAX && (r->known >> (id - 1) & 1) != 0;
}

static void look_at_member(struct replacing *r, const struct listed *m)
{
    const bool joins = strcmp(m->kind, "joining") == 0 && m->incarnation != 0;
    const bool has_come = m->incarnation != 0 && r->known != 0 && !is_known(r, m->id);

    if (m->id == r->old) return;
    if (joins) r->joining++;
    if ((joins || has_come) && r->fresh == 0) r->fresh = m->id;
    if (m->id != r->fresh) return;
    r->there = true;
    r->votes = strcmp(m->kind, "voter") == 0;
}

static void look(void *ctx, const msgpack_object *result)
{
    struct replacing *r = ctx;

    uint32_t there = 0;

    r->joining = 0;
    r->there = r->votes = false;
    for (struct items each = field_items(result, "members"); items_next(&each);) {
        const struct listed m = member_of(each.item);

        look_at_member(r, &m);
        if (m.id >= 1 && m.id <= NODES_MAX) there |= UINT32_C(1) << (m.id - 1);
    }
    if (r->known == 0) r->known = there;
}

static int not_there(const struct replacing *r)
{
    if (r->o->words_count > 1) {
        report_note(r->o->command, "server %llu is not a member; start it with --join",
                    (unsigned long long) r->fresh);
    } else {
        report_note(
            r->o->command, "%s",
            r->joining > 1
                ? "several servers are joining; choose one by its ID: `tidelock member "
                  "replace OLD NEW`"
                : "no new server is joining the cluster; start the new server with "
                  "--join. If it has already joined, pass its ID: `tidelock member "
                  "replace OLD NEW`");
    }
    return CLI_NOT_FOUND;
}

static int look_once(struct replacing *r, struct remote *remote)
{
    const int code = ask_plain(r->o, remote, METHOD_MEMBER_LIST, look, r);
    if (code != 0) return ask_fail(r->o, code, remote->message);
    return !r->there || (r->joining > 1 && r->o->words_count == 1) ? CLI_NOT_FOUND : CLI_OK;
}

/* One that has just been started is no member yet. */
static bool is_over(const struct replacing *r, int status, uint64_t begun_ms)
{
    const uint32_t patience_ms = options_given(r->o, FLAG_TIMEOUT) || r->o->timeout_ms < COMES_MS
                                     ? r->o->timeout_ms
                                     : COMES_MS;

    if (r->votes) return true;
    if (status == CLI_NOT_FOUND && r->joining <= 1) return clock_now_ms() >= begun_ms + patience_ms;
    return status != CLI_OK || clock_now_ms() >= begun_ms + r->o->timeout_ms;
}

/* Until the fresh one votes; an exit status. */
static int await_vote(struct replacing *r)
{
    const uint64_t begun_ms = clock_now_ms();
    struct remote remote;

    const int code = remote_open(&remote, r->o, 0);
    if (code != 0) return ask_fail(r->o, code, remote.message);
    int status = look_once(r, &remote);
    while (!is_over(r, status, begun_ms)) {
        usleep(LOOK_US);
        status = look_once(r, &remote);
    }
    remote_close(&remote);
    if (status == CLI_NOT_FOUND) return not_there(r);
    if (status != CLI_OK || r->votes) return status;
    report_note(r->o->command,
                "the new server %llu has not caught up yet, so the old server was not "
                "removed; retry with a longer --timeout",
                (unsigned long long) r->fresh);
    return CLI_UNREACHABLE;
}

int command_member_replace(const struct options *o)
{
    struct replacing r = { .o = o, .old = id_of(o, 0) };

    if (r.old == 0) return CLI_USAGE;
    if (o->words_count > 1) r.fresh = id_of(o, 1);
    if (o->words_count > 1 && r.fresh == 0) return CLI_USAGE;
    if (r.fresh == r.old) {
        return report_usage(o->command, "OLD and NEW must be different servers");
    }
    const int status = await_vote(&r);
    return status != CLI_OK ? status : command_member_remove(o);
}
