/* elect.c -- `tidelock elect`: runs a command while leading, or prints who leads. */
#include <stdio.h>

#include "cli/common/ask.h"
#include "cli/commands.h"
#include "cli/common/follow.h"
#include "cli/coordination/hold.h"
#include "cli/common/json.h"
#include "cli/common/report.h"

/* --- to lead --- */

/* --wait 0 does not wait at all; while another one leads it is then answered with nil. */
static void pack_campaign(struct buf *params, const struct options *o)
{
    const char *value = options_text(o, FLAG_CANDIDATE, NULL);
    const bool try_only = options_number(o, FLAG_WAIT, 1) == 0;

    pack_map(params, 1u + (value != NULL) + try_only + options_given(o, FLAG_DELAY));
    pack_cstr(params, "path");
    pack_cstr(params, o->words[0]);
    if (try_only) {
        pack_cstr(params, "try");
        pack_bool(params, true);
    }
    if (options_given(o, FLAG_DELAY)) {
        pack_cstr(params, "delay");
        pack_uint(params, o->number[FLAG_DELAY]);
    }
    if (value == NULL) return;
    pack_cstr(params, "value");
    pack_cstr(params, value);
}

static const struct hold_kind leadership = {
    .take = "election.campaign",
    .pack_take = pack_campaign,
    .give_back = "election.resign",
    .given_back = "resigned",
    .name = "the leadership",
    .meanwhile = "no other candidate can become leader",
    .variable_path = "TIDELOCK_ELECTION_PATH",
    .variable_token = "TIDELOCK_ELECTION_TOKEN",
};

/* --- to observe --- */

struct observing {
    struct follow follow;
    char node[PATH_BYTES_MAX + 8]; /* of the leader */
    uint64_t after;                /* of the last answer; 0: nobody leads */
    uint64_t asked;                /* 0: no question is open */
    bool stale;                    /* it changed since the question */
};

static void put_member(struct buf *out, const char *name, const msgpack_object *leader)
{
    const msgpack_object *value = rpc_member(leader, name);

    json_put_string(out, bytes_str(name));
    buf_put_u8(out, ':');
    if (value == NULL) {
        buf_put_bytes_raw(out, BYTES_LIT("null"));
    } else {
        json_from_msgpack(out, value);
    }
}

static void put_json(struct buf *out, const msgpack_object *leader)
{
    static const char *const names[] = { "token", "session", "value", "since" };

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        buf_put_u8(out, i == 0 ? '{' : ',');
        put_member(out, names[i], leader);
    }
    buf_put_bytes_raw(out, BYTES_LIT("}\n"));
}

/* "TOKEN SESSION VALUE", VALUE as JSON; "none" when nobody leads. */
static void put_plain(struct buf *out, const msgpack_object *leader)
{
    const msgpack_object *value = rpc_member(leader, "value");

    if (rpc_member(leader, "token") == NULL) {
        buf_put_bytes_raw(out, BYTES_LIT("none\n"));
        return;
    }
    buf_printf(out, "%llu %llu ",
               (unsigned long long) rpc_uint(rpc_member(leader, "token"), 0),
               (unsigned long long) rpc_uint(rpc_member(leader, "session"), 0));
    if (value == NULL) {
        buf_put_bytes_raw(out, BYTES_LIT("null"));
    } else {
        json_from_msgpack(out, value);
    }
    buf_put_u8(out, '\n');
}

static void put_leader(struct observing *w, const msgpack_object *leader)
{
    const uint64_t after = rpc_uint(rpc_member(leader, "after"), 0);

    if (after == w->after) return;
    w->after = after;
    if (w->follow.o->json) {
        put_json(&w->follow.lines, leader);
    } else {
        put_plain(&w->follow.lines, leader);
    }
}

static void ask(struct observing *w);

static void on_leader(void *ctx, const tl_result *r)
{
    struct observing *w = ctx;
    msgpack_unpacked leader;

    w->asked = 0;
    if (r->code != 0) {
        follow_end(&w->follow, r->code);
        return;
    }
    msgpack_unpacked_init(&leader);
    if (msgpack_unpack_next(&leader, r->value, r->value_len, NULL) == MSGPACK_UNPACK_SUCCESS) {
        put_leader(w, &leader.data);
    }
    msgpack_unpacked_destroy(&leader);
    if (w->stale) ask(w);
}

static void ask(struct observing *w)
{
    const tl_pair path = { .name = "path", .text = w->follow.o->words[0] };
    size_t len;
    void *args = tl_map(&path, 1, &len);

    w->stale = false;
    w->asked = tl_query_async(w->follow.client, "election.observe", args, len, on_leader, w);
    tl_free(args);
}

static void on_event(void *ctx, const tl_event *e)
{
    struct observing *w = ctx;

    if (e->kind == TL_EVENT_ENDED) {
        follow_end(&w->follow, e->code);
        return;
    }
    w->stale = true;
    if (w->asked == 0) ask(w);
}

static int fail(const struct options *o, int code)
{
    struct ask a;

    ask_init_query(&a, o, "election.observe", 1);
    pack_cstr(&a.params, "path");
    pack_cstr(&a.params, o->words[0]);
    return follow_fail(&a, code);
}

static int observe(const struct options *o)
{
    struct observing w = { 0 };
    uint64_t handle;
    int status;

    if (o->rest[0] != NULL) {
        return report_usage(
            o->command,
            "--observe cannot be combined with a command; pass only one of them");
    }
    status = follow_open(&w.follow, o);
    if (status != 0) return status;
    snprintf(w.node, sizeof w.node, "%.*s/leader", PATH_BYTES_MAX, o->words[0]);
    const int code = tl_watch(w.follow.client, w.node, TL_WATCH_DATA, on_event, &w, &handle);
    if (code != 0) follow_end(&w.follow, code);
    status = follow_on(&w.follow, NULL);
    return w.follow.code != 0 ? fail(o, w.follow.code) : status;
}

int command_elect(const struct options *o)
{
    if (options_given(o, FLAG_CALL)) return lock_hold_declared(o, leadership);
    return options_given(o, FLAG_OBSERVE) ? observe(o) : hold_run(o, &leadership);
}
