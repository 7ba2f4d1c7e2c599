#include "core/server/clients/admission.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/hash.h"
#include "core/base/log.h"
#include "core/base/close_reasons.h"
#include "core/server/clients/read_auth.h"
#include "core/server/clients/user_load.h"
#include "core/server/net/address.h"
#include "core/server/net/counters.h"

enum {
    LOG_EVERY_MS = 10000,
    HANDSHAKE_ACTIVE_MS = 1000, /* since its latest step */
};

struct pending_address {
    struct table_link link;
    struct list member; /* of admission.addresses */
    struct list conns;  /* the oldest first; never empty */
    uint32_t count;
};

void admission_init(struct admission *a)
{
    *a = (struct admission){ 0 };
    list_init(&a->addresses);
}

void admission_fini(struct admission *a)
{
    table_fini(&a->by_address);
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

static struct conn *oldest_of(const struct pending_address *p)
{
    return LIST_FIRST(&p->conns, struct conn, admission.by_address);
}

static bool is_same_address(const struct conn *a, const struct conn *b)
{
    return memcmp(a->address, b->address, sizeof a->address) == 0;
}

static struct pending_address *address_entry(struct admission *a, const struct conn *c)
{
    const uint64_t hash = hash_bytes(bytes_of(c->address, sizeof c->address), 0);
    struct table_link *at = a->pending == 0 ? NULL : table_chain(&a->by_address, hash);
    struct pending_address *p;

    for (; at != NULL; at = at->next) {
        p = CONTAINER_OF(at, struct pending_address, link);
        if (is_same_address(oldest_of(p), c)) return p;
    }
    p = mem_zalloc(sizeof *p);
    list_init(&p->conns);
    list_push(&a->addresses, &p->member);
    table_add(&a->by_address, &p->link, hash);
    return p;
}

static void pending_add(struct conn *c)
{
    struct admission *a = &c->service->admission;
    struct pending_address *p = address_entry(a, c);

    list_push(&p->conns, &c->admission.by_address);
    c->admission.pending = p;
    p->count++;
    a->pending++;
}

static void pending_remove(struct conn *c)
{
    struct admission *a = &c->service->admission;
    struct pending_address *p = c->admission.pending;

    if (p == NULL) return;
    list_remove(&c->admission.by_address);
    c->admission.pending = NULL;
    a->pending--;
    if (--p->count > 0) return;
    list_remove(&p->member);
    table_remove(&a->by_address, &p->link);
    free(p);
}

static uint32_t pending_max(const struct service *s)
{
    const uint32_t admitted = s->admission.admitted;
    const uint32_t unused = admitted < s->conns_max ? s->conns_max - admitted : 0;
    const uint32_t part = s->conns_max * CONNS_PENDING_PERCENT / 100;
    const uint32_t max = unused < part ? unused : part;

    return is_closed(s) && max > CONNS_PENDING_MIN ? max : CONNS_PENDING_MIN;
}

static struct pending_address *largest_address(const struct admission *a)
{
    struct pending_address *largest =
        LIST_FIRST(&a->addresses, struct pending_address, member);

    LIST_EACH(at, &a->addresses)
    {
        struct pending_address *p = CONTAINER_OF(at, struct pending_address, member);

        if (p->count > largest->count ||
            (p->count == largest->count &&
             oldest_of(p)->number < oldest_of(largest)->number))
            largest = p;
    }
    return largest;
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
    const struct pending_address *largest = largest_address(&newest->service->admission);
    struct conn *oldest = oldest_of(largest);

    if (is_in_handshake(oldest) && newest->admission.pending->count == largest->count)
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
        log_line(
            LOG_WARN, "clients",
            "msg=\"a connection was refused: too many have not authenticated\" address=%s "
            "of_address=%u limit=%u",
            address, c->admission.pending->count, pending_max(s));
    }
    conn_close(c);
}

/* --- admitted connections --- */

static uint32_t admitted_of_address(const struct conn *c)
{
    uint32_t count = 0;

    LIST_EACH(at, &c->service->conns)
    {
        const struct conn *other = CONTAINER_OF(at, struct conn, member);

        count += other->admission.admitted && is_same_address(other, c);
    }
    return count;
}

static uint32_t address_max(const struct service *s)
{
    return s->conns_max * CONNS_ADDRESS_PERCENT / 100;
}

static bool address_is_full(const struct conn *c)
{
    const struct service *s = c->service;

    return c->stream.type == UV_TCP && s->admission.admitted >= address_max(s) &&
           admitted_of_address(c) >= address_max(s);
}

/* `privileged`: it may use the slots that are reserved for administrators. */
static bool has_slot(const struct conn *c, bool privileged)
{
    const struct service *s = c->service;

    if (privileged) return s->admission.admitted < s->conns_max + CONNS_ADMIN_MORE;
    return s->admission.admitted < s->conns_max && !address_is_full(c);
}

/* Where no user has a name, the Unix sockets are the administrator's way in. */
static bool is_open_socket(const struct conn *c)
{
    return !is_closed(c->service) && c->stream.type != UV_TCP;
}

static void admit(struct conn *c)
{
    pending_remove(c);
    c->admission.admitted = true;
    c->service->admission.admitted++;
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
    snprintf(a->why, sizeof a->why,
             "%s %u " CLOSE_REASON_FULL " %s: close some, use another server, or "
             "raise the server's file descriptor limit (ulimit -n)",
             by_address ? "your address has" : "this server has",
             by_address ? address_max(s) : s->conns_max,
             by_address ? "for one address" : "for all clients");
    return a->why;
}

static const char *reject_for_share(struct service *s, const struct user_load *user)
{
    char why[SHARE_WHY_MAX];

    counters.conns_refused++;
    share_hit(&s->user_shares, &user->usage, SHARE_CONNECTIONS, why);
    snprintf(s->admission.why, sizeof s->admission.why, "busy: %s", why);
    return s->admission.why;
}

int admission_decide(struct conn *c, const char **why)
{
    struct service *s = c->service;

    if (c->admission.admitted) return 0;
    struct user_load *user = user_load_of(s, conn_limited_user(c));
    const bool privileged = is_closed(s) ? user == NULL : c->who.key == PRINCIPAL_ADMIN;

    if (user != NULL &&
        !share_has_room(&s->user_shares, &user->usage, SHARE_CONNECTIONS, 1)) {
        *why = reject_for_share(s, user);
        return ERR_BUSY;
    }
    if (!has_slot(c, privileged || is_open_socket(c))) {
        *why = reject_for_slot(c);
        return ERR_CLOSED;
    }
    admit(c);
    load_assign(c, user);
    return 0;
}

void admission_arrive(struct conn *c)
{
    struct service *s = c->service;

    if (!is_closed(s) && has_slot(c, is_open_socket(c))) {
        admit(c);
        return;
    }
    pending_add(c);
    if (is_closed(s)) load_assign(c, user_load_of(s, BYTES_LIT(LOAD_UNAUTHENTICATED)));
    if (s->admission.pending > pending_max(s)) evict(eviction_victim(c));
    if (!c->closing && !is_closed(s) && c->tls_accept.keyring == NULL)
        conn_send_close_reason(c, reject_for_slot(c));
}

void admission_leave(struct conn *c)
{
    pending_remove(c);
    c->service->admission.admitted -= c->admission.admitted;
    c->admission.admitted = false;
}
