/* fake_zookeeper_port.h -- the ZooKeeper port with two connections, on top of fake_service.h.
 *
 * It also replaces the dispatcher and the disk. Include it once in a program. */
#ifndef TESTS_LIB_FAKE_ZOOKEEPER_PORT_H
#define TESTS_LIB_FAKE_ZOOKEEPER_PORT_H

#include "core/jute/ops.h"
#include "core/machine/quarantine.h"
#include "core/server/clients/attached.h"
#include "core/server/clients/authenticate.h"
#include "core/server/clients/dispatch.h"
#include "core/server/clients/read_auth.h"
#include "core/server/clients/watches.h"
#include "core/server/clients/zookeeper/acl_check.h"
#include "core/server/clients/zookeeper/conn_state.h"
#include "core/server/clients/zookeeper/connect.h"
#include "core/server/clients/zookeeper/descendant_count.h"
#include "core/server/clients/zookeeper/ensemble.h"
#include "core/server/clients/zookeeper/large_listing.h"
#include "core/server/clients/zookeeper/protocol.h"
#include "core/server/clients/zookeeper/read_only.h"
#include "core/server/clients/zookeeper/reads.h"
#include "core/server/clients/zookeeper/reply_context.h"
#include "core/server/clients/zookeeper/reserved.h"
#include "core/server/clients/zookeeper/sasl_login.h"
#include "core/server/clients/zookeeper/sorted_names.h"
#include "core/server/clients/zookeeper/watches.h"
#include "core/server/clients/zookeeper/writes.h"
#include "core/session/session.h"
#include "core/state/state.h"
#include "tests/lib/server/fake_service.h"

enum { SESSION = 9, MANY = ZK_NAMES_AT_ONCE + 1 };

static const struct client_protocol *const port = &ZOOKEEPER_PROTOCOL;
static const char SECRET[] = "0123456789abcdef";
static struct zk_all all;
static struct conn *c, *other;
static struct zk_conn *own;
static struct job job, dispatched;
static struct buf out;
static struct port_script {
    bool has_no_job, is_quarantined, is_anonymous, is_foreign, is_closing, is_cold,
        is_cached;
    int hello_code, read_code;
    size_t budget_bytes;
    struct state_ahead *ahead;
    struct roster roster;
    uint64_t chosen[NODES_MAX + 1];
} script;

struct job *dispatch_job(struct conn *conn)
{
    buf_fini(&dispatched.body);
    dispatched = (struct job){ .conn = conn };
    return script.has_no_job ? NULL : &dispatched;
}
void dispatch_request(struct job *j, int code, const char *why)
{
    buf_printf(&trace, "dispatch %s;", code == 0 ? "ok" : error_name(code));
}
void dispatch_about(struct job *j, struct bytes about)
{
}
struct quarantine *driver_quarantine(struct driver *d)
{
    return NULL;
}
bool quarantine_enter(struct quarantine *q, struct guarded_work *w)
{
    return !script.is_quarantined;
}
void quarantine_leave(struct quarantine *q, const struct guarded_work *w)
{
    buf_put_text(&trace, "leave;");
}
int auth_hello(struct conn *conn, struct bytes key, const char **why)
{
    return script.hello_code;
}
bool auth_is_unauthenticated(const struct conn *conn)
{
    return script.is_anonymous;
}
bool auth_owns(const struct conn *conn, uint64_t session)
{
    return !script.is_foreign;
}
struct permission_request *conn_authorize(const struct conn *conn)
{
    return NULL;
}
bool session_read(struct kv_view *v, uint64_t id, struct session *s)
{
    *s = (struct session){ .timeout_ms = 4000, .last = 6 };
    memcpy(s->secret, SECRET, sizeof s->secret);
    return id == SESSION;
}
bool attached_is_closing(const struct conn *conn, uint64_t session)
{
    return script.is_closing;
}
struct conn *attached_conn(const struct service *s, uint64_t session)
{
    return session == SESSION ? c : NULL;
}
int driver_read(struct driver *d, uint64_t tag, uint64_t session)
{
    buf_put_text(&trace, "renew;");
    return script.read_code;
}
bool conn_slice_is_over(const struct conn *conn)
{
    return script.budget_bytes == 0;
}
void conn_note_work(const struct conn *conn, size_t bytes)
{
    script.budget_bytes -= bytes;
}
bool driver_is_cold(struct driver *d)
{
    return script.is_cold;
}
bool driver_read_ahead(struct driver *d, const struct will_read *w,
                       struct state_ahead *ahead)
{
    buf_printf(&trace, "disk %s%s%s;", as_text(w->path), w->children ? " after " : "",
               as_text(w->after));
    OK(ahead->first);
    script.ahead = ahead;
    return !script.is_cached;
}
void driver_ahead(struct driver *d, struct state_ahead *ahead)
{
    ahead->done(ahead);
}
const struct roster *driver_roster(const struct driver *d)
{
    return &script.roster;
}
uint64_t driver_member_chosen(const struct driver *d, uint32_t id)
{
    return script.chosen[id];
}
struct resolver *driver_resolver(struct driver *d)
{
    return NULL;
}
nodes_set resolver_reachable(const struct resolver *r)
{
    return 7;
}

static inline void begin(void)
{
    service_begin();
    script = (struct port_script){ .budget_bytes = 1 << 30 };
    config.zookeeper_timeout_min_ms = 2000;
    config.zookeeper_timeout_max_ms = 8000;
    config.zookeeper_read_only = true;
    memset(&all, 0, sizeof all);
    port->open(&service, &all);
    c = service_connect(sizeof *own, &all);
    other = service_connect(sizeof *own, &all);
    c->wire = other->wire = port;
    own = zk_conn_of(c);
    job = (struct job){ .conn = c, .number = 1, .method = JUTE_CREATE };
}

static inline void end(void)
{
    port->conn_close(c);
    port->conn_close(other);
    port->close(&all);
    OK(all.listings_count == 0 && list_empty(&all.listings) && list_empty(&all.counts));
    buf_fini(&dispatched.body);
    buf_fini(&job.body);
    buf_fini(&out);
    service_end();
}

static inline struct bytes message_of(int32_t type, const char *path)
{
    static uint8_t room[100];
    struct buf message = { .ptr = room, .cap = sizeof room };

    jute_put_int(&message, 1);
    jute_put_int(&message, type);
    jute_put_bytes(&message, bytes_str(path));
    jute_put_bool(&message, false);
    return buf_bytes(&message);
}

static inline void create_children(const char *parent, int count)
{
    create_node(parent, BYTES_LIT(""));
    for (int i = 0; i < count; i++)
        create_node(formatted("%s/%04d", parent, i), BYTES_LIT(""));
}

static inline bool waits(struct conn *conn, const char *path)
{
    trace_wakes();
    return zk_listing_waits(conn, message_of(JUTE_GET_CHILDREN, path));
}

static inline int32_t listed(const char *path)
{
    return zk_listing_put(&out, c, bytes_str(path));
}

static inline bool is_kept(const char *path)
{
    return zk_listing_is_whole(c, bytes_str(path));
}

#endif
