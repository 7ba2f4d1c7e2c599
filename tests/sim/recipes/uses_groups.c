/* uses_groups.c -- what clients are told of the members of a registry, and whether it may
 * be so: U11. */
#include "core/rpc/rpc.h"
#include "tests/sim/clients/client.h"
#include "tests/sim/checks/tenure.h"
#include "tests/sim/world/world.h"

static const msgpack_object *find(const msgpack_object_array *members, uint64_t token)
{
    for (uint32_t i = 0; i < members->size; i++) {
        const msgpack_object *member = &members->ptr[i];

        if (rpc_uint(rpc_member(member, "token"), 0) == token) return member;
    }
    return NULL;
}

/* While it changes its state, it may be in either. */
static void judge_state(const struct client *c, const msgpack_object *member, uint64_t zxid)
{
    const struct bytes state = rpc_bytes(rpc_member(member, "state"));
    const bool drains = c->use.drains != 0 && c->use.drains < zxid;

    if (c->use.step == USE_CHANGES) return;
    if (bytes_equal(state, drains ? BYTES_LIT("draining") : BYTES_LIT("up"))) return;
    broken(c->world, "member %u is listed as %.*s, and %s", c->id, (int)state.len,
           (const char *)state.ptr, drains ? "drains" : "is up");
}

/* Nobody is listed by a token that was given back before, or whose session was over. */
static void judge_member(struct client *c, const msgpack_object *member, uint64_t zxid)
{
    struct world *w = c->world;
    const uint64_t token = rpc_uint(rpc_member(member, "token"), 0);
    const uint64_t session = rpc_uint(rpc_member(member, "session"), 0);
    const uint64_t ended = tenure_ended(w, session);

    if (ended != 0 && ended < zxid) {
        broken(w, "client %u is told of a member whose session %" PRIu64 " was over", c->id,
               session);
    }
    for (uint32_t i = 0; i < w->options.clients; i++) {
        const struct use_left *left = &w->shared->uses.left[i];

        if (left->token != token || left->zxid > zxid) continue;
        broken(w, "client %u is told of client %u as a member, which had left", c->id,
               i + 1);
    }
}

void uses_listed(struct client *c, const msgpack_object *value, uint64_t zxid)
{
    const msgpack_object_array *members = &rpc_member(value, "members")->via.array;
    const uint64_t version = rpc_uint(rpc_member(value, "version"), 0);
    struct world *w = c->world;

    uses_knows(c, 0, version, version);
    for (uint32_t i = 0; i < members->size; i++)
        judge_member(c, &members->ptr[i], zxid);
    for (uint32_t i = 0; i < w->options.clients; i++) {
        const struct client *other = &w->clients[i];
        const msgpack_object *member = find(members, other->use.token);

        if (!uses_holds(other) || other->use.token > zxid) continue;
        if (member == NULL) {
            broken(w, "client %u is not told of client %u, a member by token %" PRIu64,
                   c->id, other->id, other->use.token);
        }
        judge_state(other, member, zxid);
    }
}
