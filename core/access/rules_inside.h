/* rules_inside.h -- the compiled form of a user's rules, shared by rules.c and rules_compile.c. */
#ifndef CORE_ACCESS_RULES_INSIDE_H
#define CORE_ACCESS_RULES_INSIDE_H

#include "core/access/key.h"
#include "core/access/rules.h"

enum { RECIPES_MAX = 64 - PERMISSIONS_COUNT };

/* A node in the tree of rule paths: one path component, and the permissions that rules give it. */
struct rule_place {
    uint32_t parent; /* the index of the previous component */
    struct bytes part;
    uint64_t allowed, denied;           /* here and below */
    uint64_t allowed_here, denied_here; /* by rules with `only` */
    bool any_below;                     /* a child component is a star */
    bool ends;                          /* it has no child components */
};

struct line {
    bool denies, only;
    uint64_t words;
    struct bytes text, path;
    struct bytes owns; /* the names in an `own` rule; else null */
};

struct rules {
    struct rule_place *places; /* the first is the root */
    uint32_t places_count, places_cap;
    uint32_t *table; /* a hash table of indexes by parent and component; 0: empty */
    uint32_t table_size;
    struct line *lines;
    uint32_t lines_count;
    struct bytes recipes[RECIPES_MAX];
    uint32_t recipes_count;
    char user[ACCESS_NAME_MAX + 1];
    bool deploys;            /* some rule could allow storing a recipe */
    struct buf yielded;      /* expanded own names of users whose name begins with `user` */
    struct buf texts, paths; /* owns the text that lines and recipes borrow */
};

/* Builds the tree of path components, once all lines have been read. */
void rules_place(struct rules *r);

#endif
