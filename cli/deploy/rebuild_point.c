#include "cli/deploy/rebuild_point.h"

#include <stdlib.h>

#include "cli/auth/text_file.h"
#include "cli/backup/diff.h"
#include "cli/backup/offsite.h"
#include "cli/common/report.h"
#include "cli/deploy/nodes.h"

#define RECORD HOST_ETC "/rebuilt"

struct rebuilt {
    uint64_t id, zxid;
};

static bool is_loss_chosen(const struct host_bundle *b)
{
    return strstr(b->rebuild_flags, "--to-") != NULL ||
           strstr(b->rebuild_flags, "--accept-loss") != NULL;
}

static uint64_t request_id(const struct host *h)
{
    return strtoull(h->bundle.rebuild_id, NULL, 10);
}

/* Frees `text`, which has values of HOST_REBUILT_NODE. Returns the one with the highest ID. */
static struct rebuilt take_latest(struct buf *text)
{
    struct rebuilt latest = { 0 }, r;

    buf_put_u8(text, '\0');
    for (char *at = (char *) text->ptr; (r.id = strtoull(at, &at, 10)) != 0;) {
        r.zxid = strtoull(at, &at, 10);
        (void) strtoull(at, &at, 10); /* the recoveries */
        if (r.id > latest.id) latest = r;
    }
    buf_fini(text);
    return latest;
}

int rebuild_point_read(const struct host *h, const char *data, uint64_t *zxid)
{
    struct buf text = { 0 };
    const int status =
        text_file_read(&h->o, path_of(data, HOST_REBUILT_AT, "").text, &text);
    const uint64_t number = take_latest(&text).id;

    *zxid = is_loss_chosen(&h->bundle) ? REBUILD_POINT_ANY : number;
    return status;
}

static bool try_fetch(const struct host *h, uint64_t *zxid)
{
    struct options first = h->o;
    struct buf data = { 0 };

    first.servers = h->bundle.rebuild_on;
    (void) nodes_peek(&first, HOST_REBUILT_NODE, &data);
    const struct rebuilt r = take_latest(&data);

    *zxid = is_loss_chosen(&h->bundle) ? REBUILD_POINT_ANY : r.zxid;
    return r.id == request_id(h);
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

static struct rebuilt of_others(const struct host *h)
{
    struct buf data = { 0 };

    host_peek_others(h, HOST_REBUILT_NODE, &data);
    return take_latest(&data);
}

uint64_t rebuild_point_of_others(const struct host *h)
{
    return of_others(h).zxid;
}

/* The restore itself reports what cannot be downloaded or read. */
static struct rebuilt of_newest_backup(const struct host *h)
{
    const struct offsite_run t = offsite_run_begin(&h->o, NULL);
    const char *folder = h->bundle.backups, *name = NULL;
    struct buf data = { 0 };
    struct offsite offsite;
    struct catalog all;

    offsite_init(&offsite, folder);
    if (offsite_is_set(&offsite) && offsite_list(&offsite, &t) == 0 &&
        offsite_count(&offsite) > 0)
        (void) offsite_download_backup(&offsite, &t, offsite_at(&offsite, 0)->name);
    offsite_fini(&offsite);
    (void) catalog_read(&all, folder);
    for (size_t i = 0; i < all.count; i++) {
        if (all.at[i].state == CATALOG_BACKUP &&
            strcmp(all.at[i].cluster, h->bundle.cluster) == 0)
            name = all.at[i].name;
    }
    if (name != NULL)
        (void) backup_read_node(&h->o, path_of(folder, name, "").text, HOST_REBUILT_NODE,
                                &data);
    free(all.at);
    return take_latest(&data);
}

int rebuild_request_record(const struct host *h)
{
    return file_store(&h->o, RECORD, bytes_str(h->bundle.rebuild_id));
}

bool rebuild_request_is_used(const struct host *h)
{
    struct buf record = { 0 };

    (void) file_read_if_exists(&h->o, RECORD, &record);
    if (take_latest(&record).id >= request_id(h)) return true;
    if (strcmp(h->bundle.rebuild, "join") == 0) return of_others(h).id > request_id(h);
    return of_others(h).id >= request_id(h) || of_newest_backup(h).id >= request_id(h);
}
