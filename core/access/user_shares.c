#include "core/access/user_shares.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/hash.h"
#include "core/base/limits.h"

static const struct {
    const char *key, *what, *remedy;
} kinds[SHARE_KINDS] = {
#define X(kind, key, what, remedy) { key, what, remedy },
    SHARE_KINDS_EACH(X)
#undef X
};

const uint64_t SHARE_DEFAULTS[SHARE_KINDS] = {
    [SHARE_CONNECTIONS] = USER_CONNECTIONS_MAX,
    [SHARE_SESSIONS] = USER_SESSIONS_MAX,
    [SHARE_WATCHES] = USER_WATCHES_MAX,
    [SHARE_WAITING_CALLS] = USER_WAITING_CALLS_MAX,
    [SHARE_WAITING_BYTES] = USER_WAITING_BYTES_MAX,
    [SHARE_RESULT_BYTES] = USER_RESULT_BYTES_MAX,
    [SHARE_REQUESTS] = USER_REQUESTS_MAX,
    [SHARE_REQUEST_BYTES] = USER_REQUEST_BYTES_MAX,
    [SHARE_OUTPUT_BYTES] = USER_OUTPUT_BYTES_MAX,
    [SHARE_BINDINGS] = USER_BINDINGS_MAX,
    [SHARE_RATE] = USER_REQUESTS_PER_SECOND,
    [SHARE_WORK] = USER_WORK_PERCENT,
};

const char *share_key(enum share_kind kind)
{
    return kinds[kind].key;
}

bool share_has_room(const struct user_shares *s, const struct user_usage *u,
                    enum share_kind kind, uint64_t more)
{
    return s == NULL || u == NULL || s->max[kind] == 0 ||
           u->used[kind] + more <= s->max[kind];
}

void share_hit(struct user_shares *s, const struct user_usage *u, enum share_kind kind,
               char why[SHARE_WHY_MAX])
{
    struct share_hits *hits = &s->hits[kind];

    hits->count++;
    hits->at_ms = s->now_ms;
    memcpy(hits->user, u->name, sizeof hits->user);
    if (why == NULL) return;
    snprintf(why, SHARE_WHY_MAX,
             "limit %s reached: user %s is limited to %" PRIu64 " %s; %s, or raise the "
             "limit",
             kinds[kind].key, u->name, s->max[kind], kinds[kind].what, kinds[kind].remedy);
}

bool share_admit(struct user_shares *s, const struct user_usage *u, enum share_kind kind,
                 uint64_t more, char why[SHARE_WHY_MAX])
{
    if (share_has_room(s, u, kind, more)) return true;
    share_hit(s, u, kind, why);
    return false;
}

void user_ledger_init(struct user_ledger *l, size_t entry_bytes)
{
    CHECK(entry_bytes >= sizeof(struct user_usage));
    *l = (struct user_ledger){ .entry_bytes = entry_bytes };
    list_init(&l->all);
}

void user_ledger_remove(struct user_ledger *l, struct user_usage *u)
{
    list_remove(&u->member);
    table_remove(&l->by_name, &u->link);
    free(u);
}

void user_ledger_clear(struct user_ledger *l)
{
    while (!list_empty(&l->all))
        user_ledger_remove(l, LIST_FIRST(&l->all, struct user_usage, member));
    table_fini(&l->by_name);
    l->by_name = (struct table){ 0 };
}

static struct user_usage *entry_find(const struct user_ledger *l, struct bytes name,
                                     uint64_t hash)
{
    if (l->by_name.count == 0) return NULL;
    for (struct table_link *at = table_chain(&l->by_name, hash); at != NULL;
         at = at->next) {
        struct user_usage *u = CONTAINER_OF(at, struct user_usage, link);

        if (bytes_equal(bytes_str(u->name), name)) return u;
    }
    return NULL;
}

struct user_usage *user_ledger_find(const struct user_ledger *l, struct bytes name)
{
    return entry_find(l, name, hash_bytes(name, 0));
}

struct user_usage *user_ledger_entry(struct user_ledger *l, struct bytes name)
{
    if (name.len == 0) return NULL;
    CHECK(name.len <= ACCESS_NAME_MAX);
    const uint64_t hash = hash_bytes(name, 0);
    struct user_usage *u = entry_find(l, name, hash);

    if (u != NULL) return u;
    u = mem_zalloc(l->entry_bytes);
    memcpy(u->name, name.ptr, name.len);
    list_push(&l->all, &u->member);
    table_add(&l->by_name, &u->link, hash);
    return u;
}
