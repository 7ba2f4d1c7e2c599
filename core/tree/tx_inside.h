/* tx_inside.h -- what tx.c (single nodes), tx_subtree.c and tx_quota.c share. */
#ifndef CORE_TREE_TX_INSIDE_H
#define CORE_TREE_TX_INSIDE_H

#include "core/tree/tx.h"

/* What an op may take in the log beyond its path and data: kind, lengths, owner, life. */
enum { OP_HEAD_BYTES_MAX = 48 };

void tx_why(struct tx *t, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Notes the read, and asks for no right: another one was there already. The path is valid. */
bool tx_find(struct tx *t, struct bytes path, struct node *n);
/* The same, but the node may lack its data (node.h). */
bool tx_find_head(struct tx *t, struct bytes path, struct node *n);

/* Adds an op that the server needs for its own records. It counts against no limit on ops. */
void tx_append_uncounted(struct tx *t, const struct op *op);
/* Creates such a directory if it is missing. False: an administrator has put an ephemeral node there. */
bool tx_ensure_directory(struct tx *t, struct bytes path, enum node_life life);
/* Makes the node `n` at `path` persistent if it is transient or attached: D2 of transient.h. */
void tx_keep(struct tx *t, struct bytes path, const struct node *n);
/* Deletes the node `n` at `path` on request, and starts its lock delay: X6. Returns the result of
 * grant_record_end(). */
uint64_t tx_remove(struct tx *t, struct bytes path, const struct node *n);
/* 0, or ERR_NOT_PERMITTED if the node `n` at `path` is protected by X5. */
int tx_ask_owner(struct tx *t, struct bytes path, const struct node *n);

/* Checks the ACL of the parent of the existing node at `path`, which decides about deleting it. */
int tx_ask_parent_acl(struct tx *t, struct bytes path);

/* Room for `count` more ops that hold `bytes` of paths and data. */
int tx_check_room(struct tx *t, uint64_t count, uint64_t bytes);
/* ... `right`: what is to be done there. */
int tx_check_writable(struct tx *t, enum permission right, struct bytes path);
int tx_check_not_root(struct tx *t, struct bytes path);
/* ERR_OVER_QUOTA when so much more at `path` is too much somewhere; tx->why says where. */
int tx_check_quotas(struct tx *t, struct bytes path, uint64_t nodes, uint64_t bytes);

#endif
