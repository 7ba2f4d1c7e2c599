/* t_health_checks.c -- which facts about a cluster are reported as problems. */
#include "core/base/rng.h"
#include "core/health/checks.h"
#include "core/health/revisions.h"
#include "tests/lib/tap.h"

#define HOUR_MS UINT64_C(3600000)
#define NOW_MS  (1000 * HOUR_MS)

enum { NONE = -1 };

static struct server_facts servers[3];
static char what[512];

static void make_healthy(void)
{
    for (uint32_t i = 0; i < 3; i++) {
        servers[i] = (struct server_facts){ .node = i + 1,
                                            .enforcement = ENFORCEMENT_CLOSED,
                                            .has_users = true,
                                            .reports_backups = true,
                                            .backup_time_ms = NOW_MS - HOUR_MS };
    }
}

/* The level of the check's worst finding, whose text is then in `what`. */
static int level_of(const char *check)
{
    const struct cluster_facts cluster = { servers, 3, NOW_MS };
    struct findings f = { 0 };
    int level = NONE;

    check_cluster(&f, &cluster);
    for (size_t i = 0; i < f.count && level == NONE; i++) {
        if (strcmp(f.at[i].check, check) != 0) continue;
        level = (int) f.at[i].level;
        snprintf(what, sizeof what, "%s", f.at[i].what);
        OK((f.at[i].to_do == NULL) == (level == FINDING_OK));
    }
    findings_fini(&f);
    return level;
}

static bool says(const char *text)
{
    return strstr(what, text) != NULL;
}

static void a_healthy_cluster_has_no_problem(void)
{
    const struct cluster_facts cluster = { servers, 3, NOW_MS };
    struct findings f = { 0 };

    make_healthy();
    check_cluster(&f, &cluster);
    IS(findings_worst(&f), FINDING_OK);
    findings_fini(&f);
}

static void one_server_that_does_not_enforce_existing_rules_is_a_problem(void)
{
    make_healthy();
    servers[2].enforcement = ENFORCEMENT_PERMISSIVE;
    IS(level_of("access"), FINDING_WARN);
    OK(says("not enforced on server 3 (access = permissive)"));
    servers[0].enforcement = servers[1].enforcement = ENFORCEMENT_OPEN;
    servers[0].has_users = servers[1].has_users = false; /* they lag */
    IS(level_of("access"), FINDING_BAD);
    OK(says("not enforced on servers 1, 2 (access = open)"));
    servers[2].has_users = false;
    IS(level_of("access"), NONE);
}

static void a_server_that_did_not_respond_is_not_reported_as_open(void)
{
    make_healthy();
    servers[1] = (struct server_facts){ 0 };
    IS(level_of("access"), NONE);
    IS(level_of("exposure"), NONE);
    servers[0].exposed = true;
    IS(level_of("exposure"), FINDING_WARN);
    OK(says("server 1 does not require authentication"));
}

static void a_certificate_is_reported_a_month_before_it_expires(void)
{
    make_healthy();
    IS(level_of("certificate"), NONE); /* there is none, or it never expires */
    servers[1].tls_expires = true;
    IS(level_of("certificate"), FINDING_BAD);
    servers[1].tls_days = CHECK_CERT_BAD_DAYS;
    IS(level_of("certificate"), FINDING_BAD);
    servers[1].tls_days = CHECK_CERT_WARN_DAYS;
    IS(level_of("certificate"), FINDING_WARN);
    OK(says("server 2 expires in 30 days"));
    servers[1].tls_days++;
    IS(level_of("certificate"), NONE);
}

static int backup_level(uint64_t time_ms)
{
    for (int i = 0; i < 3; i++) servers[i].backup_time_ms = time_ms;
    return level_of("backup");
}

static void a_backup_is_ok_only_if_it_is_known_to_be_recent(void)
{
    make_healthy();
    IS(backup_level(NOW_MS - CHECK_BACKUP_AGE_HOURS * HOUR_MS), FINDING_OK);
    IS(backup_level(NOW_MS - CHECK_BACKUP_AGE_HOURS * HOUR_MS - 1), FINDING_WARN);
    IS(backup_level(NOW_MS + 1000), FINDING_OK);
    IS(backup_level(NOW_MS + 2 * HOUR_MS), FINDING_WARN);
    IS(backup_level(0), FINDING_WARN);
    OK(says("no scheduled backup"));
    for (int i = 0; i < 3; i++) servers[i].reports_backups = false;
    IS(level_of("backup"), NONE);
}

static void a_failed_run_or_two_missed_runs_are_reported(void)
{
    make_healthy();
    for (int i = 0; i < 3; i++) servers[i].backup_period_s = 3600;
    IS(backup_level(NOW_MS - 2 * HOUR_MS), FINDING_OK);
    IS(backup_level(NOW_MS - 2 * HOUR_MS - HOUR_MS / 4), FINDING_WARN);
    OK(says("2 runs"));
    servers[1].backup_failures = 1;
    IS(backup_level(NOW_MS), FINDING_WARN);
    OK(says("failed"));
}

static void an_archive_that_fails_lags_or_has_a_gap_is_reported(void)
{
    make_healthy();
    servers[0].archive_delay_ms = CHECK_ARCHIVE_DELAY_S * 1000;
    IS(level_of("archive"), NONE);
    servers[0].archive_delay_ms += 1000;
    IS(level_of("archive"), FINDING_WARN);
    strcpy(servers[0].archive_error, "Permission denied");
    OK(level_of("archive") == FINDING_WARN && says("Permission denied"));
    make_healthy();
    servers[2].archive_gap = true;
    OK(level_of("archive") == FINDING_WARN && says("gap"));
}

static void failing_timers_are_named_as_far_as_they_fit(void)
{
    make_healthy();
    servers[0].timers_failing = 100;
    for (int i = 0; i < 100; i++)
        server_facts_name_timer(&servers[0], BYTES_LIT("a._tick"), BYTES_LIT(""));
    IS(level_of("timers"), FINDING_WARN);
    OK(says("100 timers are failing: a._tick, a._tick"));
    make_healthy();
    servers[0].timers_failing = 2;
    server_facts_name_timer(&servers[0], BYTES_LIT("a._tick"), BYTES_LIT("no_node"));
    IS(level_of("timers"), FINDING_WARN);
    OK(says("2 timers are failing: a._tick (no_node), and 1 more"));
}

static void the_most_severe_finding_comes_first(void)
{
    struct findings f = { 0 };
    struct buf json = { 0 };

    findings_add(&f, FINDING_OK, "a", NULL, "1");
    findings_add(&f, FINDING_BAD, "b", "act", "\"2\"");
    findings_add(&f, FINDING_OK, "c", NULL, "3");
    IS(findings_worst(&f), FINDING_BAD);
    findings_put_json(&f, &json);
    OK(bytes_equal(
        buf_bytes(&json),
        BYTES_LIT(
            "[{\"level\":\"bad\",\"what\":\"\\\"2\\\"\",\"to_do\":\"act\",\"check\":\"b\"},"
            "{\"level\":\"ok\",\"what\":\"1\",\"to_do\":null,\"check\":\"a\"},"
            "{\"level\":\"ok\",\"what\":\"3\",\"to_do\":null,\"check\":\"c\"}]")));
    buf_fini(&json);
    findings_fini(&f);
}

static void a_skipped_check_is_neither_ok_nor_a_problem(void)
{
    struct findings f = { 0 };

    findings_add(&f, FINDING_SKIPPED, "a", NULL, "not permitted");
    IS(findings_worst(&f), FINDING_OK);
    OK(strcmp(finding_level_name(f.at[0].level), "skip") == 0);
    findings_fini(&f);
}

static void facts_survive_their_encoding_and_ignore_newer_fields(void)
{
    struct server_facts got;
    struct buf out = { 0 };

    make_healthy();
    servers[0].clock_offset_s = -7;
    strcpy(servers[0].archive_error, "full");
    server_facts_put(&out, &servers[0]);
    for (size_t len = 0; len < out.len; len++)
        OK(!server_facts_read(bytes_of(out.ptr, len), &got));
    buf_put_uint(&out, 5);
    OK(server_facts_read(buf_bytes(&out), &got));
    OK(got.node == 1 && got.clock_offset_s == -7 && got.enforcement == ENFORCEMENT_CLOSED);
    OK(got.backup_time_ms == NOW_MS - HOUR_MS && strcmp(got.archive_error, "full") == 0);
    buf_fini(&out);
}

static void damaged_facts_are_rejected_or_can_be_checked(void)
{
    struct buf out = { 0 };
    struct rng rng;

    rng_init(&rng, tap_seed(1));
    for (int round = 0; round < 2000; round++) {
        make_healthy();
        buf_clear(&out);
        server_facts_put(&out, &servers[0]);
        for (int i = 0; i < 3; i++)
            out.ptr[rng_below(&rng, out.len)] = (uint8_t) rng_below(&rng, 256);
        if (server_facts_read(buf_bytes(&out), &servers[0])) OK(level_of("backup") != NONE);
    }
    buf_fini(&out);
}

static void skipped_and_suspended_background_work_reach_other_servers(void)
{
    const struct server_facts sent = { .background_skipped = 3,
                                       .background_suspended = true };
    struct server_facts got;
    struct buf out = { 0 };

    server_facts_put(&out, &sent);
    OK(server_facts_read(buf_bytes(&out), &got));
    OK(got.background_skipped == 3 && got.background_suspended);
    buf_fini(&out);
}

static void what_a_reboot_would_break_is_reported_and_reaches_other_servers(void)
{
    struct buf out = { 0 };

    for (uint32_t fault = 1; fault <= BOOT_INSTALL_UNFINISHED; fault *= 2) {
        make_healthy();
        IS(level_of("boot"), NONE);
        servers[1].boot_faults = fault;
        IS(level_of("boot"), FINDING_WARN);
    }
    strcpy(servers[1].start_error, "tls: no key");
    server_facts_put(&out, &servers[1]);
    make_healthy();
    OK(server_facts_read(buf_bytes(&out), &servers[1]));
    IS(servers[1].boot_faults, BOOT_INSTALL_UNFINISHED);
    IS(level_of("boot"), FINDING_BAD);
    OK(says("tls: no key"));
    buf_fini(&out);
}

static void the_warnings_of_a_deployed_host_reach_other_servers(void)
{
    static const char *const checks[] = { "disk", "bundle", "rehearsal", "upload" };

    for (size_t i = 0; i < 4; i++) {
        struct buf out = { 0 };

        make_healthy();
        servers[0].disk_low = i == 0;
        servers[0].bundle_outdated = i == 1;
        servers[0].rehearsal_failed = i == 2;
        servers[0].upload_failing = i == 3;
        server_facts_put(&out, &servers[0]);
        OK(server_facts_read(buf_bytes(&out), &servers[0]));
        for (size_t n = 0; n < 4; n++)
            IS(level_of(checks[n]), n == i ? FINDING_WARN : NONE);
        buf_fini(&out);
    }
}

static void only_a_later_revision_of_the_same_host_outdates_a_bundle(void)
{
    const struct bytes lists = BYTES_LIT("db1=9 db10=30 db1=10 ");

    OK(revision_is_outdated(BYTES_LIT("db1=9"), lists));
    OK(!revision_is_outdated(BYTES_LIT("db1=10"), lists));
    OK(!revision_is_outdated(BYTES_LIT("db2=1"), lists));
    OK(!revision_is_outdated(BYTES_LIT(""), lists));
}

int main(void)
{
    TEST(a_healthy_cluster_has_no_problem);
    TEST(one_server_that_does_not_enforce_existing_rules_is_a_problem);
    TEST(a_server_that_did_not_respond_is_not_reported_as_open);
    TEST(a_certificate_is_reported_a_month_before_it_expires);
    TEST(a_backup_is_ok_only_if_it_is_known_to_be_recent);
    TEST(a_failed_run_or_two_missed_runs_are_reported);
    TEST(an_archive_that_fails_lags_or_has_a_gap_is_reported);
    TEST(failing_timers_are_named_as_far_as_they_fit);
    TEST(the_most_severe_finding_comes_first);
    TEST(a_skipped_check_is_neither_ok_nor_a_problem);
    TEST(facts_survive_their_encoding_and_ignore_newer_fields);
    TEST(damaged_facts_are_rejected_or_can_be_checked);
    TEST(skipped_and_suspended_background_work_reach_other_servers);
    TEST(what_a_reboot_would_break_is_reported_and_reaches_other_servers);
    TEST(the_warnings_of_a_deployed_host_reach_other_servers);
    TEST(only_a_later_revision_of_the_same_host_outdates_a_bundle);
    return tap_done();
}
