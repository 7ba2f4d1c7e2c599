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
    const int status = report_write(c->o->command, buf_bytes(&text));

    buf_fini(&text);
    return status;
}

static void note_count(const struct copy *c, uint64_t count, const char *text)
{
    if (count > 0) report_note(c->o->command, "%" PRIu64 " %s", count, text);
}

static void warn_of_losses(const struct copy *c, const struct copy_counts *n)
{
    note_count(c, n->created + n->changed,
               "nodes got a new ctime or mtime, because ZooKeeper does not allow setting "
               "timestamps");
    note_count(c, n->other_version,
               "nodes got a different data version or ACL version in ZooKeeper, which "
               "does not allow setting versions; this matters only if your applications "
               "have stored the old version numbers");
    note_count(c, n->ttl,
               "TTL nodes and their descendants were skipped, because ZooKeeper does not "
               "accept TTL nodes by default");
}

int copy_summary(const struct copy *c, const struct copy_counts *n)
{
    const int status = print_counts(c, n);

    if (!c->to->restores && !c->verifies) warn_of_losses(c, n);
    if (n->too_long > 0) {
        report_note(c->o->command,
                    "%" PRIu64 " paths were skipped because they are longer than %zu bytes",
                    n->too_long, c->to->path_max);
    }
    note_count(
        c, n->occupied,
        "nodes and their descendants were skipped because the destination has "
        "ephemeral or TTL nodes at their paths; stop the clients of the destination, "
        "and run the command again");
    note_count(
        c, n->unreadable,
        "nodes and their descendants were skipped because their ACLs cannot be read in "
        "full. Run the command again as a ZooKeeper user with the ADMIN permission on "
        "these nodes, such as the super user. To log in, set TIDELOCK_ZOOKEEPER_AUTH or "
        "TIDELOCK_ZOOKEEPER_SASL to NAME:PASSWORD");
    if (n->unreadable > 0) return CLI_NOT_PERMITTED;
    if (n->too_long > 0) return CLI_FAILED;
    if (n->occupied > 0) return CLI_CONFLICT;
    return c->verifies && n->created + n->changed + n->deleted > 0 ? CLI_CONFLICT : status;
}
