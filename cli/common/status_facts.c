#include "cli/common/status_facts.h"

#include "cli/common/fields.h"

static enum enforcement enforcement_of(struct bytes access)
{
    if (bytes_equal(access, BYTES_LIT("closed"))) return ENFORCEMENT_CLOSED;
    return bytes_equal(access, BYTES_LIT("watch")) ? ENFORCEMENT_PERMISSIVE
                                                   : ENFORCEMENT_OPEN;
}

void status_facts_read(const msgpack_object *status, struct server_facts *s)
{
    *s = (struct server_facts){
        .node = (uint32_t) field_uint(status, "node"),
        .disk_full = field_is_true(status, "disk_full"),
        .state_corrupt = field_is_true(status, "state_differs"),
        .disk_us = (uint32_t) field_uint(status, "disk_us"),
        .quarantined = (uint32_t) field_uint(status, "quarantined"),
        .clock_offset_s = rpc_int(rpc_member(status, "clock_off_ms"), 0) / 1000,
        .enforcement = enforcement_of(field_bytes(status, "access")),
        .exposed = field_is_true(status, "exposed"),
        .has_users = field_is_true(status, "has_users"),
        .tls_expires = rpc_member(status, "tls_days") != NULL,
        .tls_days = (uint32_t) field_uint(status, "tls_days"),
        .reports_backups = rpc_member(status, "backup_time_ms") != NULL,
        .backup_time_ms = field_uint(status, "backup_time_ms"),
        .backup_period_s = (uint32_t) field_uint(status, "backup_period_s"),
        .backup_failures = (uint32_t) field_uint(status, "backup_failures"),
        .archive_gap = field_is_true(status, "archive_gap"),
        .archive_delay_ms = field_uint(status, "archive_delay_ms"),
        .timers_failing = (uint32_t) field_uint(status, "timers_failing"),
        .background_skipped = (uint32_t) field_uint(status, "background_skipped"),
        .background_suspended = field_is_true(status, "background_suspended"),
        .boot_faults = (uint32_t) field_uint(status, "boot_faults"),
        .disk_low = field_is_true(status, "disk_low"),
        .bundle_outdated = field_is_true(status, "bundle_outdated"),
        .keys_suspended = field_is_true(status, "keys_suspended"),
        .upload_failing = field_is_true(status, "upload_failing"),
        .rehearsal_failed = field_is_true(status, "rehearsal_failed"),
    };
    for (struct items each = field_items(status, "failing_timers"); items_next(&each);)
        server_facts_name_timer(s, field_bytes(each.item, "function"),
                                field_bytes(each.item, "error"));
    field_copy(s->archive_error, sizeof s->archive_error, status, "archive_error");
    field_copy(s->start_error, sizeof s->start_error, status, "start_error");
}
