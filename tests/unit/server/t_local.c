/* t_local.c -- the embedded server, servers = "local:...".
 *
 * Method: the public client library. A child's exit status is the line of its first failed
 * assertion. */
#include <dirent.h>
#include <dlfcn.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/base/os_file.h"
#include "core/client/tidelock.h"
#include "tests/lib/process/quiet_fork.h"
#include "tests/lib/scratch.h"
#include "tests/lib/tap.h"

enum { CHILD_SECONDS = 30 };

#define HOLDS(fact)                                                                        \
    do {                                                                                   \
        if (!(fact)) _exit(__LINE__ % 251 + 1);                                            \
    } while (0)

/* This process and its children. Other programs may use `local:` at the same time. */
static pid_t family[256];
static size_t family_count;

static pid_t fork_noted(void)
{
    const pid_t child = quiet_fork();

    if (child > 0 && family_count < sizeof family / sizeof *family)
        family[family_count++] = child;
    return child;
}

static bool is_of_family(pid_t pid)
{
    for (size_t i = 0; i < family_count; i++) {
        if (family[i] == pid) return true;
    }
    return pid == getpid();
}

static char folder[128], in_folder[sizeof folder + 8];

static int open_at(const char *servers, tl_client **c)
{
    const tl_options o = { .servers = servers, .session_timeout_ms = 5000 };

    return tl_connect(&o, c);
}

static bool holds(tl_client *c, const char *path, const char *want)
{
    char *data = NULL;
    size_t len = 0;
    const bool same =
        tl_get(c, path, &data, &len, NULL) == TL_OK && strcmp(data, want) == 0;

    tl_free(data);
    return same;
}

static int child(void (*work)(void *arg), void *arg)
{
    int status = 0;
    const pid_t pid = fork_noted();

    if (pid == 0) {
        alarm(CHILD_SECONDS);
        work(arg);
        _exit(0);
    }
    (void) waitpid(pid, &status, 0);
    return status;
}

/* Counts the run-time directories of embedded servers. */
static unsigned rooms(void)
{
    DIR *dir = opendir("/dev/shm");
    unsigned count = 0;

    if (dir == NULL) return 0;
    for (const struct dirent *e; (e = readdir(dir)) != NULL;) {
        count += strncmp(e->d_name, "tidelock-local-", 15) == 0 &&
                 is_of_family(atoi(e->d_name + 15));
    }
    closedir(dir);
    return count;
}

/* --- rules --- */

static void it_does_what_a_server_does(void)
{
    tl_client *c = NULL;
    tl_lock lock = { 0 };
    const tl_pair args[] = { { .name = "path", .text = "/n" },
                             { .name = "by", .number = 3 } };
    void *packed, *answer = NULL;
    size_t packed_len, len = 0;

    IS(open_at("local:", &c), TL_OK);
    IS(tl_create(c, "/a", "x", 1, 0, NULL, NULL, NULL), TL_OK);
    OK(holds(c, "/a", "x"));
    IS(tl_lock_acquire(c, "/lock", 0, &lock), TL_OK);
    IS(tl_lock_release(c, &lock), TL_OK);
    packed = tl_map(args, 2, &packed_len);
    IS(tl_call(c, "counter.add", packed, packed_len, 0, NULL, &answer, &len), TL_OK);
    tl_free(packed);
    OK(len > 0);
    tl_free(answer);
    tl_close(c);
}

static void clients_of_a_program_share_it_until_the_last_one_has_gone(void)
{
    tl_client *first = NULL, *second = NULL;

    IS(open_at("local:", &first), TL_OK);
    IS(open_at("local:", &second), TL_OK);
    IS(tl_create(first, "/a", "x", 1, 0, NULL, NULL, NULL), TL_OK);
    OK(holds(second, "/a", "x"));
    tl_close(first);
    OK(holds(second, "/a", "x"));
    tl_close(second);
    IS(open_at("local:", &first), TL_OK);
    OK(!holds(first, "/a", "x"));
    tl_close(first);
}

static void write_and_die(void *arg)
{
    tl_client *c = NULL;

    (void) arg;
    HOLDS(open_at(in_folder, &c) == TL_OK);
    HOLDS(tl_create(c, "/kept", "x", 1, 0, NULL, NULL, NULL) == TL_OK);
    (void) raise(SIGKILL);
}

static void what_was_acknowledged_in_a_directory_outlives_a_kill(void)
{
    tl_client *c = NULL;
    const int status = child(write_and_die, NULL);

    OK(WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL);
    IS(open_at(in_folder, &c), TL_OK);
    OK(holds(c, "/kept", "x"));
    tl_close(c);
}

static void take_the_directory(void *arg)
{
    tl_client *c = NULL;
    char pid[32];

    (void) arg;
    snprintf(pid, sizeof pid, "pid %ld", (long) getppid());
    HOLDS(open_at(in_folder, &c) == TL_IN_USE);
    HOLDS(strstr(tl_message(), pid) != NULL);
    HOLDS(c == NULL);
}

static void a_directory_is_used_by_one_program(void)
{
    tl_client *c = NULL;

    IS(open_at(in_folder, &c), TL_OK);
    IS(child(take_the_directory, NULL), 0);
    tl_close(c);
}

static void use_after_fork(void *arg)
{
    tl_client *parents = arg, *own = NULL;

    HOLDS(tl_create(parents, "/b", "x", 1, 0, NULL, NULL, NULL) == TL_FORKED);
    tl_close(parents);
    HOLDS(open_at("local:", &own) == TL_OK);
    HOLDS(!holds(own, "/a", "x")); /* a separate server */
    tl_close(own);
}

static void a_child_has_its_own_and_the_parent_goes_on(void)
{
    tl_client *c = NULL;

    IS(open_at("local:", &c), TL_OK);
    IS(tl_create(c, "/a", "x", 1, 0, NULL, NULL, NULL), TL_OK);
    IS(child(use_after_fork, c), 0);
    OK(holds(c, "/a", "x"));
    tl_close(c);
}

static volatile sig_atomic_t heard;

static void hear(int number)
{
    heard = number;
}

static void signals_stay_the_programs(void)
{
    const struct sigaction act = { .sa_handler = hear };
    struct sigaction before, after;
    tl_client *c = NULL;

    sigaction(SIGTERM, &act, &before);
    IS(open_at("local:", &c), TL_OK);
    IS(kill(getpid(), SIGTERM), 0); /* only this thread accepts it, so it arrives at once */
    IS(heard, SIGTERM);
    OK(holds(c, "/", ""));
    sigaction(SIGTERM, &before, &after);
    OK(after.sa_handler == hear);
    tl_close(c);
}

static int handlers(void)
{
    struct sigaction act;
    int count = 0;

    for (int number = 1; number < NSIG; number++)
        count += sigaction(number, NULL, &act) == 0 && act.sa_handler != SIG_DFL;
    return count;
}

static void it_installs_no_signal_handler(void)
{
    const int before = handlers();
    tl_client *c = NULL;

    IS(open_at("local:", &c), TL_OK);
    OK(holds(c, "/", ""));
    IS(handlers(), before);
    tl_close(c);
}

static void it_opens_no_network_socket(void)
{
    tl_client *c = NULL;
    int found = 0;

    IS(open_at("local:", &c), TL_OK);
    for (int fd = STDERR_FILENO + 1; fd < 1024; fd++) {
        int domain = AF_UNIX;

        (void) getsockopt(fd, SOL_SOCKET, SO_DOMAIN, &domain,
                          &(socklen_t){ sizeof domain });
        found += domain != AF_UNIX;
    }
    IS(found, 0);
    tl_close(c);
}

static void the_cxx_handlers_stay_the_programs(void)
{
    void *library = dlopen("libstdc++.so.6", RTLD_NOW | RTLD_GLOBAL);
    void *(*get_new_handler)(void);
    tl_client *c = NULL;

    *(void **) &get_new_handler = dlsym(library, "_ZSt15get_new_handlerv");
    IS(open_at("local:", &c), TL_OK);
    OK(get_new_handler() == NULL);
    tl_close(c);
}

/* Leaves a child that lives until the pipe `arg` is closed, and dies without closing the server. */
static void fork_and_die(void *arg)
{
    const int *ends = arg;
    tl_client *c = NULL;
    int ready[2];
    char byte;

    HOLDS(pipe(ready) == 0 && open_at(in_folder, &c) == TL_OK);
    if (quiet_fork() == 0) {
        close(ends[1]);
        close(ready[1]);
        _exit(read(ends[0], &byte, 1) != 0);
    }
    close(ready[1]);
    HOLDS(read(ready[0], &byte, 1) == 0);
}

static void a_child_does_not_keep_the_directory_of_a_dead_parent(void)
{
    tl_client *c = NULL;
    int ends[2];

    IS(pipe(ends), 0);
    IS(child(fork_and_die, ends), 0);
    IS(open_at(in_folder, &c), TL_OK);
    tl_close(c);
    close(ends[0]);
    close(ends[1]);
}

static void exit_with_7(void *unused)
{
    (void) unused;
    exit(7);
}

static tl_client *exiting_client;

static void write_again(void *ctx, const tl_result *result)
{
    static const char data[200000];

    (void) result;
    tl_create_async(ctx, "/n", data, sizeof data, TL_SEQUENTIAL, NULL, write_again, ctx);
}

static void close_late(void)
{
    usleep(300000); /* RocksDB's destructors have run by now */
    tl_close(exiting_client);
}

static void exit_while_writing(void *unused)
{
    (void) unused;
    HOLDS(atexit(close_late) == 0 && open_at("local:", &exiting_client) == TL_OK);
    write_again(exiting_client, NULL);
    usleep(200000);
    exit(7);
}

/* It runs first, because only the process that starts the first server runs all exit handlers. */
static void a_program_can_exit_while_its_server_is_busy(void)
{
    fflush(stdout);
    IS(child(exit_while_writing, NULL), W_EXITCODE(7, 0));
}

static void a_child_can_exit(void)
{
    tl_client *c = NULL;

    IS(open_at("local:", &c), TL_OK);
    fflush(stdout); /* the child would print it again */
    IS(child(exit_with_7, NULL), W_EXITCODE(7, 0));
    tl_close(c);
    fflush(stdout);
    IS(child(exit_with_7, NULL), W_EXITCODE(7, 0));
}

static void a_place_that_is_none_is_named(void)
{
    tl_client *c = NULL;

    IS(open_at("local:x", &c), TL_CONFIG);
    OK(strstr(tl_message(), "must be an absolute path") != NULL);
    IS(open_at("local:/no/such/place", &c), TL_IO);
    OK(strstr(tl_message(), "/no/such/place") != NULL);
    OK(c == NULL);
}

static void nothing_is_left(void)
{
    IS(rooms(), 0);
}

static void call_nested_recipes(void *unused)
{
    enum { DEPTH = 8 };
    char path[64], source[300];
    pthread_attr_t small;
    tl_client *c = NULL;
    void *answer = NULL;
    size_t len;

    (void) unused;
    HOLDS(pthread_attr_init(&small) == 0 &&
          pthread_attr_setstacksize(&small, 512 << 10) == 0);
    HOLDS(pthread_setattr_default_np(&small) == 0);
    HOLDS(open_at("local:", &c) == TL_OK);
    for (int i = 1; i <= DEPTH; i++) {
        snprintf(path, sizeof path, "/tidelock/recipes/r%d", i);
        snprintf(source, sizeof source,
                 "return { f = function(tx) local n = 0 local function nest() n = n + 1 "
                 "if n < 100 then ('a'):gsub('.', nest) elseif %d < %d then "
                 "tx:call('r%d.f') end "
                 "end nest() end }",
                 i, DEPTH, i + 1);
        HOLDS(tl_create(c, path, source, strlen(source), TL_PARENTS, NULL, NULL, NULL) ==
              TL_OK);
    }
    HOLDS(tl_call(c, "r1.f", NULL, 0, 0, NULL, &answer, &len) == TL_OK);
    tl_free(answer);
    tl_close(c);
}

static void nested_recipes_run_although_new_threads_get_small_stacks(void)
{
    IS(child(call_nested_recipes, NULL), 0);
}

int main(void)
{
    OK(scratch_make(folder, sizeof folder, "t_local"));
    snprintf(in_folder, sizeof in_folder, "local:%s", folder);
    TEST(a_program_can_exit_while_its_server_is_busy);
    TEST(it_does_what_a_server_does);
    TEST(clients_of_a_program_share_it_until_the_last_one_has_gone);
    TEST(what_was_acknowledged_in_a_directory_outlives_a_kill);
    TEST(a_directory_is_used_by_one_program);
    TEST(a_child_has_its_own_and_the_parent_goes_on);
    TEST(signals_stay_the_programs);
    TEST(it_installs_no_signal_handler);
    TEST(it_opens_no_network_socket);
    TEST(the_cxx_handlers_stay_the_programs);
    TEST(a_child_does_not_keep_the_directory_of_a_dead_parent);
    TEST(a_child_can_exit);
    TEST(a_place_that_is_none_is_named);
    TEST(nothing_is_left);
    TEST(nested_recipes_run_although_new_threads_get_small_stacks);
    (void) os_remove_tree(folder);
    return tap_done();
}
