#include "core/tree/path.h"

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/limits.h"

#define NO_CHARACTER UINT32_MAX
#define ALL_LEGAL    (UINT32_MAX - 1)

/* How many bytes follow a first byte that is not ASCII; 0 when it cannot be one. */
static unsigned utf8_more(uint8_t first)
{
    if ((first & 0xe0) == 0xc0) return 1;
    if ((first & 0xf0) == 0xe0) return 2;
    if ((first & 0xf8) == 0xf0) return 3;
    return 0;
}

/* The next character of UTF-8, or NO_CHARACTER when the bytes are none. */
static uint32_t utf8_next(struct reader *r)
{
    static const uint32_t least[] = { 0, 0x80, 0x800, 0x10000 };
    uint8_t first = read_u8(r);
    unsigned more = utf8_more(first);
    uint32_t c = first & (0x3fu >> more);

    if (first < 0x80) return first;
    if (more == 0 || reader_left(r) < more) return NO_CHARACTER;
    for (unsigned i = 0; i < more; i++) {
        uint8_t next = read_u8(r);

        if ((next & 0xc0) != 0x80) return NO_CHARACTER;
        c = c << 6 | (next & 0x3f);
    }
    return c < least[more] || c > 0x10ffff ? NO_CHARACTER : c;
}

static bool is_forbidden(uint32_t c)
{
    return c <= 0x1f || (c >= 0x7f && c <= 0x9f) || (c >= 0xd800 && c <= 0xf8ff) ||
           (c >= 0xfff0 && c <= 0xffff) || c == NO_CHARACTER;
}

/* Printing ASCII. */
static bool is_plain(uint8_t c)
{
    return c >= 0x20 && c < 0x7f;
}

/* The first character that is forbidden, or ALL_LEGAL. */
static uint32_t first_forbidden(struct bytes path)
{
    struct reader r = reader_of(path);

    for (;;) {
        while (r.at < r.end && is_plain(*r.at)) r.at++;
        if (r.at == r.end) return ALL_LEGAL;
        const uint32_t c = utf8_next(&r);
        if (is_forbidden(c)) return c;
    }
}

static const char *character_mistake(uint32_t c)
{
    const bool surrogate = c >= 0xd800 && c <= 0xdfff;

    if (c == NO_CHARACTER || surrogate) return "the path is not valid UTF-8 text";
    if (c <= 0x9f) return "the path has a control character";
    return "the path contains a forbidden character in the range U+E000 to U+F8FF or "
           "U+FFF0 to U+FFFF";
}

typedef uint8_t eight_bytes __attribute__((vector_size(8)));

/* is_simple() for the eight bytes that follow `before`. */
static inline bool eight_are_simple(const uint8_t *before)
{
    eight_bytes previous, these;

    memcpy(&previous, before, sizeof previous);
    memcpy(&these, before + 1, sizeof these);
    /* A dot and a slash differ in the lowest bit. */
    return (uint64_t) ((these - 0x20 > 0x5e) | ((previous == '/') & ((these | 1) == '/'))) == 0;
}

/* Printing ASCII, and no slash that the end, another one or a dot follows: as nearly all paths
 * are, and each is checked several times on its way. False: it may be legal all the same. */
static bool is_simple(struct bytes path)
{
    const uint8_t *at = path.ptr, *last = path.ptr + path.len - 1;

    if (*last == '/') return false;
    if (path.len <= 8) {
        while (at < last && is_plain(at[1]) && (at[0] != '/' || (at[1] | 1) != '/')) at++;
        return at == last;
    }
    for (; last - at > 8; at += 8) {
        if (!eight_are_simple(at)) return false;
    }
    return eight_are_simple(last - 8);
}

typedef uint8_t sixteen_bytes __attribute__((vector_size(16)));

static inline sixteen_bytes sixteen_at(const uint8_t *at)
{
    sixteen_bytes v;

    memcpy(&v, at, sizeof v);
    return v;
}

/* Not zero for each of the 16 bytes that cannot follow the three before it. The rules for characters
 * are those of first_forbidden(). */
static inline sixteen_bytes sixteen_mistakes(const uint8_t *at)
{
    const sixteen_bytes c = sixteen_at(at), b1 = sixteen_at(at - 1), b2 = sixteen_at(at - 2),
                        b3 = sixteen_at(at - 3);

    return (sixteen_bytes) (
        /* An empty part, "." or "..". */
        ((c == '/') & ((b1 == '/') | ((b1 == '.') & ((b2 == '/') | ((b2 == '.') & (b3 == '/')))))) |
        /* A missing or stray continuation byte. */
        (((c & 0xc0) == 0x80) ^ ((b1 >= 0xc0) | (b2 >= 0xe0) | (b3 >= 0xf0))) |
        /* Control characters and overlong encodings. */
        (c < 0x20) | (c == 0x7f) | ((c & 0xfe) == 0xc0) | (((b1 == 0xc2) | (b1 == 0xe0)) & (c < 0xa0)) |
        ((b1 == 0xf0) & (c < 0x90)) |
        /* U+D800 to U+F8FF, U+FFF0 to U+FFFF, and beyond U+10FFFF. */
        ((b1 == 0xed) & (c >= 0xa0)) | (c == 0xee) | ((b1 == 0xef) & (c < 0xa4)) |
        ((b2 == 0xef) & (b1 == 0xbf) & (c >= 0xb0)) | ((b1 == 0xf4) & (c >= 0x90)) | (c > 0xf4));
}

/* Every server checks every path of a batch, and no meter counts that, so the time must not depend
 * on the characters. Not inline, so that a simple path does not pay for its registers. */
static __attribute__((noinline)) bool is_legal(struct bytes path)
{
    enum { BEFORE = 3 };
    uint8_t room[BEFORE + LONG_PATH_BYTES_MAX + sizeof(sixteen_bytes)], *text = room + BEFORE;
    sixteen_bytes mistakes = { 0 };
    uint64_t halves[2];

    memset(room, 'a', BEFORE);
    memcpy(text, path.ptr, path.len);
    memset(text + path.len, 'a', sizeof mistakes);
    text[path.len] = '/'; /* it ends the last part and character */
    for (size_t at = 0; at <= path.len; at += sizeof mistakes) mistakes |= sixteen_mistakes(text + at);
    memcpy(halves, &mistakes, sizeof halves);
    return (halves[0] | halves[1]) == 0;
}

int path_check(struct bytes path)
{
    if (path.len == 0 || path.ptr[0] != '/') return ERR_BAD_PATH;
    if (path.len > PATH_BYTES_MAX) return ERR_TOO_LARGE;
    return path.len == 1 || is_simple(path) || is_legal(path) ? 0 : ERR_BAD_PATH;
}

int path_check_long(struct bytes path)
{
    size_t depth = 0;

    if (path.len <= PATH_BYTES_MAX || path.ptr[0] != '/') return path_check(path);
    if (path.len > LONG_PATH_BYTES_MAX || path_is_reserved(path)) return ERR_TOO_LARGE;
    for (size_t i = 0; i < path.len; i++) depth += path.ptr[i] == '/';
    /* An invalid long path has the same error as in path_check(). */
    const bool valid = is_simple(path) || is_legal(path);

    return valid && depth <= PATH_DEPTH_MAX ? 0 : ERR_TOO_LARGE;
}

const char *path_mistake(struct bytes path)
{
    const uint32_t forbidden = first_forbidden(path);

    if (path_check(path) == 0) return "";
    if (path.len == 0) return "the path is empty; the root is /";
    if (path.ptr[0] != '/') return "the path does not start with /";
    if (path.len > PATH_BYTES_MAX) return "the path is longer than 1024 bytes";
    if (forbidden != ALL_LEGAL) return character_mistake(forbidden);
    if (memmem(path.ptr, path.len, "//", 2) != NULL)
        return "the path has an empty component (//)";
    if (path.ptr[path.len - 1] == '/') return "the path ends with /";
    return "the path has a . or .. component";
}

/* Where the last part's slash stands. */
static size_t last_slash(struct bytes path)
{
    const uint8_t *slash = memrchr(path.ptr, '/', path.len);

    CHECK(slash != NULL);
    CHECK(!path_is_root(path));
    return (size_t) (slash - path.ptr);
}

struct bytes path_parent(struct bytes path)
{
    size_t slash = last_slash(path);

    return bytes_of(path.ptr, slash == 0 ? 1 : slash);
}

struct bytes path_name(struct bytes path)
{
    size_t start = last_slash(path) + 1;

    return bytes_of(path.ptr + start, path.len - start);
}

void path_join(struct buf *out, struct bytes parent, struct bytes name)
{
    buf_clear(out);
    buf_put_bytes_raw(out, parent);
    if (!path_is_root(parent)) buf_put_u8(out, '/');
    buf_put_bytes_raw(out, name);
}

bool path_sequence_number(struct bytes path, uint64_t *number)
{
    enum { DIGITS = 10 };

    *number = 0;
    if (path.len < DIGITS) return false;
    for (size_t i = path.len - DIGITS; i < path.len; i++) {
        if (path.ptr[i] < '0' || path.ptr[i] > '9') return false;
        *number = 10 * *number + (uint64_t) (path.ptr[i] - '0');
    }
    return true;
}
