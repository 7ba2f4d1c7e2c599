/* two_users_rig.h -- the resolver's rig with `access = closed` and the users `anybody` and `other`.
 * end() counts everything again. A test program includes it once. */
#ifndef TESTS_LIB_TWO_USERS_RIG_H
#define TESTS_LIB_TWO_USERS_RIG_H

#include "core/base/errors.h"
#include "core/resolver/inside.h"
#include "tests/lib/machine/resolver_rig.h"
#include "tests/lib/tap.h"

enum { OTHER = 7, SESSIONS = 2, CALLS = 3 };

static struct rig g;
static struct user_shares shares;

static inline int code_of(uint64_t tag)
{
    rig_settle(&g);
    return rig_answer(&g, tag)->code;
}

static inline void put(const char *path, const char *data)
{
    const struct want want = { .kind = WANT_CREATE,
                               .path = bytes_str(path),
                               .data = bytes_str(data),
                               .flags = TX_PARENTS };

    IS(code_of(rig_want(&g, (struct rig_id){ 0 }, &want)), 0);
}

static inline void add_users(void)
{
    put(ACCESS_USERS "/anybody", "allow read create write delete /");
    put(ACCESS_USERS "/other", "allow read create write delete /");
    put(ACCESS_KEYS "/7", "user other");
    shares = (struct user_shares){
        .max = { [SHARE_SESSIONS] = SESSIONS, [SHARE_WAITING_CALLS] = CALLS }
    };
    g.resolver->shares = &shares;
    g.resolver->permissions.mode = ACCESS_CLOSED;
    g.by = PRINCIPAL_ANYBODY;
}

static inline void begin(void)
{
    rig_init(&g, 1);
    add_users();
}

static inline void end(void)
{
    rig_settle(&g);
    shares_check(g.resolver);
    rig_fini(&g);
}

static inline uint64_t open_ask(void)
{
    return rig_submit(&g, &(struct request){ .kind = REQUEST_SESSION_OPEN,
                                             .timeout_ms = 5000,
                                             .secret = BYTES_LIT("0123456789abcdef") });
}

static inline bool is_rejected(uint64_t tag, const char *start)
{
    return code_of(tag) == ERR_BUSY &&
           bytes_begin_with(rig_answer(&g, tag)->message, bytes_str(start));
}

static inline bool open_is_rejected(void)
{
    return is_rejected(open_ask(), "busy: limit user-sessions-max reached: user anybody ");
}

static inline uint64_t wait_for(uint64_t session, uint64_t seq, const char *path)
{
    return rig_call(&g, (struct rig_id){ session, seq }, "any.read", path);
}

static inline uint64_t wait_briefly(uint64_t session, uint64_t seq)
{
    return rig_submit(&g, &(struct request){ .kind = REQUEST_CALL,
                                             .session = session,
                                             .seq = seq,
                                             .recipe = BYTES_LIT("any"),
                                             .function = BYTES_LIT("read"),
                                             .args = BYTES_LIT("/x"),
                                             .timeout_ms = 100 });
}

#endif
