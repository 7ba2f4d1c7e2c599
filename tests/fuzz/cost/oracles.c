#include "tests/fuzz/cost/oracles.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "core/base/limits.h"
#include "core/server/clients/service_state.h"
#include "tests/fuzz/cost/cold_reads.h"
#include "tests/fuzz/cost/counters.h"
#include "tests/fuzz/cost/deletions.h"
#include "tests/fuzz/cost/stacks.h"
#include "tests/fuzz/cost/traffic.h"

enum {
    MIB = 1 << 20,
    GIVE_UP_FACTOR = 4,
    /* One user's accounts in docs/reference/limits.md. Output counts twice, because
     * buffers grow by doubling. */
    WATCH_BYTES = 400,
    RECIPES_BYTES = 64 * MIB,
    SERVER_ACCOUNTS_BYTES =
        2 * USER_OUTPUT_BYTES_MAX + USER_WATCHES_MAX * WATCH_BYTES + RECIPES_BYTES,
    LEADER_ACCOUNTS_BYTES = 4 * USER_WAITING_BYTES_MAX,
    IDLE_SERVER_BYTES = RECIPES_BYTES + 64 * MIB,
};

static const struct {
    const char *name, *unit;
    int64_t limit, per_unit;
} ITERATION[COUNTER_COUNT] = {
    [COUNTER_WORK] = { "work", "million units", 100000000, 1000000 },
    [COUNTER_HEAP] = { "allocation", "MiB", 128 * MIB, MIB },
    /* The server itself allows a request, or a user's events, 225 ms and one further step. */
    [COUNTER_LIBRARY_NS] = { "library time", "ms", 250000000, 1000000 },
    [COUNTER_LOADED] = { "loaded data", "MiB", 192 * MIB, MIB },
    [COUNTER_DISK_US] = { "disk waits", "ms", 100000, 1000 },
};

uint32_t oracles_library_pairs;
bool oracles_allow_server_output, oracles_expect_free_slots;
uint32_t oracles_users;

static int findings_fd;
static uint32_t limits_percent;
static char activity[80];
static struct stacks stacks[COUNTER_COUNT];
static bool is_in_event;
static int64_t event_start[COUNTER_COUNT];
static int64_t iterations[NODES_MAX + 1][COUNTER_COUNT]; /* so far, by server */

static void on_sample(enum counter counter);

/* --- findings --- */

static void report(const char *oracle, const struct stacks *where, const char *details)
{
    struct buf names = { 0 };

    counters_stop();
    if (where != NULL) stacks_describe(where, &names);
    buf_put_u8(&names, 0);
    const char *text = (const char *) names.ptr;

    dprintf(findings_fd, "%s in %s%s%.*s\t%s; %s\n", oracle, activity, *text ? " at " : "",
            (int) strcspn(text, " "), text, details, text);
    buf_fini(&names);
    counters_start(on_sample);
}

void oracles_report(const char *oracle, const char *details)
{
    report(oracle, NULL, details);
}

void oracles_report_here(const char *oracle, const char *details)
{
    enum { CALLERS_MAX = 32, FRAMES = 9 };
    static struct stack callers[CALLERS_MAX];
    static struct stacks here;
    static int count;

    if (!is_in_event || count == CALLERS_MAX) return;
    here.taken = 0;
    stacks_take(&here, NULL);
    for (int i = 0; i < count; i++) {
        if (memcmp(callers[i].frames, here.kept[0].frames, FRAMES * sizeof(void *)) == 0)
            return;
    }
    callers[count++] = here.kept[0];
    report(oracle, &here, details);
}

void oracles_set_activity(const char *step, const char *request)
{
    snprintf(activity, sizeof activity, "%s%s%s", step, *request ? " " : "", request);
}

static _Noreturn void report_crash(const char *details)
{
    static struct stacks here;

    is_in_event = false;
    stacks_take(&here, NULL);
    report("crash", &here, details);
    _exit(0);
}

_Noreturn void __wrap_check_failed(const char *file, int line, const char *fact)
{
    char details[400];

    snprintf(details, sizeof details, "%s:%d: CHECK(%s)", file, line, fact);
    report_crash(details);
}

static void on_fatal_signal(int number)
{
    report_crash(strsignal(number));
}

/* --- iterations --- */

static int64_t scaled(int64_t limit)
{
    return limit * limits_percent / 100;
}

static void report_iteration(enum counter counter, int64_t amount, const char *qualifier)
{
    char details[80];

    snprintf(details, sizeof details, "%s%" PRId64 " %s in one iteration", qualifier,
             amount / ITERATION[counter].per_unit, ITERATION[counter].unit);
    report(ITERATION[counter].name, &stacks[counter], details);
}

static void on_sample(enum counter counter)
{
    const int64_t amount = counts[counter] - event_start[counter];

    if (!is_in_event) return;
    if (counter == COUNTER_LIBRARY_NS) stacks_take_interrupted(&stacks[counter]);
    else stacks_take(&stacks[counter], counter == COUNTER_HEAP ? sampled_block : NULL);
    if (amount <= GIVE_UP_FACTOR * ITERATION[counter].limit) return;
    is_in_event = false;
    report_iteration(counter, amount, "more than ");
    _exit(0);
}

static void event_begins(void)
{
    for (int i = 0; i < COUNTER_COUNT; i++) event_start[i] = counts[i];
    heap_peak = counts[COUNTER_HEAP];
    is_in_event = true;
}

static void event_ended(uint32_t server, bool ends_iteration)
{
    int64_t *sums = iterations[server], reached[COUNTER_COUNT];

    is_in_event = false;
    if (server == 0) return;
    if (ends_iteration) counters_forget_loaded();
    const int64_t peak = sums[COUNTER_HEAP] + heap_peak - event_start[COUNTER_HEAP];

    for (int i = 0; i < COUNTER_COUNT; i++)
        reached[i] = sums[i] += counts[i] - event_start[i];
    reached[COUNTER_HEAP] = peak;
    for (enum counter i = 0; i < COUNTER_COUNT; i++) {
        const bool is_over = reached[i] > scaled(ITERATION[i].limit);

        if (is_over) report_iteration(i, reached[i], "");
        if (is_over || ends_iteration) sums[i] = 0;
    }
}

static uint64_t cpu_ns(void)
{
    return (uint64_t) counters_cpu_ns();
}

/* The scheduler runs on this clock. */
uint64_t uv_hrtime(void)
{
    return cpu_ns() + 1000 * (uint64_t) counts[COUNTER_DISK_US];
}

static void state_created(struct kv_overlay *applied)
{
    deletions_watch(applied);
    cold_reads_watch(applied);
}

const struct cluster_observer ORACLES = { event_begins,    event_ended,
                                          cpu_ns,          traffic_is_overdrawn,
                                          &counters_clock, state_created };

/* --- transactions --- */

static bool watches_backlog;
static uint64_t backlog_ops, backlog_zxid; /* resolved since that transaction was applied */

void oracles_watch_backlog(bool is_on)
{
    watches_backlog = is_on;
    backlog_ops = 0;
}

static void add_to_backlog(uint32_t ops)
{
    enum { OPS_MAX = 24000 };

    if (cluster_zxid() != backlog_zxid) backlog_ops = 0;
    backlog_zxid = cluster_zxid();
    backlog_ops += ops;
    if (backlog_ops <= OPS_MAX) return;
    watches_backlog = false;
    oracles_report("unapplied operations", "a follower may have to apply too many at once");
}

void __real_txn_encode(struct buf *out, const struct txn *t);

/* A real follower may have to load each node, which costs nothing here. */
void __wrap_txn_encode(struct buf *out, const struct txn *t)
{
    enum { OPS_MAX = 36000, OP_BYTES_MIN = 4 };
    const int64_t work = counts[COUNTER_WORK];
    struct reader ops = reader_of(t->ops);
    uint32_t count = 0;
    struct op op;

    while ((watches_backlog || t->ops.len > OPS_MAX * OP_BYTES_MIN) &&
           reader_left(&ops) > 0 && op_decode_valid(&ops, &op) == 0)
        count++;
    if (watches_backlog) add_to_backlog(count);
    counts[COUNTER_WORK] = work;
    if (count > OPS_MAX) oracles_report("large transaction", "it has too many operations");
    __real_txn_encode(out, t);
}

/* --- requests in flight --- */

struct job *__real_job_new(struct jobs *t, struct conn *c);

struct job *__wrap_job_new(struct jobs *t, struct conn *c)
{
    enum { SLOTS_OF_USERS = PENDING_COUNT_MAX - PENDING_COUNT_MAX / 16, FREE_MIN = 600 };

    if (oracles_expect_free_slots &&
        t->count + c->service->loads.orphans.count > SLOTS_OF_USERS - FREE_MIN) {
        oracles_expect_free_slots = false;
        oracles_report("no free slot", "one user takes a server's last request slots");
    }
    return __real_job_new(t, c);
}

void __real_job_free(struct jobs *t, struct job *j);

void __wrap_job_free(struct jobs *t, struct job *j)
{
    enum { FREE_BYTES = 8 << 10 };

    if (j->body.cap > 4 * j->held + FREE_BYTES)
        oracles_report("uncounted buffer",
                       "a request held more memory than it was charged");
    __real_job_free(t, j);
}

/* --- output --- */

int __real_out_flush_piece(struct out *o);

/* The simulated sockets cost nothing, so each flush is charged like a real write with TLS. */
int __wrap_out_flush_piece(struct out *o)
{
    enum { WRITE_WORK = 20000 };

    counts[COUNTER_WORK] += WRITE_WORK;
    return __real_out_flush_piece(o);
}

/* --- retained memory --- */

void oracles_check_memory(uint32_t servers, int64_t retained, bool is_idle)
{
    enum { RULES_BYTES = 400 << 10, PAIR_BYTES = 250 };
    const int64_t pairs = (int64_t) oracles_library_pairs * PAIR_BYTES;
    const int64_t rules = (int64_t) oracles_users * (servers + 1) * RULES_BYTES;
    const int64_t limit =
        is_idle ? (int64_t) servers * IDLE_SERVER_BYTES
                : (int64_t) servers * SERVER_ACCOUNTS_BYTES + LEADER_ACCOUNTS_BYTES +
                      (oracles_allow_server_output ? 2 * (int64_t) SERVICE_OUT_MAX : 0);
    char details[80];

    if (retained <= scaled(limit + rules + pairs)) return;
    snprintf(details, sizeof details, "%" PRId64 " MiB on %u servers", retained / MIB,
             servers);
    report(is_idle ? "idle memory" : "retained memory", &stacks[COUNTER_HEAP], details);
    _exit(0);
}

void oracles_start(int findings, uint32_t percent)
{
    static const int fatal[] = { SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT };
    const struct sigaction action = { .sa_handler = on_fatal_signal,
                                      .sa_flags = (int) SA_RESETHAND };

    findings_fd = findings;
    limits_percent = percent;
    stacks_take(&stacks[0],
                NULL); /* loads the unwinder, which a signal handler cannot do */
    for (size_t i = 0; i < sizeof fatal / sizeof *fatal; i++)
        sigaction(fatal[i], &action, NULL);
    counters_start(on_sample);
}
