/* t_sasl.c -- DIGEST-MD5 logins between both sides of core/sasl, and the JAAS file. */
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "core/sasl/sasl.h"
#include "tests/lib/expect.h"
#include "tests/lib/scratch.h"

static const char JAAS[] = "// users\n"
                           "QuorumServer { a.Module required user_peer=\"quorum\"; };\n"
                           "Server {\n"
                           "  a.DigestLoginModule required /* user_old=\"gone\" */\n"
                           "  username=\"x\" user_ann=\"first\" user_ann = \"se;cr//et\"\n"
                           "  user_bob='a\\\\b\\\"c' user_eve=word;\n"
                           "};\n";

enum { ROUNDS = 3000 };

static struct sasl_users users;
static char why[SASL_WHY_MAX];
static unsigned seed;

struct login {
    struct sasl *client, *server;
    struct buf challenge, response, proof;
};

/* Runs a login until the client has computed its response. */
static struct login login_begin(const char *user, const char *password)
{
    struct login l = { .client = sasl_client_new(user, password),
                       .server = sasl_server_new(&users) };

    IS(sasl_step(l.client, (struct bytes){ 0 }, &l.response), SASL_CONTINUE);
    IS(l.response.len, 0);
    IS(sasl_step(l.server, (struct bytes){ 0 }, &l.challenge), SASL_CONTINUE);
    IS(sasl_step(l.client, buf_bytes(&l.challenge), &l.response), SASL_CONTINUE);
    return l;
}

static enum sasl_status respond(struct login *l, struct bytes response)
{
    return sasl_step(l->server, response, &l->proof);
}

static void login_end(struct login *l)
{
    sasl_free(l->client);
    sasl_free(l->server);
    buf_fini(&l->challenge);
    buf_fini(&l->response);
    buf_fini(&l->proof);
}

static void mutate(struct buf *text)
{
    static const char inserted[] = "\"'\\,=;{}/* \n\xc3\xff";
    static const char *const added[] = {
        ",realm=",     ",realm=\"a\"",   ",qop=auth-int", ",qop=\"\"",   ",qop=auth-conf",
        ",cipher=rc4", ",authzid=\"a\"", ",maxbuf=0",     ",stale=true", ",username=a",
        ",nc="
    };
    const size_t at = (size_t) rand_r(&seed) % text->len;
    const size_t len = (size_t) rand_r(&seed) % (text->len - at);
    const int kind = rand_r(&seed) % 4;

    if (kind == 0) {
        text->ptr[at] = (uint8_t) inserted[(size_t) rand_r(&seed) % sizeof inserted];
    } else if (kind == 1) {
        text->ptr[at] = 'x';
    } else if (kind == 2) {
        buf_put_text(text,
                     added[(size_t) rand_r(&seed) % (sizeof added / sizeof added[0])]);
    } else {
        memmove(text->ptr + at, text->ptr + at + len, text->len - at - len);
        text->len -= len;
    }
}

static void only_the_section_server_defines_users(void)
{
    OK(sasl_users_parse(&users, bytes_str(JAAS), why));
    STR(sasl_users_password(&users, "ann"), "se;cr//et");
    STR(sasl_users_password(&users, "bob"), "a\\b\"c");
    STR(sasl_users_password(&users, "eve"), "word");
    OK(sasl_users_password(&users, "peer") == NULL);
    OK(sasl_users_password(&users, "old") == NULL);
    OK(sasl_users_password(&users, "word") == NULL);
}

static void a_file_from_windows_is_accepted(void)
{
    struct sasl_users u = { 0 };

    OK(sasl_users_parse(
        &u, BYTES_LIT("\xef\xbb\xbfServer {\r\n m required // x\r\n user_a=\"b\";\r\n};"),
        why));
    STR(sasl_users_password(&u, "a"), "b");
    sasl_users_fini(&u);
}

static void an_invalid_file_is_explained_and_the_users_stay(void)
{
    static const char *const cases[][2] = {
        { "", "no users were found" },
        { "Client { m required user_a=\"b\"; };", "no users were found" },
        { "Server { m required\n user_a=\"b;\n};", "line 2: the closing quote" },
        { "Server { m required\n user_a=\"b\"\n};", "line 3: expected ';'" },
        { "Server { m required user_a=\"b\";", "line 1: expected '}'" },
        { "Server { m required\n#user_a=\"b\"; };", "line 2: a comment must" },
        { "Server { m required user_a=\"\"; };", "line 1: the password is empty" },
        { "Server { m required user_=\"b\"; };", "line 1: a user name" },
        { "Server { m required user_a=\"${p}\"; };",
          "line 1: variables such as ${NAME} are not expanded" },
        { "Server { m required user_a=\"\\1\"; };", "line 1: a backslash" },
        { "/* Server", "line 1: the comment is not closed" },
        { "ann:secret", "line 1: expected '{'" },
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        OK(!sasl_users_parse(&users, bytes_str(cases[i][0]), why));
        why[strlen(cases[i][1])] = '\0';
        STR(why, cases[i][1]);
    }
    OK(!sasl_users_read(&users, "/", why));
    STR(why, "/: the JAAS file must be a regular file");
    STR(sasl_users_password(&users, "eve"), "word");
}

static void both_sides_prove_the_password(void)
{
    struct login l = login_begin("bob", "a\\b\"c");

    OK(sasl_user(l.server) == NULL);
    IS(respond(&l, buf_bytes(&l.response)), SASL_DONE);
    STR(sasl_user(l.server), "bob");
    IS(sasl_step(l.client, buf_bytes(&l.proof), &l.response), SASL_DONE);
    login_end(&l);
}

static void a_wrong_password_and_an_unknown_user_fail(void)
{
    static const char *const cases[][3] = { { "ann", "word", "the password is wrong" },
                                            { "peer", "quorum", "the user is unknown" },
                                            { "nobody", "", "the user is unknown" } };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct login l = login_begin(cases[i][0], cases[i][1]);

        IS(respond(&l, buf_bytes(&l.response)), SASL_FAILED);
        STR(sasl_error(l.server), cases[i][2]);
        OK(sasl_user(l.server) == NULL);
        login_end(&l);
    }
}

static void a_response_is_valid_only_for_its_own_challenge(void)
{
    struct login first = login_begin("eve", "word"), second = login_begin("eve", "word");

    IS(respond(&second, buf_bytes(&first.response)), SASL_FAILED);
    IS(respond(&second, buf_bytes(&second.response)), SASL_FAILED);
    IS(respond(&first, buf_bytes(&first.response)), SASL_DONE);
    IS(sasl_step(second.client, buf_bytes(&first.proof), &second.response), SASL_FAILED);
    login_end(&first);
    login_end(&second);
}

static void malformed_tokens_fail(void)
{
    static char large[SASL_TOKEN_BYTES_MAX + 2];
    const char *const tokens[] = { "", "realm", "a=b, username", "username=\"a", large };

    memset(large, '=', sizeof large - 1);
    for (size_t i = 0; i < sizeof tokens / sizeof tokens[0]; i++) {
        struct login l = login_begin("eve", "word");

        IS(respond(&l, bytes_str(tokens[i])), SASL_FAILED);
        login_end(&l);
    }
}

static void a_response_without_a_realm_fails(void)
{
    struct login l = login_begin("eve", "word");
    char *realm = memmem(l.response.ptr, l.response.len, "realm=", strlen("realm="));

    *realm = 'x';
    IS(respond(&l, buf_bytes(&l.response)), SASL_FAILED);
    login_end(&l);
}

static void a_damaged_challenge_never_completes_a_login(void)
{
    for (int i = 0; i < ROUNDS; i++) {
        struct login l = login_begin("eve", "word");
        struct sasl *client = sasl_client_new("eve", "word");

        for (int n = 0; n <= i % 3; n++) mutate(&l.challenge);
        IS(sasl_step(client, (struct bytes){ 0 }, &l.proof), SASL_CONTINUE);
        OK(sasl_step(client, buf_bytes(&l.challenge), &l.proof) != SASL_DONE);
        IS(sasl_step(client, buf_bytes(&l.challenge), &l.proof), SASL_FAILED);
        sasl_free(client);
        login_end(&l);
    }
}

static void no_damaged_response_logs_in_without_the_password(void)
{
    for (int i = 0; i < ROUNDS; i++) {
        struct login l = login_begin("eve", "guess");

        for (int n = 0; n <= i % 3; n++) mutate(&l.response);
        IS(respond(&l, buf_bytes(&l.response)), SASL_FAILED);
        login_end(&l);
    }
}

static void a_damaged_file_has_users_or_an_explanation(void)
{
    for (int i = 0; i < ROUNDS; i++) {
        struct sasl_users u = { 0 };
        struct buf text = { 0 };

        buf_put_text(&text, JAAS);
        for (int n = 0; n <= i % 3; n++) mutate(&text);
        why[0] = '\0';
        const bool valid = sasl_users_parse(&u, buf_bytes(&text), why);

        OK(valid == (u.entries.len > 0) && valid == (why[0] == '\0'));
        OK(sasl_users_password(&u, "nobody") == NULL);
        sasl_users_fini(&u);
        buf_fini(&text);
    }
}

static const char *problem_of(const char *text)
{
    struct sasl_users parsed = { 0 };
    const bool valid = sasl_users_parse(&parsed, bytes_str(text), why);

    sasl_users_fini(&parsed);
    return valid ? "" : why;
}

static void the_first_problem_is_reported_with_its_line(void)
{
    static const char *const cases[][2] = {
        { "Server { m required user_a=b; } /**/", "" },
        { "Server { m required user_a=b; } /*/",
          "line 1: the comment is not closed with */" },
        { "\n\nServer { m required user_a='b", "line 3: the closing quote is missing" },
        { "Server {\nm required\nuser_a=''\nuser_=b", "line 3: the password is empty" },
        { "Server {\n#\n\n", "line 2: a comment must begin with // or /*" },
        { "Server {\nm required user_a=b;\n",
          "line 2: expected '}' at the end of the section" },
        { "Server { m required user_a=b", "line 1: expected ';' after the last option" },
        { "Server { m required user_=b; }",
          "line 1: a user name must have 1 to 255 bytes" },
    };

    for (size_t i = 0; i < COUNT_OF(cases); i++) STR(problem_of(cases[i][0]), cases[i][1]);
    STR(problem_of(formatted("Server { m required user_%s=b; }", repeated("n", 255))), "");
    HAS(problem_of(formatted("Server { m required user_%s=b; }", repeated("n", 256))),
        "1 to 255");
}

static void a_users_file_is_regular_and_has_at_most_256_kib(void)
{
    struct sasl_users read = { 0 };
    char folder[200], path[220];
    const int unused = dup(1);

    close(unused);
    OK(scratch_make(folder, sizeof folder, "sasl"));
    snprintf(path, sizeof path, "%s/jaas", folder);
    OK(!sasl_users_check(path, why));
    STR(why, formatted("%s: No such file or directory", path));
    OK(!sasl_users_check(folder, why));
    STR(why, formatted("%s: the JAAS file must be a regular file", folder));
    FILE *file = fopen(path, "w");

    OK(!sasl_users_check(path, why));
    HAS(why, "jaas: no users were found");
    fprintf(file, "%*s", SASL_FILE_BYTES_MAX, "Server { m required user_a=b; }");
    fflush(file);
    OK(sasl_users_check(path, why) && sasl_users_read(&read, path, why));
    fputc(' ', file);
    fclose(file);
    OK(!sasl_users_read(&read, path, why));
    HAS(why, "jaas: the file is larger than 256 KiB");
    STR(sasl_users_password(&read, "a"), "b");
    sasl_users_fini(&read);
    OK(sasl_users_password(&read, "a") == NULL);
    IS(fcntl(unused, F_GETFD), -1);
    scratch_wipe(folder);
}

int main(void)
{
    seed = (unsigned) tap_seed(1);
    TEST(only_the_section_server_defines_users);
    TEST(a_file_from_windows_is_accepted);
    TEST(an_invalid_file_is_explained_and_the_users_stay);
    TEST(both_sides_prove_the_password);
    TEST(a_wrong_password_and_an_unknown_user_fail);
    TEST(a_response_is_valid_only_for_its_own_challenge);
    TEST(malformed_tokens_fail);
    TEST(a_response_without_a_realm_fails);
    TEST(a_damaged_challenge_never_completes_a_login);
    TEST(no_damaged_response_logs_in_without_the_password);
    TEST(a_damaged_file_has_users_or_an_explanation);
    TEST(the_first_problem_is_reported_with_its_line);
    TEST(a_users_file_is_regular_and_has_at_most_256_kib);
    sasl_users_fini(&users);
    return tap_done();
}
