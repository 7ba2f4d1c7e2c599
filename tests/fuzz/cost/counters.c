#include "tests/fuzz/cost/counters.h"

#include <malloc.h>
#include <signal.h>
#include <sys/time.h>
#include <time.h>
#include <ucontext.h>

#include "core/base/hash.h"
#include "core/machine/quarantine.h"
#include "core/tree/node.h"
#include "lua/sandbox/preempt.h"

enum { SHORT_HASH_BYTES = 128 }; /* the fixed cost of a hash */
enum { BYTES_PER_UNIT = 16, WORK_SAMPLE = 3000017, HEAP_SAMPLE = 4 << 20, TIMER_MS = 1 };

int64_t counts[COUNTER_COUNT];
struct work_clock counters_clock;
int64_t heap_peak;
const void *sampled_block;

static void (*volatile sampler)(enum counter counter);
static int64_t next_work_sample, grown_since_sample;

static void sample(enum counter counter)
{
    void (*const take)(enum counter) = sampler;

    if (take == NULL) return;
    sampler = NULL; /* sampling allocates, and the timer may interrupt it */
    take(counter);
    sampler = take;
}

/* --- work --- */

enum { WORK_OF_A_MS = 1000000 };
static int64_t work_of_a_ms = WORK_OF_A_MS, next_ms_work = WORK_OF_A_MS;

void counters_slow_down(uint32_t factor)
{
    work_of_a_ms = WORK_OF_A_MS / factor;
    next_ms_work = counts[COUNTER_WORK] + work_of_a_ms;
}

void __sanitizer_cov_trace_pc(void)
{
    if (++counts[COUNTER_WORK] < next_ms_work) return;
    for (; counts[COUNTER_WORK] >= next_ms_work; next_ms_work += work_of_a_ms)
        counters_clock.cpu_ms++;
    if (counts[COUNTER_WORK] < next_work_sample) return;
    next_work_sample = counts[COUNTER_WORK] + WORK_SAMPLE;
    sample(COUNTER_WORK);
}

static void count_bytes(size_t len)
{
    counts[COUNTER_WORK] += (int64_t) (len / BYTES_PER_UNIT);
}

void *__real_memcpy(void *to, const void *from, size_t len);
void *__real_memmove(void *to, const void *from, size_t len);
void *__real_memset(void *to, int byte, size_t len);
int __real_memcmp(const void *a, const void *b, size_t len);
void *__real_memchr(const void *in, int byte, size_t len);
uint64_t __real_hash_bytes(struct bytes s, uint64_t seed);
uint64_t __real_hash_keyed(struct bytes s, uint64_t seed);
int __real_clock_gettime(clockid_t clock, struct timespec *now);

void *__wrap_memcpy(void *to, const void *from, size_t len)
{
    count_bytes(len);
    return __real_memcpy(to, from, len);
}

void *__wrap_memmove(void *to, const void *from, size_t len)
{
    count_bytes(len);
    return __real_memmove(to, from, len);
}

void *__wrap_memset(void *to, int byte, size_t len)
{
    count_bytes(len);
    return __real_memset(to, byte, len);
}

/* A comparison that finds a difference stops there, on average halfway. */
int __wrap_memcmp(const void *a, const void *b, size_t len)
{
    const int order = __real_memcmp(a, b, len);

    count_bytes(order == 0 ? len : len / 2);
    return order;
}

void *__wrap_memchr(const void *in, int byte, size_t len)
{
    char *found = __real_memchr(in, byte, len);

    count_bytes(found == NULL ? len : (size_t) (found - (const char *) in));
    return found;
}

uint64_t __wrap_hash_bytes(struct bytes s, uint64_t seed)
{
    count_bytes(SHORT_HASH_BYTES + s.len);
    return __real_hash_bytes(s, seed);
}

uint64_t __wrap_hash_keyed(struct bytes s, uint64_t seed)
{
    count_bytes(SHORT_HASH_BYTES + s.len);
    return __real_hash_keyed(s, seed);
}

/* --- the heap --- */

void *__libc_malloc(size_t size);
void *__libc_calloc(size_t count, size_t size);
void *__libc_realloc(void *block, size_t size);
void __libc_free(void *block);

static const void **slot_of(const void *block)
{
    static const void *live_samples[4093];

    return &live_samples[(uintptr_t) block % (sizeof live_samples / sizeof *live_samples)];
}

bool counters_is_allocated(const void *sampled)
{
    return *slot_of(sampled) == sampled;
}

static void *count_block(void *block, size_t size_before)
{
    const int64_t grown = (int64_t) malloc_usable_size(block) - (int64_t) size_before;

    counts[COUNTER_HEAP] += grown;
    if (grown <= 0) return block;
    count_bytes((size_t) grown);
    if (counts[COUNTER_HEAP] > heap_peak) heap_peak = counts[COUNTER_HEAP];
    for (grown_since_sample += grown; grown_since_sample >= HEAP_SAMPLE;) {
        grown_since_sample -= HEAP_SAMPLE;
        sampled_block = *slot_of(block) = block;
        sample(COUNTER_HEAP);
    }
    return block;
}

void *malloc(size_t size)
{
    return count_block(__libc_malloc(size), 0);
}

void *calloc(size_t count, size_t size)
{
    return count_block(__libc_calloc(count, size), 0);
}

void *realloc(void *block, size_t size)
{
    const size_t size_before = malloc_usable_size(block);

    return count_block(__libc_realloc(block, size), size_before);
}

void free(void *block)
{
    counts[COUNTER_HEAP] -= (int64_t) malloc_usable_size(block);
    if (counters_is_allocated(block)) *slot_of(block) = NULL;
    __libc_free(block);
}

/* --- large nodes --- */

bool __real_node_read(struct kv_view *v, struct bytes path, struct node *n);
bool __real_node_find(struct kv_view *v, struct bytes path, struct node *n);

static const void *loaded[8192];
static size_t loaded_count;

void counters_forget_loaded(void)
{
    loaded_count = 0;
}

static bool count_node(bool exists, const struct node *n)
{
    enum { LARGE_BYTES = 32 << 10 };

    if (!exists || n->data.len < LARGE_BYTES ||
        loaded_count == sizeof loaded / sizeof *loaded)
        return exists;
    for (size_t i = loaded_count; i > 0; i--) {
        if (loaded[i - 1] == n->data.ptr) return true;
    }
    loaded[loaded_count++] = n->data.ptr;
    counts[COUNTER_LOADED] += (int64_t) n->data.len;
    if (loaded_count % 16 == 0) sample(COUNTER_LOADED);
    return true;
}

bool __wrap_node_read(struct kv_view *v, struct bytes path, struct node *n)
{
    return count_node(__real_node_read(v, path, n), n);
}

bool __wrap_node_find(struct kv_view *v, struct bytes path, struct node *n)
{
    return count_node(__real_node_find(v, path, n), n);
}

void counters_add_disk_wait(int64_t us)
{
    counts[COUNTER_DISK_US] += us;
    if (counts[COUNTER_DISK_US] / us % 61 == 0) sample(COUNTER_DISK_US);
}

/* --- libraries --- */

static bool is_in_library(const ucontext_t *interrupted)
{
    extern const char __executable_start[], etext[];
#ifdef __aarch64__
    const uintptr_t at = interrupted->uc_mcontext.pc;
#else
    const uintptr_t at = (uintptr_t) interrupted->uc_mcontext.gregs[REG_RIP];
#endif

    return at < (uintptr_t) __executable_start || at >= (uintptr_t) etext;
}

static int64_t ticked_ns;

/* The kernel's tick may be longer than TIMER_MS. Time in the kernel, such as for page faults,
 * delays the timer further, and is not counted. */
static int64_t tick_ns(void)
{
    const int64_t before_ns = ticked_ns;
    struct timespec now, tick;

    clock_getres(CLOCK_MONOTONIC_COARSE, &tick);
    __real_clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    ticked_ns = now.tv_sec * INT64_C(1000000000) + now.tv_nsec;
    return ticked_ns - before_ns < tick.tv_nsec ? ticked_ns - before_ns : tick.tv_nsec;
}

static void on_timer(int signal, siginfo_t *info, void *interrupted)
{
    const int64_t ns = tick_ns();

    (void) signal, (void) info;
    if (!is_in_library(interrupted)) return;
    counts[COUNTER_LIBRARY_NS] += ns;
    sample(COUNTER_LIBRARY_NS);
}

void counters_start(void (*on_sample)(enum counter counter))
{
    struct sigaction action = { .sa_sigaction = on_timer,
                                .sa_flags = SA_SIGINFO | SA_RESTART };
    const struct timeval period = { .tv_usec = 1000 * TIMER_MS };

    /* Page faults would take most of the time if freed memory went back to the kernel. */
    mallopt(M_MMAP_THRESHOLD, 32 << 20);
    mallopt(M_TRIM_THRESHOLD, 1 << 30);
    sampler = on_sample;
    (void) tick_ns();
    sigaddset(&action.sa_mask, PREEMPT_SIGNAL); /* whose handler may not return */
    sigaction(SIGVTALRM, &action, NULL);
    setitimer(ITIMER_VIRTUAL, &(struct itimerval){ period, period }, NULL);
    preempt_enable(); /* this timer takes the place of the server's watchdog */
    setitimer(ITIMER_PROF, &(struct itimerval){ period, period }, NULL);
}

void counters_stop(void)
{
    sampler = NULL;
}
