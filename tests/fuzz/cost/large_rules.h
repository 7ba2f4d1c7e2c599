/* large_rules.h -- many permission rules, and their changes while the user has watches and denials. */
#ifndef TESTS_FUZZ_COST_LARGE_RULES_H
#define TESTS_FUZZ_COST_LARGE_RULES_H

#include "tests/fuzz/requests/client.h"

void large_rules(struct client *c);
/* Adds the users with CERT_NUMBERED, who inherit the rules of `ann` and of the role. */
void large_rules_add_users(uint32_t count);
void large_rules_put_role(void);
/* The write's event arrives before the server has checked its watches against the new role. */
void large_rules_change_before_write(const char *path);
/* Many users with long rules, and the requests that read them all. */
void all_users(struct client *unused);
/* Pipelined listings of deep paths, each of which is checked against many deep rules. */
void hidden_rows(struct client *c);

#endif
