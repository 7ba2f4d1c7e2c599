#include "cli/deploy/rebuild_point.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "cli/auth/text_file.h"
#include "cli/common/ask.h"
#include "cli/common/report.h"
#include "cli/deploy/nodes.h"
#include "core/base/errors.h"

/* Its data is "REBUILD-ID ZXID". A backup may contain the node of an earlier rebuild. */
#define NODE "/tidelock/rebuilt"

static bool is_loss_chosen(const struct host_bundle *b)
{
    struct stat s;

    return strstr(b->rebuild_flags, "--to-") != NULL ||
           strstr(b->rebuild_flags, "--accept-loss") != NULL ||
           (b->rebuild_from[0] != '\0' &&
            (stat(b->rebuild_from, &s) != 0 || !S_ISDIR(s.st_mode)));
}

static uint64_t number_of(struct buf *text, size_t at)
{
    buf_put_u8(text, '\0');
    return strtoull((const char *) text->ptr + at, NULL, 10);
}

int rebuild_point_read(const struct host *h, const char *data, uint64_t *zxid)
{
    struct buf text = { 0 };
    const int status =
        text_file_read(&h->o, path_of(data, HOST_REBUILT_AT, "").text, &text);

    *zxid = is_loss_chosen(&h->bundle) ? REBUILD_POINT_ANY : number_of(&text, 0);
    buf_fini(&text);
    return status;
}

int rebuild_point_publish(const struct host *h)
{
    const struct host_bundle *b = &h->bundle;
    struct buf data = { 0 };
    uint64_t zxid;

    if (b->rebuild[0] == '\0' || strcmp(b->rebuild, "join") == 0 ||
        !file_exists(path_of(b->data, HOST_REBUILT_AT, "").text))
        return CLI_OK;
    int status = rebuild_point_read(h, b->data, &zxid);

    buf_printf(&data, "%s %" PRIu64, b->rebuild_id, zxid);
    if (status == CLI_OK) status = nodes_store(&h->o, NODE, buf_bytes(&data));
    buf_fini(&data);
    return status;
}

static bool try_fetch(const struct host *h, uint64_t *zxid)
{
    struct options first = h->o;
    struct buf data = { 0 }, id = { 0 };

    first.servers = h->bundle.rebuild_on;
    buf_printf(&id, "%s ", h->bundle.rebuild_id);
    const bool found = nodes_peek(&first, NODE, &data) &&
                       bytes_begin_with(buf_bytes(&data), buf_bytes(&id));

    if (found) *zxid = number_of(&data, id.len);
    buf_fini(&data);
    buf_fini(&id);
    return found;
}

int rebuild_point_fetch(const struct host *h, uint64_t *zxid)
{
    bool found = try_fetch(h, zxid);

    if (!found)
        report_note(h->o.command, "waiting for the installation on %s to finish",
                    h->bundle.rebuild_on);
    while (!found && host_may_wait(h)) found = try_fetch(h, zxid);
    if (found) return CLI_OK;
    report_note(h->o.command,
                "the cluster at %s was not rebuilt by this bundle's `deploy` command, or "
                "its installation is unfinished. Install that host's bundle, and repeat "
                "this command",
                h->bundle.rebuild_on);
    return CLI_UNREACHABLE;
}
