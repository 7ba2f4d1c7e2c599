/* The exact results, limits and errors of the functions of `tx`, and of the recipe log. */
#include <stdlib.h>

#include "cli/common/json.h"
#include "core/machine/later.h"
#include "core/machine/recipe_viewer.h"
#include "core/resolver/inside.h"
#include "core/rpc/rpc.h"
#include "lua/host/host_inside.h"
#include "tests/lib/expect.h"
#include "tests/lib/recipes/trial_deploy.h"

/* The member `name` of a MessagePack map, or the whole value, as JSON. */
static const char *json(struct bytes packed, const char *name)
{
    struct buf text = { 0 };
    msgpack_unpacked value;

    msgpack_unpacked_init(&value);
    IS(msgpack_unpack_next(&value, (const char *) packed.ptr, packed.len, NULL),
       MSGPACK_UNPACK_SUCCESS);
    const msgpack_object *part = name == NULL ? &value.data : rpc_member(&value.data, name);

    if (part != NULL) json_from_msgpack(&text, part);
    const char *copy = as_text(buf_bytes(&text));

    msgpack_unpacked_destroy(&value);
    buf_fini(&text);
    return copy;
}

static const char *result_of(size_t call)
{
    const struct result *r = answer(call);

    return r->code == 0 ? json(r->value, NULL) : as_text(r->message);
}

/* Runs the statements as the function r.f. */
static const char *run(const char *statements)
{
    IS(put_source("r", formatted("return { _t = function() end, f = function(tx) %s end }",
                                 statements)),
       0);
    return result_of(start_call(session, "r", "f"));
}

static const char *newest_note(const char *member)
{
    struct bytes note, newest = BYTES_LIT("\x80");

    for (size_t i = 0; host_note_at(t.host, i, &note); i++) newest = note;
    return json(newest, member);
}

static void a_page_ends_at_its_limit_or_its_size_and_names_where_to_continue(void)
{
    begin();
    STR(run("tx:create('/d') for _, n in ipairs { 'a', 'b', 'c' } do tx:create('/d/' .. n, "
            "n ~= 'c' and n .. n or nil) end "
            "local out = {} for i, p in ipairs { tx:page('/d', nil, 1), tx:page('/d', 'a', "
            "2), tx:page('/d', nil, 1000) } do "
            "out[i] = (p.more or '-') for _, n in ipairs(p.nodes) do "
            "out[i] = out[i] .. ' ' .. n.name .. '=' .. (n.data or 'nil') .. "
            "n.stat.dataLength end end return out"),
        "[\"a a=aa2\",\"- b=bb2 c=nil0\",\"- a=aa2 b=bb2 c=nil0\"]");
    STR(run("return tx:page('/d/a')"), "{\"nodes\":[]}");
    HAS(run("return tx:page('/d', nil, 0)"), "the limit must be 1 to 1000");
    HAS(run("return tx:page('/d', nil, 1001)"), "the limit must be 1 to 1000");
    for (int more = 0; more <= 1; more++) {
        STR(run(formatted("tx:set('/d/a', ('x'):rep(%u)) return tx:page('/d').more",
                          REQUEST_BYTES_MAX / 4 - 162 + (unsigned) more)),
            more ? "\"a\"" : "\"b\"");
    }
    end();
}

static void each_function_costs_fuel_for_what_it_reads(void)
{
    /* A call, a call that reads less, and the least difference between their costs. */
    static const struct {
        const char *more, *less;
        int fuel;
    } cases[] = {
        { "tx:page('/d')", "tx:page('/d/1')", 20 * 42 },
        { "tx:page('/d/1')", "", 25 },
        { "tx:granted('/d', 1)", "tx:granted('/d/1', 1)", 20 * 24 },
        { "tx:granted('/e', 1)", "tx:granted('/d', 1)", 20 * 12 },
        { "tx:delay('/d')", "", 12 },
        { "tx:count_holders('/d')", "tx:count_holders('/d/1')", 20 * 42 },
        { "tx:count_holders('/long')", "", 5000 },
        { "tx:free_number('/n')", "tx:free_number('/d')", 20 * 12 },
        { "tx:later(1, '_t')", "", 150 },
        { "tx:reserve('/d/1', 'x', 'y')", "tx:reserve('/d/1')", 24 },
        { "tx:reserve('/d/holder')", "tx:reserve('/d/hodler')", 12 },
        { "tx:reserve(long)", "tx:reserve('/d/1')", 45 },
        { "tx:check_kind('/d/1', 'queue')", "", 12 },
        { "tx:check_kind('/d', 'queue')", "tx:check_kind('/d/1', 'queue')", 48 },
        { "tx:check_kind('/d', 'lock')", "tx:check_kind('/d', 'queue')", 12 },
        { "tx:log('')", "", 10 },
    };

    begin();
    STR(run("for i = 1, 20 do tx:create('/d/' .. i, nil, { parents = true }) "
            "tx:create(('/n/%010d'):format(i - 1), nil, { parents = true }) "
            "tx:create('/e/' .. i, nil, { parents = true, ephemeral = true }) end "
            "tx:create('/n/z') tx:create('/long/1', ('9'):rep(10000), { parents = true })"),
        "null");
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        long fuel[2];

        for (int k = 0; k < 2; k++) {
            fuel[k] = atol(run(formatted("local long = '/' .. ('x'):rep(200) local f = "
                                         "tx:fuel() %s return f - tx:fuel()",
                                         k == 0 ? cases[i].more : cases[i].less)));
        }
        STR(fuel[0] - fuel[1] >= cases[i].fuel
                ? ""
                : formatted("%s: %ld, %ld", cases[i].more, fuel[0], fuel[1]),
            "");
    }
    end();
}

static void a_grant_is_found_among_the_callers_nodes_or_the_first_1200_children(void)
{
    const char *const find = "return tx:granted('/g', tx:stat('/g/%s').czxid)";

    begin();
    for (int i = 0; i < 1200; i += 400)
        STR(run(formatted("for i = %d, %d do tx:create('/g/' .. 1000 + i, nil, { parents = "
                          "true }) end",
                          i, i + 399)),
            "null");
    STR(run("tx:create('/g/1000/below', nil, { ephemeral = true }) tx:create('/g/y', nil, "
            "{ ephemeral = true })"),
        "null");
    STR(run("tx:create('/g/z', nil, { ephemeral = true })"), "null");
    STR(run(formatted(find, "z")), "\"/g/z\"");
    STR(run(formatted(find, "y")), "\"/g/y\"");
    session = trial_open(&t, 10000);
    HAS(run(formatted(find, "y")), "too many children");
    STR(run("tx:delete('/g/2000')"), "null");
    STR(run(formatted(find, "y")), "\"/g/y\"");
    STR(run("return tx:granted('/g', 1, 'a/')"), "null");
    end();
}

static void later_checks_its_delay_its_function_and_its_arguments(void)
{
    static const char *const delays[] = { "-1", "0.5", "'1'", "100 * 366 * 86400000" };

    begin();
    for (size_t i = 0; i < COUNT_OF(delays); i++)
        HAS(run(formatted("tx:later(%s, '_t')", delays[i])), "the delay must be");
    STR(run(formatted("tx:later(%" PRIu64 ", '_t', ('x'):rep(4093))",
                      (uint64_t) LATER_DELAY_MS_MAX)),
        "null");
    HAS(run("tx:later(1, '_t', ('x'):rep(4094))"), "limited to 4096 bytes");
    HAS(run("tx:later(1, 5)"), "pass the name of a function");
    HAS(run("tx:later(1, '_t') tx:create('/tidelock/x')"), "reserved");
    IS(put_source("r", "return { f = function(tx) tx:later(1, 'f') end }"), 0);
    struct result r;

    trial_query(&t,
                &(struct query){ .recipe = BYTES_LIT("r"),
                                 .function = BYTES_LIT("f"),
                                 .args = BYTES_LIT("\xc0") },
                &r);
    IS(r.code, ERR_READ_ONLY);
    end();
}

static void a_path_is_recognized_by_exactly_the_state_of_its_recipe(void)
{
    /* Statements that create /p, in which N is a persistent and E an ephemeral node. */
    static const char *const cases[][2] = {
        { "N('', 'limit 09')", "is a semaphore: use the semaphore recipe" },
        { "N('', 'limit ')", NULL },
        { "N('', 'limit 1x')", NULL },
        { "N('', 'limit /')", NULL },
        { "N('', 'limit :')", NULL },
        { "N('', 'limi')", NULL },
        { "N('', 'last 1')", "is an ID allocator" },
        { "N('', '1 2') N('/full')", "is a barrier" },
        { "N('', '1 2')", NULL },
        { "N('/.rollout')", "is a configuration" },
        { "E('/leader')", "is an election" },
        { "N('/leader')", NULL },
        { "E('/holder')", "is a lock" },
        { "N('/holder')", NULL },
        { "N('') tx:create('/p/holder', nil, { ttl = 9000 })", "is a lock" },
        { "E('/queue/0000000001', 's1-2')", "is a lock" },
        { "E('/queue/9000000001', 'queue')", "is a queue" },
        { "E('/queue/000000001', 's1-2')", NULL },
        { "N('/queue/0000000001', 's1-2')", NULL },
        { "E('/queue/0000000001', 's1-2') N('/leader')", NULL },
        { "E('/queue/0000000001', 'queue') N('/leader')", NULL },
        { "for i = 10, 24 do N('/leases/0' .. i) end E('/leases/1000000000')",
          "is an ID allocator" },
        { "for i = 10, 25 do N('/leases/0' .. i) end E('/leases/1000000000')", NULL },
        { "N('/claimed/00000-0001')", "is a queue" },
        { "E('/items/00000-0001')", NULL },
    };

    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        begin();
        const char *result = run(formatted(
            "local function N(p, d, e) tx:create('/p' .. p, d, { parents = true, ephemeral "
            "= e }) end "
            "local function E(p, d) N(p, d, true) end %s tx:check_kind('/p', 'latch')",
            cases[i][0]));

        HAS(formatted("%s: %s", cases[i][0], result),
            cases[i][1] != NULL ? cases[i][1] : ": null");
        end();
    }
}

static void a_grant_and_a_reserved_name_belong_to_their_recipe(void)
{
    static const char *const cases[][2] = {
        { "tx:check_kind('/l/holder', 'latch')",
          "/l/holder belongs to a lock: use the lock recipe" },
        { "tx:check_kind('/l/holder', 'lock', 1)", "null" },
        { "tx:check_kind('/holders', 'semaphore', 1)",
          "is the wrong path for a token of the semaphore recipe" },
        { "tx:check_kind('/x/more', 'semaphore', 1)", "wrong path for a token" },
        { "tx:check_kind('/x/more', 'semaphore')", "null" },
        { "tx:check_kind('/', 'latch') tx:check_kind('/missing', 'latch')", "null" },
        { "tx:reserve('/l/holder/x')", "/l/holder is reserved by the lock at /l for its "
                                       "own data. Replace \"holder\"" },
        { "tx:reserve('/l', 'holder') tx:reserve('/x', 'ttl', 'empty/', 'missing') return "
          "tx:count('/x')",
          "4" },
        { "tx:reserve('/x', 'empty/', 'data/')",
          "needs the node /x/data, which already holds other data" },
        { "tx:reserve('/x', 'empty')", "needs the node /x/empty" },
        { "tx:create('/c', '-5') tx:check_kind('/c', 'counter') tx:create('/c/.known') "
          "tx:check_kind('/c', 'counter')",
          "null" },
    };

    begin();
    STR(run("for _, p in ipairs { '/l/holder', '/holders', '/x/more' } do tx:create(p, "
            "nil, { parents = true, ephemeral = true }) end "
            "tx:create('/x/ttl', nil, { ttl = 9000 }) tx:create('/x/empty') "
            "tx:create('/x/data', 'x')"),
        "null");
    for (size_t i = 0; i < COUNT_OF(cases); i++) HAS(run(cases[i][0]), cases[i][1]);
    end();
}

static void require_explains_each_misuse(void)
{
    begin();
    HAS(run("require 'lock'"), "at the top level");
    for (int i = 0; i < 4; i++) IS(put_source(formatted("l%d", i), "return { n = {} }"), 0);
    IS(put_source("l2", "require 'l3' require 'l1' return { n = 1 }"), 0);
    IS(put_source("l0", "require 'l2' return { n = 1 }"), 0);
    OK(message_has(send_one(WANT_SET, SCRIPT_DIRECTORY "/l1", "require 'l0'"),
                   "l1 requires itself: l1 -> l0 -> l2 -> l1"));
    OK(message_has(send_one(WANT_SET, SCRIPT_DIRECTORY "/r", "require(5)"),
                   "string expected"));
    IS(put_source("r", "local a, b = require 'l1', require('l1', 5) return { f = "
                       "function() return a.n == b.n end }"),
       0);
    STR(result_of(start_call(0, "r", "f")), "true");
    end();
}

static bool find_library(void *ctx, struct bytes name, struct bytes *source)
{
    static const char *const sources[] = { "return 5", "require 'c' return {}",
                                           "require 'ok' require 'd'", "require 'c'" };

    (void) ctx;
    *source =
        name.len == 1 ? bytes_str(sources[name.ptr[0] - 'a']) : BYTES_LIT("return {}");
    return !bytes_equal(name, BYTES_LIT("missing"));
}

static void a_source_is_described_by_its_functions_and_libraries(void)
{
    static const char *const cases[][4] = {
        { "r", "require 'ok' require 'ok' return { type, f = type, n = 1 }", "\2f",
          "\3ok" },
        { "r", "require 'a' return { f = type }", "", "\2a" },
        { "r", "pcall(require, 'missing') pcall(require, 'missing') require 'x/y'", "",
          "\10missing" },
        { "r", "require 'b'", "", "\2b\2c\3ok\2d" },
        { "a.b", "return { f = type }", "", "" },
    };

    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        struct buf functions = { 0 }, libraries = { 0 };

        IS(host_describe(bytes_str(cases[i][0]), bytes_str(cases[i][1]),
                         (struct host_beside){ find_library, NULL }, &functions,
                         &libraries),
           i == 0);
        BYTES(buf_bytes(&functions), cases[i][2]);
        BYTES(buf_bytes(&libraries), cases[i][3]);
        buf_fini(&functions);
        buf_fini(&libraries);
    }
}

static void a_note_has_every_field_and_at_most_4096_bytes_of_text(void)
{
    begin();
    (void) run("tx:log('a', 1, { 2 }) tx:log() error('why')");
    STR(newest_note(NULL),
        formatted("{\"function\":\"r.f\",\"time_ms\":%" PRId64 ",\"zxid\":%" PRIu64
                  ",\"session\":%" PRIu64 ",\"seq\":1,\"fuel\":%s,\"args\":null,\"said\":["
                  "\"a 1 [2]\",\"\"],\"error\":\"script_failed\","
                  "\"message\":\"r:1: why\",\"stack\":\"r:1\"}",
                  t.machine.time_ms, t.machine.zxid, session, newest_note("fuel")));
    STR(host_note_origin(t.host, 0)->recipe, "r");
    (void) run("tx:log(('x'):rep(4000)) tx:log(('y'):rep(95)) tx:log(('z'):rep(94))");
    STR(newest_note("said"),
        formatted("[\"%s\",\"%s\"]", repeated("x", 4000), repeated("z", 94)));
    STR(newest_note("error"), "");
    (void) run("tx:fail('a refusal is not logged')");
    STR(newest_note("error"), "");
    IS(put_source("q", "return { f = function(tx) tx:log() end }"), 0);
    for (size_t more = 0; more <= 1; more++) {
        struct buf args = { 0 };

        pack_cstr(&args, repeated("x", HOST_ARGS_BYTES_MAX - 3 + more));
        (void) trial_send(&t, 0,
                          &(struct request){ .kind = REQUEST_CALL,
                                             .recipe = BYTES_LIT("q"),
                                             .function = BYTES_LIT("f"),
                                             .args = buf_bytes(&args) });
        IS(strcmp(newest_note("args"), "null") == 0, more);
        buf_fini(&args);
    }
    struct bytes note;

    for (int i = 0; i < HOST_NOTES_MAX - 3; i++) (void) start_call(0, "q", "f");
    OK(host_note_at(t.host, 0, &note) && !host_note_at(t.host, HOST_NOTES_MAX, &note));
    HAS(json(note, "said"), "zzz");
    STR(host_note_origin(t.host, 0)->recipe, "r");
    STR(host_note_origin(t.host, 1)->recipe, "q");
    end();
}

static void a_note_of_a_trigger_names_what_fired_it(void)
{
    begin();
    IS(put_source("r", "return { n = 1 }"), 0);
    IS(put_source("r",
                  "return { f = function(tx) tx:log() end, set = function(tx) tx:later(0, "
                  "'f') end,"
                  "no = function(tx) tx:fail('no') end, on = { { version = 2, migrate = "
                  "'f' }, { every = 60000, run = 'f' },"
                  "{ path = '/v', validate = 'no' }, { path = '/w', react = 'no' } } }"),
       0);
    STR(newest_note("path"), "\"its new version\"");
    IS(write_node(WANT_CREATE, "/v", ""), ERR_REFUSED);
    STR(newest_note("path"), "\"its new version\"");
    for (int later = 0; later <= 1; later++) {
        IS(write_node(WANT_CREATE, "/w", ""), ERR_REFUSED);
        STR(newest_note("path"), "\"/w\"");
        if (later) (void) start_call(0, "r", "set");
        else trial_leap(&t, 60000);
        trial_advance(&t, 1);
        STR(newest_note("path"), "\"its time\"");
    }
    end();
}

/* The steps of r.f, without their fuel, as this viewer sees them. */
static const char *steps_of(const struct recipe_viewer *viewer,
                            const struct script_event *event)
{
    struct script_steps steps = { .viewer = viewer };
    const struct script_call call = { .recipe = BYTES_LIT("r"),
                                      .function = BYTES_LIT("f"),
                                      .args = BYTES_LIT("\xc0"),
                                      .level = LEVEL_NEWEST,
                                      .steps = &steps,
                                      .event = event };
    struct script_result out = { 0 };
    struct buf all = { 0 };
    struct tx tx;

    tx_init(&tx, trial_view(&t), 1);
    host_scripts(t.host)->run(host_scripts(t.host), &call, &tx, &out);
    pack_array(&all, steps.count);
    buf_put_bytes_raw(&all, buf_bytes(&steps.list));
    char *text = strcpy(next_text(), steps.count > 9 ? formatted("%u steps", steps.count)
                                                     : json(buf_bytes(&all), NULL));
    long previous = 0;

    for (char *at = text, *end; (at = strstr(at, "\",")) != NULL; at++) {
        const long fuel = strtol(at + 2, &end, 10);

        if (end == at + 2) continue;
        OK(fuel >= previous && fuel < 10000);
        previous = fuel;
        memmove(at + 1, end, strlen(end) + 1);
    }
    tx_fini(&tx);
    buf_fini(&all);
    buf_fini(&steps.list);
    buf_fini(&out.value);
    buf_fini(&out.message);
    return text;
}

static void steps_show_only_what_their_viewer_may_see(void)
{
    const struct recipe_viewer stranger = { .args = BYTES_LIT("/mine") };

    begin();
    IS(put_source("r", "return { f = function(tx) tx:get('/mine')\ntx:log('text') "
                       "tx:exists('/secret') end }"),
       0);
    HAS(steps_of(NULL, NULL), "[[\"r:1\",\"get\",\"/mine\"],[\"r:2\",\"log\",");
    HAS(steps_of(NULL, NULL), "\"text\"],[\"r:2\",\"exists\",\"/secret\"]]");
    HAS(steps_of(&stranger, NULL), "[[\"r:1\",\"get\",\"/mine\"],");
    HAS(steps_of(&stranger, NULL), "[\"r:2\",\"exists\",\"" VIEWER_HIDDEN "\"]]");
    LACKS(steps_of(&stranger, NULL), "text");
    STR(steps_of(&stranger,
                 &(struct script_event){ .kind = OP_SET, .path = BYTES_LIT("/w") }),
        "[]");
    STR(newest_note(NULL), "{}");
    IS(put_source("r", "return { f = function(tx) for _ = 1, 200 do tx:get('/' .. "
                       "('x'):rep(999)) end end }"),
       0);
    OK(atoi(steps_of(NULL, NULL)) > 100 && atoi(steps_of(NULL, NULL)) < 140);
    end();
}

/* The fuel of the statement `repeated`, which may fail. */
static uint64_t fuel_of(const char *prepare, const char *repeated)
{
    return strtoull(run(formatted("%s local before = tx:fuel() pcall(function() %s end) "
                                  "return before - tx:fuel()",
                                  prepare, repeated)),
                    NULL, 10);
}

static void work_that_grows_with_an_argument_costs_fuel_even_if_it_fails(void)
{
    static const char deep[] = "local p, big = ('/a'):rep(500), ('x'):rep(500000)";

    begin();
    OK(fuel_of(deep, "tx:create(p)") > 3000);
    OK(fuel_of(deep, "for _ = 1, 10 do tx:exists(p) end") > 400);
    OK(fuel_of(deep, "tx:children('/', big)") > 1500);
    OK(fuel_of(deep, "tx:find('/', big)") > 1500);
    OK(fuel_of(deep, "tx:validate('/v', big)") > 1500);
    OK(fuel_of(deep, "tx:reserve('/r', big)") > 1500);
    OK(fuel_of(
           "local t = {} for i = 1, 20000 do t[i] = i == 1 and ('x'):rep(4000) or t[1] end",
           "tx:log(table.unpack(t))") < 100000);
    end();
}

static void a_misspelled_argument_among_many_costs_fuel_for_the_search(void)
{
    begin();
    IS(put_source(
           "wide",
           "local args = { A = 'any' } for i = 1, 3000 do args['k' .. i] = 'any?' end\n"
           "return { f = function() end, about = { _declarations = 1, f = { args = args } "
           "} }"),
       0);
    HAS(run("local args = {} for i = 1, 3000 do args['k' .. i] = 1 end tx:call('wide.f', "
            "args)"),
        "fuel");
    end();
}

static void values_that_a_recipe_or_a_client_would_misread_are_rejected(void)
{
    static const struct bytes NUMBERS[] = { BYTES_LIT("\x91\xca\x7f\xc0\x00\x00"),
                                            BYTES_LIT(
                                                "\xcb\xff\xf0\x00\x00\x00\x00\x00\x00") };

    begin();
    HAS(run("return { { [1] = 'a', ['1'] = 'b' } }"), "both the keys 1 and \"1\"");
    STR(run("return #msgpack.encode { [1] = 'a', ['1'] = 'b' }"), "8");
    for (size_t i = 0; i < COUNT_OF(NUMBERS); i++) {
        struct request q = { .kind = REQUEST_CALL,
                             .recipe = BYTES_LIT("r"),
                             .function = BYTES_LIT("f"),
                             .args = NUMBERS[i] };

        HAS(result_of(trial_send(&t, session, &q)), i == 0 ? "NaN" : "infinite");
    }
    end();
}

static void check_kind_returns_only_an_unused_path_or_the_data_of_the_tokens_grant(void)
{
    static const char *const cases[][2] = {
        { "'/missing', 'lock'", "true" },
        { "'/plain', 'lock'", "true" },
        { "'/l', 'lock'", "null" },
        { "'/l/holder', 'lock', token", "\"+2\"" },
        { "'/l/holder', 'lock', token + 1", "null" },
        { "'/l/holder', 'lock', tostring(token)", "null" },
        { "'/l', 'lock', token", "null" },
        { "'/plain', 'lock', token", "null" },
        { "'/missing', 'lock', token", "null" },
        { "'/long/holder', 'lock', token", "null" },
    };

    begin();
    STR(run("local how = { parents = true, ephemeral = true } tx:create('/plain', '1') "
            "tx:create('/l/holder', '+2', how) tx:create('/long/holder', ('1'):rep(257), "
            "how)"),
        "null");
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        STR(run(formatted("local token = tx:stat('/l').czxid return tx:check_kind(%s)",
                          cases[i][0])),
            cases[i][1]);
    }
    end();
}

static void check_kind_calls_a_path_free_if_it_has_at_most_an_empty_queue(void)
{
    static const char *const cases[][2] = {
        { "", "true" },
        { "tx:create('/f')", "true" },
        { "tx:enter('/f') tx:leave('/f')", "true" },
        { "tx:enter('/f')", "null" },
        { "tx:delete(tx:enter('/f'))", "null" },
        { "tx:enter('/f') tx:delete('/f/calls/' .. tx.id)", "null" },
        { "tx:enter('/f') tx:leave('/f') tx:grant('/f/holder')", "null" },
    };

    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        begin();
        STR(run(formatted("%s local _, free = tx:check_kind('/f', 'lock') return free",
                          cases[i][0])),
            cases[i][1]);
        end();
    }
}

int main(void)
{
    TEST(a_page_ends_at_its_limit_or_its_size_and_names_where_to_continue);
    TEST(each_function_costs_fuel_for_what_it_reads);
    TEST(a_grant_is_found_among_the_callers_nodes_or_the_first_1200_children);
    TEST(later_checks_its_delay_its_function_and_its_arguments);
    TEST(a_path_is_recognized_by_exactly_the_state_of_its_recipe);
    TEST(a_grant_and_a_reserved_name_belong_to_their_recipe);
    TEST(check_kind_returns_only_an_unused_path_or_the_data_of_the_tokens_grant);
    TEST(check_kind_calls_a_path_free_if_it_has_at_most_an_empty_queue);
    TEST(require_explains_each_misuse);
    TEST(a_source_is_described_by_its_functions_and_libraries);
    TEST(a_note_has_every_field_and_at_most_4096_bytes_of_text);
    TEST(a_note_of_a_trigger_names_what_fired_it);
    TEST(steps_show_only_what_their_viewer_may_see);
    TEST(work_that_grows_with_an_argument_costs_fuel_even_if_it_fails);
    TEST(a_misspelled_argument_among_many_costs_fuel_for_the_search);
    TEST(values_that_a_recipe_or_a_client_would_misread_are_rejected);
    return tap_done();
}
