/* services.c -- the log, the status, registrations and registry followers. See driver.h. */
#include "driver.h"

static void put_member(msgpack_packer *out, const char *name, const char *text)
{
    put_text(out, name);
    put_text(out, text);
}

static void put_count(msgpack_packer *out, const char *name, uint64_t number)
{
    put_text(out, name);
    msgpack_pack_uint64(out, number);
}

void on_log(void *ctx, const tl_log_event *e)
{
    msgpack_packer *out = event_begin("log", 3);

    (void) ctx;
    put_text(out, e->event);
    msgpack_pack_map(out, 7);
    put_member(out, "server", e->server);
    put_member(out, "cause", e->cause);
    put_member(out, "operation", e->operation);
    put_member(out, "path", e->path);
    put_count(out, "session", e->session);
    put_count(out, "token", e->token);
    put_count(out, "delay_ms", e->delay_ms);
    event_end();
}

int run_status(struct command *m)
{
    tl_health_report *r = tl_health(client);

    msgpack_pack_map(&m->out, 7);
    put_member(&m->out, "state", r->state);
    put_member(&m->out, "server", r->server);
    put_member(&m->out, "last_error", r->last_error);
    put_count(&m->out, "session", r->session);
    put_count(&m->out, "session_remaining_ms", r->session_remaining_ms);
    put_count(&m->out, "grants", r->grants);
    put_text(&m->out, "loops");
    msgpack_pack_array(&m->out, r->loops_count);
    for (size_t i = 0; i < r->loops_count; i++) {
        msgpack_pack_map(&m->out, 4);
        put_member(&m->out, "kind", r->loops[i].kind);
        put_member(&m->out, "path", r->loops[i].path);
        put_member(&m->out, "state", r->loops[i].state);
        put_member(&m->out, "error", r->loops[i].error);
    }
    tl_free(r);
    return 0;
}

int run_register(struct command *m)
{
    struct stream *s = stream_add(text_of(m, m->args[0]));

    return tl_register(client, s->key, text_of(m, member_of(m->args[1], "id")),
                       text_of(m, member_of(m->args[1], "data")), NULL, &s->registration);
}

int run_register_update(struct command *m)
{
    return tl_registration_update(stream_find(text_of(m, m->args[0]))->registration,
                                  text_of(m, m->args[2]), text_of(m, m->args[1]));
}

static void on_members(void *ctx, int code, const tl_member *members, size_t count)
{
    if (code != 0) {
        stream_end(ctx, code);
        return;
    }
    msgpack_packer *out = item_begin(ctx, "members", 2);

    msgpack_pack_array(out, count);
    for (size_t i = 0; i < count; i++) {
        msgpack_pack_array(out, 3);
        put_text(out, members[i].id);
        put_text(out, members[i].data);
        put_text(out, members[i].state);
    }
    item_end();
}

int run_follow_members(struct command *m)
{
    struct stream *s = stream_add(text_of(m, m->args[0]));

    return tl_registry_follow(client, s->key, on_members, s, &s->follower);
}

int run_give_back_unused(struct command *m)
{
    return tl_queue_give_back_unused(client, &grant_find(text_of(m, m->args[0]))->lock);
}
