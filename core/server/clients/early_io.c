#include "core/server/clients/early_io.h"

#include "core/server/clients/user_load.h"

enum {
    EARLY_READS_CPU_MS = 60, /* of `reads_cpu`; then no such read is early */
    LOGIN_MS = 1000,
};

static bool is_among_first(const struct conn *c, struct share *count, uint32_t max)
{
    share_overdraw(&c->service->shares, count, 1);
    return count->spent <= max;
}

/* Large reads have their own account, so that they cannot keep out a small request. */
static struct share *reads_cpu_of(struct service *s, size_t bytes)
{
    return &s->loads.reads_cpu[bytes > LOAD_SMALL_BYTES];
}

void load_charge_input(struct service *s, size_t read_bytes, uint32_t took_ms)
{
    share_overdraw(&s->shares, reads_cpu_of(s, read_bytes), took_ms);
}

static bool has_time_to_read(struct service *s, size_t bytes)
{
    return share_spent(&s->shares, reads_cpu_of(s, bytes)) < EARLY_READS_CPU_MS;
}

static bool may_read_extra(const struct conn *c)
{
    struct service *s = c->service;
    struct user_load *u = c->load.user;

    if (u == NULL)
        return s->config->access == ACCESS_CLOSED &&
               is_among_first(c, &s->loads.admin_reads, LOAD_EXTRA_READS);
    if (!has_time_to_read(s, LOAD_EXTRA_READ_BYTES)) return false;
    if (u->extra_reads.turn != s->shares.turn &&
        !is_among_first(c, &s->loads.extra_readers, LOAD_EXTRA_READERS))
        return false;
    return is_among_first(c, &u->extra_reads, LOAD_EXTRA_READS);
}

/* Connections that have not logged in share one account, which the old ones can use up. */
static bool may_read_login(struct conn *c)
{
    struct user_loads *all = &c->service->loads;

    if (c->admission.admitted || c->load.user == NULL ||
        c->load.login_reads == LOAD_LOGIN_READS ||
        uv_now(c->service->loop) - c->opened_ms > LOGIN_MS ||
        !is_among_first(c, &all->login_reads, LOAD_ALL_LOGIN_READS))
        return false;
    c->load.login_reads++;
    return true;
}

unsigned load_early_read_bytes(struct conn *c)
{
    struct user_load *u = c->load.user;

    if (may_read_login(c)) return LOAD_SMALL_BYTES;
    if (load_is_tired(c)) return 0;
    if (u != NULL && c->in.len == 0 && has_time_to_read(c->service, LOAD_SMALL_BYTES) &&
        is_among_first(c, &u->early_reads, LOAD_EARLY_CONNS))
        return LOAD_SMALL_BYTES;
    return may_read_extra(c) ? LOAD_EXTRA_READ_BYTES : 0;
}
