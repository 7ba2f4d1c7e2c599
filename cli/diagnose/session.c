/* session.c -- `tidelock session list`: lists the sessions with their users and clients. */
#include <inttypes.h>
#include <stdio.h>

#include "cli/commands.h"
#include "cli/common/json.h"
#include "cli/common/report.h"
#include "cli/diagnose/session_rows.h"

#define COLUMNS "%-20s %-7s %-22s %-16s %-8s %s\n"

static const char *or_dash(const char *text)
{
    return text[0] != '\0' ? text : "-";
}

static const char *number_text(uint64_t number, char text[24])
{
    snprintf(text, 24, "%" PRIu64, number);
    return number != 0 ? text : "-";
}

static void put_plain(struct buf *text, const struct session_row *row)
{
    char id[24], node[24], key[24];

    buf_printf(text, COLUMNS, number_text(row->id, id), number_text(row->node, node),
               row->node == 0 ? "detached" : or_dash(row->address), or_dash(row->user),
               number_text(row->key, key), or_dash(row->name));
}

static void put_json(struct buf *text, const struct session_row *row)
{
    buf_printf(text, "{\"id\":%" PRIu64 ",\"server\":%" PRIu64, row->id, row->node);
    json_put_after(text, ",\"address\":", row->address);
    json_put_after(text, ",\"name\":", row->name);
    json_put_after(text, ",\"user\":", row->user);
    buf_printf(text, ",\"key\":%" PRIu64 "}", row->key);
}

int command_session_list(const struct options *o)
{
    struct session_rows rows = { 0 };
    struct buf text = { 0 };
    int status = session_rows_fetch(&rows, o);

    if (o->json) buf_put_text(&text, "{\"sessions\":[");
    else
        buf_printf(&text, COLUMNS, "session", "server", "address", "user", "key", "client");
    for (size_t i = 0; i < rows.count; i++) {
        if (o->json && i > 0) buf_put_u8(&text, ',');
        (o->json ? put_json : put_plain)(&text, &rows.at[i]);
    }
    if (o->json) buf_put_text(&text, "]}\n");
    if (status == 0) status = report_write(o->command, buf_bytes(&text));
    buf_fini(&text);
    session_rows_fini(&rows);
    return status;
}
