#include "tests/sim/scenarios/deadlines.h"

#include <stdlib.h>

#include "core/base/errors.h"
#include "core/rpc/rpc.h"
#include "tests/sim/scenarios/scenario_requests.h"
#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/checks/tenure.h"

struct caller {
    uint64_t session, seq;
};

static struct scenario_request ask(struct world *w, const struct request *q)
{
    return scenario_request_await(w, scenario_request_send(w, scene_leader(w), q));
}

static struct caller caller_open(struct world *w)
{
    const struct request open = { .kind = REQUEST_SESSION_OPEN,
                                  .timeout_ms = 60000,
                                  .secret = BYTES_LIT("0123456789abcdef") };

    return (struct caller){ .session = ask(w, &open).id };
}

static void caller_close(struct world *w, const struct caller *c)
{
    tenure_condemn(w, c->session);
    (void) ask(w,
               &(struct request){ .kind = REQUEST_SESSION_CLOSE, .session = c->session });
}

/* A value is a number, two paths with a comma between them, or a text. */
static void pack_value(struct buf *out, struct bytes value)
{
    if (value.ptr[0] >= '0' && value.ptr[0] <= '9') {
        pack_uint(out, strtoull((const char *) value.ptr, NULL, 10));
        return;
    }
    const struct bytes first = bytes_cut(&value, ',');

    if (value.len > 0) pack_array(out, 2);
    pack_str(out, first);
    if (value.len > 0) pack_str(out, value);
}

/* `words` are the arguments, as in "path=/l delay=0". Returns the number of the request. */
static uint64_t start(struct world *w, struct caller *c, const char *name,
                      const char *words)
{
    struct bytes function = bytes_str(name), rest = bytes_str(words);
    const struct bytes recipe = bytes_cut(&function, '.');
    struct buf args = { 0 };
    uint32_t count = 0;

    for (const char *at = words; *at != '\0'; at++) count += *at == '=';
    pack_map(&args, count);
    while (rest.len > 0) {
        pack_str(&args, bytes_cut(&rest, '='));
        pack_value(&args, bytes_cut(&rest, ' '));
    }
    const uint64_t number =
        scenario_request_send(w, scene_leader(w),
                              &(struct request){ .kind = REQUEST_CALL,
                                                 .session = c->session,
                                                 .seq = ++c->seq,
                                                 .recipe = recipe,
                                                 .function = function,
                                                 .args = buf_bytes(&args) });

    buf_fini(&args);
    return number;
}

/* Returns the time of the response. */
static uint64_t finish(struct world *w, uint64_t number)
{
    const struct scenario_request r = scenario_request_await(w, number);

    if (r.code != 0)
        broken(w, "a call of a built-in recipe fails with %s", error_name(r.code));
    return r.at_us;
}

static uint64_t call(struct world *w, struct caller *c, const char *name, const char *words)
{
    return finish(w, start(w, c, name, words));
}

/* Whether the node exists and has this version; -1: any. */
static bool has_node(struct world *w, const char *path, int64_t version)
{
    struct buf wants = { 0 };

    want_encode(
        &wants,
        &(struct want){ .kind = WANT_CHECK, .path = bytes_str(path), .version = version });
    const int code = ask(w, &(struct request){ .kind = REQUEST_WRITE,
                                               .wants_count = 1,
                                               .wants = buf_bytes(&wants) })
                         .code;

    buf_fini(&wants);
    return code == 0;
}

static void change_leader(struct world *w)
{
    const uint32_t leader = scene_leader(w);

    scene_crash(w, leader);
    scene_start(w, leader);
}

void holder_outlasts_its_hold_time(struct world *w)
{
    struct caller first = caller_open(w), second = caller_open(w), third = caller_open(w);

    (void) call(w, &first, "lock.acquire", "path=/hung max_hold=2000 delay=1000");
    change_leader(w);
    (void) call(w, &second, "lock.acquire", "path=/hung");
    caller_close(w, &second);
    const uint64_t sent_us = w->now_us;

    (void) call(w, &first, "lock.acquire", "path=/hung max_hold=1000 delay=0");
    if (call(w, &third, "lock.acquire", "path=/hung") < sent_us + 1200000) {
        broken(w, "a lock is granted before its last holder had time to see its deadline");
    }
    caller_close(w, &first);
    caller_close(w, &third);
}

void several_locks_in_opposite_orders(struct world *w)
{
    static const char *const calls[][2] = { { "lock.acquire_all", "paths=/both/b,/both/a" },
                                            { "lock.acquire_all", "paths=/both/a,/both/b" },
                                            { "lock.acquire", "path=/both/a" } };
    struct caller a = caller_open(w), b = caller_open(w), waiters[3];
    uint64_t numbers[3];

    (void) call(w, &a, "lock.acquire", "path=/both/a");
    (void) call(w, &b, "lock.acquire", "path=/both/b");
    for (size_t i = 0; i < 3; i++) {
        waiters[i] = caller_open(w);
        numbers[i] = start(w, &waiters[i], calls[i][0], calls[i][1]);
        scene_run(w, 100);
    }
    caller_close(w, &a);
    scene_run(w, 100);
    for (size_t i = 0; i < 3; i++) {
        if (scenario_request_of(w, numbers[i]).code == SCENARIO_REQUEST_OPEN) continue;
        broken(w, "call %zu ends although the first call still waits for a lock", i);
    }
    caller_close(w, &b);
    for (size_t i = 0; i < 3; i++) {
        (void) finish(w, numbers[i]);
        caller_close(w, &waiters[i]);
    }
}

void failing_item_becomes_a_dead_letter(struct world *w)
{
    struct caller c = caller_open(w);

    (void) call(w, &c, "queue.add", "path=/work value=x id=poison max_attempts=2");
    (void) call(w, &c, "queue.add", "path=/work value=x id=valid");
    (void) call(w, &c, "queue.claim", "path=/work lease=500");
    change_leader(w);
    (void) scene_leader(w);
    scene_run(w, 1000);
    (void) call(w, &c, "queue.take", "path=/work");
    if (has_node(w, "/work/.meta/ids/valid", -1))
        broken(w, "a failing item blocks a valid one");
    (void) call(w, &c, "queue.claim", "path=/work lease=200");
    const uint64_t sent_us = w->now_us;

    (void) call(w, &c, "queue.add", "path=/work value=x delay=1500");
    if (call(w, &c, "queue.take", "path=/work") < sent_us + 1400000) {
        broken(w, "an item is delivered before its delay, or after its last attempt");
    }
    if (!has_node(w, "/work/.meta/dead/poison", -1))
        broken(w, "a failing item is no dead letter");
    caller_close(w, &c);
}

void silent_member_is_marked_down(struct world *w)
{
    struct caller c = caller_open(w);

    (void) call(w, &c, "registry.join", "path=/pool id=a health_timeout=1000");
    for (int i = 0; i < 5; i++) {
        scene_run(w, 400);
        (void) call(w, &c, "registry.heartbeat", "path=/pool id=a");
    }
    if (!has_node(w, "/pool/members/a", 0))
        broken(w, "a member that reports is marked down");
    change_leader(w);
    (void) scene_leader(w);
    scene_run(
        w, 7500); /* timers follow the wall clock, which may be 5 s behind on this leader */
    if (!has_node(w, "/pool/members/a", 1))
        broken(w, "a silent member is not marked down once");
    caller_close(w, &c);
}
