#include "lua/trial/fingerprint.h"

#include <lauxlib.h>

#include "core/base/check.h"
#include "core/base/hash.h"
#include "core/resolver/wait_probe.h"
#include "core/tree/grant_record.h"
#include "lua/sandbox/text.h"
#include "lua/sandbox/value.h"

enum {
    SEQ_BITS = 20, /* an ID is a zxid, followed by the seq of a call or by 0 */
    ID_DIGITS = 7, /* of TRIAL_ZXID_HIGH */
    NESTING_MAX = 24,
};

/* The state is an unordered set of records, such as nodes and table fields. A record is a sequence
 * of words, of which only the last has no ID. */
struct word {
    uint64_t hash, id;
};

static uint64_t mix(uint64_t hash, uint64_t value)
{
    hash = (hash + value + 0x632be59bd9b4e019u) * 0x9e3779b97f4a7c15u;
    hash = (hash ^ hash >> 32) * 0xd6e8feb86659fd93u;
    return hash ^ hash >> 29;
}

static void put_word(struct fingerprint *p, uint64_t id)
{
    buf_put(&p->words, &(struct word){ p->pending, id }, sizeof(struct word));
    p->pending = 0;
}

static void end_record(struct fingerprint *p)
{
    put_word(p, 0);
}

static void add_plain(struct fingerprint *p, uint64_t value)
{
    p->pending = mix(p->pending, value);
}

static bool is_zxid(const struct fingerprint *p, uint64_t value)
{
    return value > TRIAL_ZXID_HIGH && value <= p->trial->machine.zxid;
}

static void add_number(struct fingerprint *p, uint64_t value)
{
    if (is_zxid(p, value)) put_word(p, value << SEQ_BITS);
    else add_plain(p, value);
}

static bool is_digit_at(struct bytes text, size_t at)
{
    return at < text.len && text.ptr[at] >= '0' && text.ptr[at] <= '9';
}

static uint64_t read_digits(struct bytes text, size_t *at)
{
    uint64_t value = 0;

    while (is_digit_at(text, *at))
        value = value * 10 + (uint64_t) (text.ptr[(*at)++] - '0');
    return value;
}

static void add_text(struct fingerprint *p, struct bytes text)
{
    size_t from = 0;

    for (size_t at = 0; at + ID_DIGITS <= text.len; at++) {
        if (!is_digit_at(text, at)) continue;
        const size_t first = at;
        const uint64_t zxid = read_digits(text, &at);

        if (!is_zxid(p, zxid)) continue;
        p->pending = hash_bytes(bytes_of(text.ptr + from, first - from), p->pending);
        put_word(p, zxid << SEQ_BITS);
        from = at;
        if (!is_digit_at(text, at + 1) || text.ptr[at] != '-') continue;
        size_t end = at + 1;
        const uint64_t seq = read_digits(text, &end);

        if (seq >> SEQ_BITS != 0) continue;
        put_word(p, zxid << SEQ_BITS | seq);
        from = at = end;
    }
    if (from < text.len)
        p->pending = hash_bytes(bytes_of(text.ptr + from, text.len - from), p->pending);
    add_plain(p, text.ptr == NULL);
}

/* --- the cluster --- */

/* Its name is a hash of IDs, which would tell equivalent states apart. */
static void add_grant_record(struct fingerprint *p, struct bytes cell)
{
    struct node n;

    if (cell.ptr == NULL || node_decode(cell, &n) != 0 || n.data.len == 0 ||
        node_lacks_data(&n))
        return;
    add_text(p, n.data);
    add_number(p, n.life == NODE_TTL);
    end_record(p);
}

static void add_node(struct fingerprint *p, struct bytes key, struct bytes cell)
{
    uint8_t room[NODE_KEY_BYTES_MAX];
    struct node n;

    if (bytes_begin_with(key, BYTES_LIT("n" TREE_GRANTS)) ||
        bytes_equal(key, BYTES_LIT("n/tidelock\0grants"))) {
        add_grant_record(p, cell);
        return;
    }
    add_text(p, key);
    if (cell.ptr != NULL) {
        CHECK(node_decode(cell, &n) == 0);
        if (node_lacks_data(&n))
            CHECK(kv_get(trial_view(p->trial), node_data_key(room, key), &n.data));
        add_text(p, n.data);
        add_number(p, n.czxid);
        add_number(p, n.mzxid);
        add_number(p, n.owner);
        const uint64_t fields[] = { (uint64_t) n.version,
                                    (uint64_t) n.ctime,
                                    (uint64_t) n.mtime,
                                    n.created,
                                    n.life,
                                    n.life_ms,
                                    n.expires };

        add_plain(p, hash_bytes(bytes_of(fields, sizeof fields), 0));
    }
    end_record(p);
}

static void add_waiting(struct fingerprint *p, const struct trial_call *c)
{
    struct wait_condition w = { 0 }; /* also of a call that is yet to be resent */
    struct request q;

    buf_clear(&p->paths);
    if (!wait_probe_condition(p->trial->resolver, c->session, c->seq, &w, &p->paths) &&
        c->seq == 0)
        return;
    if (request_decode(buf_bytes(&c->request), &q) != 0) return; /* it can only fail */
    add_number(p, c->session);
    put_word(p, c->session << SEQ_BITS | c->seq);
    add_number(p, w.began);
    add_plain(p, hash_bytes(q.args, hash_bytes(q.function, hash_bytes(q.recipe, 0))));
    add_plain(p, w.again_in_ms);
    add_plain(p, w.timeout_in_ms);
    add_plain(p, w.is_woken);
    if (p->paths.len > 0) add_text(p, buf_bytes(&p->paths));
    if (w.until_gone.len > 0) add_text(p, w.until_gone);
    end_record(p);
}

void fingerprint_add_cluster(struct fingerprint *p)
{
    struct trial *t = p->trial;
    const struct list *at = NULL;
    struct kv_change change;
    struct bytes before;

    while (kv_overlay_step(&t->store, &at, &change)) {
        if (change.key.ptr[0] != 'n')
            continue; /* a change of its data changes a node too */
        if (change.value.ptr != NULL || kv_get(&t->base.store.view, change.key, &before))
            add_node(p, change.key, change.value);
    }
    for (size_t i = 0; i < trial_calls_count(t); i++) {
        if (!trial_call_at(t, i)->answered) add_waiting(p, trial_call_at(t, i));
    }
    for (size_t i = 0; i < t->sessions.len; i += sizeof(struct trial_session)) {
        const struct trial_session *s = (const void *) (t->sessions.ptr + i);
        uint8_t key[KV_ID_KEY_BYTES];

        if (s->vanished && kv_get(trial_view(t), kv_id_key(key, 's', s->id), &before))
            add_number(p, s->id);
    }
    add_plain(p, t->now.now_ms);
    add_plain(p, (uint64_t) t->now.wall_ms);
    end_record(p);
}

/* --- Lua values --- */

struct value_walk {
    struct fingerprint *p;
    lua_State *L;
    const void *call_class;
    const void *tables[NESTING_MAX]; /* those that contain the current value */
    int depth;
};

static void add_value(struct value_walk *w, uint64_t place);

static uint64_t hash_key(lua_State *L, int index)
{
    switch (lua_type(L, index)) {
    case LUA_TSTRING:
        return hash_bytes(text_at(L, index), 0);
    case LUA_TNUMBER:
        return (uint64_t) lua_tointeger(L, index);
    case LUA_TBOOLEAN:
        return (uint64_t) lua_toboolean(L, index);
    default:
        return 0;
    }
}

/* A call's handle depends on the number of earlier requests, and is omitted. */
static void add_fields(struct value_walk *w, uint64_t place, bool is_call)
{
    const void *table = lua_topointer(w->L, -1);

    for (int i = 0; i < w->depth; i++) {
        if (w->tables[i] == table) return;
    }
    if (w->depth == NESTING_MAX) return;
    w->tables[w->depth++] = table;
    luaL_checkstack(w->L, 4, NULL);
    const uint64_t handle = hash_bytes(BYTES_LIT("handle"), 0);

    for (lua_pushnil(w->L); lua_next(w->L, -2) != 0; lua_pop(w->L, 1)) {
        const uint64_t key = hash_key(w->L, -2);

        if (!is_call || key != handle) add_value(w, mix(place, key));
    }
    w->depth--;
}

static void add_call(struct value_walk *w, uint64_t place)
{
    struct fingerprint *p = w->p;
    struct result result;

    lua_getfield(w->L, -1, "handle");
    const size_t handle = (size_t) lua_tointeger(w->L, -1);

    lua_pop(w->L, 1);
    if (handle >= trial_calls_count(p->trial)) return; /* it is left from an earlier run */
    const struct trial_call *c = trial_call_at(p->trial, handle);
    const bool answered = trial_answer(p->trial, handle, &result);

    add_plain(p, place);
    add_number(p, c->session);
    if (answered) add_plain(p, (uint64_t) result.code);
    else put_word(p, c->session << SEQ_BITS | c->seq);
    end_record(p);
    if (!answered || result.code != 0 || result.value.ptr == NULL) return;
    value_push(w->L, result.value);
    add_value(w, mix(place, 0));
    lua_pop(w->L, 1);
}

static bool has_call_class(const struct value_walk *w)
{
    if (!lua_getmetatable(w->L, -1)) return false;
    const bool found = lua_topointer(w->L, -1) == w->call_class;

    lua_pop(w->L, 1);
    return found;
}

static void add_value(struct value_walk *w, uint64_t place)
{
    lua_State *L = w->L;
    const int type = lua_type(L, -1);

    if (type == LUA_TFUNCTION) return;
    add_plain(w->p, place + (uint64_t) type);
    if (type == LUA_TSTRING) {
        add_text(w->p, text_at(L, -1));
    } else if (lua_isinteger(L, -1)) {
        add_number(w->p, (uint64_t) lua_tointeger(L, -1));
    } else if (type == LUA_TNUMBER) {
        const lua_Number number = lua_tonumber(L, -1);

        add_plain(w->p, hash_bytes(bytes_of(&number, sizeof number), 0));
    } else {
        add_plain(w->p, (uint64_t) lua_toboolean(L, -1));
    }
    end_record(w->p);
    if (type != LUA_TTABLE) return;
    const bool is_call = has_call_class(w);

    if (is_call) add_call(w, place);
    add_fields(w, place, is_call);
}

void fingerprint_add_value(struct fingerprint *p, lua_State *L, uint64_t place,
                           const void *call_class)
{
    struct value_walk w = { .p = p, .L = L, .call_class = call_class };

    add_value(&w, mix(0, place));
    lua_pop(L, 1);
}

/* --- the hash --- */

void fingerprint_begin(struct fingerprint *p, struct trial *t)
{
    p->trial = t;
    p->pending = 0;
    buf_clear(&p->words);
    buf_clear(&p->ids);
}

/* The number of known IDs below `id`. */
static size_t rank_of(const struct fingerprint *p, uint64_t id)
{
    const uint64_t *ids = (const void *) p->ids.ptr;
    size_t rank = 0;

    while (rank < p->ids.len / sizeof id && ids[rank] < id) rank++;
    return rank;
}

static void insert_id(struct fingerprint *p, uint64_t id)
{
    const size_t rank = rank_of(p, id), count = p->ids.len / sizeof id;

    buf_reserve(&p->ids, sizeof id);
    uint64_t *ids = (void *) p->ids.ptr;

    if (rank < count && ids[rank] == id) return;
    memmove(ids + rank + 1, ids + rank, (count - rank) * sizeof id);
    ids[rank] = id;
    p->ids.len += sizeof id;
}

uint64_t fingerprint_end(struct fingerprint *p)
{
    const struct word *words = (const void *) p->words.ptr;
    const size_t count = p->words.len / sizeof *words;
    uint64_t sum = 0, record = 0;

    for (size_t i = 0; i < count; i++) {
        if (words[i].id != 0) insert_id(p, words[i].id);
    }
    for (size_t i = 0; i < count; i++) {
        record = mix(record, words[i].hash);
        if (words[i].id != 0) {
            record = mix(record, rank_of(p, words[i].id));
            continue;
        }
        sum += record;
        record = 0;
    }
    return sum;
}

void fingerprint_fini(struct fingerprint *p)
{
    buf_fini(&p->words);
    buf_fini(&p->ids);
    buf_fini(&p->paths);
}
