/* t_watch_reviews.c -- checking watches against changed permissions stops after long disk waits.
 *
 * Method: connections without sockets, each with one watch and a user who is not cached. */
#include "core/server/clients/protocol.h"
#include "core/server/clients/read_auth.h"
#include "core/server/clients/watches.h"
#include "core/server/loop/driver.h"
#include "tests/lib/server/load_rig.h"
#include "tests/lib/tap.h"

enum { WAIT_US_MAX = 72000 };

static struct kv_far disk;
static uint64_t read_us;
static bool rules_differ;
static int lagged;

struct kv_view *__wrap_driver_view(struct driver *d);
struct kv_view *__wrap_driver_view(struct driver *d)
{
    static struct kv_view view = { .far = &disk };

    (void) d;
    return &view;
}

const struct tree_tally *__wrap_driver_tally(const struct driver *d);
const struct tree_tally *__wrap_driver_tally(const struct driver *d)
{
    static const struct tree_tally tally = { .access_zxid = 1 };

    (void) d;
    return &tally;
}

uint64_t __wrap_driver_zxid(const struct driver *d);
uint64_t __wrap_driver_zxid(const struct driver *d)
{
    (void) d;
    return 1;
}

struct quarantine *__wrap_driver_quarantine(struct driver *d);
struct quarantine *__wrap_driver_quarantine(struct driver *d)
{
    (void) d;
    return NULL;
}

/* The new rules allow everything. */
struct permission_request *__wrap_conn_authorize(const struct conn *c);
struct permission_request *__wrap_conn_authorize(const struct conn *c)
{
    (void) c;
    disk.waited_us += read_us;
    return NULL;
}

bool __wrap_conn_rules_are_compiled(const struct conn *c);
bool __wrap_conn_rules_are_compiled(const struct conn *c)
{
    (void) c;
    disk.waited_us += read_us;
    return !rules_differ;
}

size_t __wrap_feed_count_of(const struct feed *f, uint64_t owner);
size_t __wrap_feed_count_of(const struct feed *f, uint64_t owner)
{
    (void) f;
    (void) owner;
    return 1;
}

typedef bool keeps_watch(void *ctx, const struct watch_spec *spec);

void __wrap_feed_review(struct feed *f, uint64_t owner, uint64_t zxid, keeps_watch *keeps,
                        void *ctx);
void __wrap_feed_review(struct feed *f, uint64_t owner, uint64_t zxid, keeps_watch *keeps,
                        void *ctx)
{
    (void) f;
    (void) owner;
    (void) zxid;
    lagged += !keeps(ctx, &(struct watch_spec){ 0 });
}

static void send_progress(struct conn *c, uint64_t zxid)
{
    (void) c;
    (void) zxid;
}

/* Reviews all connections in one iteration. */
static void review_all(uint64_t each_read_us, bool differ)
{
    static const struct client_protocol protocol = { .progress = send_progress };

    begin();
    disk = (struct kv_far){ 0 };
    read_us = each_read_us;
    rules_differ = differ;
    lagged = 0;
    for (struct conn *c = greedy; c < greedy + CONNECTIONS; c++) {
        c->wire = &protocol;
        c->who.key = PRINCIPAL_KEYS_FIRST;
        watches_review(c);
    }
    end();
}

static void disk_waits_end_the_reviews_of_an_iteration(void)
{
    for (int differ = 0; differ < 2; differ++) {
        review_all(500, differ);
        OK(disk.waited_us <= WAIT_US_MAX);
        OK(lagged > 0 && lagged < CONNECTIONS);
    }
}

static void short_disk_waits_end_no_watch(void)
{
    review_all(50, true);
    IS(lagged, 0);
}

int main(void)
{
    TEST(disk_waits_end_the_reviews_of_an_iteration);
    TEST(short_disk_waits_end_no_watch);
    return tap_done();
}
