#include "cli/deploy/host_revision.h"

#include <sys/stat.h>

#include "cli/common/report.h"
#include "cli/deploy/nodes.h"
#include "core/health/revisions.h"

static uint64_t newest(struct bytes list)
{
    return revisions_newest(list, BYTES_LIT(""));
}

/* A disaster may have left only an earlier copy of the operator's directory. */
static bool cluster_has_later(const struct host *h)
{
    struct buf list = { 0 };
    struct probe p;

    if (h->bundle.rebuild[0] != '\0') return false;
    if (host_probe(h, &p)) (void) nodes_peek(&h->o, REVISIONS_NODE, &list);
    else host_peek_others(h, REVISIONS_NODE, &list);
    const bool has_later =
        revision_is_outdated(bytes_str(h->bundle.revision), buf_bytes(&list));

    buf_fini(&list);
    return has_later;
}

int host_revision_check(const struct host *h)
{
    struct buf installed = { 0 };

    if (host_is_forced(h)) return CLI_OK;
    const int status = file_read_if_exists(&h->o, HOST_REVISION, &installed);
    const bool is_earlier =
        newest(bytes_str(h->bundle.revision)) < newest(buf_bytes(&installed));

    buf_fini(&installed);
    if (status != CLI_OK || !(is_earlier || cluster_has_later(h))) return status;
    report_note(
        h->o.command,
        "this bundle is outdated, and would undo a later change" NOT_CHANGED
        ". Install the current bundle from the cluster's directory, or pass --force");
    return CLI_CONFLICT;
}

int host_revision_record(const struct host *h)
{
    const int status = file_store(&h->o, HOST_REVISION, bytes_str(h->bundle.revision));

    if (status != CLI_OK || chmod(HOST_REVISION, 0644) == 0) return status;
    return file_fail(&h->o, "change the mode of", HOST_REVISION);
}

int host_revision_publish(const struct host *h)
{
    const struct bytes own = bytes_str(h->bundle.revisions);
    struct buf list = { 0 };

    (void) nodes_peek(&h->o, REVISIONS_NODE, &list);
    const bool is_later = newest(own) > newest(buf_bytes(&list));

    buf_fini(&list);
    return is_later ? nodes_store(&h->o, REVISIONS_NODE, own) : CLI_OK;
}
