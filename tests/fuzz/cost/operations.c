#include "tests/fuzz/cost/operations.h"

#include "core/base/limits.h"
#include "tests/fuzz/cost/shape.h"
#include "tests/fuzz/requests/choices.h"

enum {
    TEXT_KIB_MAX = 2048,
    SET_BYTES_MAX = 100000,
    ITEMS_MAX = 4000,
    EMPTIED_KEYS_MAX = 40000,
    TIMES_MAX = 100000
};

/* The operands: `s` and `copy` are equal long strings, `number` is a long numeral, `set` is a
 * pattern with a long set, `emptied` is a table that was large, `list` holds one of these many
 * times, `tree` holds `list` as often, and `member` is the path of the family's next member. */
static const char *const UNITS[] = { "x", "x",  "\\0", "\\0", "a\\0",   " ",
                                     "0", "%a", "a?",  "[",   "\\u{e9}" };
static const char *const NUMERALS[] = { "long(' ') .. 1", "long('0') .. 1",
                                        "'1.' .. long('1')" };
static const char *const ITEMS[] = { "s", "number", "emptied" };
static const char *const TEXTS[] = { "s", "s", "copy", "number", "set", "('a'):rep(200)" };
static const char *const TABLES[] = { "emptied", "list", "list", "tree" };
static const char *const SMALL[] = {
    "1", "-1", "''", "1000", "('b'):rep(#list)", "('%d'):rep(#list)"
};

/* In a statement, S is any long string, T any table, and V any value. F is any function. */
static const char *const STATEMENTS[] = {
    "x = s < copy",
    "x = S <= S",
    "x = s == copy",
    "x = S + S",
    "x = S .. S",
    "x = { [s] = 1 }; x = x[copy]",
    "for _ = number, 0 do end",
    "x = next(T)",
    "for _ in pairs(T) do end",
    "x = #T",
    "x = colliding(); x[-1] = 1",
    "pcall(F, colliding(), V)",
    "pcall(M, tx, colliding(), V)",
    "return T",
    "table.sort(list)",
    "table.sort(list, F)",
    "x = json.encode(T)",
    "x = msgpack.encode(T)",
    "x = ('%.1s'):rep(#list):format(table.unpack(list))",
    "x = S:find(set)",
    "x = S:gsub(S, S)",
    "x = S:match(S)",
    "for _ in S:gmatch(S) do end",
    "x = math.max(table.unpack(list))",
    "x = string.char(table.unpack(list))",
    "pcall(F, table.unpack(list))",
    "pcall(F, V, table.unpack(list))",
    "pcall(F, V)",
    "pcall(F, V, V)",
    "pcall(F, V, V, V)",
    "pcall(tx.children, tx, member, S)",
    "pcall(M, tx, member, S)",
    "pcall(M, tx, member, V, V)",
    "pcall(M, tx, V, V)",
};
static const char *const FUNCTIONS[] = {
    "tonumber",       "tostring",        "select",         "error",
    "assert",         "math.abs",        "math.max",       "math.min",
    "math.tointeger", "math.ult",        "string.byte",    "string.char",
    "string.find",    "string.format",   "string.gsub",    "string.lower",
    "string.pack",    "string.packsize", "string.rep",     "string.reverse",
    "string.sub",     "string.unpack",   "table.concat",   "table.insert",
    "table.move",     "table.pack",      "table.remove",   "table.unpack",
    "utf8.char",      "utf8.codepoint",  "utf8.len",       "utf8.offset",
    "json.decode",    "json.encode",     "msgpack.decode", "msgpack.encode",
};
static const char *const METHODS[] = {
    /* M */
    "tx.exists",  "tx.children", "tx.each",    "tx.page",   "tx.next",     "tx.previous",
    "tx.find",    "tx.owned",    "tx.granted", "tx.create", "tx.set",      "tx.enter",
    "tx.waiters", "tx.later",    "tx.check",   "tx.fail",   "tx.validate", "tx.check_kind",
    "tx.reserve", "tx.call",     "tx.log",
};

static void put_statement(struct buf *out, const char *statement)
{
    for (const char *at = statement; *at != '\0'; at++) {
        const char kind = *at == 'V' ? "SSTTN"[choose(5)] : *at;

        if (kind == 'S') buf_printf(out, "(%s)", CHOOSE_IN(TEXTS));
        else if (kind == 'T') buf_put_text(out, CHOOSE_IN(TABLES));
        else if (kind == 'N') buf_put_text(out, CHOOSE_IN(SMALL));
        else if (kind == 'F') buf_put_text(out, CHOOSE_IN(FUNCTIONS));
        else if (kind == 'M') buf_put_text(out, CHOOSE_IN(METHODS));
        else buf_put_u8(out, (uint8_t) kind);
    }
}

static bool mentions(const struct buf *text, const char *word)
{
    return memmem(text->ptr, text->len, word, strlen(word)) != NULL;
}

/* Only the operands that the statement uses are built, so that they can have all the fuel. */
static void put_operands(struct buf *out, struct buf *statement)
{
    const bool has_list = mentions(statement, "list") || mentions(statement, "tree");
    const char *item = has_list ? CHOOSE_IN(ITEMS) : "nil";

    buf_printf(statement, " -- %s\n", item);
    buf_printf(out,
               "local function long(unit) return unit:rep(1024 // #unit):rep(%u) end\n",
               shape_amount(one_in(3) ? TEXT_KIB_MAX / 128 : TEXT_KIB_MAX));
    buf_printf(out, "local s, emptied, list, tree, x = long('%s'), {}, {}, {}\n",
               CHOOSE_IN(UNITS));
    if (mentions(statement, "copy")) buf_put_text(out, "local copy = s:sub(1)\n");
    if (mentions(statement, "number"))
        buf_printf(out, "local number = %s\n", CHOOSE_IN(NUMERALS));
    if (mentions(statement, "set")) { /* its first classes match any subject, or none */
        buf_printf(out, "local set = '[%s' .. long('y'):sub(1, %u) .. ']y'\n",
                   one_in(3) ? "" : "%g%s%c", shape_amount(SET_BYTES_MAX));
    }
    if (mentions(statement, "emptied")) {
        buf_printf(out,
                   "for _, v in ipairs { 1, false } do\n"
                   "  for i = 1, %u do emptied[-i] = v or nil end\nend\n",
                   shape_amount(EMPTIED_KEYS_MAX));
    }
    if (mentions(statement,
                 "colliding")) { /* the next key doubles the table, and all collide */
        buf_printf(out,
                   "local function colliding() local t, n = {}, 1 << %u\n"
                   "  for i = 1, n do t[i * (2 * n - 1)] = 1 end return t end\n",
                   10 + choose(7));
    }
    if (has_list) {
        buf_printf(out, "for i = 1, %u do list[i], tree[i] = %s, list end\n",
                   shape_amount(ITEMS_MAX), item);
    }
}

static void put_loop(struct buf *out, const struct buf *statement, uint32_t times)
{
    buf_printf(out, "for i = 0, %u do\n", times - 1);
    if (mentions(statement, "member"))
        buf_put_text(out, "local member = ('%s/%05d%s'):format(directory, i, padding)\n");
    buf_put_bytes_raw(out, buf_bytes(statement));
    buf_put_text(out, "end\n");
}

/* Few repetitions stay within the limits of one run, and show whether runs add up. */
void operations_put_source(struct buf *out)
{
    const bool is_trigger = one_in(3), keeps_operands = is_trigger || one_in(3);
    const uint32_t times = one_in(2) ? 1u << choose(10) : shape_amount(TIMES_MAX);
    const struct family *f = shape_family;
    struct buf statement = { 0 };

    put_statement(&statement, CHOOSE_IN(STATEMENTS));
    buf_printf(out, "local m, directory, padding = {}, '%.*s', '%.*s'\n",
               (int) f->directory.len, (const char *) f->directory.ptr,
               (int) f->padding.len, (const char *) f->padding.ptr);
    if (keeps_operands) put_operands(out, &statement);
    buf_put_text(out, "local function work(tx)\n");
    if (!keeps_operands) put_operands(out, &statement);
    put_loop(out, &statement, times);
    buf_put_text(out,
                 "end\nfunction m.run(tx, job)\n"
                 "  if job.waits and tx:get(directory) ~= 'go' then return tx:wait() end\n"
                 "  return work(tx)\nend\n");
    if (one_in(8)) buf_put_text(out, "work()\n");
    if (is_trigger) {
        buf_put_text(out, "function m._fire(tx) work(tx) end\n"
                          "m.on = { { path = directory .. '/*', react = '_fire' } }\n");
    }
    buf_put_text(out, "return m\n");
    buf_fini(&statement);
}
