/* auth_rules.c -- handles writes to a user's permission rules. New rules are validated first,
 * so that a typo cannot lock users out. The previous rules are kept. */
#include <stdlib.h>
#include <string.h>

#include "core/access/permissions.h"
#include "core/access/recipe_words.h"
#include "core/base/errors.h"
#include "core/resolver/inside.h"
#include "core/tree/path.h"
#include "core/tree/tx_meter.h"

/* Where the search for users who inherit from a deleted one has paused. */
struct heir_search {
    uint64_t request, access_zxid, paused_ms;
    uint64_t steps;                  /* since a search last ended */
    char after[ACCESS_NAME_MAX + 1]; /* empty: none has */
};

struct auth_rules {
    struct heir_search heir_search;
    struct buf path; /* work space */
};

struct auth_rules *auth_rules_new(void)
{
    return mem_zalloc(sizeof(struct auth_rules));
}

void auth_rules_clear(struct auth_rules *rules)
{
    rules->heir_search = (struct heir_search){ 0 };
}

void auth_rules_free(struct auth_rules *rules)
{
    buf_fini(&rules->path);
    free(rules);
}

/* Returns the user whose rules are stored at this path, or null bytes. */
static struct bytes user_of(struct bytes path)
{
    const struct bytes directory = BYTES_LIT(ACCESS_USERS "/");

    if (path.len <= directory.len || memcmp(path.ptr, directory.ptr, directory.len) != 0) {
        return (struct bytes){ 0 };
    }
    return bytes_of(path.ptr + directory.len, path.len - directory.len);
}

static bool stores_rules(const struct want *w)
{
    return w->kind == WANT_CREATE || w->kind == WANT_CREATE_AS || w->kind == WANT_SET;
}

static bool deletes_rules(const struct want *w)
{
    return w->kind == WANT_DELETE || w->kind == WANT_DELETE_TREE;
}

static int refuse(struct resolver *r, int code, const char *why)
{
    script_result_clear(&r->out);
    buf_put_bytes_raw(&r->out.message, bytes_str(why));
    return code;
}

/* --- validating new rules --- */

enum {
    /* In the units of core/tree/tx_meter.h. One request can read 9 MiB of stored rules. */
    COST_OF_RULES_BYTE = TX_COST_MAX / (9 << 20),
    /* In the units of tx->work: 40 ms for all function names in one request. */
    LOOKUPS_WORK_MAX = 2000,
    LOOKUP_WORK = 2, /* the source is compared with that of the cached recipe */
    /* A load also runs the recipe's top level, which tx->work does not include. */
    LOAD_WORK_MIN = LOOKUPS_WORK_MAX / 8,
};

struct rules_write {
    struct resolver *r;
    struct bytes path;
    struct rules_request *request;
};

/* Reads a user's rules, including the writes of the current transaction. */
static bool text_of(struct resolver *r, struct bytes user, struct bytes *text)
{
    struct node n;

    path_join(&r->rules->path, BYTES_LIT(ACCESS_USERS), user);
    if (!node_read(&r->tx.over.view, buf_bytes(&r->rules->path), &n)) return false;
    *text = n.data;
    return true;
}

/* Once the meter is spent, this finds no user. That ends the check, and rules_validate()
 * reports the cost instead. */
static bool metered_text(void *ctx, struct bytes user, struct bytes *text)
{
    struct resolver *r = ((const struct rules_write *) ctx)->r;

    if (r->tx.cost > TX_COST_MAX || !text_of(r, user, text)) return false;
    tx_charge(&r->tx, COST_OF_WALKED_NODE + COST_OF_RULES_BYTE * text->len);
    return true;
}

/* Returns true if the user's current rules already mention this recipe or function. Such a name
 * is accepted even if it no longer exists, so that a stale rule does not block edits to other
 * rules. */
static bool was_named(struct rules_write *write, struct bytes name)
{
    enum cluster_permission cluster;
    struct rule_reader reader;
    struct bytes text, word;
    bool found = false;

    if (cluster_permission_find(name, &cluster)) return false;
    if (!metered_text(write, user_of(write->path), &text)) return false;
    rule_reader_init(&reader, text, user_of(write->path));
    while (!found && rule_next(&reader)) {
        if (own_names(reader.rule.words).ptr != NULL) continue;
        while (!found && rule_word(&reader.rule.words, &word))
            found = bytes_equal(word, name);
    }
    rule_reader_fini(&reader);
    return found;
}

/* Finding a function may load its recipe. The check only catches typos, so once the request's
 * budget is spent, it is enough that the recipe exists. */
static bool name_exists(struct resolver *r, struct rules_request *request,
                        struct bytes name)
{
    const uint64_t work_first = r->work;
    const uint32_t began_cpu_ms = quarantine_cpu_ms(r->quarantine);
    struct bytes recipe, function;

    recipe_word_split(name, &recipe, &function);
    if (function.ptr == NULL || request->lookup_work >= LOOKUPS_WORK_MAX)
        return r->scripts->has(r->scripts, &r->tx, r->level.number, recipe);
    const bool found = r->scripts->has(r->scripts, &r->tx, r->level.number, name);
    const uint64_t work = r->work - work_first;

    request->lookup_work += work == 0              ? LOOKUP_WORK
                            : work < LOAD_WORK_MIN ? LOAD_WORK_MIN
                                                   : work;
    if (quarantine_cpu_ms(r->quarantine) - began_cpu_ms >= WORK_SLOW_MS)
        request->lookup_work = LOOKUPS_WORK_MAX;
    return found;
}

static bool is_recipe(void *ctx, struct bytes name)
{
    struct rules_write *write = ctx;
    struct resolver *r = write->r;

    return r->scripts == NULL || r->scripts->has == NULL ||
           name_exists(r, write->request, name) || was_named(write, name);
}

static int rules_validate(struct resolver *r, const struct want *w,
                          struct rules_request *request)
{
    struct rules_write write = { r, w->path, request };
    const struct rules_source source = { .ctx = &write,
                                         .is_recipe = is_recipe,
                                         .text_of = metered_text };

    script_result_clear(&r->out);
    const bool good = rules_check(w->data, user_of(w->path), &source, &r->out.message);

    if (r->tx.cost <= TX_COST_MAX) return good ? 0 : ERR_BAD_PARAMS;
    return refuse(
        r, ERR_TOO_LARGE,
        "the request would read more than 9 MiB of stored permission rules, where "
        "a role counts once for each user that inherits it: change fewer users at "
        "once, or shorten the roles");
}

/* Returns true for ephemeral, container and TTL nodes. They must not hold rules, because their
 * automatic deletion would bypass rules_deleted_check(). */
static bool is_temporary(const struct want *w)
{
    return (w->flags & (TX_EPHEMERAL | TX_CONTAINER)) != 0 || w->ttl_ms != 0;
}

int rules_stored_check(struct resolver *r, const struct want *w,
                       struct rules_request *request)
{
    const struct bytes user = user_of(w->path);
    const int code = reserved_write_check(r, w);

    if (code != 0) return code;
    if (w->kind == WANT_COPY && path_is_within(w->to, BYTES_LIT(ACCESS_TOP))) {
        return refuse(
            r, ERR_RESERVED,
            "users and keys cannot be created by copying nodes: create each one with "
            "`tidelock user add`");
    }
    if (user.ptr == NULL) return 0;
    request->deletes |= deletes_rules(w);
    if (!stores_rules(w)) return 0;
    if (is_temporary(w)) {
        return refuse(r, ERR_BAD_OPTION,
                      "permission rules cannot be stored in an ephemeral, container or "
                      "TTL node. To give a user temporary access, run `tidelock user add "
                      "--ttl`");
    }
    if (bytes_equal(user, BYTES_LIT(PRINCIPAL_ADMIN_NAME))) {
        return refuse(r, ERR_BAD_PARAMS,
                      "the user name `admin` is reserved and cannot have permission rules: "
                      "choose another name");
    }
    if (!access_name_fits(user) || (w->flags & TX_SEQUENTIAL) != 0) {
        return refuse(r, ERR_BAD_PATH,
                      "a user name must be 1 to 64 characters long and may contain only "
                      "letters, digits, _ and -");
    }
    return rules_validate(r, w, request);
}

/* --- deleting users --- */

enum {
    HEIR_SEARCH_BYTES_OF_WORK = 2048,
    HEIR_SEARCH_USER_BYTES = 256,     /* for the seek */
    HEIR_SEARCH_STEP_BYTES = 4 << 20, /* about 10 ms */
    HEIR_SEARCH_KEPT_MS = 200,
};

struct deleted_user {
    struct bytes name;
    uint32_t index; /* of the want */
};

struct deleted_users {
    struct deleted_user *at; /* sorted by name */
    size_t count;
};

static int compare_deleted(const void *one, const void *other)
{
    return bytes_cmp(((const struct deleted_user *) one)->name,
                     ((const struct deleted_user *) other)->name);
}

/* Removes the leading bytes that are, or are not, valid in a user name, and returns them. */
static struct bytes take_run(struct bytes *text, bool of_name)
{
    struct bytes run = bytes_of(text->ptr, 0);

    while (run.len < text->len &&
           access_name_fits(bytes_of(run.ptr + run.len, 1)) == of_name)
        run.len++;
    *text = bytes_of(text->ptr + run.len, text->len - run.len);
    return run;
}

/* True if a deleted user's name follows "like" anywhere, even in a comment. This search is much
 * faster than parsing. */
static bool may_inherit(struct bytes text, struct deleted_users deleted)
{
    const struct bytes like = BYTES_LIT("like");
    const uint8_t *at;

    while (text.len > 0 && (at = memmem(text.ptr, text.len, like.ptr, like.len)) != NULL) {
        text = bytes_of(at + like.len, text.len - (size_t) (at + like.len - text.ptr));
        if (take_run(&text, false).len == 0) continue;
        struct bytes rest = text; /* the name may be the next `like` */
        const struct deleted_user role = { .name = take_run(&rest, true) };

        if (bsearch(&role, deleted.at, deleted.count, sizeof role, compare_deleted) != NULL)
            return true;
    }
    return false;
}

/* Returns a deleted user whose rules `heir` inherits, or NULL. */
static const struct deleted_user *deleted_role_of(struct bytes heir, struct bytes text,
                                                  struct deleted_users deleted)
{
    const struct deleted_user *found = NULL;
    struct rule_reader reader;

    if (!may_inherit(text, deleted)) return NULL;
    rule_reader_init(&reader, text, heir);
    while (found == NULL && rule_next(&reader)) {
        const struct deleted_user role = { .name = reader.rule.like };

        if (reader.rule.kind != RULE_LIKE || bytes_equal(role.name, heir)) continue;
        found = bsearch(&role, deleted.at, deleted.count, sizeof role, compare_deleted);
    }
    rule_reader_fini(&reader);
    return found;
}

static void explain_heir(struct buf *why, struct bytes heir, struct bytes role)
{
    buf_printf(why,
               "these permission rules cannot be deleted while the user %.*s "
               "inherits them: first end the inheritance with `tidelock user like "
               "%.*s %.*s --remove`",
               (int) heir.len, (const char *) heir.ptr, (int) heir.len,
               (const char *) heir.ptr, (int) role.len, (const char *) role.ptr);
}

/* One search at a time keeps its position. False: another one is making progress. */
static bool search_resume(struct resolver *r, uint64_t request, struct buf *name)
{
    const struct heir_search *s = &r->rules->heir_search;

    if (s->access_zxid != r->tally.access_zxid || s->after[0] == '\0') return true;
    if (s->request != request) return r->now_ms >= s->paused_ms + HEIR_SEARCH_KEPT_MS;
    buf_put_text(name, s->after);
    return true;
}

static void search_pause(struct resolver *r, uint64_t request, uint64_t steps,
                         struct bytes name)
{
    r->rules->heir_search = (struct heir_search){ .request = request,
                                                  .access_zxid = r->tally.access_zxid,
                                                  .paused_ms = r->now_ms,
                                                  .steps = steps };
    memcpy(r->rules->heir_search.after, name.ptr, name.len);
    r->attempt.io_budget.gave_way = true;
}

/* Reads the rules of all users, in as many attempts as that takes. A change of any user restarts
 * the search, so its steps grow. `request` is a hash of the request's changes. */
static const struct deleted_user *find_inherited(struct resolver *r, uint64_t request,
                                                 struct deleted_users deleted,
                                                 struct buf *why)
{
    const uint64_t steps = r->rules->heir_search.steps;
    const uint64_t bytes_max = HEIR_SEARCH_STEP_BYTES + steps * HEIR_SEARCH_STEP_BYTES / 64;
    const struct deleted_user *found = NULL;
    struct buf name = { 0 }, next = { 0 };
    struct bytes text;
    uint64_t bytes = 0;

    if (r->attempt.is_active && !search_resume(r, request, &name)) {
        r->attempt.io_budget.gave_way = true;
        return NULL;
    }
    r->rules->heir_search = (struct heir_search){ 0 };
    while (found == NULL && node_child_next(&r->tx.over.view, BYTES_LIT(ACCESS_USERS),
                                            buf_bytes(&name), KV_FORWARD, &next)) {
        if (r->attempt.is_active && bytes > 0 &&
            (bytes >= bytes_max || io_budget_has_waited_long(&r->attempt.io_budget)) &&
            access_name_fits(buf_bytes(&name))) {
            search_pause(r, request, steps + 1, buf_bytes(&name));
            break;
        }
        buf_clear(&name);
        buf_put_bytes_raw(&name, buf_bytes(&next));
        if (!text_of(r, buf_bytes(&name), &text)) continue;
        found = deleted_role_of(buf_bytes(&name), text, deleted);
        bytes += HEIR_SEARCH_USER_BYTES + text.len;
    }
    r->work += bytes / HEIR_SEARCH_BYTES_OF_WORK;
    if (found != NULL) explain_heir(why, buf_bytes(&name), found->name);
    buf_fini(&name);
    buf_fini(&next);
    return found;
}

bool rules_have_heir(struct resolver *r, struct bytes user, struct buf *why)
{
    struct deleted_user one = { .name = user };

    return find_inherited(r, hash_keyed(user, r->seed + 1),
                          (struct deleted_users){ &one, 1 }, why) != NULL;
}

/* A user that the request has created again is not deleted. The caller frees `at`. */
static struct deleted_users deleted_users_of(struct resolver *r, const struct request *q)
{
    struct deleted_users deleted = { mem_alloc(q->wants_count * sizeof *deleted.at), 0 };
    struct reader wants = reader_of(q->wants);
    struct bytes text;
    struct want w;

    for (uint32_t i = 0; i < q->wants_count && want_next(&wants, &w) == 0; i++) {
        const struct bytes user = user_of(w.path);

        if (deletes_rules(&w) && access_name_fits(user) && !text_of(r, user, &text))
            deleted.at[deleted.count++] = (struct deleted_user){ user, i };
    }
    qsort(deleted.at, deleted.count, sizeof *deleted.at, compare_deleted);
    return deleted;
}

int rules_deleted_check(struct resolver *r, const struct request *q, uint32_t *index)
{
    const struct deleted_users deleted = deleted_users_of(r, q);

    script_result_clear(&r->out);
    const struct deleted_user *found =
        deleted.count == 0
            ? NULL
            : find_inherited(r, hash_keyed(q->wants, r->seed), deleted, &r->out.message);
    const int code = found == NULL ? 0 : ERR_IN_USE;

    if (found != NULL) *index = found->index;
    free(deleted.at);
    return code;
}

/* --- keeping the previous rules --- */

int rules_keep(struct resolver *r, const struct want *w)
{
    const struct bytes user = user_of(w->path);

    if (user.ptr == NULL || !access_name_fits(user)) return 0;
    const struct tx_unasked unasked = tx_unasked_begin(&r->tx);
    const int code = version_keep(r, ACCESS_TOP "/history", user, w);

    tx_unasked_end(&r->tx, unasked);
    return code;
}
