#include "core/server/clients/admission.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/log.h"
#include "core/base/os_time.h"
#include "core/base/close_reasons.h"
#include "core/server/clients/read_auth.h"
#include "core/server/clients/request_slots.h"
#include "core/server/clients/user_load.h"
#include "core/server/net/address.h"
#include "core/server/net/counters.h"

enum {
    LOG_EVERY_MS = 10000,
    HANDSHAKE_ACTIVE_MS = 1000, /* since its latest step */
};

void admission_init(struct admission *a)
{
    *a = (struct admission){ .addresses = { .seed = os_random() } };
}

void admission_fini(struct admission *a)
{
    address_table_fini(&a->addresses);
}

static bool is_closed(const struct service *s)
{
    return s->config->access == ACCESS_CLOSED;
}

static bool log_is_due(const struct service *s, uint64_t *logged_ms)
{
    if (*logged_ms != 0 && uv_now(s->loop) - *logged_ms < LOG_EVERY_MS) return false;
    *logged_ms = uv_now(s->loop);
    return true;
}

/* --- pending connections --- */

static uint32_t pending_max(const struct service *s)
{
    const uint32_t admitted = s->admission.addresses.admitted;
    const uint32_t unused = admitted < s->conns_max ? s->conns_max - admitted : 0;
    const uint32_t part = s->conns_max * CONNS_PENDING_PERCENT / 100;
    uint32_t max = unused < part ? unused : part;

    if (max > CONNS_PENDING_MAX) max = CONNS_PENDING_MAX;
    return is_closed(s) && max > CONNS_PENDING_MIN ? max : CONNS_PENDING_MIN;
}

static bool is_in_handshake(const struct conn *c)
{
    if (c->tls_accept.tls_conn == NULL || c->greeted || !conn_hears(c)) return false;
    return uv_now(c->service->loop) - tls_accept_since_ms(&c->tls_accept, c->opened_ms) <
           HANDSHAKE_ACTIVE_MS;
}

/* When thousands of clients reconnect at once, each would displace the one whose handshake
 * is about to finish, and none would finish. So a handshake yields only to a smaller
 * address. */
static struct conn *eviction_victim(struct conn *newest)
{
    struct address_member *victim =
        address_table_victim(&newest->service->admission.addresses);
    struct conn *oldest = CONTAINER_OF(victim, struct conn, admission);

    if (is_in_handshake(oldest) &&
        newest->admission.entry->pending_count == victim->entry->pending_count)
        return newest;
    return oldest;
}

static void evict(struct conn *c)
{
    struct service *s = c->service;
    struct admission *a = &s->admission;
    char address[ADDRESS_TEXT_MAX];

    counters.conns_refused++;
    a->evictions++;
    a->evicted_ms = uv_now(s->loop);
    if (log_is_due(s, &a->evicted_log_ms)) {
        address_of_caller(&c->stream, address);
        log_line(LOG_WARN, "clients",
                 "msg=\"a connection was refused: too many unauthenticated connections\" "
                 "address=%s unauthenticated_from_address=%u limit=%u",
                 address, c->admission.entry->pending_count, pending_max(s));
    }
    conn_close(c);
}

/* --- admitted connections --- */

static uint32_t address_max(const struct service *s)
{
    return s->conns_max * CONNS_ADDRESS_PERCENT / 100;
}

static bool address_is_full(const struct conn *c)
{
    const struct service *s = c->service;

    return c->stream.type == UV_TCP && c->admission.entry->admitted_count >= address_max(s);
}

/* `privileged`: it may use the slots that are reserved for administrators. */
static bool has_slot(const struct conn *c, bool privileged)
{
    const struct service *s = c->service;

    if (privileged)
        return s->admission.addresses.admitted < s->conns_max + CONNS_ADMIN_MORE;
    return s->admission.addresses.admitted < s->conns_max && !address_is_full(c);
}

static bool has_connection_limit(const struct service *s, const struct user_load *user)
{
    return user != NULL && s->user_shares.max[SHARE_CONNECTIONS] != 0;
}

static bool has_few_connections(const struct user_load *user)
{
    enum { FEW = 16 };

    return user->usage.used[SHARE_CONNECTIONS] < FEW;
}

/* Two other users on the same host can reach the limit of its address. */
static bool passes_address_limit(const struct conn *c, const struct user_load *user)
{
    const struct service *s = c->service;

    return has_connection_limit(s, user) && has_few_connections(user) &&
           s->admission.addresses.admitted < s->conns_max;
}

/* A few users within their limits could take all slots. A further `hello` is checked too, or it
 * would pass a reserved slot on to such a user. */
static bool needs_reserved_slot(const struct conn *c, const struct user_load *user)
{
    enum { RESERVED_PART = 32 };
    const struct service *s = c->service;
    const uint32_t others = s->admission.addresses.admitted - c->admission.admitted;

    if (!has_connection_limit(s, user) || has_few_connections(user)) return false;
    return others >= s->conns_max - s->conns_max / RESERVED_PART;
}

/* Where no user has a name, the Unix sockets are the administrator's way in. */
static bool is_open_socket(const struct conn *c)
{
    return !is_closed(c->service) && c->stream.type != UV_TCP;
}

static void admit(struct conn *c)
{
    address_table_admit(&c->service->admission.addresses, &c->admission);
}

static const char *reject_for_slot(const struct conn *c)
{
    struct service *s = c->service;
    struct admission *a = &s->admission;
    const bool by_address = address_is_full(c);

    counters.conns_refused++;
    a->rejected_ms = uv_now(s->loop);
    if (log_is_due(s, &a->rejected_log_ms)) {
        log_line(LOG_WARN, "clients", "msg=\"a connection was refused: %s\" connections=%u",
                 by_address ? "too many connections from this address"
                            : "too many connections",
                 s->conns_count);
    }
    if (by_address) {
        snprintf(a->why, sizeof a->why,
                 "your address has %u " CLOSE_REASON_FULL
                 " for one address: close some connections, use another server, or raise "
                 "the server's file descriptor limit (ulimit -n)",
                 address_max(s));
    } else if (a->addresses.admitted - c->admission.admitted < s->conns_max) {
        snprintf(
            a->why, sizeof a->why,
            "this server has nearly %u " CLOSE_REASON_FULL
            " for all clients, and keeps the rest for users with few connections: close "
            "some connections, use another server, or raise ulimit -n",
            s->conns_max);
    } else {
        snprintf(a->why, sizeof a->why,
                 "this server has %u " CLOSE_REASON_FULL
                 " for all clients: close some connections, use another server, or raise "
                 "the server's file descriptor limit (ulimit -n)",
                 s->conns_max);
    }
    return a->why;
}

static const char *reject_for_share(struct service *s, const struct user_load *user,
                                    enum share_kind kind)
{
    char why[SHARE_WHY_MAX];

    counters.conns_refused++;
    share_hit(&s->user_shares, &user->usage, kind, why);
    snprintf(s->admission.why, sizeof s->admission.why, "busy: %s", why);
    return s->admission.why;
}

int admission_decide(struct conn *c, const char **why)
{
    struct service *s = c->service;

    struct user_load *user = user_load_of(s, conn_limited_user(c));
    const bool privileged = is_closed(s) ? user == NULL : c->who.key == PRINCIPAL_ADMIN;

    if (c->admission.admitted && user == c->load.user) return 0;
    const enum share_kind exceeded = load_exceeded_by_move(c, user);

    if (user != NULL && exceeded != SHARE_KINDS) {
        *why = reject_for_share(s, user, exceeded);
        return ERR_BUSY;
    }
    if (!slots_allow_move(c, user)) {
        *why = "busy: the server has too many requests in flight to change this "
               "connection's user: retry after the connection's requests have returned";
        return ERR_BUSY;
    }
    const bool fits = c->admission.admitted || passes_address_limit(c, user) ||
                      has_slot(c, privileged || is_open_socket(c));

    if (!fits || needs_reserved_slot(c, user)) {
        *why = reject_for_slot(c);
        return ERR_CLOSED;
    }
    if (!c->admission.admitted) admit(c);
    if (c->load.paused != NULL)
        conn_wake(c); /* the previous user's limits no longer apply */
    load_assign(c, user);
    return 0;
}

void admission_arrive(struct conn *c)
{
    struct service *s = c->service;

    address_table_add(&s->admission.addresses, &c->admission, c->address);
    if (!is_closed(s) && has_slot(c, is_open_socket(c))) {
        admit(c);
        return;
    }
    if (is_closed(s)) load_assign(c, user_load_of(s, BYTES_LIT(LOAD_UNAUTHENTICATED)));
    if (s->admission.addresses.pending > pending_max(s)) evict(eviction_victim(c));
    if (!c->closing && !is_closed(s) && c->tls_accept.keyring == NULL)
        conn_send_close_reason(c, reject_for_slot(c));
}

void admission_leave(struct conn *c)
{
    address_table_remove(&c->service->admission.addresses, &c->admission);
}
