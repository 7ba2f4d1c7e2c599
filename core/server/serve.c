#include "core/server/serve.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/log.h"
#include "core/sasl/users.h"
#include "core/server/admin/admin.h"
#include "core/server/archive.h"
#include "core/server/clients/history_reads.h"
#include "core/server/history_feed.h"
#include "core/server/clients/audit_log.h"
#include "core/server/clients/msgpack/protocol.h"
#include "core/server/clients/service.h"
#include "core/server/clients/zookeeper/protocol.h"
#include "core/server/closed_cluster.h"
#include "core/server/crash_report.h"
#include "core/server/setup/bootstrap.h"
#include "core/server/setup/datadir.h"
#include "core/server/setup/exposed.h"
#include "core/server/setup/markers.h"
#include "core/server/setup/version.h"
#include "core/server/loop/driver.h"
#include "core/server/state_repair.h"
#include "core/server/watchdog.h"

/* The time limits of the shutdown steps. A step ends earlier if its work is done. */
enum {
    HAND_OVER_MS = 500, /* the time for a leadership transfer and one retry */
    ANSWER_MS = 300,    /* the time to respond to pending requests */
    PART_MS = 200,      /* the time for clients to close their connections */
    /* The time that a removed server waits until the other servers no longer need it. */
    LEFT_MS = LEAVE_MS_MAX + 100,
    /* The time limit for closing the log and the state. The process is also forced to exit
     * if any other shutdown step overruns its deadline by this much. */
    CLOSE_S = 5,
    STOP_LOOK_MS = 10,
};

enum stopping {
    STOP_NOT = 0,
    STOP_HANDING_OVER,
    STOP_ANSWERING,
    STOP_PARTING,
    STOP_LEAVING
};

struct serving {
    struct config *config;
    const struct serve_host *host;
    struct datadir datadir;
    uv_loop_t loop;
    uv_timer_t stop;
    enum stopping stopping;
    uint64_t step_ms; /* the deadline of the current shutdown step */
    bool hands_over;  /* this server was the leader when the shutdown began */
    bool ended;       /* this server is no longer a member */
    struct address client, advertise, zookeeper;
    struct driver *driver;
    struct service service;
    struct admin admin;
    struct closed_cluster closed;
    struct driver_clients clients; /* the service's own hooks */
    struct archive archive;
    struct history_feed history;
    struct watchdog watchdog;
};

/* --- stopping --- */

static bool is_only_voter(const struct serving *s)
{
    return (roster_sets(driver_roster(s->driver)).voters & ~node_bit(s->config->id)) == 0;
}

/* Tries to transfer leadership, and returns true when done. A former leader waits until another
 * server has taken over, so that pending requests complete and reconnecting clients find a
 * leader. */
static bool handed_over(struct serving *s)
{
    const struct replica_status r = driver_status(s->driver);

    if (is_only_voter(s)) return true; /* no server can take over */
    if (driver_step_down(s->driver) == 0) s->hands_over = true;
    if (r.role == PAXOS_FOLLOWER || r.role == PAXOS_ASKING)
        return r.leader != 0 || !s->hands_over;
    return false;
}

static bool step_is_done(struct serving *s)
{
    switch (s->stopping) {
    case STOP_HANDING_OVER:
        return handed_over(s);
    case STOP_ANSWERING:
        return service_idle(&s->service);
    case STOP_PARTING:
        return s->service.conns_count == 0;
    case STOP_LEAVING:
        return !driver_status(s->driver).leaving;
    case STOP_NOT:
        break;
    }
    return true;
}

static void host_limit(const struct serving *s, unsigned seconds)
{
    if (s->host->limit != NULL) s->host->limit(seconds);
}

static void step_begin(struct serving *s, enum stopping stopping, uint64_t limit_ms)
{
    s->stopping = stopping;
    s->step_ms = uv_now(&s->loop) + limit_ms;
    host_limit(s, (unsigned) (limit_ms / 1000) + CLOSE_S);
}

static void step_next(struct serving *s)
{
    if (s->stopping == STOP_HANDING_OVER) {
        step_begin(s, STOP_ANSWERING, ANSWER_MS);
    } else if (s->stopping == STOP_ANSWERING) {
        service_part(&s->service);
        step_begin(s, STOP_PARTING, PART_MS);
    } else if (s->stopping == STOP_PARTING) {
        step_begin(s, STOP_LEAVING, LEFT_MS);
    } else {
        uv_stop(&s->loop);
    }
}

static void on_stop_look(uv_timer_t *timer)
{
    struct serving *s = timer->data;

    if (step_is_done(s) || uv_now(&s->loop) >= s->step_ms) step_next(s);
}

static void stop(struct serving *s)
{
    admin_stop(&s->admin); /* this must happen before clients are disconnected */
    service_stop(&s->service);
    step_begin(s, STOP_HANDING_OVER, HAND_OVER_MS);
    uv_timer_start(&s->stop, on_stop_look, 0, STOP_LOOK_MS);
}

static void on_asked(void *ctx, int number)
{
    struct serving *s = ctx;

    log_line(LOG_INFO, "server", "msg=\"stopping\" signal=%d", number);
    if (s->stopping == STOP_NOT) stop(s);
}

/* A server that was removed from the cluster shuts down normally, so its clients move to other
 * servers. */
static void on_ended(void *ctx)
{
    struct serving *s = ctx;

    s->ended = true;
    if (s->stopping == STOP_NOT) stop(s);
}

/* --- the driver's calls, which go to the service --- */

/* The tally does not survive a restart, but the events in the log do. A failed write is repeated. */
static void remember_lost_acls(struct serving *s)
{
    const struct tree_tally *tally = driver_tally(s->driver);
    char why[CONFIG_WHY_MAX];

    if (s->service.has_lost_acls ||
        (tally->private_deleted_zxid == 0 && tally->acl_zxid == 0))
        return;
    s->service.has_lost_acls =
        marker_write(s->datadir.path, MARKER_LOST_ACLS, BYTES_LIT(""), why) == 0;
}

static void on_txn(void *service, const struct txn *t, uint64_t zxid)
{
    struct serving *s = CONTAINER_OF(service, struct serving, service);

    history_feed_txn(&s->history, t, zxid);
    s->clients.txn(service, t, zxid);
}

static void on_answer(void *service, uint64_t tag, int code, struct bytes result)
{
    struct serving *s = CONTAINER_OF(service, struct serving, service);

    if (code == 0) history_feed_answer(&s->history, tag);
    s->clients.answer(service, tag, code, result);
}

static void on_applied(void *service, uint64_t slot)
{
    struct serving *s = CONTAINER_OF(service, struct serving, service);

    if (s->service.driver != NULL) {
        closed_cluster_enforce(&s->closed);
        remember_lost_acls(s);
    }
    history_feed_applied(&s->history);
    s->clients.applied(service, slot);
}

static void on_turn(void *service)
{
    struct serving *s = CONTAINER_OF(service, struct serving, service);

    closed_cluster_turn(&s->closed);
    if (s->service.history != NULL) history_reads_turn(&s->service);
    s->clients.turn(service);
}

static struct driver_clients clients_of(struct serving *s)
{
    struct driver_clients clients = service_clients(&s->service);

    s->clients = clients;
    clients.txn = on_txn;
    clients.answer = on_answer;
    clients.applied = on_applied;
    clients.turn = on_turn;
    return clients;
}

/* --- start --- */

static void handles_start(struct serving *s)
{
    CHECK(uv_loop_init(&s->loop) == 0);
    CHECK(uv_timer_init(&s->loop, &s->stop) == 0);
    s->stop.data = s;
    stopper_listen(s->host->stopper, &s->loop, on_asked, s);
}

static int check_sasl_users(const struct config *c, char *why)
{
    char cause[SASL_WHY_MAX];

    if (c->zookeeper_sasl_users[0] == '\0') return 0;
    if (sasl_users_check(c->zookeeper_sasl_users, cause)) return 0;
    snprintf(why, CONFIG_WHY_MAX, "zookeeper-sasl-users: %s", cause);
    return ERR_CONFIG;
}

static int listen_for_clients(struct serving *s, char *why)
{
    int code = 0;

    s->client = s->config->client;
    if (address_given(&s->client)) {
        code =
            service_open(&s->service, &MSGPACK_PROTOCOL, &s->client, why, CONFIG_WHY_MAX);
    }
    if (code == 0 && s->config->client_path[0] != '\0') {
        code = service_open_path(&s->service, &MSGPACK_PROTOCOL, why, CONFIG_WHY_MAX);
    }
    if (code == 0) service_open_admin(&s->service, &MSGPACK_PROTOCOL, s->datadir.path);
    if (code == 0) code = check_sasl_users(s->config, why);
    s->zookeeper = s->config->zookeeper;
    if (code != 0 || !address_given(&s->zookeeper)) return code;
    return service_open(&s->service, &ZOOKEEPER_PROTOCOL, &s->zookeeper, why,
                        CONFIG_WHY_MAX);
}

static void suspend_background_work(struct serving *s)
{
    driver_quarantine(s->driver)->suspends_background = true;
    log_line(
        LOG_WARN, "server",
        "msg=\"background work is suspended\" text=\"while this server leads, no session "
        "or "
        "node expires, and no timer or migration runs\" to_do=\"restart the server without "
        "suspend-background-work\"");
}

/* Opens the listeners and the driver, and starts serving. The Unix socket is not
 * advertised, because remote clients cannot use it. */
static int parts_open(struct serving *s, char *why)
{
    int code = listen_for_clients(s, why);
    if (code == 0) code = admin_listen(&s->admin, why, CONFIG_WHY_MAX);
    if (code != 0) return code;
    s->advertise = address_given(&s->config->advertise) ? s->config->advertise : s->client;
    history_feed_open(&s->history, &s->service, &s->datadir);
    const struct driver_config config = { .loop = &s->loop,
                                          .config = s->config,
                                          .datadir = &s->datadir,
                                          .advertise = &s->advertise,
                                          .clients = clients_of(s),
                                          .denials = &s->service.denials,
                                          .shares = &s->service.user_shares,
                                          .scheduler = s->service.scheduler,
                                          .history = s->service.history,
                                          .ended = on_ended,
                                          .ctx = s };
    code = driver_open(&config, &s->driver, why, CONFIG_WHY_MAX);
    if (code != 0) return code;
    s->service.keyring = peers_keyring(driver_peers(s->driver));
    if (s->host->reports_crashes) crash_report_start(s->driver, s->datadir.path);
    watchdog_start(&s->watchdog, &s->loop, s->driver, s->config, s->host->reports_crashes);
    if (s->config->suspend_background_work) suspend_background_work(s);
    service_start(&s->service, s->driver);
    audit_log_open(&s->service, s->datadir.path);
    admin_start(&s->admin, s->driver, s->datadir.path, s->datadir.state);
    archive_start(&s->archive, &s->loop, s->config, s->driver);
    s->service.has_lost_acls = marker_exists(s->datadir.path, MARKER_LOST_ACLS);
    remember_lost_acls(s);
    s->closed = (struct closed_cluster){ .service = &s->service,
                                         .health = &s->admin.cluster,
                                         .identity = &s->datadir.identity };
    return closed_cluster_start(&s->closed, why);
}

static void say_listening(const struct serving *s)
{
    const char *path = s->config->client_path;
    char client[ADDRESS_TEXT_MAX + LISTENER_PATH_MAX + 8], zookeeper[ADDRESS_TEXT_MAX];

    address_format(&s->client, client);
    address_format(&s->zookeeper, zookeeper);
    if (path[0] != '\0') {
        snprintf(client + strlen(client), sizeof client - strlen(client), "%sunix:%s",
                 client[0] != '\0' ? "," : "", path);
    }
    log_line(LOG_INFO, "server",
             "msg=\"listening\" client=%s%s%s id=%u cluster=%s members=%u "
             "data=%s version=%s pid=%ld",
             client, zookeeper[0] != '\0' ? " zookeeper=" : "", zookeeper, s->config->id,
             s->config->cluster, s->config->members_count, s->datadir.path,
             TIDELOCK_VERSION, (long) getpid());
}

/* --- end --- */

static void parts_close(struct serving *s)
{
    host_limit(s, CLOSE_S);
    watchdog_close(&s->watchdog);
    if (s->host->reports_crashes) crash_report_stop();
    service_close(&s->service);
    admin_close(&s->admin);
    archive_close(&s->archive);
    stopper_close(s->host->stopper);
    uv_close((uv_handle_t *) &s->stop, NULL);
    audit_log_close(&s->service);
    if (s->driver != NULL) driver_close(s->driver);
    history_feed_close(&s->history);
    uv_run(&s->loop, UV_RUN_DEFAULT); /* runs the close callbacks */
    service_fini(&s->service);
    archive_fini(&s->archive);
    if (s->driver != NULL) driver_free(s->driver);
    CHECK(uv_loop_close(&s->loop) == 0); /* fails if a handle is still open */
}

static int run(struct serving *s, char *why)
{
    handles_start(s);
    service_init(&s->service, &s->loop, s->config);
    s->service.stays_alone = bootstrap_forbids_members(s->config);
    admin_init(&s->admin, &s->loop, s->config, &s->service);
    const int code = parts_open(s, why);
    if (code == 0) {
        say_listening(s);
        if (s->host->listens != NULL) s->host->listens(s->host->ctx);
        uv_run(&s->loop, UV_RUN_DEFAULT);
    }
    parts_close(s);
    return code;
}

/* Repairs an unusable state (state_repair.h), and runs the server again. Does not repair a
 * state that is unreadable only because a newer release wrote it. */
static int run_rescued(struct serving *s, char *why)
{
    struct datadir *d = &s->datadir;

    if (strstr(why, REPLICA_OTHER_LEVEL) != NULL) return ERR_DAMAGED;
    host_limit(s, 0); /* clears the time limit of the previous shutdown */
    const int code = state_repair(d, s->config, &s->advertise, s->host->stopper, why);
    if (code == ERR_STOPPING) return 0;
    s->driver = NULL;
    return code == 0 ? run(s, why) : code;
}

static bool is_told_to_stop(void *ctx)
{
    return stopper_was_asked(ctx);
}

int serve(struct config *config, const struct serve_host *host, bool *ended,
          char why[CONFIG_WHY_MAX])
{
    struct serving *s = mem_zalloc(sizeof *s);

    s->config = config;
    s->host = host;
    config->stops = is_told_to_stop;
    config->stops_ctx = host->stopper;
    int code = exposure_check(config, why);
    if (code == 0) code = datadir_open(&s->datadir, config, why);
    if (code == 0) {
        code = exposure_check(config, why);
        if (code == 0) code = run(s, why);
        if (code == ERR_DAMAGED) code = run_rescued(s, why);
        datadir_close(&s->datadir);
    }
    if (code == ERR_STOPPING) code = 0;
    *ended = s->ended;
    free(s);
    return code;
}
