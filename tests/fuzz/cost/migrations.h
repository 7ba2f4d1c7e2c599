/* migrations.h -- the steps that run data migrations. */
#ifndef TESTS_FUZZ_COST_MIGRATIONS_H
#define TESTS_FUZZ_COST_MIGRATIONS_H

#include "tests/fuzz/requests/client.h"

/* Migrates a family's members while nodes with triggers expire. Reports "endless migration". */
void migration(struct client *c);
/* A migration waits for a later one while another user is active. Reports the same finding. */
void chained_migrations(struct client *c);

#endif
