#include "core/sasl/users.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/os_file.h"
#include "core/base/text.h"

#define USER_PREFIX "user_"

enum { TOKEN_END = -1, TOKEN_TEXT = -2 }; /* any other token is its punctuation character */

struct jaas_parser {
    struct bytes rest;
    const uint8_t *error_at;
    const char *error; /* the first one; all further tokens are TOKEN_END */
    int token;
    struct buf text; /* of TOKEN_TEXT */
    struct buf entries;
};

static void wipe(struct buf *b)
{
    if (b->ptr != NULL) explicit_bzero(b->ptr, b->cap);
    buf_fini(b);
}

/* --- tokens --- */

static void fail(struct jaas_parser *p, const char *error)
{
    p->token = TOKEN_END;
    if (p->error != NULL) return;
    p->error = error;
    p->error_at = p->rest.ptr;
}

static void skip(struct jaas_parser *p, size_t len)
{
    p->rest = bytes_of(p->rest.ptr + len, p->rest.len - len);
}

static bool is_next(const struct jaas_parser *p, const char *characters)
{
    return p->rest.len > 0 && p->rest.ptr[0] != '\0' &&
           strchr(characters, p->rest.ptr[0]) != NULL;
}

static bool skip_blank_or_comment(struct jaas_parser *p)
{
    if (bytes_begin_with(p->rest, BYTES_LIT("//"))) {
        (void) text_line(&p->rest);
    } else if (bytes_begin_with(p->rest, BYTES_LIT("/*"))) {
        const uint8_t *end = memmem(p->rest.ptr + 2, p->rest.len - 2, "*/", 2);

        if (end == NULL) fail(p, "the comment is not closed with */");
        else skip(p, (size_t) (end + 2 - p->rest.ptr));
    } else if (text_blank_len(p->rest) > 0) {
        skip(p, text_blank_len(p->rest));
    } else {
        return false;
    }
    return p->error == NULL;
}

static void take_character(struct jaas_parser *p)
{
    buf_put_u8(&p->text, p->rest.ptr[0]);
    skip(p, 1);
}

static void take_quoted(struct jaas_parser *p)
{
    const char ends[] = { (char) p->rest.ptr[0], '\r', '\n', '\0' };

    skip(p, 1);
    while (p->rest.len > 0 && !is_next(p, ends)) {
        if (is_next(p, "\\")) {
            skip(p, 1);
            if (!is_next(p, "\\\"'")) {
                fail(p, "a backslash must be followed by a quote or another backslash");
                return;
            }
        }
        take_character(p);
    }
    if (p->rest.len > 0 && !is_next(p, "\r\n")) skip(p, 1);
    else fail(p, "the closing quote is missing");
}

static void take_word(struct jaas_parser *p)
{
    while (p->rest.len > 0 && !is_next(p, "{};=\"'/#") && text_blank_len(p->rest) == 0) {
        take_character(p);
    }
    if (p->text.len == 0) fail(p, "a comment must begin with // or /*");
}

static void advance(struct jaas_parser *p)
{
    while (p->error == NULL && skip_blank_or_comment(p)) continue;
    buf_clear(&p->text);
    p->token = TOKEN_TEXT;
    if (p->error != NULL || p->rest.len == 0) {
        p->token = TOKEN_END;
    } else if (is_next(p, "{};=")) {
        p->token = p->rest.ptr[0];
        skip(p, 1);
    } else if (is_next(p, "\"'")) {
        take_quoted(p);
    } else {
        take_word(p);
    }
}

static void expect(struct jaas_parser *p, int token, const char *error)
{
    if (p->token == token) advance(p);
    else fail(p, error);
}

/* --- sections --- */

static void put_entry(struct jaas_parser *p, size_t skipped)
{
    buf_put(&p->entries, p->text.ptr + skipped, p->text.len - skipped);
    buf_put_u8(&p->entries, '\0');
}

static void take_name(struct jaas_parser *p)
{
    const size_t prefix = strlen(USER_PREFIX);

    if (p->text.len > prefix && p->text.len <= prefix + SASL_USER_BYTES_MAX) {
        put_entry(p, prefix);
    } else {
        fail(p, "a user name must have 1 to 255 bytes");
    }
}

static void take_password(struct jaas_parser *p)
{
    if (p->text.len == 0) {
        fail(p, "the password is empty");
    } else if (memmem(p->text.ptr, p->text.len, "${", 2) != NULL) {
        fail(p, "variables such as ${NAME} are not expanded in a password: write the "
                "password itself");
    } else {
        put_entry(p, 0);
    }
}

static void parse_option(struct jaas_parser *p, bool is_server)
{
    const bool is_user =
        is_server && bytes_begin_with(buf_bytes(&p->text), BYTES_LIT(USER_PREFIX));

    if (is_user) take_name(p);
    advance(p);
    expect(p, '=', "expected '=' after the option's name");
    if (is_user && p->token == TOKEN_TEXT) take_password(p);
    expect(p, TOKEN_TEXT, "expected the option's value in quotes");
}

static void parse_section(struct jaas_parser *p)
{
    const bool is_server = bytes_equal(buf_bytes(&p->text), BYTES_LIT("Server"));

    expect(p, TOKEN_TEXT, "expected a section name, such as Server");
    expect(p, '{', "expected '{' after the section name");
    while (p->token == TOKEN_TEXT) {
        advance(p);
        expect(p, TOKEN_TEXT,
               "expected the name of a login module, followed by a JAAS flag such as "
               "`required`");
        while (p->token == TOKEN_TEXT) parse_option(p, is_server);
        expect(p, ';', "expected ';' after the last option");
    }
    expect(p, '}', "expected '}' at the end of the section");
    if (p->token == ';') advance(p);
}

static unsigned line_of(struct bytes text, const uint8_t *at)
{
    unsigned line = 0;

    do {
        (void) text_line(&text);
        line++;
    } while (text.len > 0 && text.ptr <= at);
    return line;
}

static bool explain(const struct jaas_parser *p, struct bytes text, char why[SASL_WHY_MAX])
{
    if (p->error != NULL) {
        snprintf(why, SASL_WHY_MAX, "line %u: %s", line_of(text, p->error_at), p->error);
    } else if (p->entries.len == 0) {
        snprintf(why, SASL_WHY_MAX,
                 "no users were found: add user_NAME=\"PASSWORD\" to the `Server` section "
                 "of the JAAS file");
    }
    return p->error == NULL && p->entries.len > 0;
}

bool sasl_users_parse(struct sasl_users *u, struct bytes text, char why[SASL_WHY_MAX])
{
    struct jaas_parser p = { .rest = text_without_bom(text) };

    if (text.len > 0 && memchr(text.ptr, '\0', text.len) != NULL) {
        snprintf(why, SASL_WHY_MAX, "the file contains NUL bytes: save it as UTF-8 text");
        return false;
    }
    advance(&p);
    while (p.token != TOKEN_END) parse_section(&p);
    const bool valid = explain(&p, text, why);

    wipe(&p.text);
    wipe(valid ? &u->entries : &p.entries);
    if (valid) u->entries = p.entries;
    return valid;
}

/* --- files --- */

/* Returns NULL, or the error. A FIFO must not block the server. */
static const char *read_file(const char *path, struct buf *text)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    const char *error = NULL;
    struct stat file;

    if (fd < 0) return strerror(errno);
    if (fstat(fd, &file) != 0 || !S_ISREG(file.st_mode)) {
        error = "the JAAS file must be a regular file";
    } else if (!os_read_all(fd, text, SASL_FILE_BYTES_MAX)) {
        error = strerror(errno);
    } else if (text->len > SASL_FILE_BYTES_MAX) {
        error = "the file is larger than 256 KiB";
    }
    close(fd);
    return error;
}

bool sasl_users_read(struct sasl_users *u, const char *path, char why[SASL_WHY_MAX])
{
    char cause[SASL_WHY_MAX];
    struct buf text = { 0 };
    const char *error = read_file(path, &text);

    if (error == NULL && !sasl_users_parse(u, buf_bytes(&text), cause)) error = cause;
    if (error != NULL) snprintf(why, SASL_WHY_MAX, "%.512s: %.200s", path, error);
    wipe(&text);
    return error == NULL;
}

bool sasl_users_check(const char *path, char why[SASL_WHY_MAX])
{
    struct sasl_users users = { 0 };
    const bool valid = sasl_users_read(&users, path, why);

    sasl_users_fini(&users);
    return valid;
}

void sasl_users_fini(struct sasl_users *u)
{
    wipe(&u->entries);
}

const char *sasl_users_password(const struct sasl_users *u, const char *user)
{
    struct bytes rest = buf_bytes(&u->entries);
    const char *found = NULL;

    while (rest.len > 0) {
        const struct bytes name = bytes_cut(&rest, '\0'), password = bytes_cut(&rest, '\0');

        if (bytes_equal(name, bytes_str(user))) found = (const char *) password.ptr;
    }
    return found;
}
