/* t_admin.c -- who may see what at the admin port.
 *
 * Method: answers to visitors from this machine and from elsewhere. What is refused is
 * refused before the server is looked at, so there is none. */
#include "core/server/admin/admin.h"
#include "core/server/admin/http_conn.h"
#include "tests/lib/tap.h"

static struct config config;

static int status_of(const char *path, const char *host, bool near)
{
    struct admin a = { .config = &config, .driver = (struct driver *) &config };
    const struct http_request r = { .path = bytes_str(path), .host = bytes_str(host) };
    struct http_reply reply = { .status = 200 };
    struct http_conn v = { .admin = &a, .near = near, .tls.state = TLS_ACCEPT_PLAIN };

    admin_answer(&v, &r, &reply);
    buf_fini(&reply.body);
    return reply.status;
}

static void names_of_users_are_shown_on_this_machine_only(void)
{
    static const char *const inside[] = { "/",          "/api/cluster", "/api/tree",
                                          "/api/holds", "/api/clients", "/api/none" };

    config = (struct config){ 0 };
    for (size_t i = 0; i < sizeof inside / sizeof inside[0]; i++)
        IS(status_of(inside[i], "10.0.0.1", false), 403);
    IS(status_of("/", "localhost", true), 200);
    IS(status_of("/livez", "10.0.0.1", false), 200);
    config.admin_inside_all = true;
    IS(status_of("/", "10.0.0.1", false), 200);
}

static void a_name_that_is_none_of_the_servers_is_turned_away_everywhere(void)
{
    config = (struct config){ .advertise = { "tidelock.example", 7400 } };
    IS(status_of("/", "elsewhere.example", true), 421);
    IS(status_of("/livez", "elsewhere.example", true), 421);
    IS(status_of("/", "tidelock.example", true), 200);
}

static void host_names_ignore_case_and_a_final_dot(void)
{
    config = (struct config){ .advertise = { "Tidelock.example", 7400 } };
    IS(status_of("/livez", "LocalHost", true), 200);
    IS(status_of("/livez", "TIDELOCK.example.", true), 200);
    IS(status_of("/livez", "tidelock.example.org", true), 421);
    IS(status_of("/livez", ".", true), 421);
}

static void a_closed_server_takes_no_key_unencrypted_from_another_machine(void)
{
    config = (struct config){ .access = ACCESS_CLOSED, .admin_inside_all = true };
    IS(status_of("/", "10.0.0.1", false), 403);
    IS(status_of("/api/tree", "10.0.0.1", false), 403);
    IS(status_of("/livez", "10.0.0.1", false), 200);
}

int main(void)
{
    TEST(names_of_users_are_shown_on_this_machine_only);
    TEST(a_name_that_is_none_of_the_servers_is_turned_away_everywhere);
    TEST(host_names_ignore_case_and_a_final_dot);
    TEST(a_closed_server_takes_no_key_unencrypted_from_another_machine);
    return tap_done();
}
