/* copy_acls.h -- reads and writes a cluster's ZooKeeper ACLs during a copy. */
#ifndef CLI_IMPORT_EXPORT_COPY_ACLS_H
#define CLI_IMPORT_EXPORT_COPY_ACLS_H

#include "cli/import_export/copy_tree.h"
#include "core/base/list.h"
#include "core/base/table.h"
#include "core/client/tidelock.h"

struct copy_acls {
    struct table by_czxid;
    struct list all;
    uint64_t made; /* how many lists there ever were, when they were read */
    char *last;    /* path of the newest; NULL: there was none */
};

void copy_acls_init(struct copy_acls *l);
void copy_acls_fini(struct copy_acls *l);
/* Those that came since the last time. 0, or what went wrong. */
int copy_acls_read(struct copy_acls *l, tl_client *client);
/* Fills in n->acl and n->aversion, by path and czxid. */
void copy_acls_look_up(const struct copy_acls *l, struct copy_node *n);

/* A transaction in the making. */
struct copy_ops {
    tl_op *at;
    size_t count, size;
    struct list texts; /* what `at` borrows from that has no other owner */
    bool marks;
};
void copy_ops_init(struct copy_ops *ops);
void copy_ops_fini(struct copy_ops *ops);
void copy_ops_add(struct copy_ops *ops, const tl_op *op);

/* Behind the op that makes the node, or at any place if it is there already. */
void copy_acls_write(const struct copy_acls *l, const struct copy_change *change,
                     struct copy_ops *ops);

#endif
