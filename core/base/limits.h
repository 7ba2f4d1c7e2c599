/* limits.h -- the limits that several modules share, with their reasons.
 *
 * Other limits are in the module that enforces them. A test build shrinks those that use LIMIT()
 * (-DTIDELOCK_SMALL_LIMITS), so that tests reach them in seconds. */
#ifndef CORE_BASE_LIMITS_H
#define CORE_BASE_LIMITS_H

#include <assert.h>

#ifdef TIDELOCK_SMALL_LIMITS
#define LIMIT(normal, small) (small)
#else
#define LIMIT(normal, small) (normal)
#endif

/* Consensus. */
#define NODES_MAX   16u             /* members of a cluster; a set of them fits in 32 bits */
#define WINDOW_MAX  LIMIT(64u, 8u)  /* undecided slots; a set of them fits in 64 bits */
#define BATCH_BYTES_MAX (4u << 20)  /* hard size of one batch: one largest request, resolved */
#define WINDOW_BYTES_MAX LIMIT(16u << 20, 16u << 10) /* of undecided slots, plus one batch: an
                                                      election sends them twice */
#define REPORT_PART_BYTES LIMIT(WINDOW_BYTES_MAX, 2048u) /* of votes that answer one PREPARE, plus
                                                            one batch: they must fit a link's queue */
#define BATCH_BYTES_AIM LIMIT(256u << 10, 1024u) /* a batch at this size takes no more requests */
#define LEARN_BYTES_MAX (1u << 20)  /* what one catch-up answer may carry, one slot at least */

/* The tree. */
#define PATH_BYTES_MAX    1024u
#define LONG_PATH_BYTES_MAX 4096u /* of a stored node: see core/tree/path.h */
#define REQUEST_BYTES_MAX (1u << 20) /* default for one request: data, paths and options */
#define REQUEST_BYTES_TOLD "a request is limited to 1 MiB, including data and paths"
#define MULTI_OPS_MAX     1024u      /* ops of one multi, guards included */
#define TX_BYTES_MAX      (3u << 20) /* resolved ops of one multi or run: twice a request and
                                        more, since a path can resolve to many */
#define CALL_OPS_MAX      10000u     /* ops of one run of a recipe function, with all that
                                        event functions add; its fuel mostly ends it before */
#define LIST_COUNT_MAX    10000u     /* names in one page of children */
#define SUBTREE_NODES_MAX LIMIT(10000u, 100u) /* that one transaction deletes or copies */
#define STEP_NODES_MAX    LIMIT(250u, 20u) /* that one step of something larger reads and ends:
                                              near 5 ms, also where none was in memory */
#define END_STEP_NODES_MAX (STEP_NODES_MAX / 2) /* of a session, in each tick: no client paces
                                                   these, and each replica does them all */
#define CLOSE_NODES_MAX   LIMIT(1000u, 50u) /* ephemeral nodes that go with their session at once;
                                              if it has more, they go in steps */
#define TTL_MS_MAX        (100ull * 365 * 86400 * 1000)
#define LINGER_MS_MAX     60000u     /* an expired owner's name is kept so long at most */

/* Sessions. */
#define SESSION_TIMEOUT_MIN_MS     1000u
#define SESSION_TIMEOUT_MAX_MS     600000u
#define SESSION_TIMEOUT_DEFAULT_MS 10000u
#define SESSION_SECRET_BYTES       16u
/* Stored results of one session not yet acknowledged. One call that waits holds back the
 * acknowledgement of all that is asked behind it, so it is far more than may wait at once. */
#define SESSION_RESULTS_MAX        16384u
#define SESSION_CALLS_MAX          4096u /* of one session, that wait at once */
/* Exceptions in one selective acknowledgement: every waiting call, and as many in flight. */
#define SESSION_EXCEPT_MAX         (2 * SESSION_CALLS_MAX)
/* Stored results that a session may keep whatever its user's other sessions hold, so that a
 * client that acknowledges can always write. */
#define SESSION_FREE_BYTES         LIMIT(16384u, 256u)
/* While the disk is full, a user's share of stored results shrinks to this. */
#define FULL_DISK_RESULT_BYTES_MAX (1u << 20)
/* Of stored results that one transaction makes every server read: about 20 ms. */
#define SESSION_ACK_BYTES_AIM      (16u << 20)
#define SESSION_ACK_COUNT_MAX      1024u /* results that every server reads to drop them, at once */

/* Requests at one server that are not yet answered: what fits in memory at the
 * largest request would not, so bytes are bounded too. */
#define PENDING_COUNT_MAX LIMIT(65536u, 256u)
#define PENDING_BYTES_MAX (64u << 20)
/* Of those, for the waiting calls of limited users. The calls that wake them need slots too. */
#define ORIGIN_WAITING_PERCENT 88u
#define WAITING_CALLS_MAX LIMIT(65536u, 256u) /* recipe calls waiting on the leader */
/* Of the cluster, including those that are ending. The leader rehashes and frees them at once. */
#define CLUSTER_SESSIONS_MAX 2000000u

/* Watches: near 80 bytes each, and 40 with its length for each path. */
#define CONN_WATCHES_MAX LIMIT(100000u, 64u) /* of one connection */
#define WATCH_MANY_MAX   LIMIT(1000u, 16u) /* of one request */
#define WATCHES_MAX      LIMIT(1000000u, 256u) /* of one server */

/* Records that count against no user: ended sessions and mirror leases. While a server has many of
 * one kind, each connection keeps only a few. */
#define RECORDS_MANY     250000u
#define CONN_RECORDS_MIN 16u

/* Default shares of one user (core/access/user_shares.h). Most are a quarter of what all users
 * together may hold, so that several users at their limits still leave room. */
#define USER_CONNECTIONS_MAX     5000u /* or half of the server's connections, if that is less */
#define USER_SESSIONS_MAX        30000u /* two for each connection to three servers */
#define USER_WATCHES_MAX         250000u
#define USER_WAITING_CALLS_MAX   16384u
#define USER_WAITING_BYTES_MAX   (16u << 20)
#define USER_RESULT_BYTES_MAX    (32u << 20) /* on disk it counts about three times */
#define USER_REQUESTS_MAX        8192u      /* these two only pause a user, and are small */
#define USER_REQUEST_BYTES_MAX   (1u << 20) /* because others wait behind what is in flight */
#define USER_OUTPUT_BYTES_MAX    (64u << 20)
#define USER_REQUESTS_PER_SECOND 200000u
#define USER_WORK_PERCENT        50u /* only while other users are active */

/* Messages. */
#define RPC_BYTES_MAX      (REQUEST_BYTES_MAX + 4096u) /* one request with its envelope */
#define RPC_HELLO_BYTES_MAX 4096u /* one request before hello: a stranger costs no more */
#define RPC_DEPTH_MAX      16u    /* nesting of one request */
#define FRAME_BYTES_MAX    (8u << 20) /* one frame between servers */

/* Timing, in milliseconds. */
#define HEARTBEAT_MS    50u
#define ELECTION_MIN_MS 150u
#define ELECTION_MAX_MS 300u
#define LEASE_MS_MAX    100u /* a leader's lease, and what a restarted server waits for one */
#define LEAVE_MS_MAX    30000u /* a removed server, when the others do not say that they know */
#define STALL_MS        200u /* a leader that was not run for so long expires nobody for it */

/* Requests that crashed a server: core/machine/quarantine.h. The time is long enough for an
 * operator to react, and short enough that a request that was blamed wrongly works again. */
#define QUARANTINE_MS  600000
#define QUARANTINE_MAX LIMIT(64u, 4u)

/* Scripts. */
#define SCRIPT_MEMORY_MAX (8u << 20)   /* bytes one recipe's Lua state may hold */
#define SCRIPT_FUEL_MAX   1000000u     /* Lua instructions of one run, near 10 ms */

static_assert(WINDOW_MAX <= 64, "a set of window slots is one uint64_t");
static_assert(NODES_MAX <= 32, "a set of nodes is one uint32_t");
static_assert(REQUEST_BYTES_MAX * 2 <= BATCH_BYTES_MAX, "a resolved request fits a batch");
static_assert(TX_BYTES_MAX + REQUEST_BYTES_MAX <= BATCH_BYTES_MAX, "so do ops and result");
static_assert(BATCH_BYTES_MAX * 2 <= FRAME_BYTES_MAX, "a batch fits a frame");
static_assert(HEARTBEAT_MS * 3 <= ELECTION_MIN_MS, "two lost heartbeats elect nobody");
static_assert(LEASE_MS_MAX < ELECTION_MIN_MS, "a lease is over when silence is long enough");

#endif
