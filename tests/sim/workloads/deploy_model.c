#include "tests/sim/workloads/deploy_model.h"

#include <stdio.h>

#include "core/base/check.h"
#include "core/machine/script.h"

const char *const deploy_names[DEPLOY_RECIPES] = { "money", "wallet", "report" };

/* A migration to version V sets /m/first to V, converts one account in each step, and then sets
 * /m/last. Odd versions delete and create the accounts. Each step uses over half of a loop
 * iteration's fuel, so that requests and crashes fall between the steps. Every other function
 * calls m.view(), which records in /m/torn if the data does not have the code's version. */
static const char WALLET[] =
    "local money = require 'money'\n"
    "local m = { on = { { path = money.paths.trigger, react = '_count' } } }\n"
    "for v = math.max(2, VERSION - (FLAW == 'gap' and 0 or 1)), VERSION do\n"
    "  m.on[#m.on + 1] = { version = v, migrate = '_migrate' }\n"
    "end\n"
    "function m.add(tx, path, n) tx:set(path, tostring(tonumber(tx:get(path)) + n)) end\n"
    "function m.view(tx)\n"
    "  local first, last = tx:get('/m/first'), tx:get('/m/last')\n"
    "  if first ~= last or last ~= tostring(VERSION) then tx:set('/m/torn', '1') end\n"
    "  return ('money %d wallet %d data %s'):format(money.revision, REVISION, last)\n"
    "end\n"
    "function m._count(tx) m.view(tx) m.add(tx, '/m/triggered', 1) end\n"
    "function m._migrate(tx, event)\n"
    "  for _ = 1, 14000 do pcall(type, 0) end\n"
    "  local at, last = event.at or 0, event.version == VERSION\n"
    "  local path = '/m/a/' .. at\n"
    "  if at == 0 then tx:set('/m/first', tostring(event.version)) end\n"
    "  if at >= ACCOUNTS then\n"
    "    if last and FLAW == 'fails' then error('planned failure') end\n"
    "    if last and FLAW == 'stalls' then return at end\n"
    "    if last and FLAW == 'endless' then return at + 1 end\n"
    "    tx:set('/m/last', tostring(event.version))\n"
    "    tx:create('/m/done/' .. event.version)\n"
    "    return\n"
    "  end\n"
    "  local value = tx:get(path)\n"
    "  if value and event.version % 2 == 0 then tx:set(path, value .. '+') end\n"
    "  if value and event.version % 2 == 1 then tx:delete(path) tx:create(path, value .. "
    "'+') end\n"
    "  return at + 1\n"
    "end\n"
    "return m\n";

/* `wait` takes a seat once, and `cancel` returns a seat without asking whether it was taken. */
static const char REPORT[] =
    "local wallet = require 'wallet'\n"
    "local m = {}\n"
    "function m.get(tx) return wallet.view(tx) .. ' report ' .. REVISION end\n"
    "function m.cancel(tx)\n"
    "  wallet.view(tx)\n"
    "  wallet.add(tx, '/m/seats', -1)\n"
    "end\n"
    "function m.wait(tx, bell)\n"
    "  if not tx:exists('/m/calls/' .. tx.id) then\n"
    "    tx:create('/m/calls/' .. tx.id)\n"
    "    wallet.add(tx, '/m/seats', 1)\n"
    "  end\n"
    "  if not tx:exists('/m/bells/' .. bell) then return tx:wait('/m/bells/' .. bell) end\n"
    "  m.cancel(tx)\n"
    "  return m.get(tx)\n"
    "end\n"
    "return m\n";

void deploy_source_text(struct buf *out, enum deploy_recipe recipe,
                        struct deploy_source source)
{
    static const char *const flaws[] = { "", "fails", "stalls", "endless", "gap", "" };

    buf_printf(out, "local REVISION, VERSION, FLAW, ACCOUNTS = %u, %u, '%s', %d\n",
               source.revision, source.version, flaws[source.flaw], DEPLOY_ACCOUNTS);
    if (recipe != DEPLOY_MONEY) {
        buf_put_text(out, recipe == DEPLOY_WALLET ? WALLET : REPORT);
        return;
    }
    buf_printf(out, "return { revision = REVISION, %s = { trigger = '/m/t%u/*' } }\n",
               source.flaw == DEPLOY_BREAKING ? "renamed" : "paths", source.version);
}

void deploy_view_text(char out[DEPLOY_TEXT_MAX], const struct deploy_sources *sources)
{
    snprintf(out, DEPLOY_TEXT_MAX, "money %u wallet %u data %u report %u",
             sources->of[DEPLOY_MONEY].revision, sources->of[DEPLOY_WALLET].revision,
             sources->of[DEPLOY_WALLET].version, sources->of[DEPLOY_REPORT].revision);
}

static struct bytes account_read(struct kv_view *tree, uint32_t i)
{
    const char name = (char) ('0' + i);

    return script_node_data(tree, "/m/a", bytes_of(&name, 1));
}

static void account_migrate(struct deploy_account *a, struct bytes found, uint32_t versions)
{
    for (size_t len = strlen(a->value); len > 0 && versions > 0; versions--) {
        if (a->raced && bytes_equal(found, bytes_str(a->value))) return;
        CHECK(len + 1 < sizeof a->value);
        a->value[len++] = '+';
        a->value[len] = '\0';
    }
}

static void history_add(struct deploy_model *m, size_t recipe, struct deploy_source source)
{
    CHECK(m->history_count[recipe] < DEPLOY_HISTORY_MAX);
    m->history[recipe][m->history_count[recipe]++] = source;
}

void deploy_model_apply(struct deploy_model *m, const struct deploy_sources *next,
                        struct kv_view *tree)
{
    const uint32_t from = m->sources.of[DEPLOY_WALLET].version;

    for (uint32_t i = 0; from > 0 && i < DEPLOY_ACCOUNTS; i++) {
        account_migrate(&m->accounts[i], account_read(tree, i),
                        next->of[DEPLOY_WALLET].version - from);
    }
    for (size_t i = 0; i < DEPLOY_RECIPES; i++) {
        const struct deploy_source was = m->sources.of[i];

        if (was.revision == 0 || was.revision == next->of[i].revision) continue;
        history_add(m, i, was);
        if (next->of[i].revision == 0) history_add(m, i, next->of[i]);
    }
    m->sources = *next;
}

/* --- checks --- */

static void expect_text(struct world *w, const char *what, struct bytes found,
                        struct bytes wanted)
{
    if (bytes_equal(found, wanted)) return;
    broken(w, "%s is \"%.*s\", but the model has \"%.*s\"", what,
           (int) (found.len < 60 ? found.len : 60),
           found.len > 0 ? (const char *) found.ptr : "",
           (int) (wanted.len < 60 ? wanted.len : 60),
           wanted.len > 0 ? (const char *) wanted.ptr : "");
}

static void expect_number(struct world *w, struct kv_view *tree, const char *name,
                          uint32_t wanted)
{
    char text[16];

    snprintf(text, sizeof text, "%u", wanted);
    expect_text(w, name, script_node_data(tree, "/m", bytes_str(name)), bytes_str(text));
}

static void expect_source(struct world *w, const char *what, struct bytes found,
                          enum deploy_recipe recipe, struct deploy_source wanted)
{
    struct buf text = { 0 };

    if (wanted.revision != 0) deploy_source_text(&text, recipe, wanted);
    expect_text(w, what, found, buf_bytes(&text));
    buf_fini(&text);
}

/* The newest entries, from the end. The server may keep more than it must. */
static void check_history(struct world *w, const struct deploy_model *m,
                          struct kv_view *tree, enum deploy_recipe recipe)
{
    const uint32_t count = m->history_count[recipe];
    struct buf entry = { 0 };
    char directory[40];
    uint32_t seen = 0;

    snprintf(directory, sizeof directory, SCRIPT_HISTORY "/%s", deploy_names[recipe]);
    while (node_child_next(tree, bytes_str(directory), buf_bytes(&entry), KV_BACKWARD,
                           &entry)) {
        if (++seen > count) break;
        expect_source(w, "an entry of the history",
                      script_node_data(tree, directory, buf_bytes(&entry)), recipe,
                      m->history[recipe][count - seen]);
    }
    if (seen > count || (seen < count && seen < SCRIPT_HISTORY_MAX)) {
        broken(w, "the history of %s does not have %u entries", deploy_names[recipe],
               count);
    }
    buf_fini(&entry);
}

void deploy_model_check(struct world *w, struct deploy_model *m, struct kv_view *tree,
                        uint32_t waiting)
{
    const uint32_t version = m->sources.of[DEPLOY_WALLET].version;
    struct node done;

    for (enum deploy_recipe i = 0; i < DEPLOY_RECIPES; i++) { /* D1 */
        expect_source(w, deploy_names[i],
                      script_node_data(tree, SCRIPT_DIRECTORY, bytes_str(deploy_names[i])),
                      i, m->sources.of[i]);
        check_history(w, m, tree, i);
    }
    for (uint32_t i = 0; i < DEPLOY_ACCOUNTS; i++) { /* D2 */
        expect_text(w, "an account", account_read(tree, i),
                    bytes_str(m->accounts[i].value));
        m->accounts[i].raced = false;
    }
    expect_number(w, tree, "first", version);
    expect_number(w, tree, "last", version);
    if (!node_read(tree, BYTES_LIT("/m/done"), &done) || done.children != version - 1) {
        broken(w, "the nodes that migrations created do not match data version %u",
               version);
    }
    expect_number(w, tree, "torn", 0);                 /* D3 */
    expect_number(w, tree, "seats", waiting);          /* D4 */
    expect_number(w, tree, "triggered", m->triggered); /* D4 */
}
