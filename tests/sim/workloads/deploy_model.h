/* deploy_model.h -- the plain model of the deployment workload (deploy_workload.h): three recipes,
 * their sources, and what the tree must contain when no migration is running.
 *
 *     money   a library. Its revision decides which path the wallet's trigger is bound to.
 *     wallet  requires money, and keeps /m/a/0 ... Each data version appends "+" to all of them.
 *     report  requires wallet, and has the functions that clients call.
 *
 * In the model, a deployment is one step that either happens completely or not at all. */
#ifndef TESTS_SIM_DEPLOY_MODEL_H
#define TESTS_SIM_DEPLOY_MODEL_H

#include "core/kv/kv.h"
#include "tests/sim/world/base.h"

enum deploy_recipe { DEPLOY_MONEY, DEPLOY_WALLET, DEPLOY_REPORT, DEPLOY_RECIPES };
extern const char *const deploy_names[DEPLOY_RECIPES];

enum { DEPLOY_ACCOUNTS = 4, DEPLOY_HISTORY_MAX = 64, DEPLOY_TEXT_MAX = 96 };

enum deploy_flaw {
    DEPLOY_SOUND = 0,
    DEPLOY_FAILS,    /* wallet: its migration raises an error in the last step */
    DEPLOY_STALLS,   /* wallet: its migration forgets the cursor */
    DEPLOY_ENDLESS,  /* wallet: its migration runs until it is aborted */
    DEPLOY_GAP,      /* wallet: it lacks the migration to the version before its own */
    DEPLOY_BREAKING, /* money: the wallet does not load with it */
};

struct deploy_source {
    uint32_t revision; /* 0: there is no source */
    uint32_t version;  /* of the wallet's data */
    enum deploy_flaw flaw;
};

struct deploy_sources {
    struct deploy_source of[DEPLOY_RECIPES];
};

struct deploy_account {
    char value[DEPLOY_TEXT_MAX]; /* empty: it is deleted */
    bool raced;                  /* it was written during the current migration */
};

struct deploy_model {
    struct deploy_sources sources;
    struct deploy_source history[DEPLOY_RECIPES][DEPLOY_HISTORY_MAX];
    uint32_t history_count[DEPLOY_RECIPES];
    struct deploy_account accounts[DEPLOY_ACCOUNTS];
    uint32_t triggered; /* runs of the wallet's trigger */
};

void deploy_source_text(struct buf *out, enum deploy_recipe recipe,
                        struct deploy_source source);
/* What report.get returns with these sources. */
void deploy_view_text(char out[DEPLOY_TEXT_MAX], const struct deploy_sources *sources);

/* A deployment has taken effect. If a client's write raced with its migration, either order is
 * correct, and the model takes the one that `tree` shows. */
void deploy_model_apply(struct deploy_model *m, const struct deploy_sources *next,
                        struct kv_view *tree);
/* Checks D1 to D4. `waiting` calls have taken a seat. */
void deploy_model_check(struct world *w, struct deploy_model *m, struct kv_view *tree,
                        uint32_t waiting);

#endif
