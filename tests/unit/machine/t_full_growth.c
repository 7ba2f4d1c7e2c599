/* t_full_growth.c -- what one user can add to a full disk has a total limit, whatever it consists of. */
#include "core/resolver/rejected_request.h"
#include "core/resolver/txn/full_growth.h"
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

static void nor_do_the_small_results_of_resent_requests(void)
{
    enum { REQUESTS = 9000, BYTES = 150 };
    const struct want get = { .kind = WANT_GET, .path = BYTES_LIT("/value") };
    static char value[BYTES + 1];
    struct buf encoded = { 0 };
    struct request placeholder;
    uint64_t seq;

    begin();
    put("/value", memset(value, 'x', BYTES));
    const uint64_t session = rig_open(&g);

    resolver_full(g.resolver, true);
    for (seq = 1; seq <= REQUESTS; seq++) {
        buf_clear(&encoded);
        rejected_request_encode(&encoded, g.by, session, seq, 0);
        IS(request_decode(buf_bytes(&encoded), &placeholder), 0);
        (void) code_of(rig_submit(&g, &placeholder));
    }
    for (seq = 1; seq <= REQUESTS; seq++) {
        if (code_of(rig_want(&g, (struct rig_id){ session, seq }, &get)) != 0) break;
    }
    OK(seq > REQUESTS / 2 && seq * BYTES < FULL_DISK_RESULT_BYTES_MAX);
    IS(code_of(rig_delete(&g, (struct rig_id){ session, seq }, "/value")), 0);
    buf_fini(&encoded);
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
    IS(trade(0, 0, count, path_len, data_len), 0);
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

enum { CLAIMS_MAX = FULL_OVERDRAFT_BYTES_MAX / (128 + 4 * PATH_BYTES_MAX) + 1 };

static int claims;

/* Stands in for a queue: a claim adds a node with an overdraft, and may then wait. */
static void run_queue(struct scripts *s, const struct script_call *call, struct tx *tx,
                      struct script_result *out)
{
    const struct tx_creation how = { .ttl_ms = bytes_equal(call->args, BYTES_LIT("lease"))
                                                   ? 1000
                                                   : 0 };
    struct buf path = { 0 };

    (void) s;
    out->outcome = SCRIPT_DONE;
    if (call->cancel) return;
    tx->overdraft = OVERDRAFT_ALL;
    out->code = tx_create_as(tx, bytes_str(name_of('c', claims, PATH_BYTES_MAX)),
                             BYTES_LIT(""), &how, &path);
    if (out->code != 0) {
        out->outcome = SCRIPT_ERROR;
    } else if (bytes_equal(call->args, BYTES_LIT("wait"))) {
        out->outcome = SCRIPT_WAIT;
        buf_put_bytes(&out->paths, BYTES_LIT("/never"));
    }
    buf_fini(&path);
}

static void begin_queue(void)
{
    begin();
    shares.max[SHARE_SESSIONS] = shares.max[SHARE_WAITING_CALLS] = 0;
    g.resolver->scripts->run = run_queue;
    resolver_full(g.resolver, true);
    claims = 0;
}

/* Returns the number of claims before the first that fails. */
static int claim_all(const char *how)
{
    struct rig_id id = { rig_open(&g), 0 };
    const int before = claims;

    for (; claims < before + 2 * CLAIMS_MAX; claims++) {
        g.ack = strcmp(how, "wait") == 0 ? 0 : id.seq;
        id.seq++;
        if (code_of(rig_call(&g, id, "queue.claim", how)) == ERR_DISK_FULL) break;
    }
    return claims - before;
}

static void an_overdraft_ends_until_work_is_finished(void)
{
    begin_queue();
    IS(claim_all("plain"), CLAIMS_MAX);
    IS(code_of(rig_delete(&g, (struct rig_id){ 0 }, name_of('c', 0, PATH_BYTES_MAX))), 0);
    IS(claim_all("plain"), 1);
    g.by = OTHER;
    IS(claim_all("plain"), CLAIMS_MAX);
    end();
}

static void it_also_ends_for_calls_that_write_and_then_wait(void)
{
    begin_queue();
    IS(claim_all("wait"), CLAIMS_MAX);
    end();
}

static void it_begins_again_when_the_claims_have_expired(void)
{
    begin_queue();
    IS(claim_all("lease"), CLAIMS_MAX);
    for (int i = 0; i < 40; i++) rig_pass(&g, 100);
    IS(claim_all("lease"), CLAIMS_MAX);
    end();
}

int main(void)
{
    TEST(the_small_results_of_many_sessions_do_not_use_up_a_full_disk);
    TEST(nor_do_the_small_results_of_resent_requests);
    TEST(short_paths_cannot_be_traded_for_long_ones_without_end);
    TEST(nor_empty_nodes_for_data);
    TEST(an_overdraft_ends_until_work_is_finished);
    TEST(it_also_ends_for_calls_that_write_and_then_wait);
    TEST(it_begins_again_when_the_claims_have_expired);
    return tap_done();
}
