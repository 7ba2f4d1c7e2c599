#include "lua/sandbox/profile.h"

#include <stdio.h>

#include "core/base/hash.h"
#include "core/base/os_time.h"
#include "lua/sandbox/sandbox.h"

static struct script_line *line_at(const struct profile *p, uint16_t index)
{
    return (struct script_line *) (void *) p->lines->ptr + index - 1;
}

static size_t count(const struct profile *p)
{
    return p->lines->len / sizeof(struct script_line);
}

/* Returns the line's slot in the hash table, or the free slot for it. */
static uint16_t *place_of(struct profile *p, const char *source, uint32_t line)
{
    size_t at = hash_u64(line, hash_bytes(bytes_str(source), 0)) % PROFILE_TABLE;

    while (p->table[at] != 0) {
        const struct script_line *l = line_at(p, p->table[at]);

        if (l->line == line && strcmp(l->source, source) == 0) break;
        at = (at + 1) % PROFILE_TABLE;
    }
    return &p->table[at];
}

void profile_begin(struct profile *p, struct buf *lines)
{
    *p = (struct profile){ .lines = lines, .ns_least = UINT64_MAX };
    for (size_t i = 1; i <= count(p); i++) {
        const struct script_line *l = line_at(p, (uint16_t) i);

        *place_of(p, l->source, l->line) = (uint16_t) i;
        p->ran += (uint32_t) l->times;
    }
}

/* Charges the current line for the fuel and time used since this function last ran. */
static void settle(struct profile *p)
{
    const uint64_t now = os_ns(CLOCK_MONOTONIC), took = now - p->ns;
    struct script_line *l = p->here == 0 || p->at == NULL ? NULL : line_at(p, p->here);

    if (l != NULL) {
        if (took < p->ns_least) p->ns_least = took;
        l->ns += took - p->ns_least;
        if (p->at->fuel < p->fuel) l->fuel += p->fuel - p->at->fuel;
    }
    if (p->at != NULL) p->fuel = p->at->fuel;
    p->ns = now;
}

void profile_move(struct profile *p, const struct sandbox *at)
{
    settle(p);
    p->at = at;
    if (at != NULL) p->fuel = at->fuel;
}

static void stand_at(struct profile *p, const lua_Debug *activation)
{
    const uint32_t line = (uint32_t) activation->currentline;
    uint16_t *place = place_of(p, activation->short_src, line);

    if (*place == 0 && count(p) < PROFILE_PLACES_MAX) {
        struct script_line l = { .line = line };

        snprintf(l.source, sizeof l.source, "%s", activation->short_src);
        buf_put(p->lines, &l, sizeof l);
        *place = (uint16_t) count(p);
    }
    p->here = *place;
}

/* When a function returns, further cost is charged to the calling line. That line's
 * execution count does not increase. */
bool profile_hook(struct profile *p, lua_State *L, lua_Debug *activation)
{
    const bool returns = activation->event == LUA_HOOKRET;
    lua_Debug above = { .currentline = -1 };

    settle(p);
    if (returns && lua_getstack(L, 1, &above)) activation = &above;
    if (!returns || activation == &above) lua_getinfo(L, "Sl", activation);
    if (activation->currentline > 0) stand_at(p, activation);
    if (activation->event == LUA_HOOKLINE && p->here != 0) {
        line_at(p, p->here)->times++;
        p->ran++;
    }
    return p->ran < SCRIPT_LINES_MAX;
}
