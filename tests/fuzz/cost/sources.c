#include "tests/fuzz/cost/sources.h"

#include "core/base/limits.h"
#include "tests/fuzz/cost/shape.h"
#include "tests/fuzz/requests/choices.h"

/* A unit may contain %1$u, its number. Each unit gets one closer, after the middle. */
static const struct construct {
    const char *head, *unit, *middle, *closer;
} CONSTRUCTS[] = {
    { "a = a", " or a", "", "" },
    { "a = a", " and a", "", "" },
    { "a = a", " + %1$u.5", "", "" },
    { "a = a", " == a", "", "" },
    { "a = a", ".k%1$u", "", "" },
    { "a = {} a.a = a a = a", ".a", ".b.c", "" },
    { "a = a", "(a)", "", "" },
    { "a = ", "a .. ", "a", "" },
    { "a = ", "(", "a", ")" },
    { "a = {", "%1$u,", "}", "" },
    { "a = {", "k%1$u = {},", "}", "" },
    { "a = {", "['%1$u'] = 'v%1$u',", "}", "" },
    { "a = '", "\\x41", "'", "" },
    { "if a then", " elseif a then", " end", "" },
    { "", "if a then a = 1 end ", "", "" },
    { "while a do ", "if a then break end ", "end", "" },
    { "", "goto e ", "::e::", "" },
    { "", "::l%1$u:: a = 1 ", "", "" },
    { "", "do goto l%1$u ::l%1$u:: end ", "", "" },
    { "", "do local v <const> = %1$u end ", "", "" },
    { "", "do ", "", "end " },
    { "", "a = function() return a end ", "", "" },
    { "", "function m.f%1$u(tx) end ", "", "" },
    { "", "m.k%1$u = { %1$u } ", "", "" },
    { "", "a = require 'app_load' ", "", "" },
    { "", "a = require 'app_%1$u' ", "", "" },
    { "", "pcall(require, 'app_%1$u') ", "", "" },
    { "", "--- Text.\n-- @tparam string a%1$u\nfunction m.f%1$u(tx, args) end\n", "", "" },
    { "--- Text.\n", "-- @tparam string args.a%1$u\n", "function m.f(tx, args) end", "" },
    { "--[[", "]=", "]]", "" },
    { "", "a = ('x'):rep(99999):find('.-.-y') ", "", "" },
};

void sources_put_repetitive(struct buf *out)
{
    const struct construct *c = &CHOOSE_IN(CONSTRUCTS);
    const size_t size = shape_amount(REQUEST_BYTES_MAX - 8192);
    const bool runs_at_load = one_in(3);
    size_t units = 0;

    buf_printf(out, "local m = {}\n%s\n%s",
               runs_at_load ? "function m.run() end\ndo local a = m"
                            : "function m.run(tx, a)",
               c->head);
    while (out->len + units * strlen(c->closer) < size)
        buf_printf(out, c->unit, (unsigned) units++);
    buf_put_text(out, c->middle);
    shape_put_repeated(out, c->closer, units);
    buf_put_text(out, "\nend\nreturn m\n");
}

static void put_binding(struct buf *out)
{
    const uint32_t kind = choose(12);

    if (kind == 0) {
        buf_put_text(out, "{ every = 5000, run = '_fire' },\n");
        return;
    }
    buf_put_text(out, "{ path = '");
    if (kind < 8) shape_put_member(out, 0, one_in(2) ? shape_family->depth : 0);
    else if (kind < 11) buf_put_bytes_raw(out, buf_bytes(&shape_family->directory));
    else buf_put_text(out, SHAPE_ROOT);
    buf_printf(out, "%s', %s = '_fire' },\n",
               kind < 8    ? ""
               : one_in(2) ? "/*"
                           : "/**",
               one_in(6) ? "validate" : "react");
}

void sources_put_triggers(struct buf *out)
{
    const uint32_t nodes = one_in(4) ? shape_amount(MULTI_OPS_MAX) : 2 + choose(2);
    const uint32_t bytes = shape_amount(one_in(2) ? TX_BYTES_MAX : TX_BYTES_MAX / 2);

    buf_put_text(
        out, "local load = require 'app_load'\nlocal m = { run = load.run }\nm.on = {\n");
    for (uint32_t i = one_in(4) ? shape_amount(16) : 1; i > 0; i--) put_binding(out);
    buf_printf(out,
               "}\nfunction m._fire(tx, event)\n"
               "  if %s then return end\n"
               "  load.run(tx, { op = '%s', directory = '" SHAPE_ROOT "', padding = '',\n"
               "                 first = 0, count = %u, size = %u })\n"
               "end\nreturn m\n",
               one_in(3) ? "false" : "event.kind ~= 'delete'", one_in(6) ? "get" : "put",
               nodes, bytes / nodes);
}
