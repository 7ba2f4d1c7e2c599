/* The commands that handle keys release every copy of a key, whether they succeed or fail.
 *
 * Method: fake_remote.h, in a temporary directory. A buffer that is not wiped is not freed
 * either, which run_command() detects. */
#include <sys/stat.h>

#include "cli/commands.h"
#include "core/base/os_file.h"
#include "core/tls/cert_generate.h"
#include "tests/lib/process/fake_remote.h"
#include "tests/lib/scratch.h"

#define KEY "ann.4.AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"

static char directory[200];
static const char *ca;

/* The real function keeps the access file until the process exits. */
void __wrap_credentials_take(struct options *o)
{
    TRACE("access %.60s;", options_text(o, FLAG_ACCESS, "none"));
}

static void respond(const struct client_request *request, struct buf *result)
{
    pack_map(result, 3);
    pack_cstr(result, "number");
    pack_uint(result, 4);
    pack_cstr(result, "key");
    pack_cstr(result, KEY);
    pack_cstr(result, "ca");
    pack_cstr(result, ca);
}

static int run(int (*command)(const struct options *o), const char *first,
               const char *second)
{
    options.words[0] = first;
    options.words[1] = second;
    options.words_count = second != NULL ? 2 : 1;
    fake.trace_len = fake.asks = 0;
    return run_command(command);
}

static const char *content_of(const char *name)
{
    const int fd = open(name, O_RDONLY);
    char *text = next_text();
    const ssize_t len = read(fd, text, EXPECT_TEXT_BYTES - 1);

    text[len > 0 ? len : 0] = '\0';
    close(fd);
    return text;
}

static void begin(void)
{
    static char text[2000];

    fake_begin();
    fake.respond = respond;
    OK(scratch_make(directory, sizeof directory, "keys") && chdir(directory) == 0);
    IS(run(command_cert_new, "prod", NULL), CLI_OK);
    ca = strcpy(text, content_of("ca.pem"));
}

static void end(void)
{
    IS(chdir("/"), 0);
    scratch_wipe(directory);
}

static void the_cert_commands_release_each_key(void)
{
    begin();
    IS(run(command_cert_new, "prod", NULL), CLI_CONFLICT);
    for (int i = 0; i < 2; i++)
        IS(run(command_cert_issue, "host", NULL), i == 0 ? CLI_OK : CLI_CONFLICT);
    IS(run(command_cert_show, "server.pem", "ca.key"), CLI_OK);
    IS(run(command_cert_trust, "ca.key", "server.pem"), CLI_OK);
    IS(run(command_cert_trust, "ca.key", "missing"), CLI_FAILED);
    end();
}

static void refresh_keeps_the_file_unless_the_cluster_sends_usable_cas(void)
{
    begin();
    IS(run(command_user_add, "ann", NULL), CLI_OK);
    IS(run(command_access_refresh, "ann.access", NULL), CLI_OK);
    HAS(fake.trace, "access ann.access;open ");
    HAS(fake.trace, "certificates 1000;close;");
    const char *before = formatted("%s", content_of("ann.access"));
    const char *const cases[][2] = { { "", "TLS" }, { "text", "response" } };

    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        ca = cases[i][0];
        IS(run(command_access_refresh, "ann.access", NULL), CLI_FAILED);
        HAS(fake.err, cases[i][1]);
        STR(content_of("ann.access"), before);
    }
    fake.open_codes[fake.opens] = ERR_CONFIG;
    IS(run(command_access_refresh, "ann.access", NULL), CLI_USAGE);
    LACKS(fake.trace, "certificates");
    end();
}

int main(void)
{
    TEST(the_cert_commands_release_each_key);
    TEST(refresh_keeps_the_file_unless_the_cluster_sends_usable_cas);
    return tap_done();
}
