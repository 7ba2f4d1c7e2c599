/* clients.h -- clients that ask the replica itself and know their requests as bytes: each
 * holds a session, asks several things at once, and never gives up. */
#ifndef TESTS_SIM_CLIENTS_H
#define TESTS_SIM_CLIENTS_H

#include "core/base/bytes.h"

struct server;
struct world;

enum { SIM_CLIENTS_MAX = 6 };

void clients_start(struct world *w);
void clients_fini(struct world *w);
void clients_answer(struct server *n, uint64_t tag, int code, struct bytes result);
void clients_ready(struct server *n, uint64_t tag, int code);
void clients_server_ends(struct world *w, uint32_t id); /* and with it their connections */
void clients_pause(struct world *w, uint64_t ms);       /* one of them */
void clients_ask_twice(struct world *w); /* what is open, at other servers too */
void clients_heal(struct world *w);      /* all wake, and go to servers that must get on */
/* All to this server; those that only read stay where they are. */
void clients_move(struct world *w, uint32_t id);
/* From now on half of them only read, at this server, whatever comes; 0: none any more. */
void clients_read_at(struct world *w, uint32_t id);
void clients_prove(struct world *w); /* each does one more write, to be answered */
bool clients_proved(const struct world *w);
void clients_stop(struct world *w); /* no new requests; finish what is open */
bool clients_idle(struct world *w);
void clients_print(const struct world *w); /* those that are not idle */
/* This leader let a session expire. */
void clients_expired(struct world *w, uint64_t session, const struct server *leader);
void clients_check_end(struct world *w);
void clients_refounded(struct server *n); /* they are others, and go to this one */

#endif
