/* requests_members.c -- builds the jobs for the member methods. See requests.h. */
#include "core/server/clients/conn.h"
#include "core/server/clients/msgpack/requests_inside.h"
#include "core/server/net/address.h"

static int refuse(struct rpc_values *v, const char *text)
{
    return requests_refuse(v, ERR_BAD_PARAMS, text);
}

static bool is_address(struct bytes text)
{
    char copy[ADDRESS_TEXT_MAX];
    struct address address;

    if (text.len == 0 || text.len >= sizeof copy) return false;
    memcpy(copy, text.ptr, text.len);
    copy[text.len] = '\0';
    return address_parse(copy, &address) == 0 && address.port != 0;
}

static int check_newcomer(struct rpc_values *v, const struct job *j,
                          const struct member_ask *m)
{
    if (j->conn->service->stays_alone) {
        return refuse(
            v,
            "this is a single server for tests, which would create a second cluster if it "
            "lost its data. To add members, restart it with `bootstrap = auto`");
    }
    if (!is_address(m->peer))
        return refuse(v, "`peer` must be an address of the form host:port or [v6]:port");
    if (m->client.len > 0 && !is_address(m->client))
        return refuse(v, "`client` must be an address of the form host:port or [v6]:port");
    return 0;
}

static enum member_kind kind_of(const struct rpc_value *learner)
{
    return learner->number != 0 ? MEMBER_LEARNER : MEMBER_JOINING;
}

static int read_number(struct rpc_values *v, const struct rpc_value *number,
                       struct member_ask *m)
{
    if (number->number > UINT32_MAX) {
        return refuse(v, "the option `number` is too large: pass the `number` that "
                         "member.list returned");
    }
    m->number = (uint32_t) number->number;
    return 0;
}

static int read_add(struct rpc_values *v, const struct job *j, struct member_ask *m)
{
    const struct rpc_value *id = &v->MEMBER_ADD.id;

    if (id->given && (id->number == 0 || id->number > NODES_MAX))
        return refuse(v, "the server id must be 1 to 16");
    *m = (struct member_ask){ .action = MEMBER_ADD,
                              .id = (uint32_t) id->number,
                              .kind = kind_of(&v->MEMBER_ADD.learner),
                              .peer = v->MEMBER_ADD.peer.bytes,
                              .client = v->MEMBER_ADD.client.bytes };
    int code = read_number(v, &v->MEMBER_ADD.number, m);
    return code != 0 ? code : check_newcomer(v, j, m);
}

/* True if the joining server does not support the cluster's format level. Such a server is
 * rejected, because it would wait forever. */
static bool joins_too_old(const struct rpc_values *v, const struct job *j)
{
    const struct rpc_value *speaks = &v->MEMBER_JOIN.level;
    const uint64_t newest = speaks->given ? speaks->number : LEVEL_FIRST;

    return newest < driver_status(j->conn->service->driver).level.number;
}

static int read_join(struct rpc_values *v, const struct job *j, struct member_ask *m)
{
    if (!conn_is_server(j->conn)) {
        return requests_refuse(
            v, ERR_NOT_PERMITTED,
            "this cluster uses TLS: start the joining server with the same tls setting");
    }
    if (v->MEMBER_JOIN.incarnation.number == 0) {
        return refuse(v, "`incarnation` must not be 0: pass the ID of the joining server's "
                         "data directory");
    }
    *m = (struct member_ask){ .action = MEMBER_JOIN,
                              .kind = kind_of(&v->MEMBER_JOIN.learner),
                              .incarnation = v->MEMBER_JOIN.incarnation.number,
                              .peer = v->MEMBER_JOIN.peer.bytes,
                              .client = v->MEMBER_JOIN.client.bytes };
    int code = read_number(v, &v->MEMBER_JOIN.number, m);
    if (code == 0) code = check_newcomer(v, j, m);
    if (code == 0 && peers_note_joiner(driver_peers(j->conn->service->driver), m->peer))
        return requests_refuse(v, ERR_NO_QUORUM,
                               "the restored server waits for the former members");
    if (code != 0 || !joins_too_old(v, j)) return code;
    return requests_refuse(v, ERR_OTHER_LEVEL, error_text(ERR_OTHER_LEVEL));
}

static int read_id(struct rpc_values *v, enum member_action action,
                   const struct rpc_value *id, const struct rpc_value *number,
                   struct member_ask *m)
{
    if (id->number == 0 || id->number > NODES_MAX)
        return refuse(v, "the server id must be 1 to 16");
    *m = (struct member_ask){ .action = action, .id = (uint32_t) id->number };
    return read_number(v, number, m);
}

static int read_demote(struct rpc_values *v, struct member_ask *m)
{
    const int code =
        read_id(v, MEMBER_DEMOTE, &v->MEMBER_DEMOTE.id, &v->MEMBER_DEMOTE.number, m);

    m->incarnation = v->MEMBER_DEMOTE.incarnation.number;
    return code;
}

static int read_remove(struct rpc_values *v, struct member_ask *m)
{
    const int code =
        read_id(v, MEMBER_REMOVE, &v->MEMBER_REMOVE.id, &v->MEMBER_REMOVE.number, m);

    m->incarnation = v->MEMBER_REMOVE.incarnation.number;
    return code;
}

static int read_ask(struct rpc_values *v, const struct job *j, struct member_ask *m)
{
    if (j->method == METHOD_MEMBER_ADD) return read_add(v, j, m);
    if (j->method == METHOD_MEMBER_JOIN) return read_join(v, j, m);
    if (j->method == METHOD_MEMBER_DEMOTE) return read_demote(v, m);
    if (j->method == METHOD_MEMBER_REMOVE) return read_remove(v, m);
    return read_id(v, MEMBER_PROMOTE, &v->MEMBER_PROMOTE.id, &v->MEMBER_PROMOTE.number, m);
}

int requests_member_list(struct rpc_values *v, struct job *j)
{
    const struct rpc_value *level = &v->MEMBER_LIST.consistency;
    bool any = level->given && bytes_equal(level->bytes, BYTES_LIT("any"));

    j->express = true;
    j->class = any ? JOB_LOCAL : JOB_READ;
    if (any || !level->given || bytes_equal(level->bytes, BYTES_LIT("strong"))) return 0;
    return requests_refuse(v, ERR_BAD_OPTION, "consistency must be \"strong\" or \"any\"");
}

int requests_member_change(struct rpc_values *v, struct job *j)
{
    struct request r = { .kind = REQUEST_MEMBER };

    j->express = true;
    int code = read_ask(v, j, &r.member);
    if (code == 0) job_build_write(j, &r);
    return code;
}

/* Builds the job that upgrades the format level. The request includes the cluster ID, because
 * the upgrade to level 2 stores it in the state (core/machine/format_version.h). */
int requests_upgrade(struct rpc_values *v, struct job *j)
{
    const uint64_t number = v->UPGRADE.level.number;
    struct request r = { .kind = REQUEST_LEVEL, .level = { .number = (uint32_t) number } };

    if (number == 0 || number > UINT32_MAX)
        return refuse(v, "the format level must be 1 or higher");
    r.level.founding = driver_founding(j->conn->service->driver);
    job_build_write(j, &r);
    j->express = true;
    return 0;
}

int requests_transfer(struct rpc_values *v, struct job *j)
{
    const struct rpc_value *node = &v->TRANSFER.node;

    if (node->given && (node->number == 0 || node->number > NODES_MAX)) {
        return refuse(v,
                      "the target of a leadership transfer must be another voting server");
    }
    j->class = JOB_LOCAL;
    j->kind = JOB_HANDS_OVER;
    j->node = (uint32_t) node->number;
    return 0;
}
