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
    uint64_t made; /* how many ACLs were ever created, as of the last read */
    char *last;    /* path of the newest; NULL: there was none */
};

void copy_acls_init(struct copy_acls *l);
void copy_acls_fini(struct copy_acls *l);
/* Reads the ACLs created since the last call. Returns 0 or an error code. */
int copy_acls_read(struct copy_acls *l, tl_client *client);
/* Fills in n->acl and n->aversion, by path and czxid. */
void copy_acls_look_up(const struct copy_acls *l, struct copy_node *n);

/* A transaction under construction. */
struct copy_ops {
    tl_op *at;
    size_t count, size;
    struct list texts; /* owns the strings that `at` borrows and nothing else owns */
    bool marks;
};
void copy_ops_init(struct copy_ops *ops);
void copy_ops_fini(struct copy_ops *ops);
void copy_ops_add(struct copy_ops *ops, const tl_op *op);

/* Call after adding the operation that creates the node, or at any point if it exists. */
void copy_acls_write(const struct copy_acls *l, const struct copy_change *change,
                     struct copy_ops *ops);

#endif
