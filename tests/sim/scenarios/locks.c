#include "tests/sim/scenarios/locks.h"

#include "core/base/errors.h"
#include "tests/sim/scenarios/scenario_requests.h"
#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/checks/tenure.h"

enum { DELAY_MS = 1000 };

static void expect(struct world *w, const struct request *q, int code)
{
    const int got =
        scenario_request_await(w, scenario_request_send(w, scene_leader(w), q)).code;

    if (got != code)
        broken(w, "an errand ends as %s, not %s", error_name(got), error_name(code));
}

static void write_node(struct world *w, enum want_kind kind, const char *path, int code)
{
    struct buf wants = { 0 };

    want_encode(&wants,
                &(struct want){ .kind = kind, .path = bytes_str(path), .version = -1 });
    expect(w,
           &(struct request){
               .kind = REQUEST_WRITE, .wants_count = 1, .wants = buf_bytes(&wants) },
           code);
    buf_fini(&wants);
}

/* Acquires the lock in a new session, which it returns. `path` is shorter than 32 bytes. */
static uint64_t acquire(struct world *w, const char *path)
{
    const struct request open = { .kind = REQUEST_SESSION_OPEN,
                                  .timeout_ms = 60000,
                                  .secret = BYTES_LIT("0123456789abcdef") };
    const uint64_t session =
        scenario_request_await(w, scenario_request_send(w, scene_leader(w), &open)).id;
    const uint8_t delay[] = { 0xcd, DELAY_MS >> 8, DELAY_MS & 0xff };
    struct buf args = { 0 };

    buf_put_bytes_raw(&args, BYTES_LIT("\x82\xa5"
                                       "delay"));
    buf_put(&args, delay, sizeof delay);
    buf_put_bytes_raw(&args, BYTES_LIT("\xa4path"));
    buf_put_u8(&args, (uint8_t) (0xa0 + strlen(path)));
    buf_put_bytes_raw(&args, bytes_str(path));
    expect(w,
           &(struct request){ .kind = REQUEST_CALL,
                              .session = session,
                              .seq = 1,
                              .recipe = BYTES_LIT("lock"),
                              .function = BYTES_LIT("acquire"),
                              .args = buf_bytes(&args) },
           0);
    buf_fini(&args);
    return session;
}

static void close_session(struct world *w, uint64_t session, uint64_t ack)
{
    tenure_condemn(w, session);
    expect(
        w,
        &(struct request){ .kind = REQUEST_SESSION_CLOSE, .session = session, .ack = ack },
        0);
}

static void change_leader(struct world *w)
{
    const uint32_t leader = scene_leader(w);

    scene_crash(w, leader);
    scene_start(w, leader);
}

void grant_removed_by_others(struct world *w)
{
    uint64_t sessions[3];

    sessions[0] = acquire(w, "/taken/l");
    write_node(w, WANT_DELETE, "/taken/l/holder", 0);
    sessions[1] = acquire(w, "/taken/l");
    write_node(w, WANT_DELETE_TREE, "/taken", 0);
    change_leader(w);
    close_session(w, acquire(w, "/taken/l"), REQUEST_CLOSE_FORCED);
    sessions[2] = acquire(w, "/taken/l");
    for (size_t i = 0; i < sizeof sessions / sizeof *sessions; i++)
        close_session(w, sessions[i], 0);
}

void unused_locks_leave_nothing(struct world *w)
{
    close_session(w, acquire(w, "/unused/l"), 0);
    close_session(w, acquire(w, "/again/l"), 0);
    close_session(w, acquire(w, "/kept/l"), 0);
    write_node(w, WANT_CREATE, "/kept/l/mine", 0);
    write_node(w, WANT_DELETE, "/kept/l/mine", 0);
    scene_run(w, 45000);
    close_session(w, acquire(w, "/again/l"), 0);
    change_leader(w);
    scene_run(w, 25000);
    write_node(w, WANT_CHECK, "/unused", ERR_NO_NODE);
    write_node(w, WANT_CHECK, "/again/l", 0);
    write_node(w, WANT_CHECK, "/kept/l", 0);
}
