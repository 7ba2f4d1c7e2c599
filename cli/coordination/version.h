/* version.h -- one version of a configuration, in JSON. */
#ifndef CLI_COORDINATION_VERSION_H
#define CLI_COORDINATION_VERSION_H

#include "core/base/bytes.h"
#include "core/client/tidelock.h"

/* A line {"path", "version", "data" or "data_base64", "zxid", "time", "size", "session"};
 * session is null when nobody knows whose it is. */
void version_put_json(struct buf *out, struct bytes path, const tl_version *v);

/* The data alone as JSON: a string, of its base64 form when it is not UTF-8. */
void version_put_data(struct buf *out, struct bytes data);

#endif
