/* t_client_tls.c -- the option tls of a client, and $TIDELOCK_TLS.
 *
 * Method: a server without TLS. tests/cluster/security/tls_clients.py covers servers with TLS. */
#include <stdlib.h>

#include "core/client/tidelock.h"
#include "tests/lib/client/fake_server.h"
#include "tests/lib/server/tls_rig.h"
#include "tests/lib/tap.h"

static char address[64];

static bool greet(const struct rpc_message *m, struct buf *out)
{
    if (m->method != METHOD_HELLO) return false;
    rpc_response_begin(out, m->msgid);
    fake_put_hello(out);
    return true;
}

static int connect_with(const char *tls)
{
    const tl_options o = { .servers = address, .tls = tls, .timeout_ms = 2000 };
    tl_client *c = NULL;
    const int code = tl_connect(&o, &c);

    tl_close(c);
    return code;
}

static void files_that_are_of_no_use_are_named_at_once(void)
{
    IS(connect_with("/nothing.pem"), TL_CONFIG);
    OK(strstr(tl_message(), "/nothing.pem: No such file") != NULL);
}

static void the_environment_counts_unless_the_option_says_otherwise(void)
{
    IS(connect_with(NULL), TL_OK);
    setenv("TIDELOCK_TLS", "/nothing.pem", 1);
    IS(connect_with(NULL), TL_CONFIG);
    IS(connect_with(""), TL_OK);
    unsetenv("TIDELOCK_TLS");
}

static void a_server_without_tls_is_never_spoken_to_plainly(void)
{
    struct tls_rig_ca ca;

    tls_rig_ca_make(&ca, "prod");
    tls_rig_write("ca.pem", buf_bytes(&ca.certificate));
    IS(connect_with(tls_rig_path("ca.pem")), TL_UNREACHABLE);
    OK(strstr(tl_message(), "no response to the TLS handshake") != NULL);
    tls_rig_ca_free(&ca);
    tls_rig_wipe();
}

int main(void)
{
    unsetenv("TIDELOCK_TLS");
    fake_server_start(address, sizeof address, greet);
    TEST(files_that_are_of_no_use_are_named_at_once);
    TEST(the_environment_counts_unless_the_option_says_otherwise);
    TEST(a_server_without_tls_is_never_spoken_to_plainly);
    fake_server_stop();
    return tap_done();
}
