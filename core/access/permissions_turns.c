#include "core/access/permissions_inside.h"

/* Bytes of rule text. A kilobyte takes about 0.1 ms to compile. */
enum { TURN_RULES_BYTES = 64 << 10, SMALL_RULES_BYTES = 2 << 10, LOOKUP_BYTES = 16 };
enum { TURN_ALL_RULES_BYTES = 4 * TURN_RULES_BYTES }; /* then even small rules wait */
enum { TURN_DISK_US = 20000 }; /* then all users wait whose key or rules must be read */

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

    if (!sizing_add(s, 0) || !permissions_read_user(s->r, user, &n)) return false;
    *text = n.data;
    return sizing_add(s, n.data.len);
}

static bool sizing_next_user(void *ctx, struct buf *name)
{
    struct sizing *s = ctx;

    return sizing_add(s, 0) && permissions_next_longer_name(s->r, s->user, name);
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
    named->was_current = permissions_are_current(r, named);
    named->is_sized = false;
    return named;
}

bool permissions_are_compiled(struct permissions *r, uint64_t changed, uint64_t by)
{
    struct access_principal who;

    return r->mode == ACCESS_OPEN || !permissions_read_principal(r, by, &who) ||
           who.admin || asked_user(r, changed, who.name)->was_current;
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
