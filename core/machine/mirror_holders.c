#include "core/machine/mirror_holders.h"

#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"

enum {
    DRIFT_PERCENT = 2,
    ROUNDING_MS = 2, /* the client and the server both count whole milliseconds */
};

struct holder {
    struct list by_subtree, by_client, by_awaited;
    struct lease_client *client;
    uint64_t watch;
    uint64_t until_ms;
    uint64_t recall; /* the number that the client must acknowledge; 0: not recalled */
    uint32_t subtree;
};

static struct holder *holder_of(struct list *by_subtree)
{
    return CONTAINER_OF(by_subtree, struct holder, by_subtree);
}

static struct holder *holder_find(struct lease_client *client, uint64_t watch)
{
    LIST_EACH(at, &client->holders)
    {
        struct holder *one = CONTAINER_OF(at, struct holder, by_client);

        if (one->watch == watch) return one;
    }
    return NULL;
}

static struct holder *holder_new(struct mirror_holders *h, struct lease_client *client,
                                 uint64_t watch)
{
    struct holder *one = mem_zalloc(sizeof *one);

    one->client = client;
    one->watch = watch;
    list_init(&one->by_subtree);
    list_init(&one->by_awaited);
    list_push(&client->holders, &one->by_client);
    client->count++;
    h->count++;
    return one;
}

static void holder_free(struct mirror_holders *h, struct holder *one)
{
    list_remove(&one->by_subtree);
    list_remove(&one->by_client);
    list_remove(&one->by_awaited);
    one->client->count--;
    h->count--;
    free(one);
}

void holders_init(struct mirror_holders *h, struct machine *machine, const uint64_t *now_ms)
{
    *h = (struct mirror_holders){ .machine = machine, .now_ms = now_ms };
    for (uint32_t i = 0; i < MIRROR_SUBTREES_MAX; i++) {
        list_init(&h->of[i].active);
        list_init(&h->of[i].recalled);
        list_init(&h->of[i].awaited);
    }
}

static void list_free(struct mirror_holders *h, struct list *holders)
{
    LIST_EACH_SAFE(at, after, holders) holder_free(h, holder_of(at));
}

void holders_fini(struct mirror_holders *h)
{
    for (uint32_t i = 0; i < MIRROR_SUBTREES_MAX; i++) {
        list_free(h, &h->of[i].active);
        list_free(h, &h->of[i].recalled);
    }
    mirror_subtrees_clear(&h->subtrees);
}

/* --- the table --- */

void holders_reload(struct mirror_holders *h)
{
    h->loaded = false;
}

const struct mirror_subtrees *holders_subtrees(struct mirror_holders *h)
{
    const uint64_t fingerprint = h->subtrees.fingerprint;

    if (h->loaded && h->loaded_zxid == h->machine->tally.internal_zxid) return &h->subtrees;
    mirror_subtrees_load(&h->subtrees, &h->machine->applied->view);
    h->loaded = true;
    h->loaded_zxid = h->machine->tally.internal_zxid;
    if (h->subtrees.fingerprint == fingerprint) return &h->subtrees;
    for (uint32_t i = 0; i < MIRROR_SUBTREES_MAX; i++) h->of[i].void_ticket = h->tickets;
    return &h->subtrees;
}

/* --- granting --- */

struct lease_ticket holders_take_ticket(struct mirror_holders *h, struct bytes path)
{
    const int subtree = mirror_subtrees_innermost(holders_subtrees(h), path);

    if (subtree < 0) return (struct lease_ticket){ 0 };
    h->asked |= subtree_bit((uint32_t) subtree);
    return (struct lease_ticket){ .number = ++h->tickets, .subtree = (uint32_t) subtree };
}

struct lease_request holders_take_request(struct mirror_holders *h)
{
    const struct lease_request request = { .subtrees = h->asked,
                                           .fingerprint = h->subtrees.fingerprint,
                                           .ticket = h->tickets };

    h->asked = 0;
    return request;
}

/* A grant also covers the tickets of earlier reads, whose clients sent their requests earlier. */
void holders_granted(struct mirror_holders *h, const struct lease_request *request,
                     uint64_t subtrees)
{
    for (uint64_t mask = subtrees & request->subtrees; mask != 0;) {
        struct subtree_holders *s = &h->of[subtree_take(&mask)];

        if (request->ticket > s->granted_ticket) s->granted_ticket = request->ticket;
    }
}

static bool ticket_is_granted(const struct mirror_holders *h, struct lease_ticket ticket)
{
    const struct subtree_holders *s = &h->of[ticket.subtree];

    if (ticket.number <= s->void_ticket) return false; /* H1 */
    /* Otherwise the new holder would be recalled, and could delay the acknowledgement. */
    if ((h->due & subtree_bit(ticket.subtree)) != 0) return false;
    return ticket.number <= s->granted_ticket;
}

int holders_grant(struct mirror_holders *h, struct lease_client *client, uint64_t watch,
                  struct bytes path, struct lease_ticket ticket, uint32_t *lease_ms)
{
    const struct mirror_subtrees *table = holders_subtrees(h);
    struct holder *one = holder_find(client, watch);

    *lease_ms = 0;
    if (mirror_subtrees_containing(table, path) == 0) return ERR_CONFIG;
    if (one == NULL && client->count == CLIENT_LEASES_MAX) return ERR_TOO_LARGE;
    if (one != NULL && one->recall != 0) return 0; /* H3 */
    /* A holder can outlive its watch, so the limit on watches does not bound them. */
    if (one == NULL && h->count >= RECORDS_MANY && client->count >= CONN_RECORDS_MIN)
        return 0;
    if (!ticket_is_granted(h, ticket)) return 0;
    /* The client may have given the watch's number to another path in the meantime. */
    if ((mirror_subtrees_containing(table, path) & subtree_bit(ticket.subtree)) == 0)
        return 0;
    const uint32_t full_ms = table->at[ticket.subtree].lease_ms;

    if (one == NULL) one = holder_new(h, client, watch);
    one->subtree = ticket.subtree;
    one->until_ms = *h->now_ms + full_ms;
    list_remove(&one->by_subtree);
    list_push(&h->of[ticket.subtree].active, &one->by_subtree);
    *lease_ms = full_ms * (100 - DRIFT_PERCENT) / 100 - ROUNDING_MS;
    return 0;
}

/* --- recalling --- */

void holders_recall(struct mirror_holders *h, uint32_t subtree)
{
    h->of[subtree].void_ticket = h->tickets;
    if (!list_empty(&h->of[subtree].active)) h->due |= subtree_bit(subtree);
}

/* NULL if no holder in the list has a lease that is still valid. */
static struct holder *first_live(struct mirror_holders *h, struct list *active)
{
    LIST_EACH_SAFE(at, after, active)
    {
        if (holder_of(at)->until_ms > *h->now_ms) return holder_of(at);
        holder_free(h, holder_of(at));
    }
    return NULL;
}

bool holders_next_recall(struct mirror_holders *h, struct lease_recall *out)
{
    for (uint64_t mask = h->due; mask != 0; h->due = mask) {
        struct subtree_holders *s = &h->of[subtree_take(&mask)];
        struct holder *one = first_live(h, &s->active);

        if (one == NULL) continue;
        one->recall = ++h->recalls;
        list_remove(&one->by_subtree);
        list_push(&s->recalled, &one->by_subtree);
        list_push(&s->awaited, &one->by_awaited);
        h->awaited |= subtree_bit(one->subtree);
        *out = (struct lease_recall){ one->client, one->watch, one->recall };
        return true;
    }
    return false;
}

struct lease_client *holders_next_overdue(struct mirror_holders *h, uint32_t *subtree)
{
    for (uint64_t mask = h->awaited; mask != 0;) {
        const uint32_t i = subtree_take(&mask);

        if (list_empty(&h->of[i].awaited)) {
            h->awaited &= ~subtree_bit(i);
            continue;
        }
        struct holder *one = CONTAINER_OF(h->of[i].awaited.next, struct holder, by_awaited);

        if (one->until_ms > *h->now_ms) continue;
        list_remove(&one->by_awaited);
        list_init(&one->by_awaited);
        *subtree = i;
        return one->client;
    }
    return NULL;
}

static bool has_live(const struct list *holders, uint64_t at_ms)
{
    return !list_empty(holders) && holder_of(holders->prev)->until_ms > at_ms;
}

bool holders_are_gone(const struct mirror_holders *h, uint32_t subtree, uint64_t at_ms)
{
    const struct subtree_holders *s = &h->of[subtree];

    if (s->orphans_until_ms > at_ms) return false;
    return !has_live(&s->active, at_ms) && !has_live(&s->recalled, at_ms);
}

void holders_acknowledge(struct mirror_holders *h, struct lease_client *client,
                         uint64_t watch, uint64_t number)
{
    struct holder *one = holder_find(client, watch);

    if (one != NULL && one->recall != 0 && one->recall == number) holder_free(h, one);
}

void holders_release(struct mirror_holders *h, struct lease_client *client, uint64_t watch)
{
    struct holder *one = holder_find(client, watch);

    if (one != NULL) holder_free(h, one);
}

/* --- connections --- */

void lease_client_init(struct lease_client *client)
{
    list_init(&client->holders);
    client->count = 0;
}

void holders_disconnect(struct mirror_holders *h, struct lease_client *client)
{
    LIST_EACH_SAFE(at, after, &client->holders)
    {
        struct holder *one = CONTAINER_OF(at, struct holder, by_client);
        struct subtree_holders *s = &h->of[one->subtree];

        if (one->until_ms > s->orphans_until_ms)
            s->orphans_until_ms = one->until_ms; /* H2 */
        holder_free(h, one);
    }
}
