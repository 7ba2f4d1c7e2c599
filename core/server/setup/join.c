#include "core/server/setup/join.h"

#include <poll.h>
#include <stdio.h>

#include "core/base/errors.h"
#include "core/base/level.h"
#include "core/base/log.h"
#include "core/base/os_time.h"
#include "core/base/removed_members.h"
#include "core/client/connection.h"
#include "core/server/net/clock.h"

enum {
    LIMIT_MS = 60000, /* all of it */
    TAKEN_MS = 10000, /* a dead server may be believed to live for some seconds */
    ANSWER_MS = 5000, /* one question */
    PAUSE_MS = 200,   /* between attempts */
};

enum presence { NOT_KNOWN = 0, GONE, THERE };

struct attempt { /* by one connection */
    struct config *config;
    struct identity_place *place;
    struct connection connection;
    struct buf args, options; /* of the next question */
    uint64_t number;          /* of the roster to be changed */
    uint64_t lost; /* incarnation of the member that has this server's id; 0: none */
    enum presence lost_presence;
    bool has_place; /* a member or a reserved place has this server's address */
    int code; /* 0: answered, once `over` */
    bool over;
    char *why;
};

/* The first end counts: questions that are open then end with their connection. */
static void end(struct attempt *a, int code, const char *text)
{
    if (a->over) return;
    a->code = code;
    a->over = true;
    snprintf(a->why, CONFIG_WHY_MAX, "%s", text);
}

/* --- the answer --- */

static bool text_of(const msgpack_object *o, char *out, size_t size)
{
    const struct bytes s = o != NULL ? rpc_bytes(o) : (struct bytes){ 0 };

    if (s.ptr == NULL || s.len == 0 || s.len >= size) return false;
    memcpy(out, s.ptr, s.len);
    out[s.len] = '\0';
    return true;
}

/* One member, as "id=host:port" behind `members`. */
static bool take_member(struct attempt *a, const msgpack_object *m, struct buf *members)
{
    const uint64_t id = rpc_uint(rpc_member(m, "id"), 0);
    char peer[ADDRESS_TEXT_MAX], entry[ADDRESS_TEXT_MAX + 8];

    if (id == 0 || id > NODES_MAX) return false;
    if (!text_of(rpc_member(m, "peer"), peer, sizeof peer)) return false;
    a->place->known[id - 1] = rpc_uint(rpc_member(m, "incarnation"), 0);
    snprintf(entry, sizeof entry, "%s%u=%s", members->len > 0 ? "," : "", (unsigned) id,
             peer);
    buf_put_bytes_raw(members, bytes_str(entry));
    return true;
}

static bool take_members(struct attempt *a, const msgpack_object *list)
{
    struct buf members = { 0 };
    bool good = list != NULL && list->type == MSGPACK_OBJECT_ARRAY;

    for (uint32_t i = 0; good && i < list->via.array.size; i++) {
        good = take_member(a, &list->via.array.ptr[i], &members);
    }
    buf_put_u8(&members, 0);
    good = good && config_members_adopt(a->config, (const char *) members.ptr);
    buf_fini(&members);
    return good;
}

static bool take_place(struct attempt *a, const msgpack_object *result)
{
    struct config *c = a->config;
    const uint64_t id = rpc_uint(rpc_member(result, "id"), 0);
    const uint64_t number = rpc_uint(rpc_member(result, "number"), 0);

    if (id == 0 || id > NODES_MAX || number == 0 || number > UINT32_MAX) return false;
    a->place->number = (uint32_t) number;
    a->place->founding = rpc_uint(rpc_member(result, "founding"), 0);
    if (a->place->founding == 0) return false;
    c->id = (uint32_t) id;
    return text_of(rpc_member(result, "cluster"), c->cluster, sizeof c->cluster) &&
           take_members(a, rpc_member(result, "members"));
}

static void peer_format(const struct config *c, char out[ADDRESS_TEXT_MAX])
{
    address_format(address_given(&c->advertise_peer) ? &c->advertise_peer : &c->peer, out);
}

/* --- the place that it had --- */

/* At the address of another one, as configured: there the ids went other ways. */
static bool is_elsewhere(const struct config *c, const char *peer)
{
    char text[ADDRESS_TEXT_MAX];

    for (uint32_t id = 1; id <= NODES_MAX; id++) {
        address_format(&c->places[id - 1], text);
        if (id != c->id_found && text[0] != '\0' && strcmp(text, peer) == 0) return true;
    }
    return false;
}

/* The member with this server's id, when it is not found at the same address: whoever joins
 * at an old one's address takes its place anyway. */
static void look_for_place(struct attempt *a, const msgpack_object *list)
{
    const struct config *c = a->config;
    char own[ADDRESS_TEXT_MAX], peer[ADDRESS_TEXT_MAX];

    peer_format(c, own);
    a->lost = 0;
    if (list == NULL || list->type != MSGPACK_OBJECT_ARRAY) return;
    for (uint32_t i = 0; i < list->via.array.size; i++) {
        const msgpack_object *m = &list->via.array.ptr[i];
        const bool same =
            text_of(rpc_member(m, "peer"), peer, sizeof peer) && strcmp(peer, own) == 0;

        if (same) {
            a->has_place = true;
            a->lost = 0;
            return;
        }
        if (c->id_found != 0 && rpc_uint(rpc_member(m, "id"), 0) == c->id_found &&
            !is_elsewhere(c, peer)) {
            a->lost = rpc_uint(rpc_member(m, "incarnation"), 0);
        }
    }
}

/* Of the member `id`. Only the leader can say; an older one does not. */
static enum presence presence_of(const msgpack_object *status, uint32_t id)
{
    const msgpack_object *members = rpc_member(status, "members");

    if (members == NULL || members->type != MSGPACK_OBJECT_ARRAY) return NOT_KNOWN;
    for (uint32_t i = 0; i < members->via.array.size; i++) {
        const msgpack_object *member = &members->via.array.ptr[i];
        const msgpack_object *answers = rpc_member(member, "answers");

        if (rpc_uint(rpc_member(member, "id"), 0) == id && answers != NULL)
            return answers->via.boolean ? THERE : GONE;
    }
    return NOT_KNOWN;
}

/* --- the questions: status, list, then remove if need be, join --- */

static void ask(struct attempt *a, enum method method, uint32_t args_count,
                uint32_t options_count, client_done_fn done)
{
    const struct client_request r = { .method = method,
                                      .params = buf_bytes(&a->args),
                                      .options = buf_bytes(&a->options),
                                      .args_count = args_count,
                                      .options_count = options_count,
                                      .limit_ms = ANSWER_MS,
                                      .done = done,
                                      .ctx = a };

    client_core_request(a->connection.core, os_ms(CLOCK_BOOTTIME), &r);
    buf_clear(&a->args);
    buf_clear(&a->options);
}

/* True: it was refused, and that was the end. */
static bool failed(struct attempt *a, int code, const char *message)
{
    if (code == ERR_UNREACHABLE) {
        end(a, code,
            a->connection.dial.state == DIAL_UP ? "timed out waiting for a response"
                                                : a->connection.dial.why);
    } else if (code != 0) {
        end(a, code, message != NULL ? message : error_text(code));
    }
    return code != 0;
}

static void on_joined(void *ctx, int code, const char *message,
                      const msgpack_object *result)
{
    struct attempt *a = ctx;

    if (failed(a, code, message)) return;
    const bool good = take_place(a, result);
    end(a, good ? 0 : ERR_BAD_MESSAGE, "invalid response to the join request");
}

static void ask_to_join(struct attempt *a, uint64_t number)
{
    const struct config *c = a->config;
    char peer[ADDRESS_TEXT_MAX], client[ADDRESS_TEXT_MAX];

    peer_format(c, peer);
    address_format(address_given(&c->advertise) ? &c->advertise : &c->client, client);
    pack_cstr(&a->args, peer);
    pack_cstr(&a->args, client);
    pack_uint(&a->args, a->place->incarnation);
    pack_cstr(&a->options, "level");
    pack_uint(&a->options, LEVEL_NEWEST);
    pack_cstr(&a->options, "learner");
    pack_bool(&a->options, c->learner);
    pack_cstr(&a->options, "number");
    pack_uint(&a->options, number);
    ask(a, METHOD_MEMBER_JOIN, 3, 3, on_joined);
}

static void on_removed(void *ctx, int code, const char *message,
                       const msgpack_object *result)
{
    struct attempt *a = ctx;

    if (!failed(a, code, message))
        ask_to_join(a, rpc_uint(rpc_member(result, "number"), 0));
}

/* It moved, and its memory is lost: the old one's place is given up, or it would count for
 * ever. */
static void give_up_place(struct attempt *a)
{
    const unsigned id = a->config->id_found;
    char text[200];

    if (a->lost_presence == NOT_KNOWN) {
        end(a, ERR_NOT_LEADER, error_text(ERR_NOT_LEADER));
        return;
    }
    if (a->lost_presence == THERE) {
        snprintf(text, sizeof text,
                 "server %u is already running, so its ID is taken: give this server "
                 "another `id`, or use --join to let the cluster assign an ID",
                 id);
        end(a, ERR_MEMBER_EXISTS, text);
        return;
    }
    pack_uint(&a->args, id);
    pack_cstr(&a->options, "incarnation");
    pack_uint(&a->options, a->lost);
    pack_cstr(&a->options, "number");
    pack_uint(&a->options, a->number);
    ask(a, METHOD_MEMBER_REMOVE, 1, 2, on_removed);
}

/* After a recovery, IDs are assigned anew, so a running server may rightly have this one. */
static void take_or_replace_place(struct attempt *a)
{
    const bool was_recovered = a->number > IDENTITY_NUMBER_LEAP;

    if (a->lost == 0 || (was_recovered && a->lost_presence == THERE)) ask_to_join(a, a->number);
    else give_up_place(a);
}

static void ask_about_removal(struct attempt *a, enum method method, client_done_fn done)
{
    char peer[ADDRESS_TEXT_MAX], path[sizeof REMOVED_MEMBERS + ADDRESS_TEXT_MAX];

    peer_format(a->config, peer);
    snprintf(path, sizeof path, REMOVED_MEMBERS "/%s", peer);
    pack_cstr(&a->args, path);
    ask(a, method, 1, 0, done);
}

static void on_removal_cleared(void *ctx, int code, const char *message,
                               const msgpack_object *result)
{
    (void) result;
    if (code == ERR_NO_NODE || !failed(ctx, code, message)) take_or_replace_place(ctx);
}

/* A restore brings back old records, and its procedure lets every server join. */
static bool predates_recovery(const struct attempt *a, const msgpack_object *record)
{
    const struct bytes digits = rpc_bytes(rpc_member(record, "data"));
    uint64_t number = 0;

    for (size_t i = 0; i < digits.len; i++) number = 10 * number + (digits.ptr[i] & 15u);
    return a->number > number && a->number - number >= IDENTITY_NUMBER_LEAP;
}

static void on_removal_read(void *ctx, int code, const char *message,
                            const msgpack_object *result)
{
    struct attempt *a = ctx;
    const struct config *c = a->config;
    char peer[ADDRESS_TEXT_MAX], text[2 * ADDRESS_TEXT_MAX + 300];

    if (code == ERR_NO_NODE || code == ERR_NOT_PERMITTED || code == ERR_BAD_PATH) {
        take_or_replace_place(a);
    } else if (failed(a, code, message)) {
        return;
    } else if (a->has_place || c->rejoin || config_is_for_development(c) ||
               predates_recovery(a, result)) {
        ask_about_removal(a, METHOD_DELETE, on_removal_cleared);
    } else {
        peer_format(c, peer);
        snprintf(text, sizeof text,
                 "the server at %s was removed from the cluster. If you no longer need it, run "
                 "`systemctl disable tidelockd`. To add it again, run `tidelock member add %s` "
                 "on a running server, and then start this server",
                 peer, peer);
        end(a, ERR_NO_MEMBER, text);
    }
}

static void on_list(void *ctx, int code, const char *message, const msgpack_object *result)
{
    struct attempt *a = ctx;

    if (failed(a, code, message)) return;
    a->number = rpc_uint(rpc_member(result, "number"), 0);
    look_for_place(a, rpc_member(result, "members"));
    ask_about_removal(a, METHOD_GET, on_removal_read);
}

static void on_status(void *ctx, int code, const char *message,
                      const msgpack_object *result)
{
    struct attempt *a = ctx;

    if (failed(a, code, message)) return;
    if (bytes_equal(rpc_bytes(rpc_member(result, "access")), BYTES_LIT("closed")) &&
        a->config->access != ACCESS_CLOSED) {
        end(a, ERR_CONFIG, "the cluster is closed, but this server would not enforce its "
                           "permissions: set `tls` and `access = closed`");
        return;
    }
    a->lost_presence = presence_of(result, a->config->id_found);
    /* A restored server has no quorum until its former members have asked to join (rival_check.h). */
    if (rpc_bytes(rpc_member(result, "awaited")).len > 0) ask_to_join(a, 0);
    else ask(a, METHOD_MEMBER_LIST, 0, 0, on_list);
}

/* --- attempts --- */

static void turn(struct attempt *a)
{
    struct connection *c = &a->connection;
    struct pollfd fd = { .fd = c->dial.fd, .events = connection_events(c) };
    const uint64_t now = os_ms(CLOCK_BOOTTIME),
                   wait_ms = c->next_ms > now ? c->next_ms - now : 0;

    if (poll(&fd, 1, wait_ms < ANSWER_MS ? (int) wait_ms : ANSWER_MS) > 0) {
        connection_input(c, os_ms(CLOCK_BOOTTIME), fd.revents);
    }
    connection_tick(c, os_ms(CLOCK_BOOTTIME));
    connection_flush(c);

    const int code = connection_trouble(c, os_ms(CLOCK_BOOTTIME));

    if (code == 0 || code == ERR_PENDING) return;
    end(a, code, code == ERR_UNREACHABLE ? c->dial.why : error_text(code));
}

/* Begins with one server after the other: only the leader can say whether a member has
 * gone. Those that the cluster names are asked from then on, too. */
static int try_to_join(struct config *c, struct identity_place *place,
                       struct servers *servers, size_t number, char *why)
{
    const bool names =
        c->cluster_given || c->found_or_join; /* a founder always means one */
    const struct client_core_config core = { .cluster = names ? c->cluster : NULL,
                                             .seed = place->incarnation + number };
    char text[CONFIG_WHY_MAX] = "";
    struct attempt a = { .config = c, .place = place, .why = text };
    struct dial *dial = &a.connection.dial;

    connection_open(&a.connection, servers, &core);
    a.connection.tls =
        c->is_watching ? "" : c->tls; /* its certificate says that it is one */
    dial_begin_with(dial, &servers->at[number % servers->count]);
    ask(&a, METHOD_STATUS, 0, 0, on_status);
    while (!a.over) turn(&a);
    if (dial->servers.count > servers->count) *servers = dial->servers;
    if (a.code == ERR_WRONG_CLUSTER && names) {
        snprintf(text, sizeof text,
                 "the `cluster` setting is %s, but the join address responded: %.300s. "
                 "Correct `cluster` or `join`",
                 c->cluster, client_core_parted(a.connection.core));
    }
    if (a.code != 0) {
        snprintf(why, CONFIG_WHY_MAX, "cannot join at %.300s: %s: %.600s", c->join,
                 error_name(a.code), text);
    }
    connection_close(&a.connection);
    buf_fini(&a.args);
    buf_fini(&a.options);
    return a.code;
}

/* Another server, or the same one later, may do it. */
static bool is_worth_another(int code)
{
    return code == ERR_UNREACHABLE || code == ERR_NO_QUORUM || code == ERR_BUSY ||
           code == ERR_STOPPING || code == ERR_DISK_FULL || code == ERR_BAD_MESSAGE ||
           code == ERR_UNSAFE_CHANGE || code == ERR_BAD_VERSION || code == ERR_NOT_LEADER;
}

int join_ask(struct config *c, struct identity_place *place, char *why)
{
    const uint64_t begun_ms = os_ms(CLOCK_BOOTTIME);
    /* A cluster that is there may be without a majority for long. */
    const uint64_t until_ms = c->found_or_join ? UINT64_MAX : begun_ms + LIMIT_MS;
    struct servers servers;
    int code = servers_parse_why(c->join, &servers, why);

    for (size_t number = 0; code == 0; number++) {
        code = try_to_join(c, place, &servers, number, why);
        const bool taken = code == ERR_MEMBER_EXISTS && c->found_or_join;

        if (code == 0 || !(is_worth_another(code) || taken)) return code;
        if (taken && os_ms(CLOCK_BOOTTIME) >= begun_ms + TAKEN_MS) return code;
        /* Other servers are down or change the members, too: a later start may succeed. */
        const bool is_for_now =
            code == ERR_UNSAFE_CHANGE || code == ERR_BAD_VERSION || code == ERR_NOT_LEADER;
        if (os_ms(CLOCK_BOOTTIME) >= until_ms) return is_for_now ? ERR_BUSY : code;
        if (number == 0)
            log_line(LOG_WARN, "server", "msg=\"cannot join yet; retrying\" why=\"%s\"",
                     why);
        poll(NULL, 0, PAUSE_MS);
        if (c->stops != NULL && c->stops(c->stops_ctx)) return ERR_STOPPING;
        code = 0;
    }
    return code;
}
