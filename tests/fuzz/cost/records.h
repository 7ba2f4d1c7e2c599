/* records.h -- the step that makes the server store records which no quota counts. */
#ifndef TESTS_FUZZ_COST_RECORDS_H
#define TESTS_FUZZ_COST_RECORDS_H

#include "tests/fuzz/requests/client.h"

/* Deletes grants or empties containers again and again, while the user's own data stays small. */
void cleanup_records(struct client *c);

#endif
