/* settings.h -- reads the `key = value` lines of a text, which may also have PEM blocks. */
#ifndef CLI_DEPLOY_SETTINGS_H
#define CLI_DEPLOY_SETTINGS_H

#include "core/base/pem.h"
#include "core/base/setting.h"
#include "core/client/protocol/servers.h"

enum { CLIENT_PORT = 7400, PEER_PORT = 7401, ADMIN_PORT = 7402 };

/* for (struct settings each = settings_of(text); settings_next(&each);) use(each.at); */
struct settings {
    struct pem_reader reader;
    struct setting at;
    struct bytes line;
    const char *mistake; /* why the loop has ended early, at reader.line; or NULL */
};

static inline struct settings settings_of(struct bytes text)
{
    return (struct settings){ .reader.rest = text };
}

bool settings_next(struct settings *each);

/* The key's last value. Its `ptr` is NULL if there is none. */
struct bytes settings_find(struct bytes text, const char *key);
bool settings_contain(struct bytes text, const struct setting *s);

/* The first address of the setting `advertised`, or else of `listening`. `port` is the default. */
bool settings_address(struct bytes text, const char *advertised, const char *listening,
                      int port, struct server *s);
/* The address by which the cluster knows a server with these settings, or "". */
void settings_peer(struct bytes text, char out[SERVER_TEXT_MAX]);

/* `words` are separated by spaces. */
bool word_is_among(const char *word, const char *words);

/* `items` are separated by commas. Ignores case, as DNS does. */
bool item_is_among(struct bytes item, struct bytes items);

/* With these keys a server finds its cluster. They no longer matter once it is a member. */
#define MEMBERSHIP_KEYS "id members bootstrap join"

#endif
