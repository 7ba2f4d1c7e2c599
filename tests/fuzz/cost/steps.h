/* steps.h -- the amplifiers. Each step makes one or two quantities large. */
#ifndef TESTS_FUZZ_COST_STEPS_H
#define TESTS_FUZZ_COST_STEPS_H

#include "tests/fuzz/requests/client.h"

enum { STEP_WORK = 1000000000 }; /* a step stops sending after this much */

struct step {
    const char *name;
    void (*run)(struct client *c); /* a native client of the user */
    uint32_t at_first; /* its chance to run on each family at the start, in percent */
    uint32_t weight;   /* among the steps that follow, at most 8 */
};

extern const struct step STEPS[];
extern const size_t STEPS_COUNT;
extern const struct step *steps_current;

void steps_prepare(void); /* the user, its permissions and load.lua */
/* False: a small write of an administrator is not applied within seconds. */
bool steps_can_write(void);

/* Other steps use these as well. */
void change_leader(struct client *c);
void end_session(struct client *c);
void fill_directory(struct client *c);
/* Every method that needs no node, as the user or as an operator who looks at the cluster. */
void every_listing(struct client *c);

#endif
