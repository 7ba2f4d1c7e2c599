/* four_letter.h -- the four-letter words: a connection that begins with one gets a text and ends.
 * Monitors, shells and some clients read them, so their form is ZooKeeper's. What they show
 * is of this server, and of the connections of this port. */
#ifndef CORE_SERVER_CLIENTS_ZOOKEEPER_FOUR_LETTER_H
#define CORE_SERVER_CLIENTS_ZOOKEEPER_FOUR_LETTER_H

#include "core/server/clients/zookeeper/conn_state.h"

/* False: it is none. */
bool zk_four_letter(struct conn *c, struct bytes four);

#endif
