/* The holder's process: the session, its renewals, the signals. guardian.h says who runs
 * the command, and how it is stopped before the grant may be another's. */
#include "cli/coordination/hold.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "cli/commands.h"
#include "cli/common/ask.h"
#include "cli/common/clock.h"
#include "cli/common/guards.h"
#include "cli/common/interrupt.h"
#include "cli/common/json.h"
#include "cli/common/stderr_queue.h"
#include "cli/common/report.h"
#include "core/base/check.h"
#include "core/base/limits.h"
#include "core/client/protocol/grant_stop.h"

enum { GIVE_BACK_MS_MAX = 2000, LAST_WORDS_MS = 500, STOP_MS_DEFAULT = 20000 };
enum { INTERRUPTED_MS_MAX = 5000 }; /* for a worker's command, which has had --stop-timeout */
enum { LATE_SIGNAL_MS = 500 }; /* for a shutdown that has signalled a worker's command first */
enum { VARIABLE_BYTES_MAX = 127 << 10 }; /* Linux allows 128 KiB, with the name */
enum { HOLD_REFRESH_MS = 50 }; /* of the maximum hold time, which the command may lose to a wait */

struct holding {
    const struct options *o;
    const struct hold_kind *kind;
    struct remote remote;
    struct guardian guardian;
    uint32_t lease_ms;
    int signals;                    /* a signalfd */
    char path[PATH_BYTES_MAX + 64]; /* of the grant */
    uint64_t token;                 /* 0: not granted */
    struct buf paths;               /* of all its nodes, each as buf_put_bytes() */
    size_t paths_count;
    bool lists_paths;               /* its result has `paths` */
    struct buf release, result;     /* of a declared grant: a function's name, and JSON; both end with NUL */
    char handle[64];                /* of the lease, with --keep */
    bool is_no_grant;               /* the function has returned something else */
    int64_t remaining_ms; /* of the maximum hold time, counted from asked_ms; -1: no limit */
    uint64_t asked_ms;
    bool lost;                      /* according to the response to the release */
    bool is_stopping;               /* a recipe has asked for that */
    bool interrupted;               /* the command, by ^C */
    const char *outcome;            /* the field of that response */
    struct {                        /* of a worker */
        bool is_unstarted, was_interrupted, is_overdue;
        uint64_t limit_ms;     /* when its command is overdue; 0: it has not started */
        uint64_t interrupt_ms; /* when its command gets SIGTERM; 0: no signal has arrived */
        uint64_t extend_ms;    /* when the next extension is due */
        bool is_extending;
        struct remote_question extension;
    } work;
    int status; /* of ours: the command's, or what ended the wait for the grant */
};

/* --- signals --- */

/* What our caller ignores (nohup) stays ignored, by the command too. SIGTTOU is only
 * blocked: we take the terminal back from the background. */
static void block_signals(struct holding *h)
{
    static const int passed_on[] = { SIGINT,  SIGTERM, SIGHUP,
                                     SIGQUIT, SIGUSR1, SIGUSR2 };
    struct sigaction action;
    sigset_t mask;

    sigemptyset(&mask);
    sigaddset(&mask, SIGCHLD);
    for (size_t i = 0; i < sizeof passed_on / sizeof passed_on[0]; i++) {
        sigaction(passed_on[i], NULL, &action);
        if (action.sa_handler != SIG_IGN) sigaddset(&mask, passed_on[i]);
    }
    h->signals = signalfd(-1, &mask, SFD_CLOEXEC | SFD_NONBLOCK);
    CHECK(h->signals >= 0);
    sigaddset(&mask, SIGTTOU);
    sigprocmask(SIG_BLOCK, &mask, NULL);
}

/* The next signal to pass on, 0 when there is none. SIGCHLD only wakes us. */
static int next_signal(struct holding *h)
{
    struct signalfd_siginfo info;

    while (read(h->signals, &info, sizeof info) == (ssize_t) sizeof info) {
        if (info.ssi_signo != SIGCHLD) return (int) info.ssi_signo;
    }
    return 0;
}

static void wait_for_anything(struct holding *h, uint64_t until_ms)
{
    struct pollfd fds[] = { { .fd = -1 },
                            { .fd = h->signals, .events = POLLIN },
                            { .fd = h->guardian.link, .events = POLLIN } };

    remote_poll(&h->remote, fds, 3, until_ms);
}

/* --- the session --- */

/* In the standby process, after ours has died: what it held stays held until the command
 * has ended, and is free then. */
static void take_over(const void *ctx, const struct client_session *session,
                      uint64_t deadline_ms, struct guardian_standby *standby, int fd)
{
    const struct holding *h = ctx;
    struct remote r;
    const struct client_core *core;
    struct pollfd fds[] = { { .fd = -1 }, { .fd = fd, .events = POLLIN } };

    if (remote_resume(&r, h->o, h->lease_ms, session, deadline_ms) != 0) return;
    core = r.connection.core;
    while (!client_core_session_over(core) &&
           guardian_stand_by(standby, client_core_deadline_ms(core))) {
        remote_poll(&r, fds, 2, clock_now_ms() + 100);
    }
    client_core_close_session(r.connection.core, clock_now_ms());
    r.connection.next_ms = 0;
    while (!client_core_session_over(core)) remote_poll(&r, fds, 1, clock_now_ms() + 1000);
    connection_close(&r.connection);
}

static bool session_is_over(const struct holding *h)
{
    const struct client_core *core = h->remote.connection.core;

    return client_core_session_over(core) || client_core_ready(core) < 0;
}

/* Cheap when nothing is new. */
static void tell_guardian(struct holding *h)
{
    const struct client_core *core = h->remote.connection.core;
    const struct client_session session = { .id = client_core_session(core),
                                            .secret = client_core_secret(core) };

    guardian_session(&h->guardian, &session);
    if (session_is_over(h)) {
        guardian_over(&h->guardian);
    } else if (session.id != 0) {
        guardian_deadline(&h->guardian, client_core_deadline_ms(core));
    }
}

/* --- the grant --- */

static void take_remaining(void *ctx, const msgpack_object *result)
{
    struct holding *h = ctx;

    h->remaining_ms = rpc_int(rpc_member(rpc_member(result, "value"), "remaining"), -1);
}

static void take_paths(struct holding *h, const msgpack_object *value)
{
    const msgpack_object *list = rpc_member(value, "paths");
    const bool several = list != NULL && list->type == MSGPACK_OBJECT_ARRAY &&
                         list->via.array.size > 0;

    h->lists_paths = several;
    h->paths_count = several ? list->via.array.size : 1;
    for (size_t i = 0; i < h->paths_count; i++) {
        buf_put_bytes(&h->paths, several ? rpc_bytes(&list->via.array.ptr[i]) : bytes_str(h->path));
    }
}

static void take_declared(struct holding *h, const msgpack_object *value)
{
    const struct bytes release = rpc_bytes(rpc_member(value, "release_with"));

    if (value == NULL || value->type == MSGPACK_OBJECT_NIL) return;
    h->is_no_grant = release.len == 0 || h->token == 0 || h->path[0] != '/';
    buf_put_bytes_raw(&h->release, release);
    buf_put_u8(&h->release, 0);
    json_from_msgpack(&h->result, value);
    buf_put_u8(&h->result, 0);
}

static void take_grant(void *ctx, const msgpack_object *result)
{
    struct holding *h = ctx;
    const msgpack_object *value = rpc_member(result, "value");
    const struct bytes path = rpc_bytes(rpc_member(value, "path"));
    const struct hold_worker *worker = h->kind->worker;

    h->token = rpc_uint(rpc_member(value, "token"), 0);
    snprintf(h->path, sizeof h->path, "%.*s", (int) path.len, (const char *) path.ptr);
    take_paths(h, value);
    take_remaining(h, result);
    if (worker == NULL && h->kind->give_back == NULL) take_declared(h, value);
    if (worker != NULL && !worker->prepare(worker->ctx, value, &h->guardian)) h->work.is_unstarted = true;
}

/* An item that is already on its way must be returned as unused, so the response is still needed. */
static void withdraw_claim(struct holding *h, struct remote_question *q)
{
    client_core_withdraw(h->remote.connection.core, clock_now_ms(), q->handle);
    h->remote.connection.next_ms = 0;
    h->work.is_unstarted = true;
    q->until_ms = clock_now_ms() + GIVE_BACK_MS_MAX;
    while (!remote_done(q)) remote_poll(&h->remote, &(struct pollfd){ 0 }, 1, q->until_ms);
}

/* Waits for the answer. A signal ends the wait: then the code is ERR_CANCELLED, and the
 * exit status stands in h->status. */
static int await_grant(struct holding *h, struct remote_question *q)
{
    while (!remote_done(q)) {
        const uint64_t now = clock_now_ms();
        int signo = next_signal(h);

        /* For the command, which does not run yet. */
        while (signo == SIGUSR1 || signo == SIGUSR2) signo = next_signal(h);
        tell_guardian(h); /* who dies in a queue must not be granted the lock later */
        if (signo != 0 || guardian_ended(&h->guardian, now)) {
            h->status = signo != 0 ? 128 + signo : CLI_FAILED;
            if (h->kind->worker == NULL) {
                remote_withdraw(q);
                return ERR_CANCELLED;
            }
            withdraw_claim(h, q);
            return h->token != 0 ? 0 : ERR_CANCELLED;
        }
        wait_for_anything(h, q->ready_by_ms > now ? q->ready_by_ms : q->until_ms);
    }
    return q->code;
}

/* --wait 0 is no time limit: kind->pack_take() tells the recipe not to wait. A worker waits for
 * items whatever its --timeout is, and is in no deadlock meanwhile. */
static int take(struct holding *h)
{
    const uint64_t timeout_ms = h->kind->worker == NULL ? options_number(h->o, FLAG_TIMEOUT, 0) : 0;
    const uint64_t wait_ms = options_number(h->o, FLAG_WAIT, timeout_ms);
    struct remote_question q = { .fn = take_grant, .ctx = h };
    struct client_request request = { .method = METHOD_CALL,
                                      .args_count = 2,
                                      .write = true,
                                      .wait_ms = wait_ms };
    struct buf params = { 0 }, options = { 0 };
    int code = h->kind->worker != NULL ? 0 : guards_pack_holding(&h->remote, &options, &request.options_count);

    if (code != 0) {
        buf_fini(&options);
        return code;
    }
    if (h->kind->worker == NULL && h->kind->give_back == NULL) {
        pack_cstr(&options, "grant");
        pack_bool(&options, true);
        request.options_count++;
    }
    request.options = buf_bytes(&options);
    pack_cstr(&params, h->kind->take);
    h->kind->pack_take(&params, h->o);
    request.params = buf_bytes(&params);
    h->asked_ms = clock_now_ms();
    h->remote.patient_until_ms = h->asked_ms + options_number(h->o, FLAG_WAIT, h->o->timeout_ms);
    remote_begin(&h->remote, &q, &request,
                 options_given(h->o, FLAG_WAIT) || wait_ms > 0 ? h->o->timeout_ms + wait_ms : 0);
    code = await_grant(h, &q);
    h->remote.patient_until_ms = 0;
    buf_fini(&params);
    buf_fini(&options);
    if (!h->is_no_grant) return code;
    snprintf(h->remote.message, sizeof h->remote.message,
             "%s does not declare a grant: add `grant = {}` to its entry in the recipe's `about` table",
             h->kind->take);
    return ERR_BAD_PARAMS;
}

/* The caller packs `more` further members. */
static void pack_grant(struct buf *params, const struct holding *h, uint32_t more)
{
    struct reader paths = reader_of(buf_bytes(&h->paths));

    pack_map(params, (h->lists_paths ? 3 : 2) + more);
    pack_cstr(params, "path");
    pack_cstr(params, h->path);
    pack_cstr(params, "token");
    pack_uint(params, h->token);
    if (!h->lists_paths) return;
    pack_cstr(params, "paths");
    pack_array(params, (uint32_t) h->paths_count);
    while (reader_left(&paths) > 0) pack_str(params, read_bytes(&paths, SIZE_MAX));
}

static void pack_remaining_function(struct buf *params, const struct hold_kind *kind)
{
    struct buf name = { 0 };

    if (kind->remaining != NULL) buf_printf(&name, "%s", kind->remaining);
    else buf_printf(&name, "%s._remaining", kind->take);
    pack_str(params, buf_bytes(&name));
    buf_fini(&name);
}

/* Gives the guardian the end of the maximum hold time. If the acquisition has waited, a second call
 * gets a current value. */
static int limit_hold(struct holding *h)
{
    struct client_request request = { .method = METHOD_CALL, .args_count = 2, .write = true };
    struct remote_question q = { .fn = take_remaining, .ctx = h };
    struct buf params = { 0 };
    int code = 0;

    if (h->remaining_ms < 0 || h->kind->worker != NULL) return 0;
    /* Unlike --max-hold, a recipe's own limit includes no time to stop the command. */
    if (h->release.len > 0 && !options_given(h->o, FLAG_MAX_HOLD))
        guardian_shorten_margins(&h->guardian, (uint64_t) h->remaining_ms);
    if (clock_now_ms() - h->asked_ms > HOLD_REFRESH_MS) {
        pack_remaining_function(&params, h->kind);
        pack_grant(&params, h, 0);
        request.params = buf_bytes(&params);
        h->asked_ms = clock_now_ms();
        remote_begin(&h->remote, &q, &request, 0);
        code = await_grant(h, &q);
        buf_fini(&params);
    }
    guardian_limit(&h->guardian, h->asked_ms + (uint64_t) (h->remaining_ms > 0 ? h->remaining_ms : 0));
    return code;
}

static void take_release(void *ctx, const msgpack_object *result)
{
    struct holding *h = ctx;
    const msgpack_object *value = rpc_member(result, "value");
    const bool is_flag = value != NULL && value->type == MSGPACK_OBJECT_BOOLEAN;
    const msgpack_object *outcome = is_flag ? value : rpc_member(value, h->outcome);

    h->lost = outcome != NULL && !rpc_is_true(outcome);
}

static struct hold_release choose_release(const struct holding *h)
{
    const struct hold_worker *worker = h->kind->worker;
    const struct hold_end end = { .status = guardian_status(&h->guardian),
                                  .is_unstartable = guardian_exec_failed(&h->guardian),
                                  .was_interrupted = h->work.was_interrupted,
                                  .is_stopping = h->work.interrupt_ms != 0,
                                  .is_overdue = h->work.is_overdue };
    struct hold_release release = { .function = h->kind->give_back, .outcome = h->kind->given_back };

    if (h->release.len > 0) release.function = (const char *) h->release.ptr;
    if (worker != NULL) worker->choose_release(worker->ctx, &end, &release);
    return release;
}

/* Closing the session frees a lock too, but would deliver a finished item again. So a worker waits
 * for as long as its session may live. */
static void give_back(struct holding *h)
{
    const uint64_t limit_ms = h->kind->worker != NULL ? h->lease_ms : GIVE_BACK_MS_MAX;
    struct hold_release release = choose_release(h);
    struct client_request request = { .method = METHOD_CALL,
                                      .args_count = 2,
                                      .write = true,
                                      .on_rejected = CLIENT_RETRY_ALWAYS };
    struct buf params = { 0 };
    int code;

    pack_cstr(&params, release.function);
    pack_grant(&params, h, release.arguments_count);
    buf_put_bytes_raw(&params, buf_bytes(&release.arguments));
    buf_fini(&release.arguments);
    h->outcome = release.outcome;
    request.params = buf_bytes(&params);
    code = remote_ask(&h->remote, &request, limit_ms, take_release, h);
    if (code != 0 && !client_core_session_gone(h->remote.connection.core)) {
        stderr_queue_put(h->o->command,
                  "%s: %s could not be released, and becomes free when the session ends: %s",
                  error_name(code), h->kind->name, h->remote.message);
    }
    buf_fini(&params);
}

/* --- the command --- */

/* For the command: the servers that we were given, and those that we have heard of. */
static void set_servers(struct holding *h)
{
    struct servers all = h->remote.connection.dial.given;
    char name[SERVER_TEXT_MAX];
    struct buf text = { 0 };

    servers_add_learnt(&all, &h->remote.connection.dial.learnt);
    for (size_t i = 0; i < all.count; i++) {
        buf_printf(&text, "%s%s", i == 0 ? "" : ",", server_text(&all.at[i], name));
    }
    buf_put_u8(&text, 0);
    CHECK(guardian_variable(&h->guardian, "TIDELOCK_SERVERS", (const char *) text.ptr));
    buf_fini(&text);
}

/* False: they do not fit into the environment. */
static bool set_guards(struct holding *h)
{
    struct reader paths = reader_of(buf_bytes(&h->paths));
    struct buf lines = { 0 };

    guards_put_inherited(&lines);
    while (reader_left(&paths) > 0) {
        guards_put_line(&lines, &h->remote, read_bytes(&paths, SIZE_MAX), h->token);
    }
    buf_put_u8(&lines, 0);
    const bool fits = guardian_variable(&h->guardian, GUARDS_VARIABLE, (const char *) lines.ptr);

    buf_fini(&lines);
    return fits;
}

/* False: they do not fit into the environment. */
static bool set_result(struct holding *h)
{
    struct reader paths = reader_of(buf_bytes(&h->paths));
    struct buf lines = { 0 };

    if (h->kind->variable_result == NULL) return true;
    while (reader_left(&paths) > 0) {
        buf_put_bytes_raw(&lines, read_bytes(&paths, SIZE_MAX));
        buf_put_u8(&lines, '\n');
    }
    buf_put_u8(&lines, 0);
    const bool fits =
        h->result.len <= VARIABLE_BYTES_MAX &&
        guardian_variable(&h->guardian, h->kind->variable_paths, (const char *) lines.ptr) &&
        guardian_variable(&h->guardian, h->kind->variable_result, (const char *) h->result.ptr);

    buf_fini(&lines);
    return fits;
}

static bool set_variables(struct holding *h)
{
    char token[32];

    snprintf(token, sizeof token, "%llu", (unsigned long long) h->token);
    CHECK(guardian_variable(&h->guardian, h->kind->variable_path, h->path));
    CHECK(guardian_variable(&h->guardian, h->kind->variable_token, token));
    set_servers(h);
    if (!set_guards(h)) {
        stderr_queue_put(h->o->command, "too many nested locks: their paths exceed the environment's size");
        return false;
    }
    if (set_result(h)) return true;
    stderr_queue_put(h->o->command, "the result of %s exceeds the environment's size", h->kind->take);
    return false;
}

/* The loss of a claim needs no check here, because its node is watched. */
static void extend_claim(struct holding *h, uint64_t now_ms)
{
    struct client_request request = { .method = METHOD_CALL, .args_count = 2, .write = true };
    struct buf params = { 0 };

    if (h->work.is_extending && remote_done(&h->work.extension)) h->work.is_extending = false;
    if (h->kind->worker->extend_ms == 0 || now_ms < h->work.extend_ms) return;
    h->work.extend_ms = now_ms + h->kind->worker->extend_ms;
    if (h->work.is_extending) return;
    pack_cstr(&params, h->kind->worker->extend);
    pack_grant(&params, h, 0);
    request.params = buf_bytes(&params);
    remote_begin(&h->remote, &h->work.extension, &request, 0);
    h->work.is_extending = true;
    buf_fini(&params);
}

static void note_shutdown(struct holding *h, int signo, uint64_t now_ms)
{
    const bool is_gentle = signo == SIGINT && h->work.interrupt_ms == 0;

    if (signo != SIGTERM && signo != SIGINT) return;
    h->work.interrupt_ms =
        now_ms + (is_gentle ? options_number(h->o, FLAG_STOP_TIMEOUT, STOP_MS_DEFAULT) : 0);
}

/* Returns the deadline of its next call, in milliseconds. */
static uint64_t attend_worker(struct holding *h, int signo)
{
    const uint64_t now_ms = clock_now_ms();

    note_shutdown(h, signo, now_ms);
    if (h->work.limit_ms == 0) h->work.limit_ms = now_ms + h->kind->worker->limit_ms;
    if (!h->work.was_interrupted && !h->work.is_overdue) {
        h->work.was_interrupted = h->work.interrupt_ms != 0 && now_ms >= h->work.interrupt_ms;
        h->work.is_overdue = !h->work.was_interrupted && now_ms >= h->work.limit_ms;
        if (h->work.was_interrupted || h->work.is_overdue) guardian_signal(&h->guardian, SIGTERM);
    }
    extend_claim(h, now_ms);
    const uint64_t extend_ms = h->kind->worker->extend_ms == 0 ? UINT64_MAX : h->work.extend_ms;

    return now_ms < h->work.limit_ms && h->work.limit_ms < extend_ms ? h->work.limit_ms : extend_ms;
}

/* A service manager signals all processes, in any order, so the command may have ended first. */
static void await_late_signal(struct holding *h)
{
    const bool is_likely = guardian_status(&h->guardian) == 128 + SIGTERM && !h->work.is_overdue;
    const uint64_t until_ms = clock_now_ms() + (is_likely ? LATE_SIGNAL_MS : 0);

    for (;;) {
        for (int signo; (signo = next_signal(h)) != 0;) {
            note_shutdown(h, signo, clock_now_ms());
            h->work.was_interrupted |= signo == SIGTERM;
        }
        if (h->work.interrupt_ms != 0 || clock_now_ms() >= until_ms) return;
        wait_for_anything(h, until_ms);
    }
}

/* The first process has ended; others may run on. A ^C reached those of its group alone, and
 * what a shell has started in the background ignores it. */
static void first_ended(struct guardian *g)
{
    const int signo = guardian_ended_by(g);

    guardian_take_terminal(g);
    if (guardian_had_terminal(g) && (signo == SIGINT || signo == SIGQUIT)) {
        guardian_signal(g, signo);
    }
}

/* Until nothing of the command runs any more. */
static void keep(struct holding *h)
{
    struct guardian *g = &h->guardian;
    bool ended = false;

    while (!guardian_ended(g, clock_now_ms())) {
        const int signo = next_signal(h);
        uint64_t until_ms = clock_now_ms() + guardian_timeout_ms(g);

        tell_guardian(h);
        if (h->kind->worker != NULL) {
            const uint64_t due_ms = attend_worker(h, signo);

            if (due_ms < until_ms) until_ms = due_ms;
        } else {
            if (signo != 0) guardian_signal(g, signo);
            guardian_give_terminal(g);
        }
        if (!ended && guardian_status(g) >= 0) {
            ended = true;
            first_ended(g);
        }
        wait_for_anything(h, until_ms);
    }
    if (h->work.is_extending) remote_withdraw(&h->work.extension);
    if (h->kind->worker != NULL) await_late_signal(h);
}

static void on_grant_end(void *ctx, int code)
{
    struct holding *h = ctx;

    if (code == ERR_NO_NODE) guardian_revoked(&h->guardian);
}

static void on_grant_stop(void *ctx)
{
    struct holding *h = ctx;

    if (h->is_stopping) return;
    h->is_stopping = true;
    stderr_queue_put(h->o->command, "another client has requested %s: stopping the command",
                     h->kind->name);
    guardian_signal(&h->guardian, SIGTERM);
}

/* Runs the command under what was granted; returns the exit status. */
static int run_guarded(struct holding *h)
{
    struct reader paths = reader_of(buf_bytes(&h->paths));

    if (h->work.is_unstarted || !set_variables(h)) {
        give_back(h);
        return CLI_FAILED;
    }
    struct client_grant **grants = mem_alloc(h->paths_count * sizeof *grants);

    tell_guardian(h);
    for (size_t i = 0; i < h->paths_count; i++) {
        grants[i] = client_core_grant_watch(h->remote.connection.core, clock_now_ms(),
                                            read_bytes(&paths, SIZE_MAX), h->token, on_grant_end, h);
        client_grant_on_stop(grants[i], on_grant_stop);
    }
    h->remote.connection.next_ms = 0; /* it is sent at once */
    guardian_run(&h->guardian);
    keep(h);
    for (size_t i = 0; i < h->paths_count; i++) client_grant_free(grants[i]);
    free(grants);
    if (!guardian_stopped(&h->guardian)) {
        if (!session_is_over(h)) give_back(h);
        h->interrupted = guardian_had_terminal(&h->guardian) &&
                         guardian_ended_by(&h->guardian) == SIGINT;
        if (!h->lost && !client_core_session_gone(h->remote.connection.core)) {
            return guardian_status(&h->guardian);
        }
        stderr_queue_put(h->o->command,
                         "%s was lost before the command ended, so another client may have "
                         "held it at the same time",
                         h->kind->name);
        return CLI_FAILED;
    }
    if (guardian_error(&h->guardian) == 0) {
        stderr_queue_put(h->o->command,
                  "the command was stopped because %s could no longer be held",
                  h->kind->name);
    }
    return CLI_FAILED; /* the end of the session gives it back, if there is anything left to
                        */
}

/* --- all of it --- */

/* The status of a conflict means only that another client holds the grant. */
static int fail(const struct holding *h, int code, const char *why)
{
    const int status = ask_fail(h->o, code, why);

    if (h->kind->worker != NULL) h->kind->worker->claim_error = code;
    return status == CLI_CONFLICT ? CLI_FAILED : status;
}

/* Nothing was run, and no server is the reason. */
static void say_why_not(const struct holding *h, int code)
{
    const int error = guardian_error(&h->guardian);

    if (error == 0 && (code != ERR_CANCELLED || h->status != CLI_FAILED)) return;
    if (error != 0) {
        report_note(h->o->command, "cannot start a process for the command: %s",
                    strerror(error));
    } else {
        report_note(h->o->command, "tidelock's helper process, which supervises your "
                                   "command, was killed");
    }
}

static int say_taken(const struct holding *h)
{
    if (!options_given(h->o, FLAG_QUIET)) {
        report_note(h->o->command, "%s: another client holds %s", error_name(ERR_REFUSED),
                    h->kind->name);
    }
    return (int) options_number(h->o, FLAG_CONFLICT_STATUS, CLI_CONFLICT);
}

static void take_handle(void *ctx, const msgpack_object *result)
{
    struct holding *h = ctx;
    const msgpack_object *value = rpc_member(result, "value");
    const struct bytes handle = rpc_bytes(rpc_member(value, "handle"));
    struct buf grant = h->result;

    snprintf(h->handle, sizeof h->handle, "%.*s", (int) handle.len, (const char *) handle.ptr);
    h->result = (struct buf){ 0 };
    buf_printf(&h->result, h->o->json ? "{\"handle\":\"%.*s\"" : "%.*s", (int) handle.len,
               (const char *) handle.ptr);
    if (h->o->json) {
        buf_printf(&h->result, ",\"token\":%llu", (unsigned long long) h->token);
        if (grant.len > 0) buf_printf(&h->result, ",\"result\":%s", (const char *) grant.ptr);
        buf_put_u8(&h->result, '}');
    }
    buf_put_u8(&h->result, '\n');
    buf_fini(&grant);
}

/* --keep: turns the session into a lease, and prints its handle. If that fails, nobody could release it. */
static int keep_in_lease(struct holding *h)
{
    const unsigned long long session = client_core_session(h->remote.connection.core);
    struct options unlock = *h->o;
    struct ask a;

    ask_init_call(&a, h->o, "_lease.keep", 1);
    pack_cstr(&a.params, "ttl");
    pack_uint(&a.params, h->o->number[FLAG_LEASE]);
    const int code = ask_send_once(&a, &h->remote, take_handle, h);

    if (code == ERR_PENDING || code == ERR_TIMEOUT || code == ERR_UNREACHABLE || code == ERR_NO_QUORUM)
        report_note(h->o->command, "the lock may stay held: run `tidelock session end %llu`", session);
    if (code != 0) return fail(h, code, h->remote.message);
    client_core_leave_session(h->remote.connection.core);
    const int status = report_write(h->o->command, buf_bytes(&h->result));

    unlock.words[0] = h->handle;
    unlock.json = false;
    if (status != CLI_OK) (void) command_unlock(&unlock);
    return status;
}

/* Whoever does not wait gets no token; whoever has waited in vain, a time-out. What has to
 * be said of that is said when the session is closed: it may take its time. */
static int run_with_session(struct holding *h)
{
    char why[sizeof h->remote.message];
    int code = take(h);
    const bool keeps = options_given(h->o, FLAG_LEASE);

    if (code == 0 && h->token != 0 && !keeps) code = limit_hold(h);
    const int status = code != 0 || h->token == 0 ? h->status : keeps ? keep_in_lease(h) : run_guarded(h);

    memcpy(why, h->remote.message, sizeof why);
    remote_close(&h->remote);
    say_why_not(h, code);
    guardian_finish(&h->guardian);
    if (code == 0 && h->token != 0) return status;
    if (code == 0 || code == ERR_TIMEOUT) return say_taken(h);
    return status != 0 ? status : fail(h, code, why);
}

int hold_run(const struct options *o, const struct hold_kind *kind)
{
    struct holding h = {
        .o = o,
        .kind = kind,
        .lease_ms =
            (uint32_t) options_number(o, FLAG_SESSION_TIMEOUT, SESSION_TIMEOUT_DEFAULT_MS),
    };
    const struct guardian_config config = {
        .command = o->command,
        .what = kind->name,
        .meanwhile = kind->meanwhile,
        .argv = o->rest,
        .input = kind->worker != NULL ? kind->worker->input : -1,
        .job = kind->worker == NULL,
        .lease_ms = h.lease_ms,
        .stop_ms = kind->worker != NULL ? INTERRUPTED_MS_MAX
                                        : (uint32_t) options_number(o, FLAG_STOP_TIMEOUT, STOP_MS_DEFAULT),
        .take_over = take_over,
        .ctx = &h,
    };
    int code, status;

    if (options_given(o, FLAG_LEASE) && o->rest[0] != NULL) {
        return report_usage(o->command, "--keep runs no command; pass the command to `tidelock renew HANDLE --`");
    }
    if (!options_given(o, FLAG_LEASE) && o->rest[0] == NULL) {
        return report_usage(o->command,
                            "no command specified; put the command to run after --");
    }
    code = guardian_start(&h.guardian, &config);
    if (code != 0) return report_error(o->command, code, strerror(errno));
    block_signals(&h);
    code = remote_open(&h.remote, o, h.lease_ms);
    if (code != 0) {
        guardian_finish(&h.guardian);
        return ask_fail(o, code, h.remote.message);
    }
    status = run_with_session(&h);
    buf_fini(&h.paths);
    buf_fini(&h.release);
    buf_fini(&h.result);
    close(h.signals);
    stderr_queue_flush(LAST_WORDS_MS);
    if (h.interrupted)
        interrupt_note(SIGINT); /* a shell ends its loop only when we end so, too */
    return status;
}
