#include "lua/trial/coverage.h"

#include <ctype.h>
#include <lauxlib.h>
#include <stdlib.h>

#include "core/base/check.h"

/* --- the lines with code ---
 *
 * Lua's API lists the lines of a closure, but not those of the functions nested in it. They are
 * therefore read from the output of lua_dump(), whose format is the same in all 5.4 releases. */

enum {
    DUMP_HEADER_BYTES = 15 + sizeof(lua_Integer) + sizeof(lua_Number) + 1,
    TAG_INTEGER = 3,
    TAG_FLOAT = 19,
    TAG_SHORT_STRING = 4,
    TAG_LONG_STRING = 20,
    LINE_IS_ABSOLUTE = -128,
};

static size_t read_size(struct reader *r)
{
    size_t size = 0;
    uint8_t byte;

    do {
        byte = read_u8(r);
        size = size << 7 | (byte & 0x7f);
    } while ((byte & 0x80) == 0 && !r->bad);
    return size;
}

static const uint8_t *skip(struct reader *r, size_t len)
{
    const uint8_t *at = r->at;

    CHECK(len <= reader_left(r));
    r->at += len;
    return at;
}

static void skip_string(struct reader *r)
{
    const size_t size = read_size(r);

    if (size > 0) skip(r, size - 1);
}

static void skip_constants(struct reader *r)
{
    for (size_t left = read_size(r); left > 0; left--) {
        const uint8_t tag = read_u8(r);

        if (tag == TAG_INTEGER) skip(r, sizeof(lua_Integer));
        if (tag == TAG_FLOAT) skip(r, sizeof(lua_Number));
        if (tag == TAG_SHORT_STRING || tag == TAG_LONG_STRING) skip_string(r);
    }
}

/* Each instruction has the difference to the previous line, or an entry in a second list. */
static void read_lines(struct coverage *c, struct reader *r, size_t line, bool counts)
{
    const size_t instructions = read_size(r);
    const int8_t *differences = (const int8_t *) skip(r, instructions);

    (void) read_size(r);
    for (size_t i = 0; i < instructions; i++) {
        if (differences[i] == LINE_IS_ABSOLUTE) {
            (void) read_size(r);
            line = read_size(r);
        } else {
            line = (size_t) ((ptrdiff_t) line + differences[i]);
        }
        if (counts && line <= c->lines) c->is_missing[line] = true;
    }
}

static void read_function(struct coverage *c, struct reader *r)
{
    skip_string(r); /* source */
    const size_t first_line = read_size(r);

    (void) read_size(r); /* last line */
    skip(r, 2);
    const bool was_missing = first_line <= c->lines && c->is_missing[first_line];
    const bool is_vararg = r->at[-1] != 0;

    skip(r, 1);
    skip(r, read_size(r) * sizeof(uint32_t)); /* code */
    skip_constants(r);
    skip(r, read_size(r) * 3); /* upvalues */
    for (size_t left = read_size(r); left > 0; left--) read_function(c, r);
    read_lines(c, r, first_line, first_line > 0);
    /* No hook reports the instruction that prepares `...`. */
    if (is_vararg && first_line <= c->lines) c->is_missing[first_line] = was_missing;
    for (size_t left = read_size(r); left > 0; left--) { /* local variables */
        skip_string(r);
        (void) read_size(r);
        (void) read_size(r);
    }
    for (size_t left = read_size(r); left > 0; left--) skip_string(r); /* upvalue names */
}

static int append(lua_State *L, const void *ptr, size_t len, void *out)
{
    (void) L;
    buf_put(out, ptr, len);
    return 0;
}

/* A source that does not compile has no lines with code. */
static void find_code(struct coverage *c)
{
    const size_t mark = bytes_begin_with(c->source, BYTES_LIT("\xef\xbb\xbf")) ? 3 : 0;
    lua_State *L = luaL_newstate();
    struct buf dump = { 0 };

    CHECK(L != NULL);
    if (c->source.len > mark &&
        luaL_loadbufferx(L, (const char *) c->source.ptr + mark, c->source.len - mark, "=",
                         "t") == LUA_OK) {
        CHECK(lua_dump(L, append, &dump, 0) == 0);
        struct reader r = reader_of(buf_bytes(&dump));

        skip(&r, DUMP_HEADER_BYTES);
        read_function(c, &r);
    }
    lua_close(L);
    buf_fini(&dump);
}

/* Removes the next line from `rest`, and returns it without its indentation. */
static struct bytes cut_line(struct bytes *rest)
{
    struct bytes line = bytes_cut(rest, '\n');

    while (line.len > 0 && isspace(line.ptr[0]))
        line = bytes_of(line.ptr + 1, line.len - 1);
    return line;
}

static bool only_ends_a_block(struct bytes line)
{
    size_t at = 3;

    if (!bytes_begin_with(line, BYTES_LIT("end"))) return false;
    while (at < line.len && memchr(" \t\r,)}", line.ptr[at], 6) != NULL) at++;
    return at == line.len || line.ptr[at] == '-';
}

/* --- recording --- */

static void note_line(struct line_observer *o, lua_State *L, lua_Debug *activation)
{
    struct coverage *c = CONTAINER_OF(o, struct coverage, observer);
    const size_t line = (size_t) activation->currentline;

    if (line > c->lines || !c->is_missing[line]) return;
    lua_getinfo(L, "S", activation);
    if (!bytes_equal(bytes_str(activation->source + 1), c->name)) return;
    c->is_missing[line] = false;
    c->missing--;
}

void coverage_init(struct coverage *c, struct bytes name, struct bytes source)
{
    struct bytes rest = source;

    *c = (struct coverage){
        .observer = { note_line }, .name = name, .source = source, .lines = 1
    };
    for (size_t i = 0; i < source.len; i++) c->lines += source.ptr[i] == '\n';
    c->is_missing = mem_zalloc(c->lines + 2);
    find_code(c);
    for (size_t line = 1; rest.len > 0; line++) {
        if (only_ends_a_block(cut_line(&rest))) c->is_missing[line] = false;
        c->total += c->is_missing[line];
    }
    c->missing = c->total;
}

void coverage_fini(struct coverage *c)
{
    free(c->is_missing);
}

void coverage_report(const struct coverage *c, bool with_source, struct buf *out)
{
    const char *separator = "; not run: ";
    struct bytes rest = c->source;

    if (c->total == 0) return;
    buf_printf(out, "coverage of %.*s: %zu of %zu lines (%zu%%)", (int) c->name.len,
               (const char *) c->name.ptr, c->total - c->missing, c->total,
               (c->total - c->missing) * 100 / c->total);
    for (size_t line = 1; line <= c->lines && !with_source; line++) {
        if (!c->is_missing[line]) continue;
        if (!c->is_missing[line - 1]) buf_printf(out, "%s%zu", separator, line);
        else if (!c->is_missing[line + 1]) buf_printf(out, "-%zu", line);
        separator = ", ";
    }
    buf_put_u8(out, '\n');
    for (size_t line = 1; rest.len > 0 && with_source; line++) {
        const struct bytes text = cut_line(&rest);

        if (c->is_missing[line])
            buf_printf(out, "%6zu  %.*s\n", line, (int) text.len, (const char *) text.ptr);
    }
}
