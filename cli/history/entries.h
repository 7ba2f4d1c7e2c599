/* entries.h -- what the history commands share: the flag --at, and reading a history page by page. */
#ifndef CLI_HISTORY_ENTRIES_H
#define CLI_HISTORY_ENTRIES_H

#include "cli/common/remote.h"

struct moment {
    const char *field; /* "zxid" or "time_ms", as the protocol names it */
    uint64_t value;
    bool may_be_age; /* it is a bare number, and so small that it may lack a unit */
};

/* Reads --at. Returns 0, or prints the mistake and returns the exit status. */
int moment_parse(const struct options *o, struct moment *m);

/* Calls `fn` with the result of `history.get`. If the server does not know the value, it asks the
 * others. Returns 0, or an error code with remote->message: ERR_BAD_OPTION if the cluster never had
 * such a moment. */
int moment_read_value(const struct options *o, struct remote *remote, struct moment at,
                      remote_result_fn fn, void *ctx);
/* The same for any path, but only from this server, and without the value. */
int moment_probe(const struct options *o, struct remote *remote, struct moment at,
                 const char *path);

struct entries {
    bool (*each)(void *ctx, const msgpack_object *entry); /* false: stop */
    void *ctx;
    uint64_t page_size; /* 0: the server's default */
    bool recursive;
    bool is_partial; /* the result: permissions have hidden some entries */
};

/* Visits the entries of the command's path, the newest first. At a gap, it continues with the server
 * that knows the most. Returns 0, or an error code with remote->message. */
int entries_read(const struct options *o, struct remote *remote, struct entries *e);
bool entry_is(const msgpack_object *entry, const char *kind);
bool entry_is_change(const msgpack_object *entry);

/* Like ask_conclude(), but without the general texts of errors that mean something else here. */
int history_conclude(const struct options *o, struct remote *remote, int code,
                     struct buf *text);

#endif
