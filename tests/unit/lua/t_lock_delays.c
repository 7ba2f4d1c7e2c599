/* The listing of locks reports the lock delay of every kind of grant, from its start to its end. */
#include "core/resolver/locks/fields.h"
#include "core/resolver/locks/locks.h"
#include "core/rpc/rpc.h"
#include "lua/host/host.h"
#include "tests/lib/machine/resolver_rig.h"
#include "tests/lib/tap.h"

enum { DELAY_MS = 5000, TICK_MS = 100, TICKS_MAX = 2000, WAITING = 1 };

static const char SOURCE[] =
    "local m = { about = { acquire = { grant = {} } } }\n"
    "function m.acquire(tx, a)\n"
    "  local mine, wait = tx:take_turn(a.path, a.path .. '/owner')\n"
    "  return mine and tx:grant(a.path .. '/owner', nil, a) or wait end\n"
    "return m";

struct kind {
    const char *hold, *wait; /* the functions of the holder and of its rival */
    bool is_shared;          /* a second holder keeps its grant */
    bool needs_waiter;       /* its layout is unknown */
};

static const struct kind KINDS[] = {
    { "lock.acquire", "lock.acquire", false, false },
    { "election.campaign", "election.campaign", false, false },
    { "rwlock.write", "rwlock.read", false, false },
    { "rwlock.read", "rwlock.write", false, false },
    { "rwlock.read", "rwlock.write", true, false },
    { "semaphore.acquire", "semaphore.acquire", false, false },
    { "semaphore.acquire", "semaphore.acquire", true, false },
    { "my.acquire", "my.acquire", false, true },
};

static struct rig g;
static struct lua_host *host;
static uint64_t holder, partner, rival;

static uint64_t acquire(uint64_t session, const char *name, const struct kind *k)
{
    const char *dot = strchr(name, '.');
    const bool has_limit = bytes_begin_with(bytes_str(name), BYTES_LIT("semaphore."));
    struct buf args = { 0 };

    pack_map(&args, 2u + has_limit);
    pack_cstr(&args, "path");
    pack_cstr(&args, "/l");
    pack_cstr(&args, "delay");
    pack_uint(&args, DELAY_MS);
    if (has_limit) pack_cstr(&args, "limit");
    if (has_limit) pack_uint(&args, 1u + k->is_shared);
    const struct request q = { .kind = REQUEST_CALL,
                               .session = session,
                               .seq = 1,
                               .recipe = bytes_of(name, (size_t) (dot - name)),
                               .function = bytes_str(dot + 1),
                               .args = buf_bytes(&args) };
    const uint64_t tag = rig_submit(&g, &q);

    rig_settle(&g);
    buf_fini(&args);
    return tag;
}

static void take_row(void *ctx, const struct lock_row *row)
{
    *(struct lock_row *) ctx = *row;
}

/* Only the row's numbers and flags are valid. */
static struct lock_row listed(void)
{
    struct lock_row row = { 0 };
    const struct lock_query q = {
        .path = BYTES_LIT("/l"), .limit = 1, .lock = take_row, .ctx = &row
    };

    (void) resolver_list_locks(g.resolver, &q);
    return row;
}

/* The holder's session is not renewed. */
static void tick(void)
{
    (void) resolver_renew(g.resolver, partner, g.now.now_ms);
    (void) resolver_renew(g.resolver, rival, g.now.now_ms);
    rig_pass(&g, TICK_MS);
    rig_settle(&g);
}

static void expire(uint64_t tag)
{
    const size_t holders = listed().holder_count;

    (void) tag;
    for (int i = 0; i < TICKS_MAX && listed().holder_count == holders; i++) tick();
}

static void delete_node(uint64_t tag)
{
    struct reader field = packed_field(rig_answer(&g, tag)->value, BYTES_LIT("path"));

    rig_want(
        &g, (struct rig_id){ 0 },
        &(struct want){ .kind = WANT_DELETE, .path = packed_path(&field), .version = -1 });
    rig_settle(&g);
}

static void begin(void)
{
    rig_init_with(&g, 1, host_scripts(host));
    rig_want(&g, (struct rig_id){ 0 },
             &(struct want){ .kind = WANT_CREATE,
                             .flags = TX_PARENTS,
                             .path = BYTES_LIT("/tidelock/recipes/my"),
                             .data = bytes_str(SOURCE) });
    holder = rig_open(&g);
    partner = rig_open(&g);
    rival = rig_open(&g);
}

static void check_kind(const struct kind *k, void (*lose)(uint64_t tag))
{
    printf("# %s%s\n", k->hold, k->is_shared ? ", shared" : "");
    begin();
    if (k->is_shared) IS(rig_answer(&g, acquire(partner, k->hold, k))->code, 0);
    const uint64_t tag = acquire(holder, k->hold, k);

    IS(rig_answer(&g, tag)->code, 0);
    OK(!listed().in_delay);
    lose(tag);
    IS(listed().holder_count, k->is_shared);
    if (!k->needs_waiter) OK(listed().in_delay);
    rig_new_reign(&g, 0);
    IS(rig_answer(&g, acquire(rival, k->wait, k))->code, WAITING);
    OK(listed().in_delay);
    for (int i = 0; i < 2 * DELAY_MS / TICK_MS; i++) tick();
    OK(!listed().in_delay);
    rig_fini(&g);
}

static void the_delay_after_an_expiry_is_listed(void)
{
    for (size_t i = 0; i < sizeof KINDS / sizeof *KINDS; i++) check_kind(&KINDS[i], expire);
}

static void the_delay_after_a_deletion_is_listed(void)
{
    for (size_t i = 0; i < sizeof KINDS / sizeof *KINDS; i++)
        check_kind(&KINDS[i], delete_node);
}

int main(void)
{
    host = host_new((struct sandbox_budget){ SCRIPT_MEMORY_MAX, SCRIPT_FUEL_MAX, 0 });
    TEST(the_delay_after_an_expiry_is_listed);
    TEST(the_delay_after_a_deletion_is_listed);
    host_free(host);
    return tap_done();
}
