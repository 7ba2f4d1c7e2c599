/* directory.h -- the operator's directory, which describes a cluster.
 *
 *     cluster.conf   the settings of all hosts
 *     HOST.conf      the settings of one host. These files are the list of hosts.
 *     files/         files that every host gets
 *     ca.key, ca.pem, retired-cas.pem, admin.access
 *     rebuilds       the IDs of its latest restores and recoveries (cli/backup/choice.h)
 *     HOST.bundle    derived from the above. It keeps its certificate while that is valid.
 *
 * Release 0.4.0 wrote no HOST.conf, so opening derives them from the bundles and admin.access.
 * Each file is replaced atomically, and repeating a command completes an interrupted one.
 *
 * The functions that return an int print any error, and return the exit status. */
#ifndef CLI_DEPLOY_DIRECTORY_H
#define CLI_DEPLOY_DIRECTORY_H

#include "cli/deploy/files.h"
#include "cli/deploy/settings.h"

#define DIRECTORY_COMMON  "cluster.conf"
#define DIRECTORY_RETIRED "retired-cas.pem"
#define HOST_CONF_HEADING "# Settings of this host only. They override cluster.conf.\n"

enum { HOST_BYTES_MAX = 200, DIRECTORY_HOSTS_MAX = 64 };

struct deploy_dir {
    const struct options *o;
    const char *path;
    char hosts[DIRECTORY_HOSTS_MAX][HOST_BYTES_MAX + 1]; /* sorted */
    size_t count;
};

/* Locks the directory until the process exits. */
int directory_open(struct deploy_dir *d, const struct options *o, const char *path);
/* Returns the directory's spelling of the host, or NULL. */
const char *directory_find(const struct deploy_dir *d, const char *host);

/* Adds the host, unless it is there, and appends the lines `settings` to its file. */
int directory_add(struct deploy_dir *d, const char *host, struct bytes settings);
/* Removes the host, and replaces its bundle with one that erases it. */
int directory_remove(struct deploy_dir *d, const char *host);
/* Deletes the settings with one of `keys` from the files of all hosts. */
int directory_drop_settings(const struct deploy_dir *d, const char *keys);
/* Appends the value that the host's own file has for `key`. Returns false if it has none. */
bool directory_put_setting(struct buf *value, const struct deploy_dir *d, const char *host,
                           const char *key);
/* Appends the peer addresses of all hosts, each followed by a comma. */
void directory_put_peers(struct buf *peers, const struct deploy_dir *d);

int host_name_check(const struct options *o, const char *host);
/* The hosts are the words after the first. Checks the one at `at`, and that it repeats no earlier one. */
int host_list_check(const struct options *o, size_t at);
/* Ignores case, and the spelling of an IP address. */
bool host_is_same(const char *a, const char *b);
void host_put_address(struct buf *text, const char *host, int port);
/* The addresses that a host's server advertises, or did before it was removed. */
void directory_client_of(const struct deploy_dir *d, const char *host,
                         char out[SERVER_TEXT_MAX]);
void directory_peer_of(const struct deploy_dir *d, const char *host,
                       char out[SERVER_TEXT_MAX]);
/* The settings that follow from a host's name. */
void host_put_defaults(struct buf *text, const char *host);

#endif
