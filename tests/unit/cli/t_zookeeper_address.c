/* t_zookeeper_address.c -- ZooKeeper connect strings.
 *
 * Method: examples, then random strings (SEED) of the characters that matter to the syntax. */
#include <stdlib.h>

#include "cli/import_export/zookeeper_address.h"
#include "core/base/rng.h"
#include "tests/lib/tap.h"

static struct zookeeper_address address;

static bool has_server(size_t i, const char *host, const char *port)
{
    return strcmp(address.servers[i].host, host) == 0 &&
           strcmp(address.servers[i].port, port) == 0;
}

static void ports_are_optional_and_ipv6_addresses_have_brackets(void)
{
    IS(zookeeper_address_parse("a, b:2182,[::1]:3,[::1],/x/y/", &address) == NULL, true);
    IS(address.count, 4);
    IS(has_server(0, "a", "2181"), true);
    IS(has_server(1, "b", "2182"), true);
    IS(has_server(2, "::1", "3"), true);
    IS(has_server(3, "::1", "2181"), true);
    IS(bytes_equal(address.chroot, BYTES_LIT("/x/y")), true);
}

static void malformed_strings_are_rejected(void)
{
    static const char *const wrong[] = { "",     ",",  "/x",      ":1",
                                         "[]:1", "a:", "a:65536", "a:1000000" };

    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        IS(zookeeper_address_parse(wrong[i], &address) != NULL, true);
    }
}

static void every_accepted_string_has_usable_servers(void)
{
    static const char alphabet[] = "aa1190::,,[] /";
    unsigned accepted = 0, unusable = 0;
    struct rng rng;

    rng_init(&rng, tap_seed(1));
    for (unsigned round = 0; round < 20000; round++) {
        char text[600] = "";
        const size_t len = (size_t) rng_below(&rng, round % 10 == 0 ? sizeof text : 12);
        const size_t kinds = 1 + (size_t) rng_below(&rng, sizeof alphabet - 1);

        for (size_t i = 0; i < len; i++) text[i] = alphabet[rng_below(&rng, kinds)];
        if (zookeeper_address_parse(text, &address) != NULL) continue;
        accepted++;
        unusable += address.count == 0 || address.count > ZOOKEEPER_SERVERS_MAX;
        for (size_t i = 0; i < address.count; i++) {
            const long port = strtol(address.servers[i].port, NULL, 10);

            unusable += address.servers[i].host[0] == '\0' || port < 1 || port > 65535;
        }
    }
    IS(accepted > 0, true);
    IS(unusable, 0);
}

int main(void)
{
    TEST(ports_are_optional_and_ipv6_addresses_have_brackets);
    TEST(malformed_strings_are_rejected);
    TEST(every_accepted_string_has_usable_servers);
    return tap_done();
}
