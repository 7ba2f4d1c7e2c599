/* queue_work.c -- `tidelock queue work PATH -- COMMAND`: runs a command for each item of a queue.
 *
 * This process keeps --concurrency child processes running. Each child handles one item
 * (queue_item.h) in a session of its own, so an expired session affects only that item. */
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/commands.h"
#include "cli/common/report.h"
#include "cli/coordination/queue_item.h"
#include "core/base/check.h"
#include "core/base/errors.h"

enum { PAUSE_MS_MIN = 100, PAUSE_MS_MAX = 5000 };

struct slot {
    pid_t pid;         /* 0: no process is running */
    uint32_t pause_ms; /* before the next claim; it doubles while claims fail */
};

struct worker {
    const struct options *o;
    struct slot *slots;
    size_t count, running;
    sigset_t awaited, inherited_mask;
    bool is_stopping;
    int status;
};

/* The child has a process group of its own, so that Ctrl-C does not interrupt its command.
 * It dies with the worker, and its guardian then stops the command and ends the session. */
_Noreturn static void run_child(const struct worker *w, const struct slot *slot,
                                pid_t parent)
{
    setpgid(0, 0);
    signal(SIGTERM, SIG_DFL);
    signal(SIGINT, SIG_DFL);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    sigprocmask(SIG_SETMASK, &w->inherited_mask, NULL);
    if (getppid() != parent) _exit(0);
    usleep(1000 * slot->pause_ms);
    _exit(queue_item_run(w->o));
}

/* With SIGINT, so that a child can tell it from a SIGTERM to all processes, which also hits its command. */
static void stop(struct worker *w)
{
    w->is_stopping = true;
    for (size_t i = 0; i < w->count; i++) {
        if (w->slots[i].pid != 0) kill(w->slots[i].pid, SIGINT);
    }
}

static void fail(struct worker *w, int status)
{
    if (w->is_stopping) return;
    w->status = status;
    stop(w);
}

static void start_children(struct worker *w)
{
    const pid_t self = getpid();

    for (size_t i = 0; i < w->count && !w->is_stopping; i++) {
        if (w->slots[i].pid != 0) continue;
        const pid_t pid = fork();

        if (pid == 0) run_child(w, &w->slots[i], self);
        if (pid < 0) {
            fail(w, report_error(w->o->command, ERR_IO, strerror(errno)));
            return;
        }
        w->slots[i].pid = pid;
        w->running++;
    }
}

static void child_ended(struct worker *w, struct slot *slot, int wait_status)
{
    const int status =
        WIFEXITED(wait_status) ? WEXITSTATUS(wait_status) : QUEUE_ITEM_TRY_AGAIN;
    const uint32_t longer_ms = slot->pause_ms == 0 ? PAUSE_MS_MIN : 2 * slot->pause_ms;

    slot->pid = 0;
    slot->pause_ms = status == 0 ? 0 : longer_ms < PAUSE_MS_MAX ? longer_ms : PAUSE_MS_MAX;
    w->running--;
    if (status != 0 && status != QUEUE_ITEM_TRY_AGAIN && status != 128 + SIGTERM &&
        status != 128 + SIGINT)
        fail(w, status);
}

static void reap(struct worker *w)
{
    int status;

    for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG)) > 0;) {
        for (size_t i = 0; i < w->count; i++) {
            if (w->slots[i].pid == pid) child_ended(w, &w->slots[i], status);
        }
    }
}

/* A signal that the caller ignores, as under nohup, stays ignored. */
static void block_signals(struct worker *w)
{
    static const int stopping[] = { SIGINT, SIGTERM, SIGHUP, SIGQUIT };
    struct sigaction action;

    signal(SIGCHLD, SIG_DFL);
    sigemptyset(&w->awaited);
    sigaddset(&w->awaited, SIGCHLD);
    for (size_t i = 0; i < sizeof stopping / sizeof stopping[0]; i++) {
        sigaction(stopping[i], NULL, &action);
        if (action.sa_handler != SIG_IGN) sigaddset(&w->awaited, stopping[i]);
    }
    sigprocmask(SIG_BLOCK, &w->awaited, &w->inherited_mask);
}

int command_queue_work(const struct options *o)
{
    struct worker w = { .o = o, .count = options_number(o, FLAG_CONCURRENCY, 1) };

    if (o->rest[0] == NULL) {
        return report_usage(o->command,
                            "no command specified; put the command to run after --");
    }
    w.slots = mem_zalloc(w.count * sizeof *w.slots);
    block_signals(&w);
    for (start_children(&w); w.running > 0; start_children(&w)) {
        const int signo = sigwaitinfo(&w.awaited, NULL);

        if (signo > 0 && signo != SIGCHLD) stop(&w);
        reap(&w);
    }
    free(w.slots);
    return w.status;
}
