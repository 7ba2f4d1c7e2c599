/* t_client_access.c -- the syntax of access files, and the protection of their keys.
 *
 * Method: files from `tidelock user add`, edited by hand and mutated at random (SEED=N). A
 * server without TLS records what it receives. */
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "core/base/check.h"
#include "core/base/rng.h"
#include "core/client/access_file.h"
#include "core/client/tidelock.h"
#include "tests/lib/client/fake_server.h"
#include "tests/lib/server/tls_rig.h"
#include "tests/lib/tap.h"

#define SECRET "QUJDREVGR0hJSktMTU5PUFFSU1RVVldYWVphYmNkZWY"
#define KEY    "key = web.42." SECRET "\n"
#define PEM    "-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE-----\n"

static const char usual[] = "# for the web servers\ncluster = prod\n"
                            "servers = 10.0.0.1:7400, 10.0.0.2:7400\n" KEY PEM;

static char address[64];
static atomic_bool any_came;

static bool parse(const char *text, struct access *a, char why[ACCESS_WHY_MAX])
{
    why[0] = '\0';
    return access_parse(bytes_str(text), a, why);
}

static void all_that_a_program_needs_stands_in_one_file(void)
{
    char why[ACCESS_WHY_MAX];
    struct access a;

    OK(parse(usual, &a, why));
    STR(why, "");
    STR(a.cluster, "prod");
    IS(a.servers.count, 2);
    STR(a.servers.at[1].host, "10.0.0.2");
    STR(a.key, "web.42." SECRET);
    OK(bytes_equal(a.pem, bytes_str(PEM)));
}

static void what_editors_and_later_releases_add_does_no_harm(void)
{
    char why[ACCESS_WHY_MAX];
    struct access a;

    OK(parse("\xef\xbb\xbf\r\n \t# x\r\n\tkey=web.42." SECRET " \r\nzones = 3\r\n", &a,
             why));
    STR(a.key, "web.42." SECRET);
    OK(parse("-----BEGIN PRIVATE KEY-----\nMIIB\n-----END PRIVATE KEY-----\n" PEM, &a,
             why));
    STR(a.key, "");
}

static void settings_have_the_syntax_of_the_configuration_file(void)
{
    char why[ACCESS_WHY_MAX];
    struct access a;

    OK(parse(KEY "  Key = \"web.7.x\" # new\rCLUSTER = 'prod'\rBag Attributes\n" PEM, &a,
             why));
    STR(a.key, "web.7.x");
    STR(a.cluster, "prod");
    OK(!parse("key = \"web.42." SECRET "\n", &a, why));
    STR(why, "line 1: key has an opening quote but no closing quote");
}

static void each_mistake_names_its_line_and_what_to_do(void)
{
    static const char *const rows[][2] = {
        { "", "the file is empty" },
        { PEM, "the file contains no key" },
        { "kye = web.1.x\n", "line 1: unknown setting 'kye'; did you mean key?" },
        { "\nkey = web.1\n", "line 2: the key is incomplete" },
        { "key = web.1.\n", "line 1: the key is incomplete" },
        { "key = .1.x\n", "line 1: the key is incomplete" },
        { "key = web..x\n", "line 1: the key is incomplete" },
        { "key =\n", "line 1: the key is incomplete" },
        { "key = web.1.a b\n", "line 1: the key is incomplete" },
        { KEY "servers = 10.0.0.1:x\n",
          "line 2: '10.0.0.1:x' is not a valid server address" },
        { KEY "servers =\n", "line 2: no server specified" },
        { KEY "cluster = a b\n", "line 2: the cluster name" },
        { KEY "wrapped\n", "line 2: expected `name = value`" },
        { KEY "-----BEGIN CERTIFICATE-----\nMIIB\n",
          "line 3: the file ends in the middle of" },
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        char why[ACCESS_WHY_MAX];
        struct access a;

        OK(!parse(rows[i][0], &a, why));
        OK(strstr(why, rows[i][1]) != NULL);
        if (strstr(why, rows[i][1]) == NULL) printf("# %s: %s\n", rows[i][0], why);
    }
}

/* An error describes the problem, but never contains a part of a key. */
static void no_message_tells_a_secret_whatever_the_file_is(void)
{
    struct rng rng;

    rng_init(&rng, tap_seed(7));
    for (int round = 0; round < 30000; round++) {
        char why[ACCESS_WHY_MAX] = "";
        struct access a;
        struct buf text = { 0 };

        buf_put(&text, usual, sizeof usual - 1);
        for (uint64_t n = rng_below(&rng, 4) + 1; n > 0 && text.len > 0; n--) {
            static const char signs[] = "\n\r =.#-:[]\0\xff,akx";
            const size_t at = rng_below(&rng, text.len);

            text.ptr[at] = (uint8_t) signs[rng_below(&rng, sizeof signs - 1)];
            if (rng_below(&rng, 8) == 0) text.len = at;
        }
        const bool good = access_parse(buf_bytes(&text), &a, why);

        CHECK(good == (why[0] == '\0'));
        CHECK(strlen(a.key) <= ACCESS_KEY_MAX && a.pem.len <= text.len);
        for (size_t i = 0; i + 8 < sizeof SECRET; i++) {
            CHECK(memmem(why, strlen(why), &SECRET[i], 8) == NULL);
        }
        buf_fini(&text);
    }
    OK(true); /* a failure would have hit a CHECK */
}

/* --- files --- */

static bool read_named(const char *path, struct access_file *f,
                       char why[ACCESS_FILE_WHY_MAX])
{
    const bool good = access_file_read(f, path, why);

    access_file_wipe(f);
    return good;
}

static void a_file_that_everybody_can_read_is_told_of(void)
{
    char why[ACCESS_FILE_WHY_MAX];
    struct access_file f;

    tls_rig_write("web.access", bytes_str(usual));
    chmod(tls_rig_path("web.access"), 0640);
    OK(read_named(tls_rig_path("web.access"), &f, why));
    OK(!f.is_open_to_all);
    chmod(tls_rig_path("web.access"), 0644);
    OK(read_named(tls_rig_path("web.access"), &f, why));
    OK(f.is_open_to_all);
    OK(!read_named("/tmp", &f, why));
    OK(!read_named("/no/file", &f, why));
    STR(why, "/no/file: No such file or directory");
}

static bool greet(const struct rpc_message *m, struct buf *out)
{
    any_came = true;
    rpc_response_begin(out, m->msgid);
    fake_put_hello(out);
    return true;
}

static int connect_with(const char *access)
{
    const tl_options o = { .servers = address, .access = access, .timeout_ms = 2000 };
    tl_client *c = NULL;
    const int code = tl_connect(&o, &c);

    tl_close(c);
    return code;
}

static void a_key_is_never_sent_in_the_clear(void)
{
    struct tls_rig_ca ca;
    struct buf text = { 0 };

    tls_rig_ca_make(&ca, "prod");
    buf_put(&text, KEY, sizeof KEY - 1);
    tls_rig_write("bare.access", buf_bytes(&text));
    buf_put_bytes_raw(&text, buf_bytes(&ca.certificate));
    tls_rig_write("web.access", buf_bytes(&text));
    IS(connect_with(tls_rig_path("bare.access")), TL_CONFIG);
    OK(strstr(tl_message(), "the client needs it to connect over TLS") != NULL);
    IS(connect_with(tls_rig_path("web.access")), TL_UNREACHABLE);
    OK(!any_came);
    buf_fini(&text);
    tls_rig_ca_free(&ca);
}

static void the_environment_names_a_file_unless_the_option_does(void)
{
    setenv("TIDELOCK_ACCESS", "/no/file", 1);
    IS(connect_with(NULL), TL_CONFIG);
    OK(strstr(tl_message(), "/no/file") != NULL);
    IS(connect_with(""), TL_OK);
    unsetenv("TIDELOCK_ACCESS");
    IS(connect_with(NULL), TL_OK);
}

int main(void)
{
    unsetenv("TIDELOCK_TLS");
    unsetenv("TIDELOCK_ACCESS");
    TEST(all_that_a_program_needs_stands_in_one_file);
    TEST(what_editors_and_later_releases_add_does_no_harm);
    TEST(settings_have_the_syntax_of_the_configuration_file);
    TEST(each_mistake_names_its_line_and_what_to_do);
    TEST(no_message_tells_a_secret_whatever_the_file_is);
    TEST(a_file_that_everybody_can_read_is_told_of);
    fake_server_start(address, sizeof address, greet);
    TEST(a_key_is_never_sent_in_the_clear);
    TEST(the_environment_names_a_file_unless_the_option_does);
    fake_server_stop();
    tls_rig_wipe();
    return tap_done();
}
