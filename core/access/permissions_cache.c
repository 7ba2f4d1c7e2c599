#include <stdlib.h>

#include "core/access/permissions_inside.h"
#include "core/base/check.h"

enum { STRING_CACHE_MAX = 1 << 14 }; /* a full cache is cleared and refilled */
/* Rules whose list of sources is longer are compiled again after every change. */
enum { SOURCES_BYTES_MAX = 128 << 10 };

void permissions_init(struct permissions *r, struct kv_view *state, enum access_mode mode)
{
    *r = (struct permissions){ .state = state, .mode = mode };
    user_ledger_init(&r->known_users.users, sizeof(struct named_rules));
    user_ledger_init(&r->by_name.compiled.users, sizeof(struct named_rules));
}

static void named_fini(struct named_rules *named)
{
    rules_free(named->rules);
    buf_fini(&named->sources);
}

static void forget_users(struct user_ledger *users)
{
    LIST_EACH(at, &users->all)
    {
        named_fini(CONTAINER_OF(at, struct named_rules, user.member));
    }
    user_ledger_clear(users);
}

static void forget_principals(struct permissions *r)
{
    r->known_users.epoch++;
    free(r->known);
    r->known = NULL;
    r->count = r->size = 0;
    r->asker.of = NULL;
}

void permissions_forget(struct permissions *r)
{
    forget_principals(r);
    forget_users(&r->known_users.users);
    forget_users(&r->by_name.compiled.users);
}

void permissions_fini(struct permissions *r)
{
    permissions_forget(r);
    buf_fini(&r->asker.ask.denied_at);
    buf_fini(&r->scratch);
}

bool permissions_read_user(struct permissions *r, struct bytes name, struct node *n)
{
    buf_clear(&r->scratch);
    buf_put_bytes_raw(&r->scratch, BYTES_LIT(ACCESS_USERS "/"));
    buf_put_bytes_raw(&r->scratch, name);
    const uint64_t before_us = kv_waited_us(r->state);
    const bool found = node_find(r->state, buf_bytes(&r->scratch), n);

    r->waited_us += kv_waited_us(r->state) - before_us;
    return found;
}

bool permissions_read_principal(struct permissions *r, uint64_t by,
                                struct access_principal *who)
{
    const uint64_t before_us = kv_waited_us(r->state);
    const bool found = principal_find(r->state, by, who);

    r->waited_us += kv_waited_us(r->state) - before_us;
    return found;
}

/* Changes whenever the user's node is created, written or deleted. 0: there is no node. */
static uint64_t user_stamp(struct permissions *r, struct bytes name)
{
    struct node n;

    return permissions_read_user(r, name, &n) ? n.mzxid + 1 : 0;
}

bool permissions_next_longer_name(struct permissions *r, const char *prefix,
                                  struct buf *name)
{
    buf_clear(&r->scratch);
    buf_put_bytes_raw(&r->scratch, buf_bytes(name));
    return node_child_next(r->state, BYTES_LIT(ACCESS_USERS), buf_bytes(&r->scratch),
                           KV_FORWARD, name) &&
           bytes_begin_with(buf_bytes(name), bytes_str(prefix));
}

struct reading {
    struct permissions *r;
    struct named_rules *named;
};

static void source_add(struct named_rules *named, struct bytes user, uint64_t stamp)
{
    if (named->sources.len > SOURCES_BYTES_MAX) return;
    buf_put_bytes(&named->sources, user);
    buf_put_u64(&named->sources, stamp);
}

static bool text_of(void *ctx, struct bytes user, struct bytes *text)
{
    const struct reading *reading = ctx;
    struct node n;
    const bool found = permissions_read_user(reading->r, user, &n);

    source_add(reading->named, user, found ? n.mzxid + 1 : 0);
    reading->named->lacks_source |= !found;
    if (!found) return false;
    if (n.mzxid > reading->named->since) reading->named->since = n.mzxid;
    reading->r->compiled_bytes += n.data.len;
    *text = n.data;
    return true;
}

static bool next_user(void *ctx, struct buf *name)
{
    const struct reading *reading = ctx;
    struct named_rules *named = reading->named;

    named->lists_users = true;
    if (!permissions_next_longer_name(reading->r, named->user.name, name)) return false;
    named->longer_names++;
    source_add(named, buf_bytes(name), user_stamp(reading->r, buf_bytes(name)));
    return true;
}

/* Returns a zxid that changes whenever a user is created or deleted: the pzxid of the parent
 * node of all users. */
static uint64_t users_changed(struct permissions *r)
{
    struct node n;

    return node_find(r->state, BYTES_LIT(ACCESS_USERS), &n) ? n.pzxid : 0;
}

static void compile(struct permissions *r, struct named_rules *named)
{
    struct reading reading = { r, named };
    const struct rules_source source = { .ctx = &reading,
                                         .text_of = text_of,
                                         .next_user = next_user };
    const struct bytes name = bytes_str(named->user.name);
    struct bytes text = { 0 }; /* a user without rules has no permissions */

    named_fini(named);
    *named = (struct named_rules){ .user = named->user, .compilation = ++r->compilations };
    named->exists = text_of(&reading, name, &text);
    named->rules = rules_new(text, name, &source);
}

static uint32_t count_longer_names(struct permissions *r, const char *user)
{
    struct buf name = { 0 };
    uint32_t count = 0;

    buf_put_text(&name, user);
    while (permissions_next_longer_name(r, user, &name)) count++;
    buf_fini(&name);
    return count;
}

bool permissions_are_current(struct permissions *r, const struct named_rules *named)
{
    struct reader sources = reader_of(buf_bytes(&named->sources));

    if (named->compilation == 0 || named->sources.len > SOURCES_BYTES_MAX) return false;
    while (!reader_done(&sources)) {
        const struct bytes user = read_bytes(&sources, SIZE_MAX);

        if (read_u64(&sources) != user_stamp(r, user)) return false;
    }
    return !named->lists_users ||
           named->longer_names == count_longer_names(r, named->user.name);
}

/* Visits two entries for each one that is compiled, so deleted users cannot accumulate. */
static void drop_deleted_users(struct permissions *r, struct compiled_users *c)
{
    for (int i = 0; i < 2; i++) {
        struct named_rules *named =
            LIST_FIRST(&c->users.all, struct named_rules, user.member);

        if (named->epoch != c->epoch && user_stamp(r, bytes_str(named->user.name)) == 0) {
            named_fini(named);
            user_ledger_remove(&c->users, &named->user);
        } else {
            list_remove(&named->user.member);
            list_push(&c->users.all, &named->user.member);
        }
    }
}

/* The two caches promise different lifetimes, but a user's rules are compiled only once. */
static void refresh(struct permissions *r, const struct compiled_users *c,
                    struct named_rules *named)
{
    struct compiled_users *others =
        c == &r->known_users ? &r->by_name.compiled : &r->known_users;
    const struct named_rules *other = (const struct named_rules *) user_ledger_find(
        &others->users, bytes_str(named->user.name));

    if (other == NULL || !permissions_are_current(r, other)) {
        compile(r, named);
        return;
    }
    const struct user_usage user = named->user;

    named_fini(named);
    *named = *other;
    named->user = user;
    named->asked_at = 0;
    named->rules = rules_share(other->rules);
    named->sources = (struct buf){ 0 };
    buf_put_bytes_raw(&named->sources, buf_bytes(&other->sources));
}

/* Compiling takes milliseconds, and one transaction can need the rules of every user. */
static const struct named_rules *compiled_user(struct permissions *r,
                                               struct compiled_users *c, struct bytes name)
{
    struct named_rules *named = (struct named_rules *) user_ledger_entry(&c->users, name);

    if (named->compilation != 0 && named->epoch == c->epoch) return named;
    const bool compiles = !permissions_are_current(r, named);

    if (compiles) refresh(r, c, named);
    named->epoch = c->epoch;
    if (compiles) drop_deleted_users(r, c);
    return named;
}

static struct permissions_of *place_of(struct permissions *r, uint64_t by)
{
    uint32_t at = (uint32_t) (by * UINT64_C(0x9e3779b97f4a7c15) >> 40) & (r->size - 1);

    while (r->known[at].there && r->known[at].by != by) at = (at + 1) & (r->size - 1);
    return &r->known[at];
}

const struct permissions_of *permissions_cached(struct permissions *r, uint64_t changed,
                                                uint64_t by)
{
    return r->changed == changed && r->size > 0 && place_of(r, by)->there ? place_of(r, by)
                                                                          : NULL;
}

static void make_room(struct permissions *r)
{
    const struct permissions before = *r;

    if (2 * r->count < r->size) return;
    if (r->count >= STRING_CACHE_MAX) {
        forget_principals(r);
        make_room(r);
        return;
    }
    r->size = r->size == 0 ? 16 : 2 * r->size;
    r->known = mem_zalloc(r->size * sizeof *r->known);
    for (uint32_t i = 0; i < before.size; i++) {
        if (before.known[i].there) *place_of(r, before.known[i].by) = before.known[i];
    }
    free(before.known);
}

const struct permissions_of *permissions_find(struct permissions *r, uint64_t changed,
                                              uint64_t by)
{
    struct access_principal who;

    /* Principal 0 marks a request from a server that does not authenticate clients. */
    if (by == 0) by = PRINCIPAL_ANYBODY;
    if (r->changed != changed) forget_principals(r); /* invariant R1 */
    r->changed = changed;
    if (r->size > 0 && place_of(r, by)->there) return place_of(r, by);
    make_room(r);
    struct permissions_of *of = place_of(r, by);
    *of = (struct permissions_of){ .there = true, .by = by };
    r->count++;
    if (!permissions_read_principal(r, by, &who)) return of;
    of->admin = who.admin;
    memcpy(of->name, who.name, sizeof of->name);
    if (who.admin) return of;
    const struct named_rules *named =
        compiled_user(r, &r->known_users, bytes_str(who.name));
    /* A deleted user leaves no zxid of its own, so the latest change to the list stands in. */
    const uint64_t users_zxid =
        named->lacks_source || named->lists_users ? users_changed(r) : 0;

    of->rules = named->rules;
    of->compilation = named->compilation;
    of->since = users_zxid > named->since ? users_zxid : named->since;
    of->administers =
        of->rules != NULL && rules_may(of->rules, 0, PERMISSION_ADMIN, BYTES_LIT("/"));
    return of;
}

const struct rules *permissions_of_user(struct permissions *r, uint64_t changed,
                                        struct bytes user)
{
    if (!access_name_fits(user)) return NULL;
    if (r->by_name.changed != changed) r->by_name.compiled.epoch++;
    r->by_name.changed = changed;
    const struct named_rules *named = compiled_user(r, &r->by_name.compiled, user);

    return named->exists ? named->rules : NULL;
}
