/* four_letter.h -- ZooKeeper's four-letter commands.
 *
 * A connection that starts with such a command gets a text response and is closed.
 * Monitoring tools and some clients parse the text, so it has ZooKeeper's format. It
 * describes this server and the connections to its ZooKeeper port. */
#ifndef CORE_SERVER_CLIENTS_ZOOKEEPER_FOUR_LETTER_H
#define CORE_SERVER_CLIENTS_ZOOKEEPER_FOUR_LETTER_H

#include "core/server/clients/zookeeper/conn_state.h"

/* Returns false if `four` is not a command. */
bool zk_four_letter(struct conn *c, struct bytes four);

enum { ZK_ADDRESS_TEXT_MAX = 64 };
/* Formats the client's address as "/HOST:PORT", and returns `text`. */
const char *zk_client_address(struct conn *c, char text[ZK_ADDRESS_TEXT_MAX]);

#endif
