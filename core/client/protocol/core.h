/* core.h -- the client's protocol without I/O: one connection at a time, its requests, and
 * the session.
 *
 * The pure half of libtidelock: bytes and time come in, bytes and completions go out. The
 * blocking client (client.c) drives it with a thread and poll(2); `tidelock bench` drives
 * thousands of them with epoll; the simulator may drive it too. It keeps every request
 * until it is answered, and sends all of them again, in order, when a new connection is
 * made and the session is attached there. Requests without a session that are in flight
 * when their connection is lost are completed with ERR_UNREACHABLE, reads are simply sent
 * again.
 *
 * Retries by itself: BUSY, STOPPING, NO_QUORUM, DISK_FULL and CLOSED of a session's write or of a
 * read are asked again (after a short wait, elsewhere for STOPPING and CLOSED) until the request's
 * time limit.
 * Then a read ends with the last of these answers, or with ERR_UNREACHABLE when there was
 * none. A session's write that was sent has a seq, and a seq once sent is never withdrawn:
 * it ends with ERR_PENDING and goes on unseen. What was never sent ends with
 * ERR_UNREACHABLE.
 *
 * A session's write that keeps getting BUSY or DISK_FULL is abandoned: it ends with that error,
 * and its seq is used up by a request without effect, so that later writes proceed. This
 * happens at once if the server marks the error as persistent, and otherwise when no time is
 * left for another retry.
 *
 * Local deadline: the session lives at least until (time at which the last answered renewal
 * was sent) + timeout. A write of the session that succeeded at its first sending renews it
 * as well. When the deadline passes, the session is over, finally, and every write of it
 * that is not answered ends with ERR_SESSION_EXPIRED; reads go on.
 *
 * A server that stays silent while something is asked of it gets a ping, and then counts as
 * lost: client_core_wants_other().
 *
 * Takeover: a session of a dead forerunner is attached and closed before our own is opened,
 * so that what it held is free and none of its writes in flight can have any effect by the
 * time we are ready.
 *
 * After the session's end the connection stays. client_core_reopen_session() starts another
 * session on it, to which later writes belong.
 *
 * Watches without a session keep the connection honest by a small strong read now and then:
 * it finds a server that is cut off or silent, and tells how far events are complete.
 *
 * Invariants: B1 each request completes at most once. B2 within a session writes are sent
 * in the order of seq, on every connection; those that a server refused for now are sent
 * again in that order before any new one. B3 `ack` never passes an unanswered seq. B4 the
 * deadline never goes beyond what a server acknowledged. B5 a watch tells of
 * no zxid at or below one that it told of. */
#ifndef CORE_CLIENT_PROTOCOL_CORE_H
#define CORE_CLIENT_PROTOCOL_CORE_H

#include "core/client/protocol/servers.h"
#include "core/rpc/rpc.h"

/* What a core keeps of requests at most; beyond it they end with ERR_BUSY. */
#define CLIENT_REQUESTS_MAX LIMIT(65536u, 256u)
#define CLIENT_KEPT_BYTES_MAX (64u << 20)
/* The longest answer: a page of children with names as long as they can be, and some. */
#define CLIENT_ANSWER_BYTES_MAX (16u << 20)

static_assert(LIST_COUNT_MAX * (PATH_BYTES_MAX + 8u) < CLIENT_ANSWER_BYTES_MAX,
              "a page of children is an answer");

enum { CLIENT_PROTO = 2 }; /* the version of the protocol that it speaks */

struct client_core;

struct client_session {
    uint64_t id; /* 0: none */
    struct bytes secret;
};

/* A server told of its cluster's members: in its hello, and when they change. Called from
 * within client_core_input(); it must not call the core. */
typedef void (*client_members_fn)(void *ctx, const struct learnt *members);

enum { AWAITED_PAUSE_MS_MAX = 1000 }; /* between connection attempts, while a call has a deadline */
enum { CLIENT_NAME_BYTES = 64 }; /* with its zero: what servers take */

struct client_core_config {
    const char *cluster;            /* NULL: any */
    const char *name;               /* of this client, for people who look at the servers; NULL or "": none */
    uint32_t session_timeout_ms;    /* 0: no session */
    uint32_t lease_ms;              /* the option of session.open; 0: none */
    struct client_session replaces; /* closed first; it may be over already */
    struct client_session resumes;  /* gone on with, to renew and to close it; no writes */
    uint64_t resumes_until_ms;      /* its deadline as far as is known */
    struct client_core *assists;    /* not NULL: an auxiliary core, without any other session */
    client_members_fn members;      /* may be NULL */
    void *members_ctx;
    uint64_t seed;                  /* jitter of retries */
};

/* A completion: code 0 and the result object, or an error and its details (may be NULL);
 * both borrowed for the call. It may make and cancel requests, but not free the core.
 * Never called from within client_core_request(). */
typedef void (*client_done_fn)(void *ctx, int code, const char *message,
                               const msgpack_object *result);

/* Within a completion: what else is known of it. */
struct client_end {
    struct bytes name; /* the code's, in the server's words; null: no server gave it */
    bool persistent;   /* BUSY or DISK_FULL that a retry would get again */
    bool maybe_done;   /* a write that was sent, and of which no server said what became of it */
};

struct client_core *client_core_new(const struct client_core_config *config);
void client_core_free(struct client_core *c); /* completes what is left with ERR_CLOSED */
void client_core_stop(struct client_core *c); /* the same, but it stays allocated */

/* A request got ERR_BUSY or ERR_DISK_FULL, and will be sent again. It must not call the core. */
typedef void (*client_retry_fn)(void *ctx, enum method method, struct bytes params, int code,
                                uint64_t delay_ms);
void client_core_on_retry(struct client_core *c, client_retry_fn fn, void *ctx);

/* A session's recipe call has succeeded after its caller stopped waiting. It may make requests. */
typedef void (*client_late_fn)(void *ctx, const msgpack_object *result);
void client_core_on_late_result(struct client_core *c, client_late_fn fn, void *ctx);

/* What the next hello shows, so that the server knows who this is; NULL: nothing. Copied. The
 * caller sees to it that nobody else can read the connection. */
void client_core_set_key(struct client_core *c, const char *key);
/* The connection came up (empty input and output), or went away. Coming up ends what
 * wants_other asked for. */
void client_core_connected(struct client_core *c, uint64_t now_ms);
void client_core_disconnected(struct client_core *c, uint64_t now_ms);
/* Why the server closed the connection, as far as it said; borrowed until the next one. */
const char *client_core_parted(const struct client_core *c);
/* Bytes from the server; ERR_BAD_MESSAGE or ERR_WRONG_CLUSTER, ERR_BAD_PROTOCOL: close the
 * connection (and for the latter two do not come back). */
int client_core_input(struct client_core *c, uint64_t now_ms, struct bytes bytes);
/* What is to be sent now: take some off the front with buf_drop() after writing. */
struct buf *client_core_output(struct client_core *c);
/* Time limits, renewals, retries; returns the next time at which it wants to be called. */
uint64_t client_core_tick(struct client_core *c, uint64_t now_ms);
/* The server of this connection has taken our hello. */
bool client_core_let_in(const struct client_core *c);
/* Requests are being sent on this connection. */
bool client_core_is_serving(const struct client_core *c);
/* True: on this connection the server has done something that was asked for. */
bool client_core_served(const struct client_core *c);
/* For how long servers have said nothing but ERR_NO_QUORUM; 0: they did not, or not yet. */
uint64_t client_core_no_quorum_ms(const struct client_core *c, uint64_t now_ms);
/* True: this server cannot serve us now, connect to another. */
bool client_core_wants_other(const struct client_core *c);
/* The longest pause between connection attempts that the session and the requests allow. */
uint64_t client_core_pause_ms_max(const struct client_core *c, uint64_t now_ms);
/* True: large messages delay the renewals, so the session needs an auxiliary core on a second
 * connection to the same server. That core must be freed before this one. */
bool client_core_needs_auxiliary(const struct client_core *c, uint64_t now_ms);
/* How long a server may stay silent in a TLS handshake: never longer than after a hello. */
uint64_t client_core_handshake_ms(const struct client_core *c);

/* What the newest response to hello reported. */
struct client_server {
    const char *cluster; /* borrowed */
    uint64_t founding, recoveries;
    bool is_ready;        /* the server is a good destination for a move */
    bool may_have_nearer; /* the cluster is not known to be in a single zone */
};
struct client_server client_core_server(const struct client_core *c);
/* True: the handshake is complete, and no ping is in flight. */
bool client_core_can_ping(const struct client_core *c);
void client_core_ping(struct client_core *c, uint64_t now_ms);
/* True: a new connection would fail no request, restart no snapshot and endanger no session. */
bool client_core_can_move(const struct client_core *c, uint64_t now_ms);

/* What happens to a session's write that gets ERR_BUSY or ERR_DISK_FULL. */
enum client_rejected {
    CLIENT_RETRY_BRIEFLY = 0,
    CLIENT_RETRY_UNLESS_PERSISTENT,
    CLIENT_RETRY_ALWAYS, /* a release: abandoning it would leave the grant held */
};

/* A request: `params` are the method's packed arguments, one after the other without the
 * array's header (args_count of them); `options` are packed key-value pairs without the
 * map's header (options_count), session, seq and ack excluded: they are added here when
 * `write` is set and there is a session. Both are copied. What is no sound MessagePack, or
 * nested too deep, ends with ERR_BAD_PARAMS, what is too long with ERR_TOO_LARGE. Returns
 * the request's handle, for client_core_cancel(); never 0. limit_ms 0 = no limit. */
struct client_request {
    enum method method;
    struct bytes params, options;
    uint32_t args_count, options_count;
    bool write; /* takes a seq of the session */
    bool is_local; /* a read at consistency "any", which need not wait for the session */
    bool reports_opening; /* it fails, instead of waiting, if a server refuses the next session */
    enum client_rejected on_rejected;
    uint64_t limit_ms;
    uint64_t send_limit_ms; /* until it is first sent; 0 = as limit_ms */
    uint64_t wait_ms; /* of a call on the server: each copy has the rest as `timeout_ms`; 0 = none */
    client_done_fn done;
    void *ctx;
};
uint64_t client_core_request(struct client_core *c, uint64_t now_ms,
                             const struct client_request *r);
/* The caller stops waiting: a write goes on without it, a waiting call is withdrawn. `done`
 * is not called any more. */
void client_core_cancel(struct client_core *c, uint64_t handle);
/* True: it is a write that was sent, and has not ended. */
bool client_core_request_sent(struct client_core *c, uint64_t handle);
const struct client_end *client_core_end(const struct client_core *c);
/* The caller wants no more of a call that may wait, but its end: with ERR_CANCELLED, or with
 * the answer if that came first. */
void client_core_withdraw(struct client_core *c, uint64_t now_ms, uint64_t handle);
/* The ctx of a request whose `done` is this one, and which has not ended; else NULL. */
void *client_core_request_of(struct client_core *c, uint64_t handle, client_done_fn done);

/* --- watches --- */

#define CLIENT_WATCHES_MAX LIMIT(100000u, 64u)

enum client_event_kind {
    CLIENT_EVENT_CREATED = 1,
    CLIENT_EVENT_CHANGED,
    CLIENT_EVENT_DELETED,
    CLIENT_EVENT_CHILDREN,
    CLIENT_EVENT_ARMED,  /* for the first time: what comes after `zxid` will be told */
    CLIENT_EVENT_LAGGED, /* events up to `zxid` may be missing: read again. It is armed */
    CLIENT_EVENT_ENDED,  /* with `code`: the last of this watch */
    CLIENT_EVENT_NODE,   /* of a snapshot: stands there; `zxid` changed its data last */
    CLIENT_EVENT_READY,  /* what was told since ARMED or LAGGED is the tree at `zxid` */
};

struct client_event {
    enum client_event_kind kind;
    uint64_t handle;   /* of the watch */
    uint64_t zxid;
    struct bytes path; /* borrowed for the call */
    struct bytes data; /* CREATED, CHANGED, NODE of a watch with `value`; NULL: null data */
    int code;          /* ENDED */
};

/* May make and end watches and requests, this one too, but not free the core. */
typedef void (*client_watch_fn)(void *ctx, const struct client_event *e);

struct client_watch {
    struct bytes path;
    bool data, children; /* what of the node; at least one, unless it is recursive */
    bool recursive;      /* data of the node and of all below it; without children */
    bool once;           /* ends with its first event */
    bool value;          /* events carry the data */
    bool snapshot;       /* what stands there is told first; without children and once */
    bool for_mirror;     /* it ends with ERR_UNREACHABLE or ERR_LAGGED instead of being armed again,
                          * with the zxid to resume from (0: none), and gets a transaction's
                          * events before the other watches do */
    uint64_t since;      /* begins behind this zxid, seen by an earlier life; 0 = now. Goes
                          * without snapshot, except for a mirror. What was missed comes before ARMED */
    client_done_fn leased; /* with `for_mirror`: gets each response to mirror.lease; may be NULL */
    client_watch_fn fn;
    void *ctx;
};

/* A watch goes on over lost connections, on whichever server: it is armed again from the
 * zxid up to which everything is known to have been told, so that no event is missing and
 * none comes twice; LAGGED says that the servers do not remember that far. Events of a
 * watch come in the order of zxids. With `snapshot`, NODEs come first, and CREATED, CHANGED
 * and DELETED among them of what was told already, until READY; after a LAGGED, or when the
 * connection was lost before READY, all that again. ENDED comes when a server refuses the
 * watch, or the core ends or is freed; not after client_core_unwatch(). A watch that fired
 * and was armed once is gone without an ENDED. Returns the handle, 0 when there are too
 * many; fn is never called from within. */
uint64_t client_core_watch(struct client_core *c, uint64_t now_ms,
                           const struct client_watch *w);
/* fn is not called any more. Returns the watch's ctx; NULL for an unknown handle. */
void *client_core_unwatch(struct client_core *c, uint64_t now_ms, uint64_t handle);
/* Everything up to this zxid was told: what to begin behind in another life. 0: nothing is
 * known yet, or there is no such watch. */
uint64_t client_core_watch_zxid(const struct client_core *c, uint64_t handle);

/* --- leases: for a recursive watch with `snapshot` and `leased` --- */

/* Requests a lease, or the next one, if that is due. True if there is new output. */
bool client_core_lease_renew(struct client_core *c, uint64_t now_ms, uint64_t handle);
/* True: the watch has reported every change of its subtree up to `now_ms`. */
bool client_core_lease_holds(const struct client_core *c, uint64_t now_ms, uint64_t handle);
/* For a client that closes: ends these watches, so that no writer waits for their leases. If it
 * returns true, the server has processed that once client_core_can_ping() is true again. */
bool client_core_leases_release(struct client_core *c, uint64_t now_ms);

/* --- grants --- */

/* Called at most once. 0: this session deleted the node, as a release does. ERR_NO_NODE: the
 * node was deleted otherwise. Any other code: the node can no longer be watched, so the grant's
 * state is unknown. The end of the session is not reported here. The callback may free the
 * watch. */
typedef void (*client_grant_fn)(void *ctx, int code);
struct client_grant;

/* Watches this session's ephemeral node at `path`, whose czxid is `token`. */
struct client_grant *client_core_grant_watch(struct client_core *c, uint64_t now_ms,
                                             struct bytes path, uint64_t token,
                                             client_grant_fn fn, void *ctx);
/* An ephemeral node of the session was deleted. It must not call the core. */
typedef void (*client_deleted_fn)(void *ctx, struct bytes path, uint64_t token, bool by_owner);
void client_core_on_deleted(struct client_core *c, client_deleted_fn fn, void *ctx);
/* Makes the servers report this session's deletions from now on, as a watch of any grant does. */
void client_core_report_deletions(struct client_core *c);
/* Marks every watch of this grant, because its release is about to be sent. */
void client_core_grant_releasing(struct client_core *c, struct bytes path, uint64_t token);
bool client_grant_is_releasing(const struct client_grant *g);
/* Accepts NULL. It may be called after the core is freed. */
void client_grant_free(struct client_grant *g);

/* 0 = being opened, ready = 1, or the negative code that ended it for good. */
int client_core_ready(const struct client_core *c);
/* Why the last attempt to open or attach the session failed (ERR_NO_QUORUM, ...); 0: it did
 * not, or no server was reached. */
int client_core_trouble(const struct client_core *c);
uint64_t client_core_session(const struct client_core *c);
struct bytes client_core_secret(const struct client_core *c); /* of the session; borrowed */
uint64_t client_core_deadline_ms(const struct client_core *c); /* 0 = none */
bool client_core_session_over(const struct client_core *c);
/* Over, and a server said so: what it held is free. */
bool client_core_session_gone(const struct client_core *c);
/* It is being closed; what it held may go any time. */
bool client_core_session_closing(const struct client_core *c);
/* Not renewed for half of its time, though renewals are sent after a third. */
bool client_core_jeopardy(const struct client_core *c, uint64_t now_ms);
/* When that will be, unless it is renewed before; UINT64_MAX = there is none. */
uint64_t client_core_jeopardy_ms(const struct client_core *c);
size_t client_core_in_flight(const struct client_core *c);
/* Sends session.close; client_core_session_over() turns true when it is answered. A session
 * whose deadline has passed is left to expire on the servers, and is over at the next tick. */
void client_core_close_session(struct client_core *c, uint64_t now_ms);
/* The session has become a lease: it is over for this client, and no server is told. */
void client_core_leave_session(struct client_core *c);
/* Replaces an expired session: later writes wait until a server has opened the new one. The
 * caller must have freed the old session's grant watches. Returns false if the session has not
 * expired, or if the core has ended. */
bool client_core_reopen_session(struct client_core *c);
/* Gives a session to a core that was made without one, and has not been asked to write yet. */
void client_core_want_session(struct client_core *c, uint32_t timeout_ms);
/* Ends all requests and watches with ERR_CLOSED, but keeps the session. Only
 * client_core_close_session() may follow. */
void client_core_end_requests(struct client_core *c);

#endif
