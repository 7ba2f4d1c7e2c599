#include "lua/api/kinds.h"

#include <lauxlib.h>

#include "core/tree/grant_layouts.h"
#include "core/tree/path.h"
#include "core/tree/sequence.h"
#include "lua/api/tx_inside.h"
#include "core/tree/zookeeper_locks.h"
#include "lua/sandbox/fault.h"
#include "lua/sandbox/text.h"

enum { AT_PATH = 2, AT_RECIPE, AT_TOKEN }; /* on the stack */
/* Nested paths can add other names to a directory of numbered nodes. */
enum { NUMBERED_LOOKS_MAX = 16 };
/* The data of a node that tx:claim() has marked, followed by the kind. It is stored. */
#define CLAIM_MARK "used by recipe "

/* A configuration comes first, because its value may look like the data of any other kind. */
enum recipe_kind {
    CONFIG,
    LOCK,
    ELECTION,
    RWLOCK,
    SEMAPHORE,
    QUEUE,
    BARRIER,
    LATCH,
    ID,
    REGISTRY,
    LIMITER,
    COUNTER,
    NO_KIND,
};

static const char *const RECIPES[] = {
    [CONFIG] = "config",     [LOCK] = "lock",           [ELECTION] = "election",
    [RWLOCK] = "rwlock",     [SEMAPHORE] = "semaphore", [QUEUE] = "queue",
    [BARRIER] = "barrier",   [LATCH] = "latch",         [ID] = "id",
    [REGISTRY] = "registry", [LIMITER] = "limiter",     [COUNTER] = "counter",
    [NO_KIND] = NULL,
};

static const char *const NOUNS[] = {
    [CONFIG] = "configuration", [LOCK] = "lock",
    [ELECTION] = "election",    [RWLOCK] = "read-write lock",
    [SEMAPHORE] = "semaphore",  [QUEUE] = "queue",
    [BARRIER] = "barrier",      [LATCH] = "latch",
    [ID] = "ID allocator",      [REGISTRY] = "registry",
    [LIMITER] = "rate limiter", [COUNTER] = "counter",
};

#define NAME(text) text, sizeof(text) - 1
static const struct reserved_name {
    const char *name;
    size_t len;
    enum recipe_kind kind;
} RESERVED_NAMES[] = {
    { NAME(".versions"), CONFIG },  { NAME(".authors"), CONFIG },
    { NAME(".rollout"), CONFIG },   { NAME("holder"), LOCK },
    { NAME("leader"), ELECTION },   { NAME("writer"), RWLOCK },
    { NAME("readers"), RWLOCK },    { NAME("upgrade"), RWLOCK },
    { NAME("holders"), SEMAPHORE }, { NAME("more"), SEMAPHORE },
    { NAME("items"), QUEUE },       { NAME("claimed"), QUEUE },
    { NAME("claims"), QUEUE },      { NAME(".meta"), QUEUE },
    { NAME("members"), BARRIER },   { NAME("leavers"), BARRIER },
    { NAME("full"), BARRIER },      { NAME("open"), LATCH },
    { NAME("leases"), ID },         { NAME("members"), REGISTRY },
    { NAME(".changes"), REGISTRY }, { NAME(".known"), REGISTRY },
    { NAME(".health"), REGISTRY },
};
#define RESERVED_NAMES_END (RESERVED_NAMES + sizeof RESERVED_NAMES / sizeof *RESERVED_NAMES)

static inline bool is_reserved_as(struct bytes name, const struct reserved_name *r)
{
    return name.len == r->len && name.ptr[0] == (uint8_t) r->name[0] &&
           memcmp(name.ptr, r->name, r->len) == 0;
}

/* A node that is being examined. */
struct subject {
    struct tx_run *run;
    struct bytes path;
    struct node node;
    bool has_only_queue; /* it is known to have no children but those of line.c */
};

static bool subject_read(struct subject *s, struct tx_run *run, struct bytes path)
{
    s->run = run;
    s->path = path;
    s->has_only_queue = false;
    return node_find(&run->tx->over.view, path, &s->node);
}

/* `pattern` is literal text in which '#' stands for a number. */
static bool matches(struct bytes text, const char *pattern)
{
    size_t at = 0;

    for (; *pattern != '\0'; pattern++) {
        const size_t from = at;

        if (*pattern != '#' && at < text.len && text.ptr[at] == (uint8_t) *pattern) at++;
        while (*pattern == '#' && at < text.len && text.ptr[at] >= '0' &&
               text.ptr[at] <= '9')
            at++;
        if (at == from) return false;
    }
    return at == text.len;
}

/* Leaves the child's path in run->other. */
static bool read_child(const struct subject *s, const char *name, struct node *child)
{
    if (s->node.children == 0 || (s->has_only_queue && strcmp(name, "queue") != 0))
        return false;
    path_join(&s->run->other, s->path, bytes_str(name));
    return node_find(&s->run->tx->over.view, buf_bytes(&s->run->other), child);
}

static bool has_child(const struct subject *s, const char *name)
{
    struct node child;

    return read_child(s, name, &child);
}

/* Reads the node again, because the reads since then may have invalidated its data. */
static bool has_data(const struct subject *s, const char *pattern)
{
    struct node n;

    return s->node.data.len > 0 && node_find(&s->run->tx->over.view, s->path, &n) &&
           matches(n.data, pattern) && !has_child(s, ".versions");
}

/* Finds the first child of `directory` that has a numbered name, and is ephemeral or not as required. */
static bool find_numbered(const struct subject *s, const char *directory,
                          const char *pattern, bool ephemeral, struct node *found)
{
    enum { NAME_BYTES_MIN = 10 };
    struct tx_run *run = s->run;
    struct buf parent = { 0 };
    bool is_found = false;

    if (!read_child(s, directory, found) || found->children == 0) return false;
    buf_put_bytes_raw(&parent, buf_bytes(&run->other));
    buf_clear(&run->other);
    for (int i = 0; i < NUMBERED_LOOKS_MAX && !is_found; i++) {
        const struct bytes after =
            i == 0 ? BYTES_LIT("") : path_name(buf_bytes(&run->other));

        if (!node_child_next(tx_seek_view(run->tx), buf_bytes(&parent), after, KV_FORWARD,
                             &run->name))
            break;
        if (run->name.ptr[0] > '9') break;
        path_join(&run->other, buf_bytes(&parent), buf_bytes(&run->name));
        is_found = run->name.len >= NAME_BYTES_MIN &&
                   matches(buf_bytes(&run->name), pattern) &&
                   node_find(&run->tx->over.view, buf_bytes(&run->other), found) &&
                   (found->owner != 0) == ephemeral;
    }
    buf_fini(&parent);
    return is_found;
}

/* The path of `queue` is in run->other. */
static bool newest_waiter_has(struct tx_run *run, const struct node *queue,
                              const char *pattern)
{
    struct node entry;

    path_join(&run->name, buf_bytes(&run->other), BYTES_LIT(""));
    sequence_put(&run->name, queue->created - 1);
    return node_find(&run->tx->over.view, buf_bytes(&run->name), &entry) &&
           entry.owner != 0 && matches(entry.data, pattern);
}

/* A call can wait for a lock that has no holder (during the lock delay), and for a queue that has
 * no items. The data of its queue entry then identifies the recipe. The newest entry is tried
 * before the first one, because finding it needs no seek. */
static bool has_waiter(const struct subject *s, const char *pattern)
{
    struct tx_run *run = s->run;
    struct node entry;

    if (!read_child(s, "queue", &entry) || entry.children == 0) return false;
    if (newest_waiter_has(run, &entry, pattern)) return true;
    if (line_find_first(&run->tx->over.view, buf_bytes(&run->other), &entry, &run->name) &&
        entry.owner != 0)
        return matches(entry.data, pattern);
    return find_numbered(s, "queue", "#", true, &entry) && matches(entry.data, pattern);
}

static bool is_lock(const struct subject *s)
{
    struct node holder;

    if (read_child(s, "holder", &holder) && (holder.owner != 0 || holder.life == NODE_TTL))
        return true;
    return has_waiter(s, "s#-#") && !has_child(s, "leader");
}

static bool is_queue(const struct subject *s)
{
    struct node item;

    return find_numbered(s, "items", "#-#", false, &item) ||
           find_numbered(s, "claimed", "#-#", false, &item) ||
           (read_child(s, ".meta/ids", &item) && item.children > 0) ||
           (has_waiter(s, "queue") && !has_child(s, "leader"));
}

static bool is_of_kind(const struct subject *s, enum recipe_kind kind)
{
    struct node child;

    switch (kind) {
    case CONFIG:
        return has_child(s, ".versions") || has_child(s, ".rollout");
    case LOCK:
        return is_lock(s);
    case ELECTION:
        return read_child(s, "leader", &child) &&
               (child.owner != 0 || child.life == NODE_TTL);
    case RWLOCK:
        return has_data(s, "rwlock");
    case SEMAPHORE:
        return has_data(s, "limit #");
    case QUEUE:
        return is_queue(s);
    case BARRIER:
        return has_data(s, "# #") && has_child(s, "full");
    case LATCH:
        return has_data(s, "# of #");
    case ID:
        return has_data(s, "last #") || find_numbered(s, "leases", "#", true, &child);
    case REGISTRY:
        return has_child(s, ".known");
    case LIMITER:
        return has_data(s, "# at #");
    case COUNTER:
        return has_data(s, "#") || has_data(s, "-#");
    case NO_KIND:
        break;
    }
    return false;
}

/* Every component of every path is tested. Unrolled, the loop compares with constants. */
static bool is_reserved(struct bytes name)
{
#pragma GCC unroll 32
    for (size_t i = 0; i < sizeof RESERVED_NAMES / sizeof *RESERVED_NAMES; i++) {
        if (is_reserved_as(name, &RESERVED_NAMES[i])) return true;
    }
    return false;
}

static enum recipe_kind reserver_of(lua_State *L, struct tx_run *run, struct bytes path)
{
    const struct bytes name = path_name(path);
    struct subject parent;

    if (!is_reserved(name)) return NO_KIND;
    for (const struct reserved_name *r = RESERVED_NAMES; r < RESERVED_NAMES_END; r++) {
        if (!is_reserved_as(name, r)) continue;
        tx_charge_read(L, run, TX_READ_FUEL);
        tx_charge_path(L, path.len);
        if (subject_read(&parent, run, path_parent(path)) && is_of_kind(&parent, r->kind))
            return r->kind;
    }
    return NO_KIND;
}

const char *kinds_reserver_of(lua_State *L, struct tx_run *run, struct bytes path)
{
    const enum recipe_kind kind = reserver_of(L, run, path);

    return kind == NO_KIND ? NULL : NOUNS[kind];
}

bool kinds_are_visible(const struct tx_run *run, struct bytes path)
{
    return permission_holds(run->tx->who, PERMISSION_READ, path) ||
           permission_holds(run->tx->who, PERMISSION_CREATE, path);
}

_Noreturn void kinds_refuse(lua_State *L)
{
    lua_createtable(L, 0, 1);
    lua_pushliteral(L, "wrong_kind");
    lua_setfield(L, -2, "code");
    fault_refuse(L, lua_gettop(L) - 1, lua_gettop(L));
}

static bool is_named_like_grant(struct bytes path, enum recipe_kind kind)
{
    for (const struct holder_layout *l = LAYOUTS; l < LAYOUTS + LAYOUTS_COUNT; l++) {
        if (layout_lock_of(l, path).len > 0 && strcmp(l->recipe, RECIPES[kind]) == 0)
            return true;
    }
    return false;
}

/* The directory comes first, because a member of a registry may be named "leader". Only the lock
 * reserves the name "holder", so its own calls need not look at the lock again. */
static enum recipe_kind kind_of_ephemeral(lua_State *L, const struct subject *s,
                                          enum recipe_kind own)
{
    const struct bytes parent = path_parent(s->path);
    const enum recipe_kind kind =
        path_is_root(parent) ? NO_KIND : reserver_of(L, s->run, parent);

    if (kind != NO_KIND) return kind;
    if (own == LOCK && bytes_equal(path_name(s->path), BYTES_LIT("holder"))) return LOCK;
    return reserver_of(L, s->run, s->path);
}

/* A recipe may always use its own state, also where an earlier release let two share a path. */
static enum recipe_kind other_kind(const struct subject *s, enum recipe_kind own)
{
    if ((s->node.children == 0 && s->node.data.len == 0) ||
        (own != QUEUE && is_of_kind(s, own)))
        return NO_KIND;
    for (enum recipe_kind kind = CONFIG; kind < COUNTER; kind++) {
        /* Recognizing a queue takes a seek, which its own calls need only after a conflict. */
        if (kind != own && is_of_kind(s, kind))
            return own == QUEUE && is_queue(s) ? NO_KIND : kind;
    }
    return NO_KIND;
}

/* Only a caller that may read the path learns what is there. */
static _Noreturn void refuse_as(lua_State *L, const struct subject *s, const char *what,
                                const char *next_step)
{
    tx_raise_if(L, tx_ask(s->run->tx, PERMISSION_READ, s->path), AT_PATH);
    lua_pushfstring(L, "%s %s: %s", lua_tostring(L, AT_PATH), what, next_step);
    kinds_refuse(L);
}

static _Noreturn void refuse_kind(lua_State *L, const struct subject *s,
                                  enum recipe_kind kind)
{
    const char *article = kind == ELECTION || kind == ID ? "an" : "a";
    const char *what = lua_pushfstring(
        L, "%s %s %s", s->node.owner != 0 ? "belongs to" : "is", article, NOUNS[kind]);

    refuse_as(L, s, what,
              lua_pushfstring(L, "use the %s recipe for this path, or choose another path",
                              RECIPES[kind]));
}

/* Counting the recipe's own children spares nearly every call a seek. */
static bool has_foreign_children(const struct subject *s, enum recipe_kind own)
{
    if (s->node.children == 0 || s->has_only_queue) return false;
    uint64_t known = has_child(s, "queue");

    if (known > 0) known += has_child(s, "calls");
    for (const struct reserved_name *r = RESERVED_NAMES; r < RESERVED_NAMES_END; r++) {
        if (r->kind == own && known < s->node.children) known += has_child(s, r->name);
    }
    return known < s->node.children;
}

/* ZooKeeper's recipes do not wait for a native holder, so the native recipe must not grant
 * anything while they use the path. A lock or an election that is held grants nothing. */
static void check_zookeeper_lock(lua_State *L, const struct subject *s,
                                 enum recipe_kind own)
{
    uint32_t reads = 0;

    if (own != LOCK && own != ELECTION && own != RWLOCK && own != SEMAPHORE &&
        own != NO_KIND)
        return;
    if ((own == LOCK && has_child(s, "holder")) ||
        (own == ELECTION && has_child(s, "leader")))
        return;
    if (!has_foreign_children(s, own)) return;
    const bool found = zookeeper_lock_is_at(tx_seek_view(s->run->tx), s->path, &reads);

    tx_charge_read(L, s->run, reads * TX_READ_FUEL);
    if (!found) return;
    refuse_as(L, s, "is used by a ZooKeeper client's lock or election",
              "Tidelock's own recipes cannot use the same path. Choose another path, or "
              "use the same ZooKeeper library as that client");
}

/* The results of tx:check_kind() spare the most frequent calls of a recipe their other reads. */
static int push_free(lua_State *L, const struct subject *s, bool is_childless)
{
    if (!permission_holds(s->run->tx->who, PERMISSION_READ, s->path)) return 0;
    if (is_childless) lua_pushboolean(L, true);
    else lua_pushnil(L);
    lua_pushboolean(L, true);
    return 2;
}

/* The directories of line.c stay for a while after the last call has left them. */
static bool has_queue_directory(const struct subject *s, const char *name, bool *is_free)
{
    struct node n;

    if (!read_child(s, name, &n)) return false;
    *is_free =
        *is_free && n.children == 0 &&
        permission_holds(s->run->tx->who, PERMISSION_READ, buf_bytes(&s->run->other));
    return true;
}

/* Call before other reads, which may invalidate the node's data. */
static int push_grant_data(lua_State *L, const struct subject *s)
{
    const struct node *n = &s->node;

    if (n->owner == 0 || n->data.ptr == NULL || n->data.len > TX_FREE_BYTES) return 0;
    if (lua_type(L, AT_TOKEN) != LUA_TNUMBER ||
        n->czxid != (uint64_t) lua_tointeger(L, AT_TOKEN))
        return 0;
    if (!permission_holds(s->run->tx->who, PERMISSION_READ, s->path)) return 0;
    text_push(L, n->data);
    return 1;
}

/* NO_KIND stands for a kind of the user's own. */
static enum recipe_kind kind_named(lua_State *L)
{
    const char *name = luaL_checkstring(L, AT_RECIPE);
    enum recipe_kind kind = CONFIG;

    while (kind < NO_KIND &&
           (RECIPES[kind][0] != name[0] || strcmp(RECIPES[kind], name) != 0))
        kind++;
    if (kind == NO_KIND &&
        (name[0] == '\0' || lua_rawlen(L, AT_RECIPE) > SCRIPT_NAME_BYTES_MAX))
        fault_raise(L, ERR_BAD_PARAMS, "the name of a kind must have 1 to 64 bytes");
    return kind;
}

/* Returns true if the caller's kind has claimed the node, and refuses the call if another kind has.
 * Call before other reads, which may invalidate the node's data. */
static bool check_claim(lua_State *L, const struct subject *s)
{
    const struct bytes data = s->node.data, mark = BYTES_LIT(CLAIM_MARK);

    if (data.len <= mark.len || data.len > mark.len + SCRIPT_NAME_BYTES_MAX ||
        s->node.owner != 0 || !bytes_begin_with(data, mark))
        return false;
    const struct bytes kind = bytes_of(data.ptr + mark.len, data.len - mark.len);

    if (bytes_equal(kind, text_at(L, AT_RECIPE))) return true;
    text_push(L, kind);
    if (!is_of_kind(s, CONFIG)) {
        refuse_as(L, s, lua_pushfstring(L, "is used by the recipe %s", lua_tostring(L, -1)),
                  "use that recipe for this path, or choose another path");
    }
    lua_pop(L, 1);
    return false;
}

int tx_object_check_kind(lua_State *L)
{
    struct tx_run *run = tx_run_of(L);
    const struct bytes path = tx_path_at(L, AT_PATH);
    const enum recipe_kind own = kind_named(L);
    const bool has_token = !lua_isnoneornil(L, AT_TOKEN);
    struct subject s;

    tx_charge_read(L, run, TX_READ_FUEL);
    if (path_is_root(path) || !kinds_are_visible(run, path)) return 0;
    if (!subject_read(&s, run, path)) return has_token ? 0 : push_free(L, &s, true);
    if (check_claim(L, &s) || (own == NO_KIND && has_token && s.node.owner != 0)) return 0;
    const int results = has_token              ? push_grant_data(L, &s)
                        : s.node.children == 0 ? push_free(L, &s, true)
                                               : 0;

    if (s.node.children > 0) sandbox_charge(L, 4 * TX_READ_FUEL);
    /* A free lock for which calls have waited looks like this. The names of all other recipes
     * would be looked up in vain, which usually reaches RocksDB. */
    bool is_free = !has_token && s.node.data.len == 0;

    s.has_only_queue = s.node.children == 2 && has_queue_directory(&s, "queue", &is_free) &&
                       has_queue_directory(&s, "calls", &is_free);
    if (s.has_only_queue && is_free) return push_free(L, &s, false);
    const enum recipe_kind found =
        s.node.owner != 0 ? kind_of_ephemeral(L, &s, own) : other_kind(&s, own);

    if (found != NO_KIND && found != own) refuse_kind(L, &s, found);
    if (!has_token) check_zookeeper_lock(L, &s, own);
    if (s.node.owner != 0 && has_token && !is_named_like_grant(path, own)) {
        refuse_as(L, &s,
                  lua_pushfstring(L, "is the wrong path for a token of the %s recipe",
                                  RECIPES[own]),
                  "pass the `path` that was returned together with the token");
    }
    return results;
}

static void write_claim(lua_State *L, struct tx_run *run, bool exists, struct bytes mark)
{
    const struct bytes path = text_at(L, AT_PATH);

    tx_charge_writes(L, run, 1);
    tx_charge_ancestors(L, path);
    tx_raise_if(L,
                exists
                    ? tx_set_as(run->tx, path, mark, -1, TX_TRANSIENT)
                    : tx_create(run->tx, path, mark, TX_PARENTS | TX_TRANSIENT, &run->name),
                AT_PATH);
}

int tx_object_claim(lua_State *L)
{
    struct tx_run *run = tx_run_of(L);
    const struct bytes path = tx_path_at(L, AT_PATH);
    struct subject s = { .run = run, .path = path };

    lua_settop(L, AT_RECIPE);
    if (lua_isnil(L, AT_RECIPE)) {
        text_push(L, run->call->recipe);
        lua_replace(L, AT_RECIPE);
    }
    if (path_is_root(path))
        fault_raise(L, ERR_BAD_PATH, "/: the root node cannot be claimed");
    (void) tx_object_check_kind(L);
    lua_settop(L, AT_RECIPE);
    const bool exists = tx_read(run->tx, path, &s.node);

    if (kind_named(L) != NO_KIND || (exists && check_claim(L, &s))) return 0;
    if (exists && (s.node.data.len > 0 || s.node.owner != 0))
        refuse_as(L, &s, "holds other data", "choose another path");
    buf_clear(&run->queue);
    buf_put_bytes_raw(&run->queue, BYTES_LIT(CLAIM_MARK));
    buf_put_bytes_raw(&run->queue, text_at(L, AT_RECIPE));
    lua_settop(L, AT_PATH);
    (void) tx_object_reserve(L);
    write_claim(L, run, exists, buf_bytes(&run->queue));
    return 0;
}
