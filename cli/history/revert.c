/* revert.c -- `tidelock revert`: undoes recorded changes with conditional writes.
 *
 * It first reads the changes and checks every node, so that most refusals write nothing. */
#include <inttypes.h>
#include <search.h>
#include <stdio.h>
#include <stdlib.h>

#include "cli/commands.h"
#include "cli/common/ask.h"
#include "cli/common/fetch.h"
#include "cli/common/fields.h"
#include "cli/common/json.h"
#include "cli/common/report.h"
#include "cli/history/entries.h"
#include "core/base/escape.h"
#include "core/tree/id_sequence.h"
#include "core/tree/path.h"

enum { STEP_PAUSE_MS_MAX = 60000 }; /* longer than the failover of a deleting client */

struct undo {
    char *path;
    bool exists;   /* after its latest change, */
    uint64_t zxid; /* which is this one */
    bool existed;  /* at the moment, with these properties */
    bool is_null, is_container, is_private;
    uint64_t ttl_ms;
    uint64_t sequence; /* the highest counter with which it was deleted */
    struct buf data;
    uint64_t version, czxid; /* now */
    bool is_done;
};

struct plan {
    const struct options *o;
    struct remote remote;
    struct moment at; /* `field` is NULL until the latest change is known */
    void *by_path;    /* a tsearch() tree of `undos` */
    struct undo **undos;
    size_t count;
    /* Without --at, if the latest change deleted the top node: a large subtree is deleted in steps,
     * which are the deletions of one session. */
    struct {
        bool is_traced;
        uint64_t session, zxid, time_ms; /* of the earliest step */
    } deletion;
    bool is_recursive; /* of the search */
    bool is_incomplete, has_skipped_gap;
    struct buf text;
};

/* --- reading the changes --- */

static int compare_paths(const void *a, const void *b)
{
    return strcmp(((const struct undo *) a)->path, ((const struct undo *) b)->path);
}

static int compare_pointers(const void *a, const void *b)
{
    return compare_paths(*(struct undo *const *) a, *(struct undo *const *) b);
}

static void undo_free(void *undo)
{
    struct undo *u = undo;

    free(u->path);
    buf_fini(&u->data);
    free(u);
}

static char *text_of(struct bytes path)
{
    return memcpy(mem_zalloc(path.len + 1), path.ptr, path.len);
}

static struct undo *undo_of(struct plan *p, const msgpack_object *entry)
{
    struct undo *u = mem_zalloc(sizeof *u);

    u->path = text_of(field_bytes(entry, "path"));
    u->exists = !entry_is(entry, "delete");
    u->zxid = field_uint(entry, "zxid");
    struct undo **known = tsearch(u, &p->by_path, compare_paths);

    CHECK(known != NULL);
    if (*known != u) {
        undo_free(u);
        return *known;
    }
    p->undos = mem_grow(p->undos, (p->count + 1) * sizeof p->undos[0]);
    return p->undos[p->count++] = u;
}

static void note_step(struct plan *p, const msgpack_object *entry)
{
    p->deletion.session = field_uint(entry, "session");
    p->deletion.zxid = field_uint(entry, "zxid");
    p->deletion.time_ms = field_uint(entry, "time_ms");
}

static bool is_of_top(const struct plan *p, const msgpack_object *entry, const char *kind)
{
    return entry_is(entry, kind) &&
           bytes_equal(field_bytes(entry, "path"), bytes_str(p->o->words[0]));
}

static void choose_latest(struct plan *p, const msgpack_object *entry)
{
    p->at = (struct moment){ "zxid", field_uint(entry, "zxid") - 1 };
    p->deletion.is_traced = is_of_top(p, entry, "delete");
    note_step(p, entry);
}

/* Other clients' changes can lie between the steps. Returns false if there is no earlier step. */
static bool trace_deletion(struct plan *p, const msgpack_object *entry)
{
    if (entry_is(entry, "delete") && field_uint(entry, "session") == p->deletion.session)
        note_step(p, entry);
    if (is_of_top(p, entry, "create") ||
        field_uint(entry, "time_ms") + STEP_PAUSE_MS_MAX < p->deletion.time_ms)
        return false;
    p->is_incomplete = !entry_is_change(entry) && !entry_is(entry, "erased");
    return !p->is_incomplete;
}

static bool take_entry(void *ctx, const msgpack_object *entry)
{
    struct plan *p = ctx;

    if (p->at.field == NULL && entry_is(entry, "gap")) return p->has_skipped_gap = true;
    if (p->at.field == NULL) choose_latest(p, entry);
    if (field_uint(entry, p->at.field) <= p->at.value)
        return p->deletion.is_traced && p->is_recursive && trace_deletion(p, entry);
    p->is_incomplete = !entry_is_change(entry);
    if (p->is_incomplete) return false;
    struct undo *u = undo_of(p, entry);
    const struct bytes old = field_bytes(entry, "old");

    u->existed = !entry_is(entry, "create");
    u->is_null = old.ptr == NULL;
    u->is_container = field_is_true(entry, "container");
    u->is_private |= field_is_true(entry, "private");
    u->ttl_ms = field_uint(entry, "ttl");
    if (field_uint(entry, "sequence") > u->sequence)
        u->sequence = field_uint(entry, "sequence");
    buf_clear(&u->data);
    buf_put_bytes_raw(&u->data, old);
    return true;
}

static int refuse(struct plan *p, int code, const char *path, const char *why)
{
    snprintf(p->remote.message, sizeof p->remote.message, "%s %s",
             escape_text(bytes_str(path)).text, why);
    return code;
}

/* A deleted directory is read with its subtree, which may have gone with it. */
static int read_changes(struct plan *p)
{
    struct entries e = { .each = take_entry, .ctx = p, .recursive = p->is_recursive };
    const int code = entries_read(p->o, &p->remote, &e);

    if (code != 0) return code;
    if (e.is_partial)
        return refuse(p, ERR_NOT_PERMITTED, p->o->words[0],
                      "has changes that you may not read");
    if (p->is_recursive || !p->deletion.is_traced || p->undos[0]->sequence == 0) return 0;
    p->is_recursive = true;
    return read_changes(p);
}

static int check_deletion(struct plan *p)
{
    char why[200];

    if (p->deletion.zxid <= p->at.value) {
        snprintf(why, sizeof why,
                 "was deleted in several steps: to undo all of them, pass --recursive --at "
                 "%" PRIu64,
                 p->deletion.zxid - 1);
        return refuse(p, ERR_REFUSED, p->o->words[0], why);
    }
    if (p->count == 1 || options_given(p->o, FLAG_RECURSIVE)) return 0;
    return refuse(p, ERR_REFUSED, p->o->words[0],
                  "was deleted with its children: pass --recursive");
}

static int read_plan(struct plan *p)
{
    const char *path = p->o->words[0];
    const int code = read_changes(p);

    if (code != 0) return code;
    if (p->is_incomplete && p->deletion.is_traced) {
        char why[200];

        snprintf(why, sizeof why,
                 "has an incomplete history, so its deletion may have had earlier steps: "
                 "to undo the "
                 "recorded ones, pass --recursive --at %" PRIu64,
                 p->deletion.zxid - 1);
        return refuse(p, ERR_LAGGED, path, why);
    }
    if (p->is_incomplete || (p->at.field == NULL && p->has_skipped_gap))
        return refuse(p, ERR_LAGGED, path,
                      "has an incomplete history: see `tidelock history`");
    if (p->at.field == NULL) return refuse(p, ERR_NO_NODE, path, "has no recorded change");
    if (p->count > 0) qsort(p->undos, p->count, sizeof p->undos[0], compare_pointers);
    return p->deletion.is_traced ? check_deletion(p) : 0;
}

/* --- checking --- */

static int check_against(struct plan *p, struct undo *u, const struct fetched_node *now)
{
    const struct bytes data = buf_bytes(&now->data);
    uint64_t last;

    if (u->exists != (now->czxid != 0 || now->mzxid != 0) ||
        (u->exists && now->mzxid != u->zxid))
        return refuse(p, ERR_BAD_VERSION, u->path,
                      "has changed since its last recorded change");
    u->version = now->version;
    u->czxid = now->czxid;
    u->is_done = u->exists == u->existed && u->is_null != now->has_data &&
                 bytes_equal(data, buf_bytes(&u->data));
    if (!u->exists && !u->existed) u->is_done = true;
    if (u->is_done) return 0;
    if (id_sequence_last(data, &last) || id_sequence_last(buf_bytes(&u->data), &last))
        return refuse(p, ERR_REFUSED, u->path, "is an ID sequence, which must not go back");
    if (!u->exists && u->is_private) {
        return refuse(
            p, ERR_REFUSED, u->path,
            "had a ZooKeeper ACL, and would return without it: read it with `get --at`, "
            "and create it with a ZooKeeper client");
    }
    return 0;
}

static void ignore_result(void *ctx, const msgpack_object *result)
{
    (void) ctx;
    (void) result;
}

/* Any other error is left to the write, because the user may not be allowed to read the node. */
static bool is_missing(struct plan *p, struct bytes path)
{
    return ask_about(p->o, &p->remote, METHOD_GET, path, ignore_result, NULL) ==
           ERR_NO_NODE;
}

static bool is_restored(const struct plan *p, struct bytes path)
{
    const struct undo key = { .path = text_of(path) };
    struct undo *const *known = tfind(&key, &p->by_path, compare_paths);

    free(key.path);
    return known != NULL && (*known)->existed;
}

/* Only its own history has a parent's data, type and ACL. */
static int check_parents(struct plan *p, const struct undo *u)
{
    struct bytes top = bytes_str(u->path);
    struct buf why = { 0 };

    if (is_restored(p, path_parent(top))) return 0;
    while (!path_is_root(top) && is_missing(p, path_parent(top))) top = path_parent(top);
    if (top.len == strlen(u->path)) return 0;
    buf_printf(&why, "has no parent: run `tidelock revert %s --recursive`, or create it",
               escape_text(top).text);
    buf_put_u8(&why, '\0');
    const int code = refuse(p, ERR_NO_NODE, u->path, (const char *) why.ptr);

    buf_fini(&why);
    return code;
}

static int check(struct plan *p, struct undo *u)
{
    struct fetched_node now = { 0 };
    int code = fetch_node(p->o, &p->remote, &now, "%s", u->path);

    if (code == 0 || code == ERR_NO_NODE) code = check_against(p, u, &now);
    buf_fini(&now.data);
    return code == 0 && u->existed && !u->exists ? check_parents(p, u) : code;
}

/* --- writing --- */

static const char *action_of(const struct undo *u)
{
    return !u->existed ? "delete" : u->exists ? "set" : "create";
}

static void print_undo(struct plan *p, const struct undo *u)
{
    const char *action = action_of(u);

    if (p->o->json) {
        json_put_after(&p->text, "{\"kind\":", action);
        json_put_after(&p->text, ",\"path\":", u->path);
        buf_put_text(&p->text, "}\n");
        return;
    }
    buf_printf(&p->text, "%s ", action);
    escape_put(&p->text, bytes_str(u->path));
    buf_put_u8(&p->text, '\n');
}

static struct buf *begin_op(struct buf *out, const char *name, const struct undo *u,
                            uint32_t args_count)
{
    pack_array(out, 2 + args_count);
    pack_cstr(out, name);
    pack_cstr(out, u->path);
    return out;
}

static void pack_change(struct buf *out, const struct undo *u)
{
    begin_op(out, action_of(u), u, !u->existed ? 0 : u->exists ? 1 : 2);
    if (!u->existed) return;
    if (u->is_null) pack_nil(out);
    else pack_bin(out, u->data.len > 0 ? buf_bytes(&u->data) : BYTES_LIT(""));
    if (u->exists) return;
    pack_map(out, (uint32_t) u->is_container + (u->ttl_ms != 0));
    if (u->is_container) {
        pack_cstr(out, "container");
        pack_bool(out, true);
    }
    if (u->ttl_ms != 0) {
        pack_cstr(out, "ttl_ms");
        pack_uint(out, u->ttl_ms);
    }
}

/* A node that was created again can have the same version, but not the same czxid. The counter
 * keeps new sequential children from taking the numbers of restored ones. */
static int write_undo(struct plan *p, const struct undo *u)
{
    const bool raises = u->existed && u->sequence > 0;
    struct ask a;

    ask_init(&a, p->o, METHOD_MULTI, true);
    a.args_count++;
    pack_array(&a.params, 2u * u->exists + !u->is_done + raises);
    if (u->exists) {
        pack_int(begin_op(&a.params, "check", u, 1), (int32_t) u->version);
        pack_uint(begin_op(&a.params, "guard", u, 1), u->czxid);
    }
    if (!u->is_done) pack_change(&a.params, u);
    if (raises) pack_uint(begin_op(&a.params, "sequence", u, 1), u->sequence);
    return ask_send_once(&a, &p->remote, ignore_result, NULL);
}

static int carry_out(struct plan *p, const struct undo *u)
{
    int code = options_given(p->o, FLAG_DRY_RUN) ? 0 : write_undo(p, u);

    if (code == ERR_NO_NODE && !u->existed)
        code = 0; /* a container goes with its last child */
    if (code == ERR_GUARD_FAILED && u->exists)
        return refuse(p, code, u->path,
                      "was deleted and created again, or the command's guard has failed");
    if (code == 0 && !u->is_done) print_undo(p, u);
    return code;
}

/* Parents are created before their children, and deleted after them. */
static int revert(struct plan *p)
{
    int code = read_plan(p);

    for (size_t i = 0; code == 0 && i < p->count; i++) code = check(p, p->undos[i]);
    for (size_t i = 0; code == 0 && i < p->count; i++) {
        const struct undo *u = p->undos[i];

        if (u->existed && (!u->is_done || u->sequence > 0)) code = carry_out(p, u);
    }
    for (size_t i = p->count; code == 0 && i-- > 0;) {
        if (!p->undos[i]->is_done && !p->undos[i]->existed)
            code = carry_out(p, p->undos[i]);
    }
    return code;
}

static void print_notes(const struct plan *p, int code)
{
    const char *command = p->o->command;

    if (code == 0 && p->text.len == 0) report_note(command, "there is nothing to undo");
    if (code == 0 && p->has_skipped_gap)
        report_note(command, "the history has a gap after the change that was undone");
    if (code != 0 && p->text.len > 0 && !options_given(p->o, FLAG_AT))
        report_note(command, "to undo the rest, repeat it with --at %" PRIu64, p->at.value);
}

int command_revert(const struct options *o)
{
    struct plan p = { .o = o, .is_recursive = options_given(o, FLAG_RECURSIVE) };
    int code = options_given(o, FLAG_AT) ? moment_parse(o, &p.at) : 0;

    if (code != 0) return code;
    code = remote_open(&p.remote, o, SESSION_TIMEOUT_DEFAULT_MS);
    if (code != 0) return ask_fail(o, code, p.remote.message);
    remote_hold(&p.remote);
    code = revert(&p);
    print_notes(&p, code);
    if (code != 0) (void) report_write(o->command, buf_bytes(&p.text));
    tdestroy(p.by_path, undo_free);
    free(p.undos);
    return history_conclude(o, &p.remote, code, &p.text);
}
