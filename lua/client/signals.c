/* Signals that come while one of our calls waits. Lua runs no handler and no hook before a
 * C function has returned, so without this a program that waits for a lock could not be
 * stopped.
 *
 * The call ends (tl_interrupt), and the signal then has its usual effect, but for one
 * thing: a signal that would kill the program at once becomes an error "interrupted" first,
 * so that what is declared <close> is given back. It ends the program when its Lua state is
 * closed, and after GRACE_S in any case: somebody may have caught the error.
 *
 *     ignored                     nothing comes of it: the call waits on
 *     has a handler (lua5.4's     the call fails with code "interrupted", and that handler
 *       for INT, posix.signal)      runs
 *     neither                     as above; another signal after a moment ends the program
 *                                   at once */
#include <errno.h>
#include <lauxlib.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/os_time.h"
#include "lua/client/module.h"

#define ENDING "tidelock.ending"

enum { SIGNALS = 3, GRACE_S = 5, PARTING_US = 300000, ECHO_MS = 100 };
static const int NUMBERS[SIGNALS] = { SIGINT, SIGTERM, SIGHUP };

/* One call at a time: of a program with several Lua states in threads, the first one's. */
static struct {
    atomic_flag taken;
    _Atomic(tl_client *const *) client; /* where it is, or will be: see tl_connect() */
    _Atomic(sem_t *) wakes;             /* a watch, whose events we wait for ourselves */
    volatile sig_atomic_t came;
    _Atomic uint64_t came_ms;
    struct sigaction before[SIGNALS];
    bool ours[SIGNALS]; /* the handler is */
} the_wait = { .taken = ATOMIC_FLAG_INIT };

static _Thread_local bool waits, interrupted;
static volatile sig_atomic_t ends_by; /* the signal that ends the program; 0: none */

/* While the program ends. timeout(1) and service managers tell the process and then its
 * group, at once: that is one signal. */
static void on_another(int number)
{
    if (os_ms(CLOCK_MONOTONIC) < the_wait.came_ms + ECHO_MS) return;
    (void) signal(number, SIG_DFL);
    (void) raise(number); /* when we have returned */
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

static void *end_late(void *unused)
{
    (void) unused;
    (void) sleep(GRACE_S);
    clients_end_sessions();
    (void) usleep(PARTING_US);
    end_by(ends_by);
}

static void begin_end(int number)
{
    sigset_t all, before;
    pthread_t thread;

    ends_by = number;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    if (pthread_create(&thread, NULL, end_late, NULL) == 0) pthread_detach(thread);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
}

/* Once, at the next instruction: so that it unwinds the program and no C function of ours.
 */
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

/* What came has its usual effect, and that is the end. */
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

/* The state is closed, and all clients were, since they are younger. */
static int ending_collect(lua_State *L)
{
    (void) L;
    if (ends_by != 0) end_by(ends_by);
    return 0;
}

void signals_setup(lua_State *L)
{
    (void) lua_newuserdatauv(L, 0, 0);
    luaL_newmetatable(L, ENDING);
    lua_pushcfunction(L, ending_collect);
    lua_setfield(L, -2, "__gc");
    lua_setmetatable(L, -2);
    luaL_ref(L, LUA_REGISTRYINDEX);
}
