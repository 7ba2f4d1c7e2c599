#include "cli/common/status_facts.h"

#include <stdio.h>

static enum enforcement enforcement_of(struct bytes access)
{
    if (bytes_equal(access, BYTES_LIT("closed"))) return ENFORCEMENT_CLOSED;
    return bytes_equal(access, BYTES_LIT("watch")) ? ENFORCEMENT_PERMISSIVE
                                                   : ENFORCEMENT_OPEN;
}

static uint64_t number(const msgpack_object *status, const char *name)
{
    return rpc_uint(rpc_member(status, name), 0);
}

static bool flag(const msgpack_object *status, const char *name)
{
    return rpc_is_true(rpc_member(status, name));
}

static void name_timers(const msgpack_object *timers, struct server_facts *s)
{
    if (timers == NULL || timers->type != MSGPACK_OBJECT_ARRAY) return;
    for (uint32_t i = 0; i < timers->via.array.size; i++) {
        server_facts_name_timer(
            s, rpc_bytes(rpc_member(&timers->via.array.ptr[i], "function")),
            rpc_bytes(rpc_member(&timers->via.array.ptr[i], "error")));
    }
}

void status_facts_read(const msgpack_object *status, struct server_facts *s)
{
    const struct bytes error = rpc_bytes(rpc_member(status, "archive_error"));

    *s = (struct server_facts){
        .node = (uint32_t) number(status, "node"),
        .disk_full = flag(status, "disk_full"),
        .state_corrupt = flag(status, "state_differs"),
        .disk_us = (uint32_t) number(status, "disk_us"),
        .quarantined = (uint32_t) number(status, "quarantined"),
        .clock_offset_s = rpc_int(rpc_member(status, "clock_off_ms"), 0) / 1000,
        .enforcement = enforcement_of(rpc_bytes(rpc_member(status, "access"))),
        .exposed = flag(status, "exposed"),
        .has_users = flag(status, "has_users"),
        .tls_expires = rpc_member(status, "tls_days") != NULL,
        .tls_days = (uint32_t) number(status, "tls_days"),
        .reports_backups = rpc_member(status, "backup_time_ms") != NULL,
        .backup_time_ms = number(status, "backup_time_ms"),
        .archive_gap = flag(status, "archive_gap"),
        .archive_delay_ms = number(status, "archive_delay_ms"),
        .timers_failing = (uint32_t) number(status, "timers_failing"),
    };
    name_timers(rpc_member(status, "failing_timers"), s);
    if (error.len == 0) return;
    snprintf(s->archive_error, sizeof s->archive_error, "%.*s", (int) error.len,
             (const char *) error.ptr);
}
