/* removed_members.h -- where the cluster records the servers that an operator removed.
 *
 * `tidelock member remove` creates a child that is named after the server's peer address. A
 * server with that address joins only if the operator asks for it, and then deletes the node.
 * The data is the number of the member list before the removal, in decimal. */
#ifndef CORE_BASE_REMOVED_MEMBERS_H
#define CORE_BASE_REMOVED_MEMBERS_H

#define REMOVED_MEMBERS "/tidelock/removed"

#endif
