#include "core/server/setup/identity.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/hash.h"
#include "core/base/level.h"
#include "core/base/os_file.h"
#include "core/base/os_time.h"
#include "core/server/setup/first_zxid.h"
#include "core/server/setup/markers.h"
#include "core/server/setup/bootstrap.h"

enum { IDENTITY_BYTES_MAX = 8192, PATH_MAX_HERE = CONFIG_PATH_MAX + 32 };

static bool is_member(const struct identity *i, uint32_t id)
{
    return address_given(&i->config->members[id - 1]);
}

static bool is_other(const struct identity *i, uint32_t id)
{
    return id != i->config->id && is_member(i, id);
}

/* --- writing --- */

static int sync_directory(const char *path, char *why)
{
    return os_sync_folder(path) ? 0 : os_fail(why, CONFIG_WHY_MAX, path, "sync it");
}

static int write_whole(const char *path, struct bytes content, char *why)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    int code = 0;

    if (fd < 0) return os_fail(why, CONFIG_WHY_MAX, path, "create it");
    if (!os_write_all(fd, content)) code = os_fail(why, CONFIG_WHY_MAX, path, "write it");
    if (code == 0 && fsync(fd) != 0) code = os_fail(why, CONFIG_WHY_MAX, path, "sync it");
    close(fd);
    return code;
}

static void put_peers(const struct identity *i, struct buf *out)
{
    const char *comma = "";
    char one[32];

    for (uint32_t id = 1; id <= NODES_MAX; id++) {
        if (i->known[id - 1] == 0) continue;
        snprintf(one, sizeof one, "%s%u=%016llx", comma, (unsigned)id,
                 (unsigned long long)i->known[id - 1]);
        buf_put_text(out, one);
        comma = ",";
    }
}

static const char *standing(const struct identity *i)
{
    if (i->removed) return "removed";
    if (i->is_new) return "new";
    if (i->recovering) return "recovering";
    return i->joined ? "yes" : "no";
}

static void put_format(const struct identity *i, struct buf *out)
{
    char text[64];

    if (i->level == LEVEL_FIRST) {
        snprintf(text, sizeof text, "tidelock %d\n", IDENTITY_FORMAT_LEVEL_1);
    } else {
        snprintf(text, sizeof text, "tidelock %d\nlevel = %u\n", IDENTITY_FORMAT,
                 (unsigned)i->level);
    }
    buf_put_text(out, text);
}

static void put_identity(const struct identity *i, struct buf *out)
{
    struct buf members = { 0 };
    char part[200];

    put_format(i, out);
    snprintf(part, sizeof part, "cluster = %s\nid = %u\nmembers = ", i->config->cluster,
             (unsigned)i->config->id);
    buf_put_text(out, part);
    config_members_text(i->config, &members);
    buf_put_bytes_raw(out, buf_bytes(&members));
    buf_fini(&members);
    snprintf(part, sizeof part, "\nnumber = %u\nincarnation = %016llx\npeers = ",
             (unsigned)i->number, (unsigned long long)i->incarnation);
    buf_put_text(out, part);
    put_peers(i, out);
    snprintf(part, sizeof part, "\njoined = %s\nfounding = %016llx\n", standing(i),
             (unsigned long long)i->founding);
    buf_put_text(out, part);
}

static int write_as(const struct identity *i, const char *name, char *why)
{
    char path[PATH_MAX_HERE], tmp[PATH_MAX_HERE];
    struct buf text = { 0 };

    snprintf(path, sizeof path, "%s/%s", i->folder, name);
    snprintf(tmp, sizeof tmp, "%s/identity.tmp", i->folder);
    put_identity(i, &text);
    int code = write_whole(tmp, buf_bytes(&text), why);
    if (code == 0 && rename(tmp, path) != 0)
        code = os_fail(why, CONFIG_WHY_MAX, path, "create it");
    if (code == 0) code = sync_directory(i->folder, why);
    buf_fini(&text);
    return code;
}

static int identity_write(const struct identity *i, char *why)
{
    const int code = write_as(i, "identity", why);

    return code == 0 && i->joined ? marker_remove(i->folder, HOST_MAY_CREATE, why) : code;
}

/* --- reading --- */

struct lines { /* of the file; they point into `text` */
    char text[IDENTITY_BYTES_MAX];
    char *cluster, *id, *members, *number, *incarnation, *peers, *joined, *founding;
};

/* The rest of the line after `prefix`, cut out of *at; NULL when the line is another. */
static char *line_after(char **at, const char *prefix)
{
    size_t len = strlen(prefix);
    char *end = strchr(*at, '\n');

    if (end == NULL || strncmp(*at, prefix, len) != 0) return NULL;
    char *value = *at + len;
    *end = '\0';
    *at = end + 1;
    return value;
}

/* A number as it was written, 16 hex digits; 0 when the text is none. */
static uint64_t hex_of(const char *text)
{
    char *end;

    if (strspn(text, "0123456789abcdef") != 16) return 0;
    uint64_t value = strtoull(text, &end, 16);
    return *end == '\0' || *end == ',' ? value : 0;
}

static bool peers_read(struct identity *i, const char *text)
{
    while (*text != '\0') {
        char *at;
        unsigned long id = strtoul(text, &at, 10);
        if (at == text || *at != '=' || id == 0 || id > NODES_MAX) return false;
        i->known[id - 1] = hex_of(at + 1);
        if (i->known[id - 1] == 0) return false;
        text = at + 1 + 16;
        if (*text == ',') text++;
    }
    return true;
}

static bool standing_read(struct identity *i, const char *text)
{
    i->removed = strcmp(text, "removed") == 0;
    i->is_new = strcmp(text, "new") == 0;
    i->recovering = strcmp(text, "recovering") == 0;
    i->joined = i->removed || i->is_new || i->recovering || strcmp(text, "yes") == 0;
    return i->joined || strcmp(text, "no") == 0;
}

static bool values_read(struct identity *i, const struct lines *l)
{
    char *end;

    if (l->cluster == NULL || l->id == NULL || l->members == NULL) return false;
    if (l->number == NULL || l->incarnation == NULL || l->peers == NULL) return false;
    if (l->joined == NULL || l->founding == NULL) return false;
    unsigned long number = strtoul(l->number, &end, 10);
    if (number == 0 || number > UINT32_MAX || *end != '\0') return false;
    i->number = (uint32_t)number;
    i->incarnation = hex_of(l->incarnation);
    i->founding = hex_of(l->founding);
    if (i->incarnation == 0 || !standing_read(i, l->joined)) return false;
    if (i->joined != (i->founding != 0)) return false;
    return peers_read(i, l->peers);
}

static int damaged(const char *path, char *why)
{
    snprintf(why, CONFIG_WHY_MAX,
             "%s is damaged: restore the file before you start this server. If you have no "
             "copy of the file, rejoin the cluster with --join HOST:PORT --rejoin",
             path);
    return ERR_DAMAGED;
}

static int other_level(const char *path, const char *level, char *why)
{
    snprintf(why, CONFIG_WHY_MAX,
             "%s: the data has format level %.20s, but this binary supports levels %d to "
             "%d: run the Tidelock version that wrote the data, or a later version",
             path, level, LEVEL_FIRST, LEVEL_NEWEST);
    return ERR_OTHER_LEVEL;
}

/* The first line, and the level. */
static int format_parse(struct identity *i, char **at, const char *path, char *why)
{
    const char *format = line_after(at, "tidelock "), *level = NULL;
    const long number = format != NULL ? strtol(format, NULL, 10) : 0;

    i->level = LEVEL_FIRST;
    if (format == NULL) return damaged(path, why);
    if (number == IDENTITY_FORMAT_LEVEL_1) return 0;
    if (number != IDENTITY_FORMAT) {
        snprintf(why, CONFIG_WHY_MAX,
                 "%s: this version of Tidelock cannot read the file's format (%.20s). "
                 "Run the version that wrote the file",
                 path, format);
        return ERR_OTHER_VERSION;
    }
    level = line_after(at, "level = ");
    if (level == NULL || strtoul(level, NULL, 10) <= LEVEL_FIRST) return damaged(path, why);
    if (strtoul(level, NULL, 10) > LEVEL_NEWEST) return other_level(path, level, why);
    i->level = (uint32_t)strtoul(level, NULL, 10);
    return 0;
}

static int identity_parse(struct identity *i, struct lines *l, const char *path, char *why)
{
    char *at = l->text;
    const int code = format_parse(i, &at, path, why);

    if (code != 0) return code;
    l->cluster = line_after(&at, "cluster = ");
    l->id = line_after(&at, "id = ");
    l->members = line_after(&at, "members = ");
    l->number = line_after(&at, "number = ");
    l->incarnation = line_after(&at, "incarnation = ");
    l->peers = line_after(&at, "peers = ");
    l->joined = line_after(&at, "joined = ");
    l->founding = line_after(&at, "founding = ");
    return values_read(i, l) ? 0 : damaged(path, why);
}

/* 1 when there is one, 0 when there is none, else an error. */
static int text_read(struct lines *l, const char *path, char *why)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);

    if (fd < 0 && errno == ENOENT) return 0;
    if (fd < 0) return os_fail(why, CONFIG_WHY_MAX, path, "open it");
    ssize_t got = read(fd, l->text, sizeof l->text - 1);
    close(fd);
    if (got < 0) return os_fail(why, CONFIG_WHY_MAX, path, "read it");
    l->text[got] = '\0';
    return 1;
}

/* --- comparing --- */

static int other(char *why, const char *folder, const char *what, const char *theirs,
                 const char *ours)
{
    snprintf(why, CONFIG_WHY_MAX,
             "data directory %s belongs to %s %.64s, but this server is configured as %s "
             "%.64s. Correct the configuration, or use another data directory",
             folder, what, theirs, what, ours);
    return ERR_CONFIG;
}

static nodes_set ids_of(const struct config *c)
{
    nodes_set ids = 0;

    for (uint32_t id = 1; id <= NODES_MAX; id++) {
        if (address_given(&c->members[id - 1])) ids |= node_bit(id);
    }
    return ids;
}

/* Who belongs now is for the cluster to say. With bootstrap = auto the configuration names also those who
 * joined later: it is the same for all, and for those who are to join. */
static bool fits(const struct config *c, nodes_set configured)
{
    const nodes_set founders = ids_of(c);

    return c->found_or_join ? (founders & ~configured) == 0 : founders == configured;
}

/* Servers move: where they are now is for the configuration to say, and for themselves (addresses.c).
 * Who they are stays as it was, once they have joined; before, nobody has promised anything. */
static int members_compare(struct identity *i, struct config *c, const char *known, char *why)
{
    const nodes_set configured = ids_of(c);
    struct buf members = { 0 };
    int code = 0;

    if (!c->members_given && config_members_adopt(c, known)) return 0;
    config_members_text(c, &members);
    if (bytes_equal(buf_bytes(&members), bytes_str(known))) {
        code = 0;
    } else if (!i->joined) {
        i->superseded = true;
    } else if (!config_members_adopt(c, known) || !fits(c, configured)) {
        snprintf(why, CONFIG_WHY_MAX,
                 "%.100s: `members` was %.150s at the first start, but is now %.*s. The "
                 "`members` setting only creates a cluster, so remove it from the "
                 "configuration. To add or remove servers, use `tidelock member`",
                 i->folder, known, (int) (members.len < 150 ? members.len : 150),
                 (const char *) members.ptr);
        code = ERR_CONFIG;
    }
    buf_fini(&members);
    return code;
}

/* Who joined a cluster takes its name, its place and its members from there; and so does who
 * is told nothing. */
static int place_adopt(const struct identity *i, const struct lines *l, struct config *c)
{
    unsigned long id = strtoul(l->id, NULL, 10);

    const bool may_differ = c->found_or_join || i->before[0] != 0;

    if (may_differ && c->id != id && c->id != 0) {
        if (!address_given(&c->peer)) c->peer = c->places[c->id - 1];
        c->places[c->id - 1] = (struct address){ 0 };
        c->id = 0;
    }
    if (c->id == 0 && id <= NODES_MAX) c->id = (uint32_t)id;
    if (!c->cluster_given) snprintf(c->cluster, sizeof c->cluster, "%s", l->cluster);
    return c->id != 0 && config_members_adopt(c, l->members) ? 0 : ERR_DAMAGED;
}

static int lines_compare(struct identity *i, const struct lines *l, struct config *c,
                         char *why)
{
    bool founder = i->number == IDENTITY_NUMBER_FOUNDED;
    char id[16];

    if (!founder || c->id == 0) {
        int code = place_adopt(i, l, c);
        if (code != 0) return damaged(i->folder, why);
    }
    snprintf(id, sizeof id, "%u", (unsigned)c->id);
    /* It was founded under the name as the file had it, quotes and all (setting.h). */
    if (strcmp(l->cluster, c->cluster_literal) == 0) strcpy(c->cluster, l->cluster);
    if (strcmp(l->cluster, c->cluster) != 0) {
        return other(why, i->folder, "cluster", l->cluster, c->cluster);
    }
    if (strcmp(l->id, id) != 0) return other(why, i->folder, "id", l->id, id);
    return founder ? members_compare(i, c, l->members, why) : 0;
}

/* --- before a recovery --- */

static const char BEFORE[] = "identity.before-";

static uint64_t founding_in(const char *folder, const char *name)
{
    char path[PATH_MAX_HERE], why[CONFIG_WHY_MAX];
    struct lines l;

    if (snprintf(path, sizeof path, "%s/%s", folder, name) >= (int)sizeof path) return 0;
    if (text_read(&l, path, why) <= 0) return 0;
    const char *line = strstr(l.text, "\nfounding = ");
    char hex[17] = "";

    if (line != NULL) snprintf(hex, sizeof hex, "%.16s", line + strlen("\nfounding = "));
    return hex_of(hex);
}

/* What cannot be read any more is only not known. */
static void before_read(struct identity *i)
{
    DIR *dir = opendir(i->folder);
    unsigned count = 0;

    if (dir == NULL) return;
    for (const struct dirent *e; (e = readdir(dir)) != NULL && count < IDENTITY_BEFORE_MAX;) {
        if (strncmp(e->d_name, BEFORE, sizeof BEFORE - 1) != 0) continue;
        i->before[count] = founding_in(i->folder, e->d_name);
        if (i->before[count] != 0) count++;
    }
    closedir(dir);
}

bool identity_outlives(const struct identity *i, uint64_t founding)
{
    for (unsigned n = 0; n < IDENTITY_BEFORE_MAX; n++) {
        if (founding != 0 && i->before[n] == founding) return founding != i->founding;
    }
    return false;
}

int identity_keep(const struct identity *i, uint32_t number, char *why)
{
    char name[sizeof BEFORE + 12];

    snprintf(name, sizeof name, "%s%u", BEFORE, (unsigned)number);
    return write_as(i, name, why);
}

/* --- the whole --- */

int identity_open(struct identity *i, const char *folder, struct config *c, char *why)
{
    char path[PATH_MAX_HERE];
    struct lines l;

    *i = (struct identity){ .config = c, .folder = folder };
    snprintf(path, sizeof path, "%s/identity", folder);
    int found = text_read(&l, path, why);
    if (found <= 0) return found;
    int code = identity_parse(i, &l, path, why);
    before_read(i);
    i->unconfirmed = marker_exists(folder, MARKER_UNCONFIRMED);
    i->awaits_check = i->before[0] != 0 || i->unconfirmed;
    if (code == 0) code = lines_compare(i, &l, c, why);
    i->emptied = code == 0 && !i->joined && !bootstrap_is_permitted(c);
    bool whole = !i->joined || i->number != IDENTITY_NUMBER_FOUNDED || identity_unknown(i) == 0;
    if (code == 0 && !whole) code = damaged(path, why);
    return code == 0 ? 1 : code;
}

uint64_t identity_draw(void)
{
    uint64_t drawn = 0;

    while (drawn == 0) drawn = os_random();
    return drawn;
}

static uint64_t draw_as_founder(const struct config *c)
{
    if (config_is_for_development(c)) return identity_draw();
    return first_zxid_incarnation(c->id, (int64_t) os_ms(CLOCK_REALTIME), identity_draw());
}

int identity_found(struct identity *i, const char *folder, const struct config *c,
                   char *why)
{
    *i = (struct identity){ .config = c,
                            .folder = folder,
                            .number = IDENTITY_NUMBER_FOUNDED,
                            .level = LEVEL_FIRST,
                            .incarnation = draw_as_founder(c),
                            .emptied = !bootstrap_is_permitted(c) };
    i->joined = i->is_new = c->members_count == 1 && !i->emptied;
    if (i->joined) i->founding = identity_founding(i);
    return identity_write(i, why);
}

int identity_admit(struct identity *i, const char *folder, const struct config *c,
                   const struct identity_place *place, char *why)
{
    *i = (struct identity){ .config = c,
                            .folder = folder,
                            .number = place->number,
                            .level = LEVEL_FIRST,
                            .incarnation = place->incarnation,
                            .founding = place->founding,
                            .joined = true,
                            .is_new = true };
    memcpy(i->known, place->known, sizeof i->known);
    i->known[c->id - 1] = 0;
    return identity_write(i, why);
}

/* --- the others --- */

nodes_set identity_unknown(const struct identity *i)
{
    nodes_set unknown = 0;

    for (uint32_t id = 1; id <= NODES_MAX; id++) {
        if (is_other(i, id) && i->known[id - 1] == 0) unknown |= node_bit(id);
    }
    return unknown;
}

/* `next` is what shall be so. */
static int replace(struct identity *i, const struct identity *next, char *why)
{
    int code = identity_write(next, why);

    if (code == 0) *i = *next;
    return code;
}

int identity_meet(struct identity *i, uint32_t node, uint64_t incarnation, char *why)
{
    struct identity next = *i;

    CHECK(is_other(i, node));
    CHECK(incarnation != 0);
    if (i->known[node - 1] == incarnation) return 0;
    if (i->known[node - 1] != 0) return ERR_OTHER_DATA;
    next.known[node - 1] = incarnation;
    return replace(i, &next, why);
}

int identity_meet_anew(struct identity *i, uint32_t node, uint64_t incarnation, char *why)
{
    struct identity next = *i;

    CHECK(is_other(i, node) && !i->joined && identity_unknown(i) != 0);
    next.known[node - 1] = incarnation;
    return i->known[node - 1] == incarnation ? 0 : replace(i, &next, why);
}

uint64_t identity_founding(const struct identity *i)
{
    struct buf all = { 0 };

    if (identity_unknown(i) != 0) return 0;
    buf_put_bytes(&all, bytes_str(i->config->cluster));
    for (uint32_t id = 1; id <= NODES_MAX; id++) {
        if (!is_member(i, id)) continue;
        buf_put_u32(&all, id);
        buf_put_u64(&all, id == i->config->id ? i->incarnation : i->known[id - 1]);
    }
    uint64_t hash = hash_bytes(buf_bytes(&all), 0);
    buf_fini(&all);
    return hash != 0 ? hash : 1; /* 0 says that it is not known */
}

int identity_join(struct identity *i, char *why)
{
    struct identity next = *i;

    CHECK(identity_unknown(i) == 0);
    next.joined = true;
    next.founding = identity_founding(i);
    return replace(i, &next, why);
}

int identity_settle(struct identity *i, char *why)
{
    struct identity next = *i;

    next.is_new = false;
    return i->is_new ? replace(i, &next, why) : 0;
}

int identity_recovering(struct identity *i, char *why)
{
    struct identity next = *i;

    next.recovering = true;
    next.is_new = false;
    return replace(i, &next, why);
}

int identity_refound(struct identity *i, uint32_t number, uint64_t founding, char *why)
{
    struct identity next = *i;

    CHECK(i->recovering && number != IDENTITY_NUMBER_FOUNDED);
    next.recovering = false;
    next.number = number;
    next.founding = founding;
    memset(next.known, 0, sizeof next.known);
    return replace(i, &next, why);
}

void identity_reserve_space(struct identity *i)
{
    if (i->spare_fd > 0) return;
    const int fd = open(i->folder, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);

    if (fd < 0) return;
    i->spare_fd = fd;
    if (posix_fallocate(fd, 0, IDENTITY_BYTES_MAX) != 0) identity_release_space(i);
}

void identity_release_space(struct identity *i)
{
    if (i->spare_fd > 0) close(i->spare_fd);
    i->spare_fd = 0;
}

int identity_set_level(struct identity *i, uint32_t level, char *why)
{
    struct identity next = *i;

    CHECK(level >= LEVEL_FIRST && level <= LEVEL_NEWEST);
    next.level = level;
    int code = identity_write(&next, why);

    if (code != 0 && i->spare_fd > 0) {
        identity_release_space(i);
        code = identity_write(&next, why);
    }
    if (code == 0) i->level = level;
    identity_reserve_space(i); /* the replaced file has freed its space */
    return code;
}

int identity_remove(struct identity *i, char *why)
{
    struct identity next = *i;

    CHECK(i->joined);
    next.removed = true;
    return replace(i, &next, why);
}

void identity_roster(const struct identity *i, struct roster *out)
{
    bool founder = i->number == IDENTITY_NUMBER_FOUNDED;

    *out = (struct roster){ .number = i->number };
    for (uint32_t id = 1; id <= NODES_MAX; id++) {
        if (!is_member(i, id)) continue;
        struct member *m = &out->at[out->count++];
        *m = (struct member){ .id = id, .kind = founder ? MEMBER_VOTER : MEMBER_LEARNER };
        m->incarnation = id == i->config->id ? i->incarnation : i->known[id - 1];
        if (!config_was_alone(i->config)) address_format(&i->config->members[id - 1], m->peer);
    }
}

uint64_t identity_first_zxid(const struct identity *i)
{
    struct roster founders;

    if (!i->joined || i->number != IDENTITY_NUMBER_FOUNDED) return 0;
    identity_roster(i, &founders);
    return first_zxid_of(&founders);
}
