#include "cli/auth/own_overlaps.h"

#include <stdlib.h>

#include "cli/common/ask.h"
#include "cli/common/fields.h"
#include "cli/common/report.h"
#include "core/access/key.h"
#include "core/access/recipe_words.h"
#include "core/access/rules.h"

enum { WARNINGS_MAX = 5 };

struct listed_user {
    struct buf name, text;
    struct buf names; /* of its `own` rules, including inherited ones */
    bool is_changed;  /* it is the command's user, or inherits from it */
};

struct user_listing {
    const struct options *o;
    struct listed_user *users; /* sorted by name */
    size_t count;
    struct listed_user *compiling;
    unsigned warnings;
};

/* --- the users --- */

static void on_users(void *ctx, const msgpack_object *result)
{
    struct user_listing *l = ctx;
    const msgpack_object *users =
        result->type == MSGPACK_OBJECT_ARRAY ? result : rpc_member(result, "users");

    l->count = array_length(users);
    l->users = mem_zalloc((l->count + 1) * sizeof *l->users);
    for (size_t i = 0; i < l->count; i++) {
        const msgpack_object *user = &users->via.array.ptr[i],
                             *rules = rpc_member(user, "rules");

        buf_put_bytes_raw(&l->users[i].name, field_bytes(user, "name"));
        for (uint32_t k = 0; k < array_length(rules); k++) {
            buf_put_bytes_raw(&l->users[i].text, rpc_bytes(&rules->via.array.ptr[k]));
            buf_put_u8(&l->users[i].text, '\n');
        }
    }
}

static int compare_name(const void *name, const void *user)
{
    return bytes_cmp(*(const struct bytes *) name,
                     buf_bytes(&((const struct listed_user *) user)->name));
}

static bool text_of(void *ctx, struct bytes name, struct bytes *text)
{
    struct user_listing *l = ctx;
    const struct listed_user *user =
        bsearch(&name, l->users, l->count, sizeof *l->users, compare_name);

    l->compiling->is_changed |= bytes_equal(name, bytes_str(l->o->words[0]));
    if (user != NULL) *text = user->text.len > 0 ? buf_bytes(&user->text) : BYTES_LIT("");
    return user != NULL;
}

static void find_names(struct user_listing *l, struct listed_user *user)
{
    const struct rules_source source = { .ctx = l, .text_of = text_of };
    struct bytes text = BYTES_LIT("");

    l->compiling = user;
    (void) text_of(l, buf_bytes(&user->name), &text);
    struct rules *rules = rules_new(text, buf_bytes(&user->name), &source);

    if (rules != NULL) rules_put_own_names(rules, &user->names);
    rules_free(rules);
}

/* --- overlaps --- */

/* A name in an `own` rule of a user. */
struct claim {
    struct bytes user, name;
};

static void check_claims(struct user_listing *l, struct claim a, struct claim b,
                         const char *verb)
{
    struct buf one = { 0 }, other = { 0 };

    own_name_expand(&one, a.name, a.user);
    own_name_expand(&other, b.name, b.user);
    if (own_names_overlap(buf_bytes(&one), buf_bytes(&other)) &&
        l->warnings++ < WARNINGS_MAX) {
        report_note(
            l->o->command,
            "warning: the ownership pattern `%.*s` of user %.*s %s `%.*s` of user %.*s. %s",
            PRINTED(one), PRINTED(a.user), verb, PRINTED(other), PRINTED(b.user),
            own_name_has_user(a.name) && own_name_has_user(b.name)
                ? "Only the user with the longer name may deploy the recipes that match "
                  "both"
                : "Each of them can read, replace and take over the recipes that match "
                  "both");
    }
    buf_fini(&one);
    buf_fini(&other);
}

/* A role shares its patterns with the users who inherit them. */
static bool is_role_of(const struct listed_user *role, const struct listed_user *user)
{
    return rules_inherit_from(buf_bytes(&user->text), buf_bytes(&role->name));
}

static void check_users(struct user_listing *l, const struct listed_user *a,
                        const struct listed_user *b)
{
    struct claim one = { .user = buf_bytes(&a->name) },
                 other = { .user = buf_bytes(&b->name) };

    for (struct bytes ones = buf_bytes(&a->names); rule_word(&ones, &one.name);) {
        for (struct bytes others = buf_bytes(&b->names); rule_word(&others, &other.name);) {
            const bool is_shared = bytes_equal(one.name, other.name) &&
                                   !own_name_has_user(one.name) &&
                                   (is_role_of(a, b) || is_role_of(b, a));

            if (!is_shared) check_claims(l, one, other, "overlaps");
        }
    }
}

static void check_new_user(struct user_listing *l, const struct listed_user *other)
{
    struct claim theirs = { .user = buf_bytes(&other->name) };

    for (struct bytes names = buf_bytes(&other->names); rule_word(&names, &theirs.name);) {
        if (own_name_has_user(theirs.name))
            check_claims(l, (struct claim){ bytes_str(l->o->words[0]), theirs.name },
                         theirs, "would overlap");
    }
}

static void check_changed(struct user_listing *l, size_t changed, bool is_new)
{
    const struct listed_user *user = &l->users[changed];

    for (size_t i = 0; i < l->count && l->warnings < WARNINGS_MAX; i++) {
        if (i == changed || (i < changed && l->users[i].is_changed)) continue;
        if (is_new && user->names.len == 0) check_new_user(l, &l->users[i]);
        else check_users(l, user, &l->users[i]);
    }
}

static void on_verdict(void *ctx, const msgpack_object *result)
{
    *(bool *) ctx = field_is_true(result, "can") || !field_is_true(result, "exists");
}

/* Checks the permission first, because a denied user.list would be recorded as a denial. */
static bool may_list_users(const struct options *o, struct remote *remote)
{
    bool may = false;
    struct ask a;

    ask_init(&a, o, METHOD_USER_CAN, false);
    pack_cstr(&a.params, "");
    pack_cstr(&a.params, "admin");
    pack_cstr(&a.params, "/");
    a.args_count = 3;
    (void) ask_send_once(&a, remote, on_verdict, &may);
    return may;
}

void own_overlaps_warn(const struct options *o, struct remote *remote, bool is_new)
{
    struct user_listing l = { .o = o };

    if (!is_new && !may_list_users(o, remote)) return;
    /* The change is stored, even if this request fails. */
    (void) ask_plain(o, remote, METHOD_USER_LIST, on_users, &l);
    for (size_t i = 0; i < l.count; i++) find_names(&l, &l.users[i]);
    for (size_t i = 0; i < l.count; i++) {
        if (l.users[i].is_changed) check_changed(&l, i, is_new);
    }
    for (size_t i = 0; i < l.count; i++) {
        buf_fini(&l.users[i].name);
        buf_fini(&l.users[i].text);
        buf_fini(&l.users[i].names);
    }
    free(l.users);
}
