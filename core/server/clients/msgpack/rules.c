#include "core/server/clients/msgpack/rules.h"

#include <stdio.h>

#include "core/access/recipe_words.h"
#include "core/server/clients/meter.h"
#include "core/server/clients/read_auth.h"
#include "core/server/clients/msgpack/fields.h"
#include "core/server/clients/msgpack/requests_inside.h"
#include "core/tree/node.h"
#include "core/tree/path.h"

static bool is_recipe(void *ctx, struct bytes name)
{
    struct queries *q = ctx;

    if (q->scripts == NULL || q->scripts->has == NULL) return true;
    tx_reset(&q->tx);
    return q->scripts->has(q->scripts, &q->tx, q->machine->level.number, name);
}

/* --- allow and deny --- */

/* user.allow and user.deny have the same arguments, so USER_ALLOW serves both. */
static int check_user(struct rpc_values *v, const struct job *j, struct bytes path)
{
    if (!access_name_fits(v->USER_ALLOW.name.bytes)) {
        return requests_refuse(v, ERR_BAD_PARAMS,
                               "a user name must be 1 to 64 letters, digits, _ and -");
    }
    /* Check the permission first, so that the error does not reveal whether the user exists. */
    if (permission_check(conn_authorize(j->conn), PERMISSION_ADMIN, path)) return 0;
    snprintf(v->why, sizeof v->why, "this request requires the `admin` permission on %.*s",
             (int) path.len, (const char *) path.ptr);
    return ERR_NOT_PERMITTED;
}

static int edit_text(struct rpc_values *v, const struct job *j, struct bytes old,
                     struct buf *text)
{
    const struct rules_source source = { .ctx = driver_queries(j->conn->service->driver),
                                         .is_recipe = is_recipe };
    struct buf line = { 0 }, spelled = { 0 };

    if (v->USER_ALLOW.rule.bytes.len > RULES_BYTES_MAX)
        return requests_refuse(v, ERR_TOO_LARGE, "a rule must not exceed 64 KiB");
    buf_put_text(&line, j->method == METHOD_USER_ALLOW ? "allow " : "deny ");
    buf_put_bytes_raw(&line, v->USER_ALLOW.rule.bytes);
    (void) rules_spell_cluster_words(buf_bytes(&line), &source, &spelled);
    const enum rules_edit_result result =
        rules_edit(old, buf_bytes(&spelled), v->USER_ALLOW.remove.number != 0, text);

    buf_fini(&line);
    buf_fini(&spelled);
    if (result == RULES_NOT_FOUND) {
        return requests_refuse(v, ERR_NO_NODE,
                               "this user has no such rule: see `tidelock user list`");
    }
    if (result != RULES_INVALID) return 0;
    buf_put_u8(text, '\0');
    return requests_refuse(v, ERR_BAD_PARAMS, (const char *) text->ptr);
}

/* The user `anybody` has no key, so its node is created when it gets its first rule. */
static int want_edit(struct rpc_values *v, const struct job *j, struct want *w,
                     struct buf *text)
{
    struct node n;

    if (node_read(driver_view(j->conn->service->driver), w->path, &n)) {
        w->kind = WANT_SET;
        w->version = n.version;
        return edit_text(v, j, n.data, text);
    }
    if (!bytes_equal(v->USER_ALLOW.name.bytes, BYTES_LIT(PRINCIPAL_ANYBODY_NAME))) {
        return requests_refuse(v, ERR_NO_NODE,
                               "there is no such user: create it with `tidelock user add`");
    }
    w->kind = WANT_CREATE;
    w->flags = TX_PARENTS;
    return edit_text(v, j, BYTES_LIT(""), text);
}

int rules_request(struct requests *q, struct rpc_values *v, struct job *j)
{
    struct buf path = { 0 }, text = { 0 };
    struct request r = { .kind = REQUEST_WRITE, .single = true };

    path_join(&path, BYTES_LIT(ACCESS_USERS), v->USER_ALLOW.name.bytes);
    struct want w = { .path = buf_bytes(&path) };
    int code = check_user(v, j, w.path);

    if (code == 0) code = want_edit(v, j, &w, &text);
    if (code == 0) code = write_begin(q, v, &v->USER_ALLOW.write, &r, j);
    if (code == 0) {
        w.data = buf_bytes(&text);
        write_put_want(q, &r, &w);
        code = write_end(q, v, &r, j);
    }
    buf_fini(&path);
    buf_fini(&text);
    return code;
}

/* --- user.can --- */

int rules_ask(struct rpc_values *v, struct job *j)
{
    buf_put_bytes(&j->body, v->USER_CAN.name.bytes);
    buf_put_bytes(&j->body, v->USER_CAN.right.bytes);
    buf_put_bytes(&j->body, v->USER_CAN.path.bytes);
    return requests_level(v, &v->USER_CAN.read, j);
}

static bool is_known(struct queries *q, struct bytes word)
{
    enum cluster_permission cluster;
    struct bytes recipe, function;

    if (cluster_permission_of_word(word, &cluster) || own_names(word).ptr != NULL)
        return true;
    recipe_word_split(word, &recipe, &function);
    return right_of(word) != 0 || is_recipe(q, recipe);
}

/* Turns `backup` or `monitor` into @backup or @monitor, unless a recipe has that name. */
static struct bytes spell_word(struct queries *q, struct bytes word)
{
    enum cluster_permission cluster;

    if (!cluster_permission_find(word, &cluster) || is_recipe(q, word)) return word;
    return bytes_str(cluster_permission_word(cluster));
}

static int refuse(struct buf *out, const struct job *j, int code, const char *why)
{
    rpc_error(out, j->id, code, why);
    return code;
}

static void put_rule(struct buf *out, const char *name, const struct buf *rule)
{
    pack_cstr(out, name);
    if (rule->len > 0) pack_str(out, buf_bytes(rule));
    else pack_nil(out);
}

int rules_answer(struct buf *out, const struct job *j)
{
    struct queries *q = driver_queries(j->conn->service->driver);
    struct reader r = reader_of(buf_bytes(&j->body));
    const struct bytes given = read_bytes(&r, SIZE_MAX);
    /* An empty name means the caller, who may not know its own user name. */
    const struct bytes name = given.len > 0 ? given : bytes_str(j->conn->who.name);
    const struct bytes word = spell_word(q, read_bytes(&r, SIZE_MAX));
    const struct bytes path = read_bytes(&r, SIZE_MAX);
    struct permissions_verdict verdict = { 0 };

    if (!bytes_equal(name, bytes_str(j->conn->who.name)) &&
        !conn_require(j->conn, CLUSTER_ADMIN)) {
        return refuse(
            out, j, ERR_NOT_PERMITTED,
            "checking another user's permissions requires the `admin` permission on /");
    }
    if (path_check(path) != 0) return refuse(out, j, ERR_BAD_PATH, path_mistake(path));
    if (!is_known(q, word)) {
        return refuse(out, j, ERR_BAD_PARAMS,
                      "the permission to check must be read, create, write, delete, admin, "
                      "backup, monitor or the name of a recipe");
    }
    meter_add(j->conn, RULES_MAX); /* charges for finding the deciding rule */
    permissions_explain(&q->permissions, q->machine->tally.access_zxid, name, word, path,
                        &verdict);
    rpc_response_begin(out, j->id);
    pack_map(out, 5);
    put_bool(out, "exists", verdict.exists);
    put_bool(out, "can", verdict.can);
    put_rule(out, "rule", &verdict.rule);
    put_rule(out, "needs", &verdict.needs);
    put_uint(out, "zxid", driver_zxid(j->conn->service->driver));
    buf_fini(&verdict.rule);
    buf_fini(&verdict.needs);
    return 0;
}
