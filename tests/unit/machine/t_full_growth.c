/* t_full_growth.c -- what one user can add to a full disk has a total limit, whatever it consists of. */
#include "core/machine/resolver/txn/full_growth.h"
#include "tests/lib/machine/two_users_rig.h"

static int read_in_session(uint64_t session)
{
    const struct want get = { .kind = WANT_GET, .path = BYTES_LIT("/value") };

    return code_of(rig_want(&g, (struct rig_id){ session, 1 }, &get));
}

static void the_small_results_of_many_sessions_do_not_use_up_a_full_disk(void)
{
    enum { BYTES = 15000, FITTING = FULL_GROWTH_BYTES_MAX / BYTES };
    static char value[BYTES];
    int count = 0;

    begin();
    shares.max[SHARE_SESSIONS] = 0;
    put("/value", memset(value, 'x', BYTES - 1));
    put("/small", "");
    resolver_full(g.resolver, true);
    while (count < 2 * FITTING && read_in_session(rig_open(&g)) == 0) count++;
    OK(count > FITTING - 5 && count <= FITTING + 1);
    IS(read_in_session(rig_open(&g)), ERR_DISK_FULL);
    IS(code_of(rig_delete(&g, (struct rig_id){ rig_open(&g), 1 }, "/small")), 0);
    g.by = OTHER;
    IS(read_in_session(rig_open(&g)), 0);
    g.by = PRINCIPAL_ANYBODY;
    for (int i = 0; i < 100; i++) rig_pass(&g, 100); /* all sessions expire */
    IS(read_in_session(rig_open(&g)), 0);
    end();
}

enum { STOCK = 5000 };

static const char *name_of(char kind, int number, size_t len)
{
    static char paths[3][PATH_BYTES_MAX + 1];
    char *path = paths[kind - 'a'];
    const size_t used = (size_t) sprintf(path, "/%c%d", kind, number);

    if (len > used) memset(path + used, 'x', len - used);
    path[len > used ? len : used] = '\0';
    return path;
}

/* Deletes two empty nodes with short names, and creates one. */
static int trade(uint64_t session, uint64_t seq, int number, size_t path_len,
                 size_t data_len)
{
    static const char data[1024];
    const struct want wants[] = {
        { .kind = WANT_DELETE, .path = bytes_str(name_of('a', number, 0)), .version = -1 },
        { .kind = WANT_DELETE, .path = bytes_str(name_of('b', number, 0)), .version = -1 },
        { .kind = WANT_CREATE,
          .path = bytes_str(name_of('c', number, path_len)),
          .data = bytes_of(data, data_len) },
    };

    return code_of(rig_multi(&g, (struct rig_id){ session, seq }, wants, 3));
}

static void trades_end(bool has_session, size_t path_len, size_t data_len)
{
    uint64_t seq = 0;
    int count = 0;

    begin();
    for (int i = 0; i < STOCK; i++) {
        put(name_of('a', i, 0), "");
        put(name_of('b', i, 0), "");
    }
    const uint64_t session = has_session ? rig_open(&g) : 0;

    resolver_full(g.resolver, true);
    while (count < STOCK &&
           trade(session, seq += has_session, count, path_len, data_len) == 0)
        count++;
    OK(count > 500 && (size_t) count * (3 * path_len + data_len) <= FULL_RESERVE_BYTES_MAX);
    IS(code_of(rig_delete(&g, (struct rig_id){ 0 }, name_of('a', STOCK - 1, 0))), 0);
    g.by = OTHER;
    IS(trade(rig_open(&g), 1, count, path_len, data_len), 0);
    g.by = PRINCIPAL_ANYBODY;
    resolver_full(g.resolver, false);
    resolver_full(g.resolver, true);
    IS(trade(rig_open(&g), 1, count + 1, path_len, data_len), 0);
    end();
}

static void short_paths_cannot_be_traded_for_long_ones_without_end(void)
{
    trades_end(true, PATH_BYTES_MAX, 0);
    trades_end(false, PATH_BYTES_MAX, 0);
}

static void nor_empty_nodes_for_data(void)
{
    trades_end(true, 0, 1024);
    trades_end(false, 0, 1024);
}

static int created;

/* Stands in for a claim: it adds a node with an overdraft, or deletes the newest. */
static void run_finisher(struct scripts *s, const struct script_call *call, struct tx *tx,
                         struct script_result *out)
{
    struct buf path = { 0 };

    (void) s;
    tx->overdraft = OVERDRAFT_ALL;
    if (bytes_equal(call->function, BYTES_LIT("done")))
        out->code = tx_delete(tx, bytes_str(name_of('c', --created, PATH_BYTES_MAX)), -1);
    else
        out->code = tx_create(tx, bytes_str(name_of('c', created, PATH_BYTES_MAX)),
                              BYTES_LIT(""), 0, &path);
    out->outcome = out->code == 0 ? SCRIPT_DONE : SCRIPT_ERROR;
    buf_fini(&path);
}

static int finisher(struct rig_id *id, const char *function)
{
    g.ack = id->seq++;
    return code_of(rig_call(&g, *id, function, "none"));
}

static void an_overdraft_ends_at_the_ceiling_until_work_is_finished(void)
{
    begin();
    struct rig_id id = { rig_open(&g), 0 };

    g.resolver->scripts->run = run_finisher;
    resolver_full(g.resolver, true);
    while (created < STOCK && finisher(&id, "queue.claim") == 0) created++;
    IS(created, FULL_GROWTH_BYTES_CEILING / tree_overhead_bytes(PATH_BYTES_MAX) + 1);
    IS(finisher(&id, "queue.done"), 0);
    IS(finisher(&id, "queue.claim"), 0);
    end();
}

int main(void)
{
    TEST(the_small_results_of_many_sessions_do_not_use_up_a_full_disk);
    TEST(short_paths_cannot_be_traded_for_long_ones_without_end);
    TEST(nor_empty_nodes_for_data);
    TEST(an_overdraft_ends_at_the_ceiling_until_work_is_finished);
    return tap_done();
}
