#include "cli/deploy/members.h"

#include <stdio.h>

#include "cli/commands.h"
#include "cli/common/ask.h"
#include "cli/common/fields.h"
#include "cli/common/report.h"
#include "cli/deploy/settings.h"
#include "core/base/errors.h"
#include "core/base/removed_members.h"

struct member_search {
    struct bytes peers;
    bool is_among;
    struct found_member *found;
};

static void on_list(void *ctx, const msgpack_object *result)
{
    const struct member_search *s = ctx;
    char peer[SERVER_TEXT_MAX];

    for (struct items each = field_items(result, "members"); items_next(&each);) {
        field_copy(peer, sizeof peer, each.item, "peer");
        if (item_is_among(bytes_str(peer), s->peers) != s->is_among) continue;
        s->found->id = (uint32_t) field_uint(each.item, "id");
        s->found->is_joining =
            bytes_equal(field_bytes(each.item, "kind"), BYTES_LIT("joining"));
    }
}

static int search(const struct options *o, struct member_search s)
{
    struct buf nothing = { 0 };
    struct ask a;

    *s.found = (struct found_member){ 0 };
    ask_init(&a, o, METHOD_MEMBER_LIST, false);
    const int status = ask_run(&a, on_list, &s, &nothing);

    ask_fini(&a);
    return status;
}

int members_find(const struct options *o, const char *peer, struct found_member *m)
{
    return search(o, (struct member_search){ bytes_str(peer), true, m });
}

int members_find_other(const struct options *o, struct bytes peers, struct found_member *m)
{
    return search(o, (struct member_search){ peers, false, m });
}

int members_remove(const struct options *o, const char *peer)
{
    struct options removal = *o;
    struct found_member m;
    char id[16];
    const int status = members_find(o, peer, &m);

    if (status != CLI_OK || m.id == 0) return status;
    snprintf(id, sizeof id, "%u", (unsigned) m.id);
    removal.words[0] = id;
    removal.words_count = 1;
    removal.given |= FLAG_BIT(QUIET);
    return command_member_remove(&removal);
}

int members_readmit(const struct options *o, const char *peer)
{
    char path[sizeof REMOVED_MEMBERS + SERVER_TEXT_MAX];
    struct buf nothing = { 0 };
    struct remote remote;
    struct ask a;
    int code = remote_open(&remote, o, SESSION_TIMEOUT_DEFAULT_MS);

    if (code != 0) return ask_fail(o, code, remote.message);
    snprintf(path, sizeof path, REMOVED_MEMBERS "/%s", peer);
    ask_init_with(&a, o, METHOD_DELETE, true, bytes_str(path));
    code = ask_send_once(&a, &remote, NULL, NULL);
    return ask_conclude(o, &remote, code == ERR_NO_NODE ? 0 : code, &nothing);
}
