/* session_end.c -- `tidelock session end`: ends one session, or those of a user or a key. */
#include <inttypes.h>
#include <stdlib.h>

#include "cli/commands.h"
#include "cli/common/ask.h"
#include "cli/common/report.h"
#include "cli/diagnose/session_rows.h"
#include "core/base/errors.h"

static int end_session(const struct options *o, struct remote *remote, uint64_t id)
{
    struct ask a;

    ask_init(&a, o, METHOD_SESSION_END, false);
    pack_uint(&a.params, id);
    a.args_count = 1;
    return ask_send_once(&a, remote, NULL, NULL);
}

static int end_by_id(const struct options *o)
{
    struct remote remote;
    uint64_t id;

    if (!options_read_number(o->words[0], 1, UINT64_MAX, &id)) {
        return report_usage(
            o->command,
            "a session ID must be a number from `tidelock session list`, not '%s'",
            o->words[0]);
    }
    int code = remote_open(&remote, o, 0);

    if (code != 0) return ask_fail(o, code, remote.message);
    code = end_session(o, &remote, id);
    const int status = code == 0 ? CLI_OK : ask_fail(o, code, remote.message);

    remote_close(&remote);
    return status;
}

static int print_ended(const struct options *o, const struct buf *ids)
{
    struct reader r = reader_of(buf_bytes(ids));
    struct buf text = { 0 };

    if (o->json) buf_put_text(&text, "{\"ended\":[");
    for (bool first = true; reader_left(&r) > 0; first = false) {
        if (o->json) buf_printf(&text, "%s%" PRIu64, first ? "" : ",", read_uint(&r));
        else buf_printf(&text, "%" PRIu64 "\n", read_uint(&r));
    }
    if (o->json) buf_put_text(&text, "]}\n");
    return report_print(o->command, &text);
}

static int end_rows(const struct options *o, const struct session_rows *rows)
{
    struct buf ended = { 0 };
    struct remote remote;
    int code = remote_open(&remote, o, 0);

    if (code != 0) return ask_fail(o, code, remote.message);
    for (size_t i = 0; code == 0 && i < rows->count; i++) {
        code = end_session(o, &remote, rows->at[i].id);
        if (code == 0) buf_put_uint(&ended, rows->at[i].id);
        if (code == ERR_SESSION_EXPIRED) code = 0;
    }
    int status = print_ended(o, &ended);

    if (code != 0) status = ask_fail(o, code, remote.message);
    remote_close(&remote);
    buf_fini(&ended);
    return status;
}

static int end_matching(const struct options *o)
{
    struct session_rows rows = { .needs_all = true };
    int status = session_rows_fetch(&rows, o);

    if (status == CLI_OK) status = end_rows(o, &rows);
    if (status == CLI_OK && rows.undecided > 0) {
        report_note(
            o->command,
            "some sessions were not closed, because the cluster did not record which user "
            "key opened them (sessions: %zu; see `tidelock session list`). To close all "
            "of a user's sessions, pass --user without --key",
            rows.undecided);
        status = CLI_FAILED;
    } else if (status == CLI_OK && rows.count == 0) {
        report_note(o->command, "no session matches; see `tidelock session list`");
    }
    session_rows_fini(&rows);
    return status;
}

int command_session_end(const struct options *o)
{
    const bool filters =
        options_given(o, FLAG_SESSION_USER) || options_given(o, FLAG_SESSION_KEY);

    if (filters == (o->words_count > 0))
        return report_usage(o->command, "specify either one session by its ID, or "
                                        "several sessions with --user or --key");
    return filters ? end_matching(o) : end_by_id(o);
}
