#include "cli/import_export/copy_summary.h"

#include <inttypes.h>

#include "cli/common/report.h"

static int print_counts(const struct copy *c, const struct copy_counts *n)
{
    const uint64_t temporary = n->ephemeral + n->ttl;
    const uint64_t skipped = n->unreadable + n->too_long + n->occupied;
    struct buf text = { 0 };

    if (c->verifies) {
        buf_printf(&text,
                   c->o->json ? "{\"same\":%" PRIu64 ",\"different\":%" PRIu64
                                ",\"missing\":%" PRIu64 ",\"extra\":%" PRIu64
                                ",\"ephemeral\":%" PRIu64 ",\"left_out\":%" PRIu64 "}\n"
                              : "%" PRIu64 " equal, %" PRIu64 " different, %" PRIu64
                                " missing, %" PRIu64 " extra; skipped: %" PRIu64
                                " ephemeral, %" PRIu64 " other\n",
                   n->same, n->changed, n->created, n->deleted, temporary, skipped);
    } else {
        buf_printf(&text,
                   c->o->json ? "{\"created\":%" PRIu64 ",\"changed\":%" PRIu64
                                ",\"same\":%" PRIu64 ",\"deleted\":%" PRIu64
                                ",\"ephemeral\":%" PRIu64 ",\"restricted\":%" PRIu64
                                ",\"left_out\":%" PRIu64 "}\n"
                              : "%" PRIu64 " created, %" PRIu64 " changed, %" PRIu64
                                " unchanged, %" PRIu64 " deleted; %" PRIu64
                                " ephemeral nodes skipped; %" PRIu64
                                " nodes with ACLs; %" PRIu64 " other nodes skipped\n",
                   n->created, n->changed, n->same, n->deleted, temporary, n->with_acl,
                   skipped);
    }
    return report_print(c->o->command, &text);
}

static void note_count(const struct copy *c, uint64_t count, const char *text)
{
    if (count > 0) report_note(c->o->command, "%s. Affected nodes: %" PRIu64, text, count);
}

static void warn_of_losses(const struct copy *c, const struct copy_counts *n)
{
    note_count(c, n->created + n->changed,
               "the exported nodes have a new ctime or mtime, because ZooKeeper does not "
               "allow setting timestamps");
    note_count(c, n->other_version,
               "some nodes have a different data version or ACL version in ZooKeeper, "
               "because ZooKeeper does not allow setting versions. This matters only to "
               "applications that stored version numbers");
}

int copy_summary(const struct copy *c, const struct copy_counts *n)
{
    const int status = print_counts(c, n);

    if (!c->to->restores && !c->verifies) warn_of_losses(c, n);
    note_count(c, n->ttl,
               "TTL nodes and their descendants were skipped, because ZooKeeper does not "
               "accept TTL nodes by default");
    if (n->too_long > 0) {
        report_note(c->o->command,
                    "some nodes were skipped, because their paths are longer than %zu "
                    "bytes. Affected nodes: %" PRIu64,
                    c->to->path_max, n->too_long);
    }
    note_count(
        c, n->occupied,
        "some nodes and their descendants were skipped, because their paths are taken by "
        "ephemeral or TTL nodes at the destination. Stop the clients that use the "
        "destination, and run the command again");
    note_count(
        c, n->unreadable,
        "some nodes and their descendants were skipped, because reading their full ACLs "
        "requires the ADMIN permission. Set TIDELOCK_ZOOKEEPER_AUTH or "
        "TIDELOCK_ZOOKEEPER_SASL to the NAME:PASSWORD of a ZooKeeper user with that "
        "permission, and try again");
    if (n->unreadable > 0) return CLI_NOT_PERMITTED;
    if (n->too_long > 0) return CLI_FAILED;
    if (n->occupied > 0) return CLI_CONFLICT;
    return c->verifies && n->created + n->changed + n->deleted > 0 ? CLI_CONFLICT : status;
}
