/* t_migrations.c -- what other clients see of a recipe's data during a migration.
 *
 * Method: each step uses most of the leader's budget for one iteration, and the leader runs one
 * iteration after each request. The test can therefore send requests and change leaders between
 * steps. */
#include "core/resolver/inspect.h"
#include "core/tree/node.h"
#include "core/resolver/inside.h"
#include "tests/lib/recipes/trial_one.h"

enum { SLICES = 12 };

static const char OLD[] = "return { get = function(tx) return tx:get('/n/01') end }";
static const char NEW[] = "local m = { on = { { version = 2, migrate = '_double' } } }\n"
                          "function m._double(tx, event)\n"
                          "  for i = 1, 700000 do end\n"
                          "  local name = tx:children('/n', event.at, 1)[1]\n"
                          "  if not name then return end\n"
                          "  tx:set('/n/' .. name, tx:get('/n/' .. name) .. '2')\n"
                          "  for i = 1, 2000 do tx:create('/more/' .. name .. '/' .. i, "
                          "nil, { parents = true }) end\n"
                          "  return name\n"
                          "end\n"
                          "function m.get(tx) return tx:get('/n/01') end\n"
                          "return m\n";

static const char *data(const char *path)
{
    static char text[200];
    struct node n;

    if (!node_read(trial_view(&t), bytes_str(path), &n)) return "none";
    snprintf(text, sizeof text, "%.*s", (int) n.data.len, (const char *) n.data.ptr);
    return text;
}

/* Counts the nodes whose data is `want`. */
static int count(const char *want)
{
    int some = 0;
    char path[16];

    for (int i = 1; i <= SLICES; i++) {
        snprintf(path, sizeof path, "/n/%02d", i);
        some += strcmp(data(path), want) == 0;
    }
    return some;
}

static void fill(void)
{
    char path[16];

    begin();
    IS(put_source("ledger", OLD), 0);
    for (int i = 1; i <= SLICES; i++) {
        snprintf(path, sizeof path, "/n/%02d", i);
        IS(write_node(WANT_CREATE, path, "1"), 0);
    }
    t.rounds_max = 1;
}

static size_t call_get(uint64_t of)
{
    struct request q = { .kind = REQUEST_CALL,
                         .recipe = BYTES_LIT("ledger"),
                         .function = BYTES_LIT("get"),
                         .args = BYTES_LIT("\xc0") };

    return trial_send(&t, of, &q);
}

static bool is_under_way(void)
{
    struct node n;

    return node_read(trial_view(&t), BYTES_LIT("/tidelock/migrations/ledger"), &n);
}

static void until_done(void)
{
    for (int i = 0; i < 100 && is_under_way(); i++) trial_advance(&t, 50);
    OK(!is_under_way());
    trial_advance(&t, 100);
}

static void calls_wait_until_all_is_done_and_those_that_cannot_are_told(void)
{
    const struct query query = { .recipe = BYTES_LIT("ledger"),
                                 .function = BYTES_LIT("get"),
                                 .args = BYTES_LIT("\xc0") };
    struct result result;

    fill();
    IS(put_source("ledger", NEW), 0);
    OK(count("12") < SLICES);
    const size_t waits = call_get(session);

    IS(answer(waits)->code, 1);
    IS(answer(call_get(0))->code, ERR_BUSY);
    trial_query(&t, &query, &result);
    IS(result.code, ERR_BUSY);
    OK(is_under_way());
    until_done();
    IS(answer(waits)->code, 0);
    OK(bytes_equal(answer(waits)->value, BYTES_LIT("\xa2"
                                                   "12")));
    IS(count("12"), SLICES);
    end();
}

static void each_slice_is_done_once_by_whoever_leads(void)
{
    fill();
    IS(put_source("ledger", NEW), 0);
    for (int i = 0; i < SLICES / 2; i++) {
        OK(is_under_way());
        trial_new_leader(&t);
    }
    until_done();
    IS(count("12"), SLICES);
    STR(data("/tidelock/versions/ledger"), "2");
    end();
}

static void one_that_fails_is_undone_by_whoever_leads(void)
{
    fill();
    IS(write_node(WANT_CREATE, "/n/99", NULL), 0); /* appending to null data fails */
    IS(put_source("ledger", NEW), 0);
    while (strcmp(data("/tidelock/migrations/ledger.failed"), "none") == 0)
        trial_advance(&t, 50);
    OK(count("12") > SLICES / 2);
    for (int i = 0; i < 2; i++) {
        OK(is_under_way());
        IS(put_source("ledger", OLD), ERR_REFUSED);
        trial_new_leader(&t);
    }
    const size_t waits = call_get(session);

    until_done();
    IS(count("1"), SLICES);
    STR(data("/more/01/1"), "none");
    IS(answer(waits)->code, 0);
    STR(data("/tidelock/recipes/ledger"), OLD);
    end();
}

int main(void)
{
    TEST(calls_wait_until_all_is_done_and_those_that_cannot_are_told);
    TEST(each_slice_is_done_once_by_whoever_leads);
    TEST(one_that_fails_is_undone_by_whoever_leads);
    return tap_done();
}
