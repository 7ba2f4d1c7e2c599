#include "tests/fuzz/cost/large_rules.h"

#include <stdio.h>

#include "core/access/denials.h"
#include "core/access/principal.h"
#include "core/access/rule.h"
#include "core/machine/script.h"
#include "core/tree/node.h"
#include "tests/fuzz/cost/shape.h"
#include "tests/fuzz/cost/steps.h"
#include "tests/fuzz/cost/traffic.h"
#include "tests/fuzz/cost/writing.h"
#include "tests/fuzz/requests/choices.h"

#define ROLE    "large"
#define WATCHED SCRIPT_DIRECTORY "/last"

void large_rules_put_role(void)
{
    struct client *admin = &clients[CLIENT_ADMIN];
    static const char *const forms[] = { "deny read /x/n%u\n", "allow read /*/*/*/*/n%u\n",
                                         "allow own a b c* ${user}d n%u /y\n" };
    const char *form = CHOOSE_IN(forms);
    struct buf text = { 0 };

    for (uint32_t i = shape_amount(RULES_MAX - 50); i > 0; i--) buf_printf(&text, form, i);
    buf_put_text(&text, "allow own last /y\ndeny read /x\n");
    traffic_begin(admin);
    put_node(admin, BYTES_LIT(ACCESS_USERS "/" ROLE), value_keep(&text));
    flush(admin);
}

void large_rules_change_before_write(const char *path)
{
    struct client *admin = &clients[CLIENT_ADMIN];

    traffic_begin(admin);
    put_node(admin, BYTES_LIT(ACCESS_USERS "/" ROLE), BYTES_LIT("deny read /x"));
    put_node(admin, bytes_str(path), BYTES_LIT(""));
    flush(admin);
}

void large_rules_add_users(uint32_t count)
{
    struct client *admin = &clients[CLIENT_ADMIN];
    char path[64], cert[32];

    traffic_begin(admin);
    put_node(admin, BYTES_LIT(ACCESS_USERS "/" ROLE), BYTES_LIT(""));
    for (uint32_t i = 0; i < count; i++) {
        struct buf params = { 0 };

        snprintf(path, sizeof path, ACCESS_USERS "/u%03u", i);
        snprintf(cert, sizeof cert, CERT_NUMBERED, i);
        pack_array(&params, 2);
        pack_cstr(&params, path + sizeof ACCESS_USERS);
        pack_map(&params, 1);
        pack_cstr(&params, "cert");
        pack_cstr(&params, cert);
        msgpack_send(admin, METHOD_USER_ADD, &params);
        put_node(admin, bytes_str(path), BYTES_LIT("like ann\nlike " ROLE));
    }
    flush(admin);
}

static void inherit_role(struct client *admin)
{
    const struct bytes path = BYTES_LIT(ACCESS_USERS "/ann");
    struct buf text = { 0 };
    struct node n;

    if (!node_read(cluster_view(), path, &n)) return;
    buf_put_bytes_raw(&text, n.data);
    buf_put_text(&text, "\nlike " ROLE);
    traffic_begin(admin);
    put_node(admin, path, value_keep(&text));
    flush(admin);
}

static void report_denials(struct client *c, struct client *admin)
{
    const uint32_t len = shape_amount(PATH_BYTES_MAX - 16);
    struct buf params = { 0 }, path = { 0 };

    traffic_begin(c);
    for (uint32_t i = shape_amount(DENIALS_MAX); i > 0; i--) {
        buf_printf(&path, "/x/%0*u", (int) len, i);
        pack_array(&params, 1);
        pack_str(&params, buf_bytes(&path));
        msgpack_send(c, METHOD_GET, &params);
        buf_fini(&path);
    }
    flush(c);
    traffic_begin(admin);
    pack_array(&params, 0);
    msgpack_send(admin, METHOD_USER_REFUSED, &params);
    flush(admin);
}

static void add_watches(struct client *c, const char *path, uint32_t count)
{
    struct buf params = { 0 };

    pack_array(&params, 1);
    pack_array(&params, count);
    for (; count > 0; count--) {
        pack_array(&params, 2);
        pack_uint(&params, ++shape_cursor);
        pack_cstr(&params, path);
    }
    msgpack_send(c, METHOD_WATCH_MANY, &params);
}

/* An event makes the server check the connection's other watches against the new rules. */
static void change_rules(struct client *c, struct client *admin)
{
    const char *path = one_in(2) ? WATCHED : SHAPE_ROOT "/none";
    const char *user = one_in(2) ? ACCESS_USERS "/" ROLE : ACCESS_USERS "/unrelated";

    traffic_begin(c);
    add_watches(c, SHAPE_ROOT, 1);
    for (uint32_t i = shape_amount(CONN_WATCHES_MAX / WATCH_MANY_MAX / 2); i > 0; i--)
        add_watches(c, path, WATCH_MANY_MAX);
    flush(c);
    traffic_allow(STEP_WORK);
    if (one_in(2)) large_rules_put_role();
    traffic_begin(admin);
    for (uint32_t i = shape_amount(500); i > 0; i--) {
        put_node(admin, BYTES_LIT(SHAPE_ROOT), BYTES_LIT(""));
        put_node(admin, bytes_str(user), BYTES_LIT("allow own last /y"));
    }
    flush(admin);
}

void large_rules(struct client *c)
{
    struct client *admin = &clients[CLIENT_ADMIN];

    large_rules_put_role();
    inherit_role(admin);
    (one_in(3) ? report_denials : change_rules)(c, admin);
}

static void ask_about_user(enum method method, const char *user)
{
    struct buf params = { 0 };

    pack_array(&params, user != NULL);
    if (user != NULL) pack_cstr(&params, user);
    traffic_begin(&clients[CLIENT_ADMIN]);
    msgpack_send(&clients[CLIENT_ADMIN], method, &params);
    flush(&clients[CLIENT_ADMIN]);
}

void all_users(struct client *unused)
{
    struct client *admin = &clients[CLIENT_ADMIN];
    struct buf text = { 0 };
    char path[64];

    (void) unused;
    for (uint32_t i = shape_amount(100); i > 0; i--) buf_printf(&text, "# %0600u\n", i);
    const struct bytes rules = value_keep(&text);

    traffic_begin(admin);
    for (uint32_t i = shape_amount(4000); i > 0; i--) {
        snprintf(path, sizeof path, ACCESS_USERS "/many%u", i);
        put_node(admin, bytes_str(path), rules);
    }
    flush(admin);
    ask_about_user(METHOD_USER_REMOVE, "many1");
    ask_about_user(METHOD_USER_LIST, NULL);
}

enum { DEEP_RULES = 128, MIRRORS = 64, LISTINGS = 1000 };

/* Every rule matches /a/a/... up to its last name, with wildcards in other places. */
static struct bytes deep_rules(uint32_t depth)
{
    struct buf text = { 0 };

    for (uint32_t i = 0; i < DEEP_RULES; i++) {
        buf_put_text(&text, "allow read ");
        for (uint32_t level = 0, bits = i; level < depth; level++, bits >>= 1)
            buf_put_text(&text, bits & 1 ? "/*" : "/a");
        buf_put_text(&text, "/x\n");
    }
    return value_keep(&text);
}

static void enable_deep_mirror(uint32_t depth, uint32_t number)
{
    struct buf path = { 0 }, params = { 0 };

    shape_put_repeated(&path, "/a", depth);
    buf_printf(&path, "/%u", number);
    pack_array(&params, 1);
    pack_str(&params, value_keep(&path));
    msgpack_send(&clients[CLIENT_ADMIN], METHOD_MIRROR_ENABLE, &params);
}

void hidden_rows(struct client *c)
{
    static struct client reader;
    struct buf batch = { 0 };
    const uint32_t depth = shape_amount(200);

    large_rules_add_users(1);
    traffic_begin(&clients[CLIENT_ADMIN]);
    put_node(&clients[CLIENT_ADMIN], BYTES_LIT(ACCESS_USERS "/u000"), deep_rules(depth));
    for (uint32_t i = 0; i < MIRRORS; i++) enable_deep_mirror(depth, i);
    flush(&clients[CLIENT_ADMIN]);
    reader = (struct client){ .protocol = c->protocol,
                              .identity = IDENTITY_COUNT,
                              .server = c->server };
    client_connect(&reader, true);
    traffic_wait(200);
    reader.batch = &batch;
    for (int i = 0; i < LISTINGS; i++) {
        struct buf params = { 0 };

        pack_array(&params, 0);
        msgpack_send(&reader, METHOD_MIRROR_LIST, &params);
    }
    reader.batch = NULL;
    client_send(&reader, value_keep(&batch));
    traffic_wait(200);
    client_close(&reader);
}
