/* crash_report.h -- when the server crashes during a request, quarantines that request
 * (core/machine/quarantine.h) before the process dies.
 *
 * The signal handler only wakes a thread and waits for it. The crashed thread may hold a lock
 * of the allocator or have no stack left, whereas the other thread has its own. While the event
 * loop is parked in the handler, that thread
 *
 *   1. appends the fingerprint to the file `quarantine` in the data directory, for the restart;
 *   2. sends it to the other servers, ahead of the closed connections that start an election;
 *   3. logs the request.
 *
 * The process then dies of the original signal, at the latest after a second. If the memory is
 * too damaged for step 2, the other servers get the fingerprint after the restart.
 *
 * Each line of the file holds a fingerprint in hexadecimal and its expiry in Unix milliseconds.
 * The handlers are process-wide, so a server embedded in a program does not install them. */
#ifndef CORE_SERVER_CRASH_REPORT_H
#define CORE_SERVER_CRASH_REPORT_H

#include "core/base/escape.h"
#include "core/machine/quarantine.h"
#include "core/server/loop/driver.h"

enum { WORK_TEXT_MAX = 3 * sizeof(struct escaped_text) + 256 };

/* On the event loop's thread. Also loads the entries of earlier crashes. */
void crash_report_start(struct driver *driver, const char *directory);
/* Steps 1 and 2, for work that has not crashed. On the event loop's thread. */
void crash_report_quarantine(uint64_t fingerprint);
/* The fields of a log line that identify the work. They have no arguments and no data. */
void work_describe(const struct guarded_work *w, char *text, size_t size);
/* Without a double quote, which would end the value in a log line. */
struct escaped_text quotable(struct bytes text);
/* Before the driver is closed. */
void crash_report_stop(void);

#endif
