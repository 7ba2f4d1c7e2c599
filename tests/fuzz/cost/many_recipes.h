/* many_recipes.h -- the steps in which the number of recipes is large. */
#ifndef TESTS_FUZZ_COST_MANY_RECIPES_H
#define TESTS_FUZZ_COST_MANY_RECIPES_H

#include "tests/fuzz/requests/client.h"

/* Puts, uses and removes recipes with ever new names, to show what the servers keep of them. */
void recipe_churn(struct client *c);
/* An administrator puts recipes that name many libraries, and one more through a new leader. */
void kept_recipes(struct client *c);
/* Recipes with ever new names set timers, before or after their removal. */
void removed_recipes(struct client *c);
/* Many recipes have large sources, histories or migration records, and one request concerns all. */
void heavy_recipes(struct client *c);
/* The trigger of an automatic deletion writes a node that many triggers are bound to. */
void trigger_fan(struct client *c);

#endif
