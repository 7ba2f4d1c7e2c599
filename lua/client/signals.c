/* Handles signals that arrive while a client call is blocked. Lua runs no handler or hook until
 * a C function returns, so a program that waits for a lock could otherwise not be stopped.
 *
 * A signal's effect depends on its disposition:
 *
 *     ignored     The call keeps waiting.
 *     handled     The call fails with the code "interrupted" (tl_interrupt). The handler
 *                 then runs, such as lua5.4's for SIGINT or one from posix.signal.
 *     default     The error "interrupted" is raised, which releases <close> variables. The
 *                 signal then kills the program when its Lua state is closed.
 *
 * In the default case, a program that catches the error is still killed after about
 * GRACE_S. Its thread is frozen before its sessions are closed, so that it never runs
 * without its locks. A second signal after ECHO_MS kills the program at once. */
#include <errno.h>
#include <lauxlib.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/os_time.h"
#include "lua/client/module.h"

#define ENDING "tidelock.ending"

enum { SIGNALS = 3, GRACE_S = 5, PARTING_US = 300000, FREEZE_US = 100000, ECHO_MS = 100 };
static const int NUMBERS[SIGNALS] = { SIGINT, SIGTERM, SIGHUP };

/* The blocked call that a signal interrupts. If calls block in several threads, only the first
 * is tracked. */
static struct {
    atomic_flag taken;
    /* Points to the caller's client pointer, which tl_connect() may not have set yet. */
    _Atomic(tl_client *const *) client;
    /* The semaphore that wakes the call, if the call waits for a watch's events. */
    _Atomic(sem_t *) wakes;
    volatile sig_atomic_t came;
    _Atomic uint64_t came_ms;
    struct sigaction before[SIGNALS];
    bool ours[SIGNALS]; /* whether our handler is installed for each signal */
} the_wait = { .taken = ATOMIC_FLAG_INIT };

static _Thread_local bool waits, interrupted;
static volatile sig_atomic_t ends_by; /* the signal that ends the program; 0: none */

/* Handles a further signal while the program is exiting. A signal within ECHO_MS of the first
 * is ignored, because timeout(1) and service managers signal both the process and its group. */
static void on_another(int number)
{
    if (os_ms(CLOCK_MONOTONIC) < the_wait.came_ms + ECHO_MS) return;
    (void) signal(number, SIG_DFL);
    (void) raise(number); /* delivered when this handler returns */
}

static void on_signal(int number)
{
    tl_client *const *client = atomic_load(&the_wait.client);
    sem_t *wakes = atomic_load(&the_wait.wakes);
    const int error = errno;

    the_wait.came_ms = os_ms(CLOCK_MONOTONIC);
    the_wait.came = number;
    if (client != NULL && *client != NULL) tl_interrupt(*client);
    if (wakes != NULL) (void) sem_post(wakes);
    errno = error;
}

void wait_begin(tl_client *const *client, sem_t *wakes)
{
    struct sigaction ours = { .sa_handler = on_signal, .sa_flags = SA_RESTART };

    interrupted = false;
    if (ends_by != 0 || atomic_flag_test_and_set(&the_wait.taken)) return;
    waits = true;
    the_wait.came = 0;
    atomic_store(&the_wait.client, client);
    atomic_store(&the_wait.wakes, wakes);
    sigemptyset(&ours.sa_mask);
    for (int i = 0; i < SIGNALS; i++) {
        CHECK(sigaction(NUMBERS[i], NULL, &the_wait.before[i]) == 0);
        the_wait.ours[i] = the_wait.before[i].sa_handler != SIG_IGN;
        if (the_wait.ours[i]) CHECK(sigaction(NUMBERS[i], &ours, NULL) == 0);
    }
}

/* --- ending --- */

_Noreturn static void end_by(int number)
{
    (void) signal(number, SIG_DFL);
    (void) kill(getpid(), number);
    for (;;) (void) pause();
}

static pid_t ending_thread;
static atomic_bool is_frozen;

static void freeze(int number)
{
    (void) number;
    is_frozen = true;
    for (;;) (void) pause();
}

/* Waits GRACE_S, freezes the program's thread, and closes the program's sessions. If the
 * frozen thread holds a mutex, closing may block, and the sessions are left to expire. */
static void *close_late(void *unused)
{
    (void) unused;
    (void) sleep(GRACE_S);
    (void) signal(SIGRTMAX, freeze);
    (void) syscall(SYS_tgkill, getpid(), ending_thread, SIGRTMAX);
    for (int us = 0; us < FREEZE_US && !is_frozen; us += 1000) (void) usleep(1000);
    if (is_frozen) clients_end_sessions(ending_thread);
    return NULL;
}

static void *end_late(void *unused)
{
    (void) unused;
    (void) sleep(GRACE_S);
    (void) usleep(PARTING_US);
    end_by(ends_by);
}

static void begin_end(int number)
{
    sigset_t all, before;
    pthread_t thread;

    ends_by = number;
    ending_thread = gettid();
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    if (pthread_create(&thread, NULL, end_late, NULL) == 0) {
        pthread_detach(thread);
        if (pthread_create(&thread, NULL, close_late, NULL) == 0) pthread_detach(thread);
    }
    pthread_sigmask(SIG_SETMASK, &before, NULL);
}

/* A Lua hook that raises "interrupted" at the next Lua instruction. Raising it there avoids
 * unwinding through our C functions. */
static void raise_interrupted(lua_State *L, lua_Debug *unused)
{
    (void) unused;
    lua_sethook(L, NULL, 0, 0);
    luaL_error(L, "interrupted");
}

static void deliver(lua_State *L, int number, const struct sigaction *before)
{
    if (before->sa_handler != SIG_DFL) {
        (void) raise(number);
        return;
    }
    begin_end(number);
    lua_sethook(L, raise_interrupted,
                LUA_MASKCALL | LUA_MASKRET | LUA_MASKLINE | LUA_MASKCOUNT, 1);
}

/* True if the signal's default action applies, which terminates the program. */
static bool program_ends(void)
{
    for (int i = 0; i < SIGNALS; i++) {
        if (the_wait.came == NUMBERS[i]) return the_wait.before[i].sa_handler == SIG_DFL;
    }
    return false;
}

void wait_end(lua_State *L)
{
    const struct sigaction another = { .sa_handler = on_another, .sa_flags = SA_RESTART };
    int number;

    if (!waits) return;
    waits = false;
    for (int i = 0; i < SIGNALS; i++) {
        const struct sigaction *before = &the_wait.before[i];
        const bool ends = before->sa_handler == SIG_DFL && program_ends();

        if (the_wait.ours[i])
            CHECK(sigaction(NUMBERS[i], ends ? &another : before, NULL) == 0);
    }
    atomic_store(&the_wait.client, NULL);
    atomic_store(&the_wait.wakes, NULL);
    number = the_wait.came;
    interrupted = number != 0;
    for (int i = 0; i < SIGNALS; i++) {
        if (number == NUMBERS[i]) deliver(L, number, &the_wait.before[i]);
    }
    atomic_flag_clear(&the_wait.taken);
}

bool wait_is_over(void)
{
    return waits && the_wait.came != 0;
}

bool wait_was_interrupted(void)
{
    return interrupted;
}

/* Runs when the Lua state is closed. Lua finalizes objects in reverse order of creation, so
 * all clients are already closed. */
static int ending_collect(lua_State *L)
{
    (void) L;
    if (ends_by != 0) end_by(ends_by);
    return 0;
}

static int is_ending(lua_State *L)
{
    lua_pushboolean(L, ends_by != 0);
    return 1;
}

void signals_setup(lua_State *L, int native)
{
    lua_pushcfunction(L, is_ending);
    lua_setfield(L, native, "is_ending");
    (void) lua_newuserdatauv(L, 0, 0);
    luaL_newmetatable(L, ENDING);
    lua_pushcfunction(L, ending_collect);
    lua_setfield(L, -2, "__gc");
    lua_setmetatable(L, -2);
    luaL_ref(L, LUA_REGISTRYINDEX);
}
