#include "core/access/permissions.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/access/owner.h"
#include "core/access/recipe_words.h"
#include "core/access/requirement.h"
#include "core/base/check.h"
#include "core/tree/node.h"
#include "core/tree/path.h"

enum { STRING_CACHE_MAX = 1 << 14 }; /* a full cache is cleared and refilled */
/* Rules whose list of sources is longer are compiled again after every change. */
enum { SOURCES_BYTES_MAX = 128 << 10 };
/* Bytes of rule text. A kilobyte takes about 0.1 ms to compile. */
enum { TURN_RULES_BYTES = 64 << 10, SMALL_RULES_BYTES = 2 << 10, LOOKUP_BYTES = 16 };
enum { TURN_ALL_RULES_BYTES = 4 * TURN_RULES_BYTES }; /* then even small rules wait */
enum { TURN_DISK_US = 20000 }; /* then all users wait whose key or rules must be read */

struct permissions_of {
    bool there; /* false if this cache entry is free */
    bool admin;
    bool administers; /* the principal's rules allow `admin` at "/" */
    char name[ACCESS_NAME_MAX + 1];
    uint64_t by;
    uint64_t since, compilation;
    const struct rules *rules; /* shared by a user's keys; NULL: no permissions */
};

struct named_rules {
    /* This field must be first, because ledger entries are cast to this struct. Only the
     * user's name in it is used. */
    struct user_usage user;
    uint64_t epoch;       /* in which the entry was last compared with the state */
    uint64_t compilation; /* 0: not compiled yet */
    uint64_t since;       /* the newest mzxid of the texts that were compiled */
    bool exists;          /* the user has a node */
    bool lacks_source;    /* the user, or one that it inherits from, has no node */
    /* The name and user_stamp() of each user that the compiler looked at. */
    struct buf sources;
    bool lists_users; /* the compiler looked for names that begin with this user's name */
    uint32_t longer_names;   /* how many it found */
    uint64_t asked_at;       /* 1 + `changed` of the last permissions_are_compiled() */
    bool was_current;        /* its answer */
    bool is_sized, is_large; /* since then */
    struct rules *rules;
};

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

/* --- reading --- */

static bool read_user(struct permissions *r, struct bytes name, struct node *n)
{
    buf_clear(&r->scratch);
    buf_put_bytes_raw(&r->scratch, BYTES_LIT(ACCESS_USERS "/"));
    buf_put_bytes_raw(&r->scratch, name);
    const uint64_t before_us = kv_waited_us(r->state);
    const bool found = node_find(r->state, buf_bytes(&r->scratch), n);

    r->waited_us += kv_waited_us(r->state) - before_us;
    return found;
}

static bool read_principal(struct permissions *r, uint64_t by, struct access_principal *who)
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

    return read_user(r, name, &n) ? n.mzxid + 1 : 0;
}

/* Advances `name` to the next user, if that user's name begins with `prefix`. */
static bool next_longer_name(struct permissions *r, const char *prefix, struct buf *name)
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
    const bool found = read_user(reading->r, user, &n);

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
    if (!next_longer_name(reading->r, named->user.name, name)) return false;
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
    while (next_longer_name(r, user, &name)) count++;
    buf_fini(&name);
    return count;
}

/* True if compiling the rules again would give the same result (invariant R1). */
static bool is_current(struct permissions *r, const struct named_rules *named)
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

    if (other == NULL || !is_current(r, other)) {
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
    const bool compiles = !is_current(r, named);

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

static const struct permissions_of *find(struct permissions *r, uint64_t changed,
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
    if (!read_principal(r, by, &who)) return of;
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

/* --- checks --- */

static bool may_through_called(const struct permissions_checker *a, unsigned right,
                               struct bytes path)
{
    return a->called != 0 && (right & PERMISSION_ALONE) == 0 &&
           rules_may(a->of->rules, a->recipe | a->called, (enum permission) right, path);
}

static bool may(const struct permission_request *ask, unsigned right, struct bytes path)
{
    const struct permissions_checker *a = (const struct permissions_checker *) ask;
    const uint64_t recipe = (right & PERMISSION_ALONE) != 0 ? 0 : a->recipe;
    const enum permission one = (enum permission)(right & ~(unsigned) PERMISSION_ALONE);

    if (may_through_called(a, right, path)) return true;
    return a->of->rules != NULL &&
           rules_may_metered(a->of->rules, recipe, one, path, ask->steps);
}

/* True if a rule `allow RECIPE PATH` for the running recipe would fix the denial. Such a
 * rule is preferred, because it grants less than direct access to the path. */
static bool needs_only_recipe(const struct permission_request *ask)
{
    const struct bytes path = buf_bytes(&ask->denied_at);

    return ask->recipe[0] != '\0' && strlen(ask->recipe) < DENIAL_WORD_MAX &&
           (ask->denied & ~(unsigned) PERMISSION_DATA) == 0 && !path_is_reserved(path) &&
           !path_is_root(path);
}

static void refused(const struct permission_request *ask)
{
    const struct permissions_checker *a = (const struct permissions_checker *) ask;
    const struct requirement needed =
        requirement_of(ask->denied, buf_bytes(&ask->denied_at));

    denials_add(a->denials, a->of->by,
                needs_only_recipe(ask) ? ask->recipe : needed.rule_word, needed.path);
}

static bool hides(const struct permission_request *ask, struct bytes path)
{
    const struct permissions_checker *a = (const struct permissions_checker *) ask;

    if (a->of->rules == NULL || rules_hide(a->of->rules, a->recipe, path)) return true;
    return a->called != 0 && rules_hide(a->of->rules, a->called, path) &&
           !rules_may(a->of->rules, a->recipe, PERMISSION_READ, path);
}

struct permission_request *permissions_check(struct permissions *r, uint64_t changed,
                                             uint64_t by, struct bytes recipe)
{
    struct permissions_checker *a = &r->asker;

    if (r->mode == ACCESS_OPEN) return NULL;
    a->of = find(r, changed, by);
    if (a->of->admin) return NULL;
    a->recipe =
        recipe.len == 0 || a->of->rules == NULL ? 0 : rules_recipe(a->of->rules, recipe);
    a->called = a->has_called = 0;
    a->ask.name = a->of->name;
    const size_t recipe_len = recipe.len < sizeof a->ask.recipe ? recipe.len : 0;

    if (recipe_len > 0) memcpy(a->ask.recipe, recipe.ptr, recipe_len);
    a->ask.recipe[recipe_len] = '\0';
    a->ask.may = may;
    a->ask.steps = NULL;
    a->ask.hides = hides;
    a->ask.refused = refused;
    a->denials = r->denials;
    a->ask.denied = 0;
    a->ask.only_notes = r->mode == ACCESS_WATCH;
    return &a->ask;
}

/* True if the rules allow a call of the function. The first check assumes that the recipe
 * has an owner, which is the stricter case. The owner is looked up only if that assumption
 * decides the result. */
static bool may_call(struct permissions *r, const struct rules *rules, struct bytes recipe,
                     struct bytes function)
{
    struct recipe_owner owner;

    return rules_may_call(rules, recipe, function, true) ||
           (rules_may_call(rules, recipe, function, false) &&
            !owner_read(r->state, recipe, &owner));
}

bool permissions_begin_call(struct permissions *r, struct bytes recipe,
                            struct bytes function)
{
    struct permissions_checker *a = &r->asker;

    if (a->of->rules != NULL) a->recipe = rules_function(a->of->rules, recipe, function);
    return r->mode != ACCESS_CLOSED || may_call(r, a->of->rules, recipe, function);
}

uint64_t permissions_function(const struct permissions *r, struct bytes recipe,
                              struct bytes function)
{
    const struct rules *rules = r->asker.of->rules;

    return rules == NULL ? 0 : rules_function(rules, recipe, function);
}

const struct rules *permissions_rules(const struct permissions *r)
{
    return r->asker.of->rules;
}

void permissions_note_denied_call(struct permissions *r, struct bytes recipe)
{
    char word[DENIAL_WORD_MAX];

    snprintf(word, sizeof word, "%.*s", (int) recipe.len, (const char *) recipe.ptr);
    denials_add(r->denials, r->asker.of->by, word, BYTES_LIT("/"));
}

bool permissions_grant(struct permissions *r, uint64_t changed, uint64_t by,
                       enum cluster_permission permission)
{
    if (r->mode == ACCESS_OPEN) return true;
    const struct permissions_of *of = find(r, changed, by);

    return of->admin || (of->rules != NULL && rules_grant(of->rules, permission));
}

bool permissions_require(struct permissions *r, uint64_t changed, uint64_t by,
                         enum cluster_permission permission)
{
    const struct requirement needed = requirement_of_cluster(permission);

    if (permissions_grant(r, changed, by, permission)) return true;
    denials_add(r->denials, find(r, changed, by)->by, needed.rule_word, needed.path);
    return r->mode == ACCESS_WATCH;
}

/* Renewals ask this and cannot wait, so it must not compile the rules of a user who has a key. */
bool permissions_known(struct permissions *r, uint64_t changed, uint64_t by)
{
    const bool is_cached = r->changed == changed && r->size > 0 && place_of(r, by)->there;
    struct access_principal who;

    if (by >= PRINCIPAL_KEYS_FIRST)
        return is_cached ? place_of(r, by)->name[0] != '\0'
                         : principal_find(r->state, by, &who);
    const struct permissions_of *of = find(r, changed, by);

    return of->admin ||
           (of->rules != NULL && (by != PRINCIPAL_ANYBODY || !rules_are_empty(of->rules)));
}

struct bytes permissions_limited_user(struct permissions *r, uint64_t changed, uint64_t by)
{
    if (r->mode != ACCESS_CLOSED) return BYTES_LIT("");
    const struct permissions_of *of = find(r, changed, by);

    return of->admin || of->administers ? BYTES_LIT("") : bytes_str(of->name);
}

uint64_t permissions_since(struct permissions *r, uint64_t changed, uint64_t by)
{
    return r->mode != ACCESS_CLOSED ? 0 : find(r, changed, by)->since;
}

uint64_t permissions_compilation(struct permissions *r, uint64_t changed, uint64_t by)
{
    return r->mode == ACCESS_OPEN ? 0 : find(r, changed, by)->compilation;
}

/* --- the time for compiling --- */

struct sizing {
    struct permissions *r;
    const char *user;
    size_t bytes;
};

static bool sizing_add(struct sizing *s, size_t bytes)
{
    s->bytes += LOOKUP_BYTES + bytes;
    return s->bytes <= SMALL_RULES_BYTES;
}

static bool sizing_text_of(void *ctx, struct bytes user, struct bytes *text)
{
    struct sizing *s = ctx;
    struct node n;

    if (!sizing_add(s, 0) || !read_user(s->r, user, &n)) return false;
    *text = n.data;
    return sizing_add(s, n.data.len);
}

static bool sizing_next_user(void *ctx, struct buf *name)
{
    struct sizing *s = ctx;

    return sizing_add(s, 0) && next_longer_name(s->r, s->user, name);
}

/* Only the compiler knows what a user inherits, so it runs until it has read too much. */
static bool has_large_rules(struct permissions *r, const char *user)
{
    struct sizing s = { .r = r, .user = user };
    const struct rules_source source = { .ctx = &s,
                                         .text_of = sizing_text_of,
                                         .next_user = sizing_next_user };
    struct bytes text;

    if (sizing_text_of(&s, bytes_str(user), &text))
        rules_free(rules_new(text, bytes_str(user), &source));
    r->compiled_bytes += s.bytes < SMALL_RULES_BYTES ? s.bytes : SMALL_RULES_BYTES;
    return s.bytes > SMALL_RULES_BYTES;
}

/* Returns the user's entry, after comparing it with the state at most once for each change. */
static struct named_rules *asked_user(struct permissions *r, uint64_t changed,
                                      const char *user)
{
    struct named_rules *named =
        (struct named_rules *) user_ledger_entry(&r->known_users.users, bytes_str(user));

    if (named->asked_at == changed + 1) return named;
    named->asked_at = changed + 1;
    named->was_current = is_current(r, named);
    named->is_sized = false;
    return named;
}

bool permissions_are_compiled(struct permissions *r, uint64_t changed, uint64_t by)
{
    struct access_principal who;

    return r->mode == ACCESS_OPEN || !read_principal(r, by, &who) || who.admin ||
           asked_user(r, changed, who.name)->was_current;
}

static void enter_turn(struct permissions *r, uint64_t turn)
{
    if (r->turn == turn) return;
    r->turn = turn;
    r->compiled_before_turn = r->compiled_bytes;
    r->waited_us = 0;
}

static bool is_in_use(struct compiled_users *c, const char *user)
{
    const struct named_rules *named =
        (const struct named_rules *) user_ledger_find(&c->users, bytes_str(user));

    return named != NULL && named->compilation != 0 && named->epoch == c->epoch;
}

static bool needs_no_read(struct permissions *r, uint64_t changed, const char *user)
{
    return (r->changed == changed && is_in_use(&r->known_users, user)) ||
           (r->by_name.changed == changed && is_in_use(&r->by_name.compiled, user));
}

bool permissions_user_must_wait(struct permissions *r, uint64_t turn, uint64_t changed,
                                const char *user)
{
    enter_turn(r, turn);
    const uint64_t bytes = r->compiled_bytes - r->compiled_before_turn;

    if (r->waited_us >= TURN_DISK_US) return !needs_no_read(r, changed, user);
    if (bytes < TURN_RULES_BYTES || needs_no_read(r, changed, user)) return false;
    struct named_rules *named = asked_user(r, changed, user);

    if (named->was_current) return false;
    if (bytes >= TURN_ALL_RULES_BYTES) return true;
    if (!named->is_sized) named->is_large = has_large_rules(r, user);
    named->is_sized = true;
    return named->is_large;
}

bool permissions_must_wait(struct permissions *r, uint64_t turn, uint64_t changed,
                           uint64_t by)
{
    struct access_principal who;

    enter_turn(r, turn);
    if (r->waited_us >= TURN_DISK_US)
        return by > PRINCIPAL_ADMIN &&
               (r->changed != changed || r->size == 0 || !place_of(r, by)->there);
    return r->compiled_bytes - r->compiled_before_turn >= TURN_RULES_BYTES &&
           read_principal(r, by, &who) && !who.admin &&
           permissions_user_must_wait(r, turn, changed, who.name);
}

/* --- explanations --- */

static void put_needed(struct buf *out, struct bytes word, struct bytes path)
{
    buf_put_bytes_raw(out, BYTES_LIT("allow "));
    buf_put_bytes_raw(out, path_is_reserved(path) ? BYTES_LIT("admin") : word);
    buf_put_u8(out, ' ');
    rule_put_path(out, path);
}

/* Returns the first of `permissions` that the rules do not grant, or 0. */
static enum permission missing(const struct rules *rules, uint64_t recipe,
                               unsigned permissions, struct bytes path)
{
    for (unsigned right = 1; right <= PERMISSION_ADMIN; right *= 2) {
        if ((permissions & right) != 0 && !rules_may(rules, recipe, right, path))
            return right;
    }
    return 0;
}

static void explain_rights(const struct rules *rules, uint64_t recipe, unsigned rights,
                           struct bytes path, struct permissions_verdict *v)
{
    const enum permission lacks = missing(rules, recipe, rights, path);

    v->can = lacks == 0;
    buf_put_bytes_raw(&v->rule,
                      rules_why(rules, recipe, v->can ? rights & -rights : lacks, path));
}

static void explain_on_path(struct permissions *r, const struct rules *rules,
                            struct bytes word, struct bytes path,
                            struct permissions_verdict *v)
{
    struct bytes owned = own_names(word), recipe, function;

    if (right_of(word) != 0) {
        explain_rights(rules, 0, right_of(word), path, v);
    } else if (rule_word(&owned, &recipe)) {
        if (rules_deploy(rules, recipe)) explain_rights(rules, 0, PERMISSION_DATA, path, v);
    } else {
        recipe_word_split(word, &recipe, &function);
        explain_rights(rules, rules_function(rules, recipe, function), PERMISSION_DATA,
                       path, v);
        if (!v->can || may_call(r, rules, recipe, function)) return;
        v->can = false;
        buf_clear(&v->rule);
    }
}

/* True if `word` names a recipe that `user` owns. Rules of the form `allow RECIPE PATH`
 * have no effect for the recipe's owner (core/machine/recipe_owner.h). */
static bool names_own_recipe(struct permissions *r, struct bytes user, struct bytes word)
{
    struct bytes recipe, function;
    struct recipe_owner owner;

    recipe_word_split(word, &recipe, &function);
    return right_of(word) == 0 && owner_read(r->state, recipe, &owner) &&
           bytes_equal(user, bytes_str(owner.name));
}

void permissions_explain(struct permissions *r, uint64_t changed, struct bytes user,
                         struct bytes word, struct bytes path,
                         struct permissions_verdict *v)
{
    enum cluster_permission cluster;
    struct node n;
    /* The rules of an unknown user are built outside the cache, so that requests for
     * arbitrary names cannot fill it. */
    const bool is_stored = read_user(r, user, &n);
    struct rules *empty =
        is_stored ? NULL : rules_new(BYTES_LIT(""), user, &(struct rules_source){ 0 });
    const struct rules *rules = is_stored ? permissions_of_user(r, changed, user) : empty;

    buf_clear(&v->rule);
    buf_clear(&v->needs);
    v->can = bytes_equal(user, BYTES_LIT(PRINCIPAL_ADMIN_NAME));
    v->exists = v->can || bytes_equal(user, BYTES_LIT(PRINCIPAL_ANYBODY_NAME)) || is_stored;
    if (rules != NULL && !v->can && path_is_root(path) &&
        cluster_permission_of_word(word, &cluster)) {
        v->can = rules_grant(rules, cluster);
        buf_put_bytes_raw(&v->rule, rules_why_granted(rules, cluster));
    } else if (rules != NULL && !v->can) {
        explain_on_path(r, rules, word, path, v);
        if (names_own_recipe(r, user, word) && (v->can || v->rule.len == 0)) {
            buf_clear(&v->rule);
            explain_rights(rules, 0, PERMISSION_DATA, path, v);
            word = BYTES_LIT("read create write delete");
        }
    }
    if (!v->can && v->rule.len == 0) put_needed(&v->needs, word, path);
    rules_free(empty);
}
