/* t_disk_sweep.c -- injects a failure into each system call of the log and the state. The
 * server must continue, or exit or refuse to start with a reason. Afterwards, the log and the
 * state must open with every acknowledged write.
 *
 * Method: a child process opens a log and a state, adds slots as a server does, trims and
 * closes them, while its n-th write (or sync, open, ...) fails. The parent then opens and
 * checks both. By default, a few random n are tried for each kind of call. Other choices:
 *
 *     SWEEP=all ./t_disk_sweep        all of them; half an hour
 *     SWEEP=WRITE ./t_disk_sweep      all of one kind, by its name in failing_calls.h
 *     SWEEP=WRITE:17:28 ./t_disk_sweep    only this: the 17th write fails with errno 28
 *     SEED=<n> ./t_disk_sweep         draws others */
#include <signal.h>
#include <sys/wait.h>

#include "core/base/errors.h"
#include "core/base/log.h"
#include "core/base/rng.h"
#include "core/log/log.h"
#include "tests/lib/process/failing_calls.h"
#include "tests/lib/storage/state_rig.h"

enum {
    SLOTS = 16,
    FLUSH_EACH = 5,
    STRETCH = 510, /* nodes per slot before a flush: enough for a separate file */
    BATCH_BYTES = 8000,
    SEGMENT = 64 << 10,
    DRAWN = 2, /* random cases per kind and error */
    ENDED = 33,
    REFUSED = 34,
    STOPPED = 70,
    HUNG = 35,
};

static struct rng rng;
static char log_dir[320], acked_name[320], said_name[320];

/* --- the run --- */

static struct log *log_open_beside(struct log_recovered *got)
{
    struct log_config c = { .dir = log_dir,
                            .segment_bytes = SEGMENT,
                            .cluster = 5,
                            .node = 1,
                            .slot_at_rest = slot };
    struct log *l = NULL;

    return log_open(&c, &l, got, why, sizeof why) == 0 ? l : NULL;
}

static uint64_t number_in(const char *key)
{
    struct bytes value;

    return kv_get(view(), bytes_str(key), &value)
               ? strtoull((const char *) value.ptr, NULL, 10)
               : 0;
}

static void apply(void)
{
    char key[32], at[32];

    snprintf(at, sizeof at, "%llu", (unsigned long long) slot);
    put("m", at);
    put("s", at);
    for (unsigned i = 0; slot % FLUSH_EACH == 0 && i < STRETCH; i++) {
        const int len =
            snprintf(key, sizeof key, "n/p|%llu-%03u", (unsigned long long) slot, i);
        key[3] = '\0';
        kv_put_new(state_applied(s), bytes_of(key, (size_t) len), bytes_str(at), slot);
    }
}

/* True if the log has the slot `at`, chosen or only accepted. */
static bool log_has(struct log *l, const struct log_recovered *got, uint64_t at)
{
    struct proposal p;

    for (uint32_t i = 0; i < got->votes_count; i++) {
        if (got->votes[i].slot == at) return true;
    }
    if (log_read(l, at, &p) != 0) return false;
    blob_unref(p.batch);
    return true;
}

static void drop_votes(struct log_recovered *got)
{
    for (uint32_t i = 0; i < got->votes_count; i++)
        blob_unref(got->votes[i].proposal.batch);
    got->votes_count = 0;
}

static void add(struct log *l)
{
    static uint8_t bytes[BATCH_BYTES];
    struct blob *batch = blob_new(bytes_of(bytes, sizeof bytes));
    struct log_record r = {
        .kind = LOG_VOTE,
        .promised = { 1, 1 },
        .chosen = slot - 1,
        .vote = { slot, { 1, 1 }, { .reign = { 1, 1 }, .reign_first = 1, .batch = batch } }
    };
    const uint64_t seq = log_append(l, &r);

    blob_unref(batch);
    log_submit(l);
    while (log_durable(l) < seq) usleep(100);
}

static void acknowledge(int fd)
{
    (void) syscall(SYS_pwrite64, fd, &slot, sizeof slot, 0);
}

static void work(struct log *l, int acked)
{
    for (slot++; slot <= SLOTS; slot++) {
        add(l);
        acknowledge(acked);
        apply();
        state_turn(s, slot);
        if (slot % FLUSH_EACH != 0) continue;
        flush();
        log_trim(l, slot);
    }
    slot--;
}

static int child_runs(void)
{
    struct log_recovered got;
    const int acked = open(acked_name, O_RDWR | O_CREAT, 0600);

    alarm(20);
    atomic_store(&failing.kind, atoi(getenv("FAIL_KIND")));
    if (state_open(&config, &s, why, sizeof why) != 0) return REFUSED;
    state_applied(s)->settled = true; /* as in core/machine: a new key is not on disk */
    slot = number_in("m");
    struct log *l = log_open_beside(&got);
    if (l == NULL) return REFUSED;
    drop_votes(&got);
    work(l, acked);
    state_close(s);
    log_close(l);
    atomic_store(&failing.kind, CALL_NONE);
    return ENDED;
}

/* --- checking the result --- */

static const char *const kinds[] = {
#define X(name) #name,
    CALL_KINDS(X)
#undef X
};

static const char *only = ""; /* failing.only of the child */

static int run_child(enum call_kind kind, long first, int error)
{
    char text[3][32];
    int status = 0;

    fflush(stdout);
    const pid_t child = fork();
    if (child == 0) {
        snprintf(text[0], sizeof text[0], "%d", (int) kind);
        snprintf(text[1], sizeof text[1], "%ld", first);
        snprintf(text[2], sizeof text[2], "%d", error);
        setenv("FAIL_KIND", text[0], 1);
        setenv("FAIL_ONLY", only, 1);
        if (freopen(said_name, "w", stderr) == NULL) _exit(126);
        execl("/proc/self/exe", "t_disk_sweep", scratch, text[1], text[2], (char *) NULL);
        _exit(127);
    }
    waitpid(child, &status, 0);
    if (WIFEXITED(status)) return WEXITSTATUS(status);
    return -WTERMSIG(status);
}

static uint64_t acknowledged(void)
{
    uint64_t at = 0;
    const int fd = open(acked_name, O_RDONLY);

    if (fd >= 0 && read(fd, &at, sizeof at) != sizeof at) at = 0;
    if (fd >= 0) close(fd);
    return at;
}

static uint64_t nodes_count(void)
{
    struct buf key = { 0 };
    uint64_t count = 0;

    while (kv_next(view(), BYTES_LIT("n"), &key)) count++;
    buf_fini(&key);
    return count;
}

/* Returns NULL if the log and the state are intact and have every acknowledged write. */
static const char *fault_of_what_is_left(void)
{
    struct log_recovered got;
    const char *fault = NULL;

    configure();
    if (state_open(&config, &s, why, sizeof why) != 0)
        return "the state does not open again";
    slot = number_in("m");
    if (number_in("s") != slot) fault = "the state is not at one slot";
    if (nodes_count() != slot / FLUSH_EACH * STRETCH) fault = "the state lacks nodes";
    struct log *l = log_open_beside(&got);
    if (l == NULL) fault = "the log does not open again";
    for (uint64_t at = slot + 1; l != NULL && at <= acknowledged(); at++) {
        if (!log_has(l, &got, at))
            fault = "an acknowledged slot is neither in log nor state";
    }
    if (l != NULL) drop_votes(&got);
    if (l != NULL) log_close(l);
    state_close(s);
    return fault;
}

static bool is_full(int error)
{
    return error == ENOSPC || error == EDQUOT || error == EFBIG;
}

static const char *fault_of_end(int ended, int error)
{
    char text[4096] = "";
    const int fd = open(said_name, O_RDONLY);

    if (fd >= 0 && read(fd, text, sizeof text - 1) < 0) text[0] = '\0';
    if (fd >= 0) close(fd);
    if (strstr(text, "bug in Tidelock") != NULL) return "it is told as a bug";
    if (ended == ENDED) return NULL;
    if (ended == STOPPED && is_full(error)) return "a full disk ended it";
    if (ended != STOPPED && ended != REFUSED)
        return "it neither went on nor stopped by itself";
    return text[0] == '\0' ? "it does not say why" : NULL;
}

static void wipe(void)
{
    scratch_wipe(dir);
    scratch_wipe(log_dir);
    unlink(acked_name);
}

static void let_fail(enum call_kind kind, long first, int error)
{
    wipe();
    const int ended = run_child(kind, first, error);
    const char *fault = fault_of_end(ended, error);

    if (fault == NULL) fault = fault_of_what_is_left();
    OK(fault == NULL);
    if (fault == NULL) return;
    printf("# SWEEP=%s:%ld:%d (%s): %s; status %d; %s\n", kinds[kind], first, error,
           strerror(error), fault, ended, why);
}

/* How many calls of a kind a run without a failure makes. */
static long calls_of(enum call_kind kind)
{
    char text[4096] = "", word[32];
    const char *at = NULL;

    wipe();
    IS(run_child(CALL_NONE, 0, 0), ENDED);
    const int fd = open(said_name, O_RDONLY);
    if (read(fd, text, sizeof text - 1) > 0) {
        snprintf(word, sizeof word, " %s=", kinds[kind]);
        at = strstr(text, word);
    }
    close(fd);
    return at == NULL ? 0 : atol(strchr(at, '=') + 1);
}

/* True if SWEEP selects every call of this kind. */
static bool sweeps_all(enum call_kind kind)
{
    const char *what = getenv("SWEEP");

    return what != NULL && (strcmp(what, "all") == 0 || strcmp(what, kinds[kind]) == 0);
}

static void sweep(enum call_kind kind, const int *errors)
{
    const bool all = sweeps_all(kind);
    const long calls = calls_of(kind);

    if (all) alarm(0); /* cancels the test's timeout */
    OK(calls > 0);
    for (; *errors != 0; errors++) {
        for (long i = 1; i <= (all ? calls : DRAWN); i++) {
            let_fail(kind, all ? i : 1 + (long) rng_below(&rng, (uint64_t) calls), *errors);
        }
    }
}

#define SWEEP(kind, ...) sweep(kind, (const int[]){ __VA_ARGS__, 0 })

static void a_write_that_fails_costs_nothing(void)
{
    SWEEP(CALL_WRITE, EIO, ENOSPC, EDQUOT, EFBIG);
}

static void a_sync_that_fails_costs_nothing(void)
{
    SWEEP(CALL_SYNC, EIO, ENOSPC);
}

/* If the MANIFEST cannot be synced, RocksDB deletes the files of the write, although the
 * MANIFEST may still list them. */
static void a_sync_of_the_manifest_that_fails_leaves_a_state_that_opens(void)
{
    only = "MANIFEST";
    const long calls = calls_of(CALL_SYNC);
    OK(calls >= 2 * SLOTS / FLUSH_EACH);
    for (long i = 1; i <= calls; i++) let_fail(CALL_SYNC, i, EIO);
    only = "";
}

static void a_file_that_cannot_be_opened_costs_nothing(void)
{
    SWEEP(CALL_OPEN, EIO, ENOSPC, EMFILE);
}

static void a_name_that_cannot_be_given_costs_nothing(void)
{
    SWEEP(CALL_RENAME, EIO, ENOSPC);
}

static void a_file_that_cannot_be_removed_costs_nothing(void)
{
    SWEEP(CALL_UNLINK, EIO);
}

static void space_that_cannot_be_had_costs_nothing(void)
{
    SWEEP(CALL_SPACE, EIO, ENOSPC);
}

#ifndef __SANITIZE_ADDRESS__
static void memory_that_cannot_be_had_costs_nothing(void)
{
    SWEEP(CALL_MEMORY, ENOMEM);
}
#endif

/* SWEEP=KIND:n:errno */
static bool only_one(const char *what)
{
    for (int kind = 1; what != NULL && kind < CALL_KINDS_COUNT; kind++) {
        const size_t len = strlen(kinds[kind]);
        if (strncmp(what, kinds[kind], len) != 0 || what[len] != ':') continue;
        char *end;
        const long first = strtol(what + len + 1, &end, 10);
        let_fail((enum call_kind) kind, first, atoi(end + 1));
        return true;
    }
    return false;
}

static void one_call_that_fails_costs_nothing(void)
{
    OK(only_one(getenv("SWEEP")));
    printf("# what it said is in %s\n", said_name);
}

static void name_files(void)
{
    snprintf(dir, sizeof dir, "%s/state", scratch);
    snprintf(log_dir, sizeof log_dir, "%s/log", scratch);
    snprintf(acked_name, sizeof acked_name, "%s/acked", scratch);
    snprintf(said_name, sizeof said_name, "%s/said", scratch);
    configure();
}

static int be_the_child(char **argv)
{
    snprintf(scratch, sizeof scratch, "%s", argv[1]);
    name_files();
    failing.first = atol(argv[2]);
    failing.count = 1;
    failing.only = getenv("FAIL_ONLY")[0] == '\0' ? NULL : getenv("FAIL_ONLY");
    failing.error = atoi(argv[3]);
    const int ended = child_runs();
    if (ended == REFUSED) fprintf(stderr, "refused: %s\n", why);
    for (int i = 1; i < CALL_KINDS_COUNT; i++)
        fprintf(stderr, " %s=%ld", kinds[i], failing.calls[i]);
    return ended;
}

static bool wants(enum call_kind kind)
{
    return getenv("SWEEP") == NULL || sweeps_all(kind);
}

int main(int argc, char **argv)
{
    if (argc == 4) return be_the_child(argv);
    if (!rig_begin("t_disk_sweep")) return 1;
    name_files();
    if (getenv("SWEEP") != NULL && strchr(getenv("SWEEP"), ':') != NULL) {
        TEST(one_call_that_fails_costs_nothing);
        return tap_done();
    }
    rng_init(&rng, tap_seed(20260718));
    if (wants(CALL_WRITE)) TEST(a_write_that_fails_costs_nothing);
    if (wants(CALL_SYNC)) TEST(a_sync_that_fails_costs_nothing);
    if (wants(CALL_SYNC)) TEST(a_sync_of_the_manifest_that_fails_leaves_a_state_that_opens);
    if (wants(CALL_OPEN)) TEST(a_file_that_cannot_be_opened_costs_nothing);
    if (wants(CALL_RENAME)) TEST(a_name_that_cannot_be_given_costs_nothing);
    if (wants(CALL_UNLINK)) TEST(a_file_that_cannot_be_removed_costs_nothing);
    if (wants(CALL_SPACE)) TEST(space_that_cannot_be_had_costs_nothing);
#ifndef __SANITIZE_ADDRESS__
    /* Runs only on request, because RocksDB crashes on about one in several hundred allocation
     * failures. */
    if (sweeps_all(CALL_MEMORY)) TEST(memory_that_cannot_be_had_costs_nothing);
#endif
    wipe();
    unlink(said_name);
    rig_end();
    return tap_done();
}
