/* words.h -- the four-letter words: a connection that begins with one gets a text and ends.
 * Monitors, shells and some clients read them, so their form is ZooKeeper's. What they show
 * is of this server, and of the connections of this port. */
#ifndef CORE_SERVER_CLIENTS_ZOOKEEPER_WORDS_H
#define CORE_SERVER_CLIENTS_ZOOKEEPER_WORDS_H

#include "core/server/clients/zookeeper/memory.h"

/* False: it is none. */
bool zk_word(struct conn *c, struct bytes four);

#endif
