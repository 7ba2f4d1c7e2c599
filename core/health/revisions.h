/* revisions.h -- which bundle each host should have. Pure.
 *
 * `tidelock deploy` gives a host a higher revision whenever the description of that host changes.
 * Every bundle lists the revisions of all hosts, as words of the form HOST=NUMBER. An installation
 * stores its host's word in HOST_REVISION, and the list in REVISIONS_NODE. */
#ifndef CORE_HEALTH_REVISIONS_H
#define CORE_HEALTH_REVISIONS_H

#include "core/base/bytes.h"

#define REVISIONS_NODE "/tidelock/bundles"

/* The highest number in the list, or 0. If `host` is not empty, only its words count. */
uint64_t revisions_newest(struct bytes list, struct bytes host);
/* True if the list has a higher number for the host of the word `own`. */
bool revision_is_outdated(struct bytes own, struct bytes list);

#endif
