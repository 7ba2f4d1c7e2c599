#include "core/offline/recover.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "core/access/suspension.h"
#include "core/backup/backup.h"
#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/host_paths.h"
#include "core/base/os_file.h"
#include "core/log/log.h"
#include "core/machine/machine.h"
#include "core/replica/refound.h"
#include "core/server/setup/datadir.h"
#include "core/server/setup/datadir_copy.h"
#include "core/server/setup/lineage.h"
#include "core/server/setup/markers.h"
#include "core/server/loop/store.h"
#include "core/server/net/clock.h"
#include "core/offline/skip_ids.h"
#include "core/session/session.h"
#include "core/tree/id_sequence.h"
#include "core/tree/path.h"

enum { DIRTY_BYTES = 4 << 20, LOOK_US = 2000 };

struct recovery {
    const struct recover_ask *ask;
    struct config config;
    struct datadir dir;
    struct state *state;
    struct log *log;
    struct log_recovered found; /* by the log */
    struct machine machine;
    struct roster roster; /* the old one, then the new one */
    struct buf former;    /* the members of the old roster: MARKER_UNCONFIRMED */
    struct buf skipped;   /* the report about IDs and keys */
    bool resumes;         /* an interrupted attempt has already written the new state */
    uint64_t adopted;     /* slots that it had voted for only */
    char *why;
    size_t why_size;
};

static int refuse(struct recovery *r, int code, const char *text)
{
    snprintf(r->why, r->why_size, "%s", text);
    return code;
}

/* --- what there is --- */

static int open_dir(struct recovery *r, const char *data)
{
    char identity[CONFIG_PATH_MAX + 16];

    if (strlen(data) >= CONFIG_PATH_MAX) {
        return refuse(r, ERR_CONFIG, "the path of the data directory is too long");
    }
    strcpy(r->config.data, data);
    snprintf(identity, sizeof identity, "%s/identity", data);
    r->dir.lock = -1;
    if (access(identity, F_OK) != 0) {
        return refuse(r, ERR_CONFIG, "the given path is not a server's data directory: "
                                     "it contains no `identity` file");
    }
    return datadir_open_any(&r->dir, &r->config, r->why);
}

static int open_state(struct recovery *r)
{
    const struct state_config config = { .dir = r->dir.state,
                                         .cache_bytes = DIRTY_BYTES,
                                         .dirty_bytes = DIRTY_BYTES,
                                         .seed = identity_draw() };

    int code = state_open(&config, &r->state, r->why, r->why_size);
    if (code != 0) return code;
    code = machine_init(&r->machine, state_applied(r->state));
    if (code == 0) return 0;
    return refuse(r, code, "this server's state database is damaged: run `tidelockd "
                           "recover` on another server, or restore a backup");
}

static struct log_config log_config_of(struct recovery *r)
{
    return (struct log_config){ .dir = r->dir.log,
                                .segment_bytes = 64u << 20,
                                .cluster = config_cluster_hash(&r->config),
                                .node = r->config.id,
                                .slot_at_rest = machine_slot(&r->machine) };
}

static bool log_is_there(const struct recovery *r)
{
    return access(r->dir.log, F_OK) == 0;
}

/* The state's roster is then the one that identity_keep() was called for. */
static bool has_new_state(struct recovery *r)
{
    const struct identity *i = &r->dir.identity;
    struct roster roster;
    char name[40];

    if (!i->recovering || machine_roster(&r->machine, &roster) != 0) return false;
    snprintf(name, sizeof name, "identity.before-%u", (unsigned) roster.number);
    return roster.number > i->number && marker_exists(r->dir.path, name);
}

/* After an interrupted attempt, the state may have it all. The log is then gone, or is the new
 * one, which does not match the identity yet. */
static int open_log(struct recovery *r)
{
    const struct log_config config = log_config_of(r);

    r->resumes = has_new_state(r);
    if (r->resumes || !log_is_there(r)) return 0;
    return log_open(&config, &r->log, &r->found, r->why, r->why_size);
}

/* --- all that it knows --- */

static int read_slot(void *ctx, uint64_t slot, struct proposal *p)
{
    const struct recovery *r = ctx;

    return log_read(r->log, slot, p);
}

static void applied(void *ctx, uint64_t slot)
{
    const struct recovery *r = ctx;

    state_turn_blocking(r->state, slot);
}

static int apply_log(struct recovery *r, uint32_t votes_count)
{
    const struct refound_log log = { .ctx = r,
                                     .read = read_slot,
                                     .applied = applied,
                                     .chosen = r->found.chosen,
                                     .votes_count = votes_count,
                                     .votes = r->found.votes };
    int code = refound_apply(&r->machine, &log, &r->adopted);

    if (code == 0) return 0;
    return refuse(r, code, "this server's transaction log is unreadable or incomplete: run "
                           "`tidelockd recover` on another server, or restore a backup");
}

static void drop_votes(struct recovery *r)
{
    for (uint32_t i = 0; i < r->found.votes_count; i++) {
        blob_unref(r->found.votes[i].proposal.batch);
    }
    r->found.votes_count = 0;
}

/* --- the new cluster --- */

/* The new cluster's only member. The log that there is must have been opened before. */
static void become(const struct recover_ask *ask, struct config *c)
{
    const struct address self = address_given(&ask->peer) ? ask->peer : c->members[c->id - 1];

    if (ask->id != 0) c->id = ask->id;
    memset(c->members, 0, sizeof c->members);
    c->members[c->id - 1] = self;
    c->members_count = 1;
}

/* Lists nothing if this server was the only member. */
static void list_former(struct recovery *r, const struct roster *old, const char *own)
{
    bool has_others = false;

    for (uint32_t i = 0; i < old->count; i++) {
        const struct member *m = &old->at[i];

        if (m->peer[0] == '\0' || m->incarnation == 0) continue;
        has_others |= strcmp(m->peer, own) != 0;
        buf_printf(&r->former, "%u=%s\n", (unsigned) m->id, m->peer);
    }
    if (!has_others) buf_clear(&r->former);
}

static int make_roster(struct recovery *r)
{
    struct member self = { .kind = MEMBER_VOTER, .incarnation = r->dir.identity.incarnation };
    struct config next = r->config;
    struct roster old;

    if (machine_roster(&r->machine, &old) != 0 || old.number == 0) {
        return refuse(
            r, ERR_CONFIG,
            "this server has no data to recover, because it never received any from a "
            "leader: run `tidelockd recover` on another server, or restore a backup");
    }
    const struct member *known = roster_find(&old, r->config.id);
    if (known != NULL) memcpy(self.client, known->client, sizeof self.client);
    if (address_given(&r->ask->client)) address_format(&r->ask->client, self.client);
    become(r->ask, &next);
    self.id = next.id;
    if (!config_was_alone(&next)) address_format(&next.members[next.id - 1], self.peer);
    list_former(r, &old, self.peer);
    r->roster = (struct roster){ .number = old.number + (r->resumes ? 0 : RECOVER_NUMBER_LEAP),
                                 .count = 1 };
    r->roster.at[0] = self;
    return 0;
}

static uint64_t next_zxid(uint64_t zxid, bool is_short, int64_t time_ms)
{
    const int64_t passed_ms = time_ms - (is_short ? RECOVER_SHORT_EPOCH_MS : RECOVER_EPOCH_MS);
    const uint64_t rate = is_short ? RECOVER_SHORT_ZXIDS : RECOVER_ZXIDS;
    const uint64_t by_time = passed_ms > 0 ? (uint64_t)passed_ms * rate : 0;

    return by_time > zxid ? by_time : zxid + RECOVER_LEAP;
}

/* Clients follow the later of two rebuilt clusters. machine_refound() adds one. */
static void date_lineage(struct format_version *level, int64_t time_ms)
{
    const int64_t seconds = (time_ms - RECOVER_EPOCH_MS) / 1000;

    if (seconds > level->recoveries && seconds < UINT32_MAX) level->recoveries = (uint32_t)seconds;
}

static void flush_state(struct state *state, uint64_t slot)
{
    for (state_flush(state, slot); !state_is_flushed(state); state_turn(state, slot)) usleep(LOOK_US);
}

/* Clients of that time must not go on where they were since. The leader that comes ends what they
 * held, as it does for every session whose end has begun. The dropped results may not fit into
 * memory. Flushing a part is safe, because an interrupted restore starts again from its backup. */
static void end_sessions(struct machine *m, struct state *state)
{
    const struct tree_context c = { .zxid = m->zxid, .time_ms = m->time_ms, .clock_ms = m->clock_ms };
    struct session s;
    uint64_t id = 0;

    m->applied->digesting = true;
    while (session_next(&m->applied->view, &id)) {
        if (!session_read(&m->applied->view, id, &s)) continue;
        session_apply(m->applied, &c, &(struct op){ .kind = OP_SESSION_END, .owner = id });
        if (m->applied->bytes >= DIRTY_BYTES) flush_state(state, machine_slot(m));
        state_trim(state);
    }
    m->applied->digesting = false;
}

static void store_node(struct machine *m, struct bytes path, struct bytes data)
{
    const struct tree_context c = { .zxid = m->zxid, .time_ms = m->time_ms, .clock_ms = m->clock_ms,
                                    .tally = &m->tally, .level = m->level.number };
    struct node n;

    if (!node_read_head(&m->applied->view, path_parent(path), &n))
        store_node(m, path_parent(path), BYTES_LIT(""));
    const enum op_kind kind = node_read_head(&m->applied->view, path, &n) ? OP_SET : OP_CREATE;

    m->applied->digesting = true;
    tree_apply(m->applied, &c, &(struct op){ .kind = kind, .path = path, .data = data });
    m->applied->digesting = false;
}

/* The other hosts read it before this server serves. */
static void store_request(struct recovery *r)
{
    struct buf zxid = { 0 };
    char text[80];

    if (marker_read(r->dir.path, HOST_REBUILT_AT, &zxid)) {
        snprintf(text, sizeof text, "%.20s %.20s %u", getenv(HOST_INSTALLING), (const char *) zxid.ptr,
                 (unsigned) r->machine.level.recoveries + 1); /* machine_refound() adds one */
        store_node(&r->machine, BYTES_LIT(HOST_REBUILT_NODE), bytes_str(text));
    }
    buf_fini(&zxid);
}

/* A sequence that the state lacks may have begun in the lost writes. */
static void store_skipped_ids(struct recovery *r)
{
    const struct skip_ids skip = r->ask->skip_ids;
    char text[24] = "unknown";
    uint64_t before;

    if (skip.is_given && id_sequence_skipped(&r->machine.applied->view, &before))
        snprintf(text, sizeof text, "%llu", (unsigned long long) (before + skip.count));
    if (strcmp(text, "0") != 0)
        store_node(&r->machine, BYTES_LIT(ID_SEQUENCE_SKIPPED_NODE), bytes_str(text));
}

static void suspend_keys(struct recovery *r)
{
    const char *given = getenv(HOST_OPERATOR_KEY);
    const unsigned long long exempt = given != NULL ? strtoull(given, NULL, 10) : 0;
    char text[24];

    if (!suspension_is_needed(&r->machine.applied->view, exempt)) return;
    snprintf(text, sizeof text, "%llu", exempt);
    store_node(&r->machine, BYTES_LIT(SUSPENSION_NODE), bytes_str(text));
    buf_put_text(&r->skipped, SUSPENSION_TEXT ". Once the cluster serves, " SUSPENSION_ADVICE "\n");
}

static int write_state(struct recovery *r)
{
    const uint64_t slot = machine_slot(&r->machine);
    const int64_t time_ms = clock_ms(CLOCK_REALTIME);

    date_lineage(&r->machine.level, time_ms);
    if (r->ask->restores) end_sessions(&r->machine, r->state);
    if (r->ask->skip_ids.count > 0) skip_ids(&r->machine, r->state, r->ask->skip_ids.count, &r->skipped);
    store_skipped_ids(r);
    suspend_keys(r);
    if (recover_is_unattended()) store_request(r);
    machine_refound(&r->machine, &r->roster,
                    next_zxid(r->machine.zxid, r->machine.level.created_at_0_3, time_ms));
    flush_state(r->state, slot);
    return 0;
}

static int put_log_away(struct recovery *r)
{
    char away[CONFIG_PATH_MAX + 40];

    if (!log_is_there(r)) return 0;
    snprintf(away, sizeof away, "%s.before-%u", r->dir.log, (unsigned)r->roster.number);
    if (r->resumes && access(away, F_OK) == 0) { /* this is the new log, perhaps incomplete */
        os_remove_tree(r->dir.log);
        return 0;
    }
    if (rename(r->dir.log, away) == 0) return 0;
    snprintf(r->why, r->why_size, "cannot rename the log directory %s: %s", r->dir.log,
             strerror(errno));
    return ERR_IO;
}

/* A new one, that begins with the promise and the place. Keyed by the new members. */
static int write_log(struct recovery *r, uint64_t round)
{
    const struct log_config config = log_config_of(r);
    const struct log_record record = { .kind = LOG_INSTALLED,
                                       .promised = { round, r->config.id },
                                       .chosen = machine_slot(&r->machine) };
    struct log_recovered fresh;

    int code = log_open(&config, &r->log, &fresh, r->why, r->why_size);
    if (code != 0) return code;
    log_append(r->log, &record);
    log_submit(r->log);
    log_close(r->log);
    r->log = NULL;
    return 0;
}

/* A repetition keeps the first point, because the zxid has leaped since. */
static int write_point(struct recovery *r)
{
    char zxid[24];

    if (!recover_is_unattended() || r->resumes ||
        (marker_exists(r->dir.path, MARKER_UNCONFIRMED) &&
         marker_exists(r->dir.path, HOST_REBUILT_AT)))
        return 0;
    snprintf(zxid, sizeof zxid, "%llu", (unsigned long long) r->machine.zxid);
    return marker_write(r->dir.path, HOST_REBUILT_AT, bytes_str(zxid), r->why);
}

/* After a second recovery in a row, the roster no longer has the former members. */
static int write_markers(struct recovery *r)
{
    const char *path = r->dir.path;
    int code = 0;

    if (r->former.len == 0) {
        (void) marker_read(path, MARKER_FORMER, &r->former);
        r->former.len--; /* the NUL */
    }
    if (r->former.len > 0 || !r->dir.identity.unconfirmed)
        code = marker_write(path, MARKER_UNCONFIRMED, buf_bytes(&r->former), r->why);
    if (code == 0 && !r->ask->restores)
        code = marker_write(path, MARKER_MAJORITY_LOST, BYTES_LIT(""), r->why);
    if (code == 0) {
        code = r->ask->awaits_all ? marker_write(path, MARKER_AWAITS_ALL, BYTES_LIT(""), r->why)
                                  : marker_remove(path, MARKER_AWAITS_ALL, r->why);
    }
    if (code == 0) code = marker_remove(path, MARKER_OLD_COPY, r->why);
    return code == 0 ? marker_remove(path, MARKER_OBSOLETE, r->why) : code;
}

static int finish_markers(struct recovery *r)
{
    int code = r->ask->forces ? marker_confirm(r->dir.path, r->why) : 0;

    return code == 0 ? marker_remove(r->dir.path, MARKER_FILLING, r->why) : code;
}

static int write_identity(struct recovery *r)
{
    const struct format_version *level = &r->machine.level;
    const uint64_t founding =
        lineage_successor(level->founding, level->recoveries, r->config.id, identity_draw());

    return identity_refound(&r->dir.identity, r->roster.number,
                            level->founding != 0 ? founding : identity_draw(), r->why);
}

/* The identity comes last: with it the directory may be started. */
static int begin_anew(struct recovery *r)
{
    uint64_t round = r->found.promised.round;

    if (round < r->machine.run.reign.round) round = r->machine.run.reign.round;
    int code = 0;

    if (!r->dir.identity.recovering) {
        code = identity_keep(&r->dir.identity, r->roster.number, r->why);
    }
    if (code == 0) code = identity_recovering(&r->dir.identity, r->why);
    if (code == 0) code = write_point(r);
    if (code == 0) code = write_markers(r);
    if (code == 0) code = write_state(r);
    if (code == 0) code = put_log_away(r);
    become(r->ask, &r->config);
    if (code == 0) code = write_log(r, round + RECOVER_LEAP);
    if (code == 0) code = write_identity(r);
    return code == 0 ? finish_markers(r) : code;
}

/* --- the whole --- */

static int expect(struct recovery *r)
{
    const struct identity *i = &r->dir.identity;

    if (!i->joined) {
        return refuse(r, ERR_CONFIG,
                      "this server has not joined its cluster, so it has no data to "
                      "recover: run `tidelockd recover` on another server");
    }
    if (i->removed) {
        return refuse(r, ERR_NO_MEMBER, "this server was removed from its cluster, so it "
                                        "cannot be used for recovery: run `tidelockd "
                                        "recover` on another server");
    }
    return 0;
}

static int load(struct recovery *r)
{
    int code = expect(r);

    if (code == 0) code = open_state(r);
    if (code == 0) code = open_log(r);
    /* After a refusal, the server may return to its old cluster, so no vote is applied before. */
    if (code == 0) code = apply_log(r, 0);
    if (code == 0) code = skip_ids_expect(&r->machine, r->state, r->ask->skip_ids, r->why);
    if (code == 0) code = apply_log(r, r->found.votes_count);
    drop_votes(r);
    if (r->log != NULL) log_close(r->log);
    r->log = NULL;
    return code == 0 ? make_roster(r) : code;
}

bool recover_is_unattended(void)
{
    return getenv(HOST_INSTALLING) != NULL;
}

static void tell(const struct recovery *r, struct buf *say)
{
    const time_t newest = (time_t) (r->machine.time_ms / 1000);
    char text[1200], stamp[32] = "";
    struct tm utc;

    buf_put_bytes_raw(say, buf_bytes(&r->skipped));
    if (r->ask->restores) return; /* restore.c has more to say */
    strftime(stamp, sizeof stamp, "%Y-%m-%dT%H:%M:%SZ", gmtime_r(&newest, &utc));
    snprintf(text, sizeof text,
             "server %u is now the only member of a new cluster; its newest change is "
             "from %s\n"
             "warning: writes that this server had not received are lost, even if they "
             "were acknowledged\n"
             "%s",
             (unsigned) r->config.id, stamp,
             r->adopted > 0 ? "writes that were still in progress on this server were "
                              "applied, although their clients may never have received a "
                              "response\n"
                            : "");
    buf_put_bytes_raw(say, bytes_str(text));
    if (recover_is_unattended()) return;
    buf_put_text(say,
                 "start this server. Then, on each other server, remove the settings `id`, "
                 "`members` and `bootstrap`, set `join` to this server's "
                 "client address, run `tidelockd set-aside`, and start that "
                 "server\n" RECOVER_ONE_MACHINE);
}

static int fill(const struct recover_ask *ask, char *why)
{
    struct stat s;

    if (ask->from != NULL) return datadir_copy(ask->from, ask->data, why);
    if (!ask->restores && datadir_expect_filled(ask->data, why) != 0) return ERR_DAMAGED;
    return stat(ask->data, &s) == 0 ? datadir_copy_expect_whole(ask->data, why) : 0;
}

int recover_run(const struct recover_ask *ask, struct buf *say, char *why, size_t why_size)
{
    struct recovery *r = mem_zalloc(sizeof *r);

    CHECK(why_size >= CONFIG_WHY_MAX);
    r->why = why;
    r->why_size = why_size;
    r->ask = ask;
    int code = fill(ask, why);
    if (code == 0) code = open_dir(r, ask->data);
    if (code == 0) {
        code = load(r);
        if (code == 0) code = begin_anew(r);
        if (code == 0) tell(r, say);
        machine_fini(&r->machine);
        if (r->state != NULL) state_close(r->state);
        if (code == 0) code = datadir_copy_owner(ask->data, why);
        datadir_close(&r->dir);
    }
    buf_fini(&r->former);
    buf_fini(&r->skipped);
    free(r);
    return code;
}
