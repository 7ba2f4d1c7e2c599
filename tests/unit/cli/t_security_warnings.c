/* t_security_warnings.c -- what `tidelock status` and `doctor` say of who may come in. */
#include "cli/cluster/security_warnings.h"
#include "tests/lib/tap.h"

static void an_open_server_is_told_of_when_others_can_reach_it(void)
{
    struct probe p = { .node = 2, .access = "open" };
    struct server_security d;

    OK(!security_warning_open(&p, &d));
    p.exposed = true;
    OK(security_warning_open(&p, &d));
    OK(strstr(d.what, "server 2 is open") != NULL && d.to_do != NULL);
    p.node = 0; /* it did not answer: nothing is known of it */
    OK(!security_warning_open(&p, &d));
}

static void a_certificate_is_told_of_a_month_before_it_ends(void)
{
    struct probe p = { .node = 1, .tls_days = 0 };
    struct server_security d;

    OK(!security_warning_expiry(&p, &d)); /* it has none, or one without an end */
    p.tls_ends = true;
    OK(security_warning_expiry(&p, &d) && d.bad);
    p.tls_days = CERT_WARNING_DAYS;
    OK(security_warning_expiry(&p, &d) && !d.bad);
    OK(strstr(d.what, "in 30 days") != NULL);
    p.tls_days = CERT_WARNING_DAYS + 1;
    OK(!security_warning_expiry(&p, &d));
}

int main(void)
{
    TEST(an_open_server_is_told_of_when_others_can_reach_it);
    TEST(a_certificate_is_told_of_a_month_before_it_ends);
    return tap_done();
}
