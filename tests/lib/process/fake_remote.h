/* fake_remote.h -- runs a command in the test's process, without servers and in virtual time.
 *
 * It replaces cli/common/remote.c, cli/common/probe.c, the clock and usleep(). Each call is
 * appended to a trace, which a test compares as a whole. Include it once in a program. */
#ifndef TESTS_LIB_FAKE_REMOTE_H
#define TESTS_LIB_FAKE_REMOTE_H

#include <fcntl.h>
#include <stdlib.h>
#include <time.h>

#include "cli/common/probe.h"
#include "cli/common/remote.h"
#include "cli/common/report.h"
#include "core/base/errors.h"
#include "tests/lib/process/captured.h"

#pragma GCC diagnostic ignored "-Wunused-parameter"

enum { FAKE_SERVERS = 4, FAKE_CODES = 16, FAKE_START_MS = 1000000 };
enum { EXIT_NO_ANSWER = 40, EXIT_NO_LEADER, EXIT_REJECTED };

static struct fake_remote {
    uint64_t now_us;
    struct probe servers[FAKE_SERVERS + 1];            /* by port */
    int open_codes[FAKE_CODES], ask_codes[FAKE_CODES]; /* the last one repeats */
    unsigned opens, asks;
    void (*on_probe)(void);
    /* Packs the result of a request that succeeds. */
    void (*respond)(const struct client_request *request, struct buf *result);
    const char *message;   /* of each error; by default "scripted" */
    bool fail_fast, alone; /* of the last request */
    size_t trace_len;
    char trace[EXPECT_TEXT_BYTES], out[EXPECT_TEXT_BYTES], err[EXPECT_TEXT_BYTES];
} fake;

static struct options options;

#define TRACE(...)                                                                         \
    (fake.trace_len += (size_t) snprintf(fake.trace + fake.trace_len, 100, __VA_ARGS__),   \
     fake.trace_len = fake.trace_len > sizeof fake.trace - 200 ? 0 : fake.trace_len)

static inline uint64_t elapsed_ms(void)
{
    return fake.now_us / 1000 - FAKE_START_MS;
}

/* Three healthy servers, of which the first leads. */
static inline void fake_begin(void)
{
    memset(&fake, 0, sizeof fake);
    fake.now_us = FAKE_START_MS * UINT64_C(1000);
    for (uint32_t node = 1; node <= 3; node++) {
        fake.servers[node] = (struct probe){ .node = node,
                                             .leader = 1,
                                             .applied = 50,
                                             .level = 1,
                                             .level_newest = 1,
                                             .uptime_ms = FAKE_START_MS };
    }
    options =
        (struct options){ .command = "test", .servers = "a:1,b:2,c:3", .timeout_ms = 1000 };
}

static inline void give_flag(enum flag flag, const char *text)
{
    options.given |= (flag_bits) 1 << flag;
    options.text[flag] = text;
}

static inline uint64_t open_descriptors(void)
{
    uint64_t set = 0;

    for (int fd = 0; fd < 64; fd++) set |= (uint64_t) (fcntl(fd, F_GETFD) != -1) << fd;
    return set;
}

/* The blocks that the running command has allocated. The linker's --wrap reports them. */
static void *blocks[1 << 16];
static size_t blocks_count;

void *__real_malloc(size_t size), *__real_calloc(size_t count, size_t size);
void *__real_realloc(void *block, size_t size), __real_free(void *block);

static inline void *remember_block(void *block)
{
    if (block != NULL && blocks_count < COUNT_OF(blocks)) blocks[blocks_count++] = block;
    return block;
}

static inline void forget_block(const void *block)
{
    for (size_t i = blocks_count; i-- > 0;) {
        if (blocks[i] != block) continue;
        blocks[i] = blocks[--blocks_count];
        return;
    }
}

void *__wrap_malloc(size_t size)
{
    return remember_block(__real_malloc(size));
}

void *__wrap_calloc(size_t count, size_t size)
{
    return remember_block(__real_calloc(count, size));
}

void *__wrap_realloc(void *block, size_t size)
{
    forget_block(block);
    return remember_block(__real_realloc(block, size));
}

void __wrap_free(void *block)
{
    forget_block(block);
    __real_free(block);
}

/* Collects the command's output, and checks that it releases its files and its memory. */
static inline int run_command(int (*command)(const struct options *o))
{
    const int out = memfd_create("stdout", MFD_CLOEXEC), real_stdout = dup(STDOUT_FILENO);

    fflush(stdout);
    capture_begin();
    dup2(out, STDOUT_FILENO);
    const uint64_t descriptors = open_descriptors();

    blocks_count = 0;
    const int status = command(&options);
    const bool same_descriptors = open_descriptors() == descriptors;

    fflush(stdout);
    const ssize_t len = pread(out, fake.out, sizeof fake.out - 1, 0);

    fake.out[len > 0 ? len : 0] = '\0';
    dup2(real_stdout, STDOUT_FILENO);
    strcpy(fake.err, capture_end());
    close(real_stdout);
    close(out);
    OK(same_descriptors);
    IS(blocks_count, 0);
    return status;
}

/* --- time --- */

int clock_gettime(clockid_t clock, struct timespec *t)
{
    *t = (struct timespec){ .tv_sec = (time_t) (fake.now_us / 1000000),
                            .tv_nsec = (long) (fake.now_us % 1000000 * 1000) };
    return 0;
}

int usleep(useconds_t us)
{
    fake.now_us += us;
    return 0;
}

/* --- probes --- */

int probe_ask(struct probe *p, const struct server *server, uint64_t limit_ms)
{
    if (fake.on_probe != NULL) fake.on_probe();
    *p = fake.servers[server_is_path(server) ? 2 : atoi(server->port)];
    return p->node != 0 ? 0 : ERR_UNREACHABLE;
}

/* The entry after the last one is left over from a longer list, and must not be read. */
size_t probe_all(struct probe *probes, struct servers *servers, uint64_t limit_ms)
{
    size_t answered = 0;

    TRACE("probe %d;", (int) limit_ms);
    for (size_t i = 0; i < servers->count; i++)
        answered += probe_ask(&probes[i], &servers->at[i], limit_ms) == 0;
    probes[servers->count] = (struct probe){
        .node = 9, .leader = 1, .applied = 999, .level = 9, .rejection = ERR_BAD_KEY
    };
    servers->at[servers->count] = (struct server){ "here", "9" };
    return answered;
}

int probe_find_leader(const struct probe *probes, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (probes[i].node != 0 && probes[i].node == probes[i].leader) return (int) i;
    }
    return -1;
}

uint32_t probe_followed_leader(const struct probe *probes, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (probes[i].node != 0 && probes[i].leader != 0) return probes[i].leader;
    }
    return 0;
}

int probe_await_leader(struct probe *probes, struct servers *servers, uint64_t limit_ms,
                       size_t *answered)
{
    *answered = probe_all(probes, servers, limit_ms);
    return probe_find_leader(probes, servers->count);
}

int probe_find_rejecting_leader(const struct probe *probes, const struct servers *servers)
{
    return probes[0].rejection != 0 ? 0 : -1;
}

int probe_report_failure(const char *command, const struct probe *probes,
                         const struct servers *servers)
{
    return EXIT_NO_ANSWER;
}

int probe_report_no_leader(const char *command, const struct probe *probes,
                           const struct servers *servers)
{
    return EXIT_NO_LEADER;
}

int probe_report_rejection(const char *command, const struct probe *probes,
                           const struct servers *servers, size_t at)
{
    return EXIT_REJECTED + (int) at;
}

/* --- requests --- */

static inline int next_code(const int *codes, unsigned *used)
{
    return codes[*used < FAKE_CODES - 1 ? (*used)++ : *used];
}

static inline void reject_all_requests(int code)
{
    for (int i = 0; i < FAKE_CODES; i++) fake.ask_codes[i] = code;
}

int remote_servers(const char *text, struct servers *servers, char *why, size_t why_size)
{
    snprintf(why, why_size, "invalid list");
    return servers_parse(text, servers);
}

int remote_open(struct remote *r, const struct options *o, uint32_t session_timeout_ms)
{
    memset(r, 0, sizeof *r);
    TRACE("open %.60s%s;", o->servers, session_timeout_ms != 0 ? " session" : "");
    return next_code(fake.open_codes, &fake.opens);
}

void remote_open_one(struct remote *r, const struct server *server, uint32_t timeout_ms)
{
    memset(r, 0, sizeof *r);
    TRACE("open %.60s;", server->host);
}

void remote_hold(struct remote *r)
{
    TRACE("hold;");
}

void remote_close(struct remote *r)
{
    TRACE("close;");
}

/* Wakes early, as a renewal of the session would. */
void remote_poll(struct remote *r, struct pollfd *fds, unsigned count, uint64_t until_ms)
{
    fake.now_us += 50000;
}

int remote_ask(struct remote *r, struct client_request *request, uint64_t limit_ms,
               remote_result_fn fn, void *ctx)
{
    const int code = next_code(fake.ask_codes, &fake.asks);
    struct buf packed = { 0 };
    msgpack_unpacked result;

    TRACE("%s %s%d;", rpc_method_name(request->method), request->write ? "write " : "",
          (int) limit_ms);
    fake.fail_fast = r->fail_fast;
    fake.alone = r->connection.alone;
    snprintf(r->message, sizeof r->message, "%s",
             fake.message != NULL ? fake.message : "scripted");
    if (code == 0 && fake.respond != NULL) fake.respond(request, &packed);
    msgpack_unpacked_init(&result);
    if (packed.len > 0 && fn != NULL &&
        msgpack_unpack_next(&result, (const char *) packed.ptr, packed.len, NULL) > 0) {
        fn(ctx, &result.data);
    }
    msgpack_unpacked_destroy(&result);
    buf_fini(&packed);
    return code;
}

#endif
