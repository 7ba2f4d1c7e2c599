/* t_client_surroundings.c -- clients in processes that lack threads, descriptors or standard
 * streams.
 *
 * Method: a server in a thread answers every request. This file overrides pthread_create() to
 * make it fail on demand. Tests that need their own process run in a child. */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/client/tidelock.h"
#include "tests/lib/client/fake_server.h"
#include "tests/lib/process/quiet_fork.h"
#include "tests/lib/scratch.h"
#include "tests/lib/tap.h"

typedef int (*create_fn)(pthread_t *thread, const pthread_attr_t *attributes,
                         void *(*start)(void *), void *arg);

static char address[64], session_file[300];
static atomic_bool no_threads;

/* Overrides libc's function. */
int pthread_create(pthread_t *thread, const pthread_attr_t *attributes,
                   void *(*start)(void *), void *arg)
{
    create_fn create;

    if (no_threads) return EAGAIN;
    *(void **) &create = dlsym(RTLD_NEXT, "pthread_create");
    return create(thread, attributes, start, arg);
}

static bool answer(const struct rpc_message *m, struct buf *b)
{
    rpc_response_begin(b, m->msgid);
    if (m->method == METHOD_HELLO) fake_put_hello(b);
    else if (m->method == METHOD_SESSION_OPEN) fake_put_session(b, 600000);
    else pack_map(b, 0);
    return true;
}

static int status_of(int (*work)(void))
{
    int status = 0;

    fflush(stdout);
    const pid_t child = quiet_fork();

    if (child == 0) {
        alarm(10);
        _exit(work());
    }
    waitpid(child, &status, 0);
    return WIFEXITED(status) ? WEXITSTATUS(status) : 1000 + WTERMSIG(status);
}

/* --- standard descriptors --- */

static int use_without_standard_descriptors(void)
{
    const tl_options o = { .servers = address,
                           .session_timeout_ms = 5000,
                           .session_file = session_file };
    tl_client *c = NULL;

    for (int fd = 0; fd <= 2; fd++) close(fd);
    if (tl_connect(&o, &c) != TL_OK) return 1;
    for (int fd = 0; fd <= 2; fd++) {
        if (fcntl(fd, F_GETFD) != -1) return 10 + fd;
    }
    if (tl_get_stat(c, "/a", NULL) != TL_OK) return 2;
    tl_close(c);
    return 0;
}

static void standard_descriptors_that_are_closed_stay_the_programs(void)
{
    char folder[256];

    OK(scratch_make(folder, sizeof folder, "client-surroundings"));
    snprintf(session_file, sizeof session_file, "%s/session", folder);
    IS(status_of(use_without_standard_descriptors), 0);
    scratch_wipe(folder);
}

/* --- exhausted resources --- */

static void without_a_thread_there_is_an_error(void)
{
    const tl_options here = { .servers = address }, named = { .servers = "no.host:1" };
    tl_client *c = NULL;

    no_threads = true;
    IS(tl_connect(&here, &c), TL_IO);
    OK(c == NULL);
    OK(strstr(tl_message(), "thread") != NULL);
    IS(tl_open(&named, &c), TL_OK); /* it looks names up in a thread */
    IS(tl_process(c), TL_OK);
    tl_close(c);
    no_threads = false;
}

/* With any number of free descriptors, the result is an error or a working client. */
static int use_with_few_descriptors(void)
{
    const tl_options o = { .servers = address, .timeout_ms = 50 };

    for (rlim_t most = 3; most < 24; most++) {
        tl_client *c = NULL;

        setrlimit(RLIMIT_NOFILE, &(struct rlimit){ most, 100 });
        const int code = tl_connect(&o, &c);

        if (code != TL_OK && code != TL_IO && code != TL_UNREACHABLE) return 1;
        if ((code == TL_OK) != (c != NULL)) return 2;
        tl_close(c);
    }
    return 0;
}

static void without_descriptors_there_is_an_error(void)
{
    IS(status_of(use_with_few_descriptors), 0);
}

int main(void)
{
    fake_server_start(address, sizeof address, answer);
    TEST(standard_descriptors_that_are_closed_stay_the_programs);
    TEST(without_a_thread_there_is_an_error);
    TEST(without_descriptors_there_is_an_error);
    fake_server_stop();
    return tap_done();
}
