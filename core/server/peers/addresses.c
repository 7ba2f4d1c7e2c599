#include "core/server/peers/addresses.h"

#include <netinet/in.h>

#include "core/base/check.h"
#include "core/base/log.h"
#include "core/server/net/clock.h"
#include "core/server/peers/peers_inside.h"

enum { ASK_AGAIN_MS = 1000, GUESSES_MAX = WIRE_PLACES_MAX + 2 };

/* --- candidate addresses --- */

static void guess(struct address *list, unsigned *count, const struct address *a)
{
    if (!address_given(a) || address_is_everywhere(a)) return;
    for (unsigned i = 0; i < *count; i++) {
        if (address_equal(&list[i], a)) return;
    }
    list[(*count)++] = *a;
}

static bool roster_address(const struct peers *p, uint32_t node, struct address *a)
{
    const struct member *m = roster_find(&p->roster, node);

    return m != NULL && address_parse(m->peer, a) == 0;
}

bool peer_addresses_next(void *peers, uint32_t node, unsigned tries, bool last,
                         struct address *out)
{
    const struct peers *p = peers;
    const struct config *c = p->config.config;
    struct address list[GUESSES_MAX], known;
    unsigned count = 0;

    if (roster_address(p, node, &known)) guess(list, &count, &known);
    guess(list, &count, &p->places[node - 1].told[0]);
    guess(list, &count, &c->places[node - 1]);
    if (last) guess(list, &count, &p->places[node - 1].told[1]);
    if (count == 0) return false;
    *out = list[tries % count];
    return true;
}

/* --- exchanging addresses --- */

/* Fills in the addresses that this server reports to its peers. Its own entry in the `members`
 * setting, if any, is preferred to its listening address. */
void peer_addresses_own(struct peers *p, struct wire_place *own)
{
    const struct config *c = p->config.config;
    const struct address *found = config_peer_told(c), *listens = config_peer_listen(c);

    *own = (struct wire_place){ .wall_ms = clock_ms(CLOCK_REALTIME) };
    if (config_is_alone(c)) return;
    if (!address_given(found)) found = listens;
    address_format(found, p->own[0]);
    address_format(listens, p->own[1]);
    own->at[0] = bytes_str(p->own[0]);
    own->at[1] = bytes_str(p->own[1]);
    own->count = address_equal(found, listens) ? 1 : 2;
}

static bool take_address(struct bytes text, struct address *a)
{
    char copy[ADDRESS_TEXT_MAX];

    *a = (struct address){ 0 };
    if (text.len == 0 || text.len >= sizeof copy) return false;
    memcpy(copy, text.ptr, text.len);
    copy[text.len] = '\0';
    return address_parse(copy, a) == 0;
}

/* Returns the incoming connection from the given server, or NULL. */
static const struct inlet *inlet_of(const struct peers *p, struct peer_id peer)
{
    LIST_EACH(at, &p->inlets)
    {
        const struct inlet *i = CONTAINER_OF(at, struct inlet, member);
        if (!i->closing && i->peer.node == peer.node &&
            i->peer.incarnation == peer.incarnation)
            return i;
    }
    return NULL;
}

static void take_source(const struct inlet *i, struct address *a)
{
    struct sockaddr_storage from;
    int len = sizeof from;

    a->host[0] = '\0';
    if (i == NULL || uv_tcp_getpeername(&i->tcp, (struct sockaddr *) &from, &len) != 0)
        return;
    (void) uv_ip_name((const struct sockaddr *) &from, a->host, sizeof a->host);
}

void peer_addresses_received(struct peers *p, struct peer_id from,
                             const struct wire_place *place)
{
    struct place *of = &p->places[from.node - 1];

    if (!roster_knows(&p->roster, from.node, from.incarnation)) return;
    of->clock = place->wall_ms - clock_ms(CLOCK_BOOTTIME);
    (void) take_address(place->dialled, &of->dialled);
    for (unsigned k = 0; k < WIRE_PLACES_MAX; k++) {
        if (k >= place->count || !take_address(place->at[k], &of->told[k])) {
            of->told[k] = (struct address){ 0 };
        } else if (address_is_everywhere(&of->told[k])) {
            take_source(inlet_of(p, from), &of->told[k]);
        }
    }
}

bool peer_addresses_runs_twice(const struct peers *p, struct peer_id peer, uint64_t process)
{
    return inlet_of(p, peer) != NULL && p->places[peer.node - 1].process != process;
}

/* --- updating the membership record --- */

static bool was_told(const struct place *of, const struct address *a)
{
    for (unsigned i = 0; i < WIRE_PLACES_MAX; i++) {
        if (address_given(&of->told[i]) && address_equal(&of->told[i], a)) return true;
    }
    return false;
}

static bool other_moved(struct peers *p, const struct member *m, struct address *now)
{
    const struct link *l = p->links[m->id - 1];
    struct address known;

    if (l == NULL || l->state != LINK_UP || l->peer.incarnation != m->incarnation)
        return false;
    if (roster_address(p, m->id, &known) && address_equal(&known, &l->address))
        return false;
    *now = l->address;
    return was_told(&p->places[m->id - 1], now);
}

/* True if this server's actual address differs from its address in the membership record.
 * Sets *now to the actual address, which is the address that peers report having dialed. If
 * no peer is connected, the configured address is used. A peer on an older release reports
 * no address, and is assumed to have dialed the recorded one. */
static bool self_moved(struct peers *p, const struct member *m, struct address *now)
{
    struct address known = { 0 }, told;
    struct wire_place own;
    bool reached = false;

    (void) roster_address(p, m->id, &known);
    *now = (struct address){ 0 };
    LIST_EACH(at, &p->inlets)
    {
        const struct inlet *i = CONTAINER_OF(at, struct inlet, member);
        if (i->peer.node == 0 || i->closing) continue;
        const struct address *dialled = &p->places[i->peer.node - 1].dialled;
        if (!address_given(dialled) || address_equal(dialled, &known)) return false;
        *now = *dialled;
        reached = true;
    }
    if (reached) return true;
    peer_addresses_own(p, &own);
    for (unsigned i = own.count; i > 0; i--) {
        if (!take_address(own.at[i - 1], &told) || address_is_everywhere(&told)) continue;
        if (address_equal(&told, &known)) return false;
        *now = told;
    }
    return address_given(now);
}

bool peer_addresses_moved(struct peers *p, struct peer_address_lookup *found)
{
    const uint64_t now_ms = uv_now(p->config.loop);
    struct address now;

    for (uint32_t i = 0; i < p->roster.count; i++) {
        const struct member *m = &p->roster.at[i];
        struct place *of = &p->places[m->id - 1];
        const bool is_self = m->id == p->context.self;

        if (m->incarnation == 0 ||
            (of->asked_ms != 0 && now_ms - of->asked_ms < ASK_AGAIN_MS))
            continue;
        if (!(is_self ? self_moved : other_moved)(p, m, &now)) continue;
        of->asked_ms = now_ms;
        *found = (struct peer_address_lookup){ .id = m->id,
                                               .incarnation = m->incarnation,
                                               .client = p->clients[m->id - 1] };
        address_format(&now, found->peer);
        log_line(LOG_INFO, "peers", "msg=\"server %u has a new address\" at=%s before=%s",
                 (unsigned) m->id, found->peer, m->peer[0] != '\0' ? m->peer : "unknown");
        return true;
    }
    return false;
}

unsigned peer_addresses_clocks(const struct peers *p, int64_t clocks[NODES_MAX])
{
    unsigned count = 0;

    for (uint32_t i = 0; i < p->roster.count; i++) {
        const uint32_t id = p->roster.at[i].id;
        if (id != p->context.self && p->places[id - 1].clock != 0) {
            clocks[count++] = p->places[id - 1].clock;
        }
    }
    return count;
}
