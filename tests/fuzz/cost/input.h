/* input.h -- one input: a secured cluster, some steps of one user, and the expiry of it all. */
#ifndef TESTS_FUZZ_COST_INPUT_H
#define TESTS_FUZZ_COST_INPUT_H

#include <stdbool.h>
#include <stdint.h>

extern bool input_prints_steps, input_has_user_limits;

void input_run(uint64_t seed); /* once in a process */
/* The oracles for the leader's accounts. They also run after each step. */
void input_check_charges(void);

extern const struct step *input_first_step; /* of every input; may be NULL */

#endif
