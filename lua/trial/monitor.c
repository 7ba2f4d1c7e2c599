#include "lua/trial/monitor.h"

#include "core/base/errors.h"
#include "core/base/check.h"
#include "core/machine/machine.h"
#include "core/tree/path.h"

static struct monitor *monitor_of(struct scripts *s)
{
    return CONTAINER_OF(s, struct monitor, scripts);
}

static bool is_caused_by(const struct script_call *call, enum script_cause cause)
{
    return call->event != NULL && call->event->cause == cause;
}

/* A client that has just sent a request can handle an error such as node_exists. Anywhere else,
 * only tx:fail() is deliberate, and a migration or a `cancel` function must not fail at all. */
static bool indicates_bug(const struct script_call *call, const struct script_result *out)
{
    if (out->outcome != SCRIPT_ERROR || out->held) return false;
    if (out->code == ERR_SCRIPT_FAILED || out->code == ERR_OVER_BUDGET) return true;
    if (call->cancel || is_caused_by(call, SCRIPT_MIGRATES)) return true;
    if (out->code == ERR_REFUSED) return false;
    return call->event != NULL ? !is_caused_by(call, SCRIPT_WRITTEN) : call->began != 0;
}

static void note_error(struct monitor *m, const struct script_call *call,
                       const struct script_result *out)
{
    const char *when = call->cancel ? " (in the recipe's `cancel` function)"
                       : is_caused_by(call, SCRIPT_MIGRATES) ? " (a migration)"
                       : call->event != NULL                 ? " (a trigger or timer)"
                       : call->began != 0                    ? " (after it had waited)"
                                                             : "";

    m->error_is_at_start = when[0] == '\0' && out->code == ERR_SCRIPT_FAILED;
    buf_put_bytes_raw(&m->error, call->recipe);
    buf_put_u8(&m->error, '.');
    buf_put_bytes_raw(&m->error, call->function);
    buf_printf(&m->error, "%s failed with %s: ", when, error_name(out->code));
    buf_put_bytes_raw(&m->error, buf_bytes(&out->message));
}

static void note_waiter_nodes(struct monitor *m, const struct script_call *call,
                              const struct tx *tx)
{
    struct reader ops = reader_of(buf_bytes(&tx->ops));
    struct op op;

    while (reader_left(&ops) > 0 && op_decode(&ops, &op) == 0) {
        if (op.kind != OP_CREATE || path_is_within(op.path, BYTES_LIT("/tidelock")))
            continue;
        buf_put_uint(&m->waiter_nodes, call->session);
        buf_put_uint(&m->waiter_nodes, call->seq);
        buf_put_uint(&m->waiter_nodes, tx->zxid);
        buf_put_bytes(&m->waiter_nodes, op.path);
    }
}

static bool is_awaited(const struct script_result *out, struct bytes path)
{
    struct reader awaited = reader_of(buf_bytes(&out->paths));

    while (reader_left(&awaited) > 0) {
        if (bytes_equal(script_wait_path(read_bytes(&awaited, SIZE_MAX)), path))
            return true;
    }
    return out->paths.len == 0;
}

static void log_paths(struct monitor *m, const struct tx *tx,
                      const struct script_result *out)
{
    struct reader ops = reader_of(buf_bytes(&tx->ops));
    struct reader reads = reader_of(buf_bytes(&tx->reads));
    struct op op;

    while (reader_left(&ops) > 0 && op_decode(&ops, &op) == 0) {
        if (op.kind != OP_CREATE && op.kind != OP_SET && op.kind != OP_DELETE) continue;
        buf_put_u8(&m->paths, PATH_WRITTEN);
        buf_put_bytes(&m->paths, op.path);
    }
    while (reader_left(&reads) > 0) {
        const struct bytes path = read_bytes(&reads, SIZE_MAX);

        buf_put_u8(&m->paths, out->outcome != SCRIPT_WAIT ? PATH_READ
                              : is_awaited(out, path)     ? PATH_AWAITED
                                                          : PATH_UNAWAITED);
        buf_put_bytes(&m->paths, path);
    }
}

bool monitor_next_node(struct reader *nodes, struct waiter_node *node)
{
    if (reader_left(nodes) == 0) return false;
    node->session = read_uint(nodes);
    node->seq = read_uint(nodes);
    node->czxid = read_uint(nodes);
    node->path = read_bytes(nodes, SIZE_MAX);
    return true;
}

static void run(struct scripts *s, const struct script_call *call, struct tx *tx,
                struct script_result *out)
{
    struct monitor *m = monitor_of(s);
    const uint64_t began = call->began != 0 ? call->began : tx->zxid;

    if (!m->is_probing && began >= m->coverage_from) sandbox_observe_lines(m->coverage);
    m->host->run(m->host, call, tx, out);
    sandbox_observe_lines(NULL);
    if (m->is_probing) {
        m->probe_code = out->outcome == SCRIPT_ERROR ? out->code : 0;
        return;
    }
    if (m->logs_paths) log_paths(m, tx, out);
    if (m->error.len == 0 && indicates_bug(call, out)) note_error(m, call, out);
    if (out->outcome == SCRIPT_WAIT) note_waiter_nodes(m, call, tx);
    /* Each step of a migration ends the leader's turn, so that requests can arrive between steps. */
    if (is_caused_by(call, SCRIPT_MIGRATES) && out->fuel < TURN_FUEL_MAX)
        out->fuel = TURN_FUEL_MAX;
}

static void check(struct scripts *s, struct tx *tx, struct bytes name, struct bytes source,
                  struct script_result *out)
{
    struct scripts *host = monitor_of(s)->host;

    host->check(host, tx, name, source, out);
}

static bool has(struct scripts *s, struct tx *tx, uint32_t level, struct bytes name)
{
    struct scripts *host = monitor_of(s)->host;

    return host->has(host, tx, level, name);
}

void monitor_attach(struct monitor *m, struct scripts *host)
{
    m->host = host;
    m->logs_paths = false;
    buf_clear(&m->paths);
    m->scripts = (struct scripts){
        .run = run, .check = check, .has = has, .is_built_in = host->is_built_in
    };
    monitor_clear(m);
}

void monitor_clear(struct monitor *m)
{
    buf_clear(&m->error);
    buf_clear(&m->waiter_nodes);
}

void monitor_fini(struct monitor *m)
{
    buf_fini(&m->error);
    buf_fini(&m->paths);
    buf_fini(&m->waiter_nodes);
}
