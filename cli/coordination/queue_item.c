#include "cli/coordination/queue_item.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sysexits.h>
#include <unistd.h>

#include "cli/common/report.h"
#include "cli/common/stderr_queue.h"
#include "cli/coordination/hold.h"
#include "core/base/escape.h"
#include "core/base/os_file.h"

enum { RETRY_DELAY_MS_DEFAULT = 1000, MAX_HOLD_MS_DEFAULT = 5 * 60000 };

struct item {
    const struct options *o;
    int input; /* a file in memory, so that a command need not read the item */
    uint64_t attempts;
    struct escaped_text name; /* its ID, if it has one */
    bool was_claimed;
    int fatal_status; /* ends the worker */
};

static void pack_claim(struct buf *params, const struct options *o)
{
    const bool has_siblings = options_number(o, FLAG_CONCURRENCY, 1) > 1;
    char host[HOST_NAME_MAX + 1] = "", worker[sizeof host + 16];

    (void) gethostname(host, sizeof host - 1);
    snprintf(worker, sizeof worker, "%d@%s", (int) getppid(), host);
    pack_map(params, 1U + has_siblings + options_given(o, FLAG_CLAIM_LEASE) +
                         options_given(o, FLAG_MAX_ATTEMPTS));
    pack_cstr(params, "path");
    pack_cstr(params, o->words[0]);
    if (has_siblings) {
        pack_cstr(params, "worker");
        pack_cstr(params, worker);
    }
    if (options_given(o, FLAG_MAX_ATTEMPTS)) {
        pack_cstr(params, "max_attempts");
        pack_uint(params, o->number[FLAG_MAX_ATTEMPTS]);
    }
    if (!options_given(o, FLAG_CLAIM_LEASE)) return;
    pack_cstr(params, "lease");
    pack_uint(params, o->number[FLAG_CLAIM_LEASE]);
}

static bool prepare_command(void *ctx, const msgpack_object *claim, struct guardian *g)
{
    struct item *item = ctx;
    const struct bytes id = rpc_bytes(rpc_member(claim, "id"));
    char text[PATH_BYTES_MAX];

    item->was_claimed = true;
    item->name = escape_text(id.len > 0 ? id : rpc_bytes(rpc_member(claim, "item")));
    item->attempts = rpc_uint(rpc_member(claim, "attempts"), 1);
    snprintf(text, sizeof text, "%" PRIu64, item->attempts);
    (void) guardian_variable(g, "TIDELOCK_QUEUE_ATTEMPTS", text);
    snprintf(text, sizeof text, "%.*s", (int) id.len,
             id.len == 0 ? "" : (const char *) id.ptr);
    (void) guardian_variable(g, "TIDELOCK_QUEUE_ID", text);
    if (os_write_all(item->input, rpc_bytes(rpc_member(claim, "value"))) &&
        lseek(item->input, 0, SEEK_SET) == 0) {
        return true;
    }
    item->fatal_status = report_error(item->o->command, ERR_IO, strerror(errno));
    return false;
}

static uint64_t limit_ms(const struct options *o)
{
    return options_number(o, FLAG_MAX_HOLD, MAX_HOLD_MS_DEFAULT);
}

static void choose_retry(const struct item *item, const struct hold_end *end,
                         struct hold_release *r)
{
    char error[96];

    if (end->is_overdue) {
        snprintf(error, sizeof error,
                 "the command exceeded its time limit of %g s (--max-hold)",
                 (double) limit_ms(item->o) / 1000);
    } else {
        snprintf(error, sizeof error, "the command exited with status %d", end->status);
    }
    stderr_queue_put(item->o->command, "attempt %" PRIu64 " at the item %s has failed: %s",
                     item->attempts, item->name.text, error);
    *r = (struct hold_release){ .function = "queue.retry",
                                .outcome = "returned",
                                .arguments_count = 3 };
    pack_cstr(&r->arguments, "error");
    pack_cstr(&r->arguments, error);
    pack_cstr(&r->arguments, "backoff");
    pack_uint(&r->arguments,
              options_number(item->o, FLAG_RETRY_DELAY, RETRY_DELAY_MS_DEFAULT));
    pack_cstr(&r->arguments, "give_up");
    pack_bool(&r->arguments, end->status == EX_DATAERR && !end->is_overdue);
}

/* A command that cannot be started would use up the attempts of every item. The status of an
 * interrupted command does not show whether it has finished, because it may trap SIGTERM. A failure
 * during a shutdown may be due to the shutdown. */
static void choose_release(void *ctx, const struct hold_end *end, struct hold_release *r)
{
    struct item *item = ctx;

    if (end->is_unstartable) item->fatal_status = end->status;
    if (end->status == 0 && !end->was_interrupted && !end->is_overdue) {
        *r = (struct hold_release){ .function = "queue.done", .outcome = "done" };
    } else if (end->is_overdue ||
               (end->status > 0 && !end->is_stopping && !end->is_unstartable)) {
        choose_retry(item, end, r);
    } else {
        *r = (struct hold_release){ .function = "queue.give_back",
                                    .outcome = "returned",
                                    .arguments_count = 1 };
        pack_cstr(&r->arguments, "unused");
        pack_bool(&r->arguments, true);
    }
}

static bool is_passing(int code)
{
    static const int passing[] = { ERR_UNREACHABLE,     ERR_NO_QUORUM,   ERR_PENDING,
                                   ERR_SESSION_EXPIRED, ERR_BUSY,        ERR_DISK_FULL,
                                   ERR_STOPPING,        ERR_RESTING,     ERR_OVER_QUOTA,
                                   ERR_BAD_KEY,         ERR_NOT_ATTACHED };

    for (size_t i = 0; i < sizeof passing / sizeof passing[0]; i++) {
        if (code == passing[i]) return true;
    }
    return false;
}

int queue_item_run(const struct options *o)
{
    struct item item = { .o = o, .input = memfd_create("item", MFD_CLOEXEC) };
    struct hold_worker worker = {
        .ctx = &item,
        .input = item.input,
        .prepare = prepare_command,
        .choose_release = choose_release,
        .extend = "queue.extend",
        .extend_ms = options_number(o, FLAG_CLAIM_LEASE, 0) / 3,
        .limit_ms = limit_ms(o),
    };
    const struct hold_kind claim = {
        .take = "queue.claim",
        .pack_take = pack_claim,
        .name = "the item",
        .meanwhile = "the item remains claimed",
        .variable_path = "TIDELOCK_QUEUE_PATH",
        .variable_token = "TIDELOCK_QUEUE_TOKEN",
        .worker = &worker,
    };

    if (item.input < 0) return report_error(o->command, ERR_IO, strerror(errno));
    const int status = hold_run(o, &claim);

    if (item.was_claimed) return item.fatal_status;
    return is_passing(worker.claim_error) ? QUEUE_ITEM_TRY_AGAIN : status;
}
