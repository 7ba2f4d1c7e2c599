/* answers_members.c -- encodes the cluster's membership for clients. See answers.h. */
#include <stdio.h>

#include "core/base/check.h"
#include "core/server/clients/conn.h"
#include "core/server/clients/msgpack/answers.h"
#include "core/server/clients/msgpack/fields.h"
#include "core/server/clients/msgpack/hello.h"

static bool is_default(const struct placement *p)
{
    return p->zone[0] == '\0' && p->lead_priority == 0;
}

static void put_roster(struct buf *out, struct driver *d, const struct roster *roster)
{
    const struct placement *placements = driver_status(d).placements;

    put_uint(out, "number", roster->number);
    pack_cstr(out, "members");
    pack_array(out, roster->count);
    for (uint32_t i = 0; i < roster->count; i++) {
        const struct member *m = &roster->at[i];
        const struct placement *p = &placements[m->id - 1];

        pack_map(out, is_default(p) ? 5 : 5 + PLACEMENT_FIELDS);
        put_uint(out, "id", m->id);
        put_str(out, "kind", member_kind_name(m->kind));
        put_uint(out, "incarnation", m->incarnation);
        put_str(out, "peer", m->peer);
        put_str(out, "client", m->client);
        if (!is_default(p)) put_placement(out, p);
    }
}

/* Replaces the client addresses in the roster with those that the members have reported. */
static void put_addresses(struct driver *d, struct roster *roster)
{
    for (uint32_t i = 0; i < roster->count; i++) {
        struct member *m = &roster->at[i];
        const char *heard = peers_client_address(driver_peers(d), m->id);

        if (heard[0] != '\0') snprintf(m->client, sizeof m->client, "%s", heard);
    }
}

void answer_member_list(struct buf *out, const struct job *j)
{
    struct driver *d = j->conn->service->driver;
    struct roster roster = *driver_roster(d);

    put_addresses(d, &roster);
    rpc_response_begin(out, j->id);
    pack_map(out, 3);
    put_roster(out, d, &roster);
    put_uint(out, "zxid", driver_zxid(d));
}

/* Encodes the roster that results from a membership change. A joining server gets it
 * unmodified. Other clients get it with the client addresses that the members have reported. */
void answer_member(struct buf *out, const struct job *j, const struct result *r)
{
    const struct service *s = j->conn->service;
    bool joins = j->method == METHOD_MEMBER_JOIN;
    struct result_parts parts = result_parts_of(r);
    struct result_part part = { 0 };
    struct roster roster;

    CHECK(roster_decode(r->value, &roster) == 0);
    if (!joins) put_addresses(s->driver, &roster);
    CHECK(result_part_next(&parts, &part) == 0);
    rpc_response_begin(out, j->id);
    pack_map(out, joins ? 6 : 4);
    put_uint(out, "id", part.id);
    put_roster(out, s->driver, &roster);
    put_uint(out, "zxid", r->zxid);
    if (!joins) return;
    put_str(out, "cluster", s->config->cluster);
    put_uint(out, "founding", driver_founding(s->driver));
}
