/* host.h -- the state that the steps of `tidelock deploy install` share.
 *
 * The functions that return an int print any error, and return the exit status. */
#ifndef CLI_DEPLOY_HOST_H
#define CLI_DEPLOY_HOST_H

#include "cli/common/probe.h"
#include "cli/deploy/bundle.h"
#include "cli/deploy/files.h"

#define SEE_LOG     "read `journalctl -u tidelockd`, and repeat this command"
#define NOT_CHANGED "; nothing was changed"

enum { HOST_POLL_US = 100000 };

struct host {
    struct options o; /* with the local server's socket */
    struct host_bundle bundle;
    char socket[HOST_BUNDLE_VALUE_MAX + 32];
    bool has_systemd;
    uint64_t until_ms; /* no step waits longer */
};

/* False if the local server does not respond. */
bool host_probe(const struct host *h, struct probe *p);
/* Asks another server, with the certificate and the CAs in the file `pem`. */
bool host_probe_other(struct bytes address, const char *pem, struct probe *p);
/* Takes the next client address off the value of `join` or `members`. False at the end. */
bool host_next_address(struct bytes *addresses, char out[SERVER_TEXT_MAX]);
/* Appends the node's data, and a space, from each other host that responds. It needs no leader. */
void host_peek_others(const struct host *h, const char *path, struct buf *data);
/* Appends the peer addresses that the restored server at `address` waits for (rival_check.h). */
void host_put_awaited(const char *address, struct buf *peers);
bool host_has_data(const struct host *h);
bool host_is_forced(const struct host *h);
/* Sleeps briefly. False if the time is up, or the command was interrupted. */
bool host_may_wait(const struct host *h);

/* Runs tidelockd. `words` begins with a free element, and ends with NULL. Returns its exit status,
 * or CLI_FAILED after a message if it is not installed. */
int host_run_server(const struct host *h, const char **words);
#define HOST_RUN_SERVER(h, ...)                                                            \
    host_run_server(h, (const char *[]){ NULL, __VA_ARGS__, NULL })

/* Call it before each change that the server needs a restart for. It sets the time of HOST_UNFINISHED. */
int host_mark_unfinished(const struct host *h);
int host_stop_server(const struct host *h);

/* Installs a bundle with `erase`. */
int host_erase(struct host *h);

#endif
