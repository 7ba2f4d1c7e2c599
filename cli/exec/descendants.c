#include "cli/exec/descendants.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/pidfd.h>
#include <unistd.h>

#include "cli/common/clock.h"
#include "core/base/bytes.h"

/* The fields of proc(5) after the name: state, parent, number of threads and start time. */
#define FIELDS                                                                             \
    " %c %d %*d %*d %*d %*d %*u %*u %*u %*u %*u %*u %*u %*d %*d %*d %*d %ld %*d %llu"

struct process {
    pid_t pid, parent;
    uint64_t started;
    bool dead;
    char name[32];
};

/* Sorted by PID, which is the order of /proc. */
struct processes {
    struct process *at;
    size_t count, room;
};

static ssize_t read_all(const char *path, char *text, size_t size)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    const ssize_t n = fd < 0 ? -1 : read(fd, text, size - 1);

    if (fd >= 0) close(fd);
    text[n < 0 ? 0 : n] = '\0';
    return n;
}

/* Reads a process's details from /proc. A zombie with several threads counts as alive, because
 * only its main thread has exited. */
static bool read_process(pid_t pid, struct process *p)
{
    char path[64], line[512], state = 0;
    long threads = 0;
    unsigned long long started = 0;

    snprintf(path, sizeof path, "/proc/%d/stat", (int) pid);
    if (read_all(path, line, sizeof line) <= 0) return false;
    char *name = strchr(line, '('), *behind = strrchr(line, ')');
    if (name == NULL || behind == NULL) return false;
    *behind = '\0';
    p->pid = pid;
    if (sscanf(behind + 1, FIELDS, &state, &p->parent, &threads, &started) != 4)
        return false;
    p->started = started;
    p->dead = (state == 'Z' || state == 'X') && threads <= 1;
    snprintf(p->name, sizeof p->name, "%s", name + 1);
    return true;
}

uint64_t process_started(pid_t pid)
{
    struct process p;

    return read_process(pid, &p) ? p.started : 0;
}

uint64_t process_starts_now(void)
{
    return clock_now_ms() * (uint64_t) sysconf(_SC_CLK_TCK) / 1000;
}

static struct processes read_processes(void)
{
    struct processes all = { 0 };
    DIR *folder = opendir("/proc");
    const struct dirent *entry;

    while (folder != NULL && (entry = readdir(folder)) != NULL) {
        if (!isdigit((unsigned char) entry->d_name[0])) continue;
        if (all.count == all.room) {
            all.room = all.room == 0 ? 256 : all.room * 2;
            all.at = mem_grow(all.at, all.room * sizeof *all.at);
        }
        if (read_process((pid_t) atoi(entry->d_name), &all.at[all.count])) all.count++;
    }
    if (folder != NULL) closedir(folder);
    return all;
}

static int compare_pids(const void *a, const void *b)
{
    const struct process *p = a, *q = b;

    return (p->pid > q->pid) - (p->pid < q->pid);
}

/* True if `p` is a descendant of this process. The walk up the parent chain is limited,
 * because a reused PID could form a cycle. */
static bool is_below(const struct processes *all, const struct process *p, uint64_t since)
{
    const pid_t us = getpid();

    for (size_t steps = 0; p != NULL && steps < all->count; steps++) {
        const struct process parent = { .pid = p->parent };

        if (p->parent == us) return p->started >= since;
        p = bsearch(&parent, all->at, all->count, sizeof *all->at, compare_pids);
    }
    return false;
}

/* Signals a process, and returns 0 or an errno. Uses a pidfd, so that a reused PID cannot
 * receive the signal. Falls back to kill(2), because older kernels lack pidfds and containers
 * may reject them with EPERM. */
static int signal_process(const struct process *p, int signo)
{
    const int fd = pidfd_open(p->pid, 0);
    int code = fd < 0 ? errno : 0;

    if (code == ESRCH) return code;
    if (process_started(p->pid) != p->started) {
        code = ESRCH;
    } else if (fd >= 0) {
        code = pidfd_send_signal(fd, signo, NULL, 0) == 0 ? 0 : errno;
    }
    if (code != 0 && code != ESRCH) code = kill(p->pid, signo) == 0 ? 0 : errno;
    if (fd >= 0) close(fd);
    return code;
}

static void note(struct descendant *d, const struct process *p)
{
    if (d->pid != 0) return;
    d->pid = p->pid;
    snprintf(d->name, sizeof d->name, "%s", p->name);
}

struct descendants descendants_signal(int signo, uint64_t since)
{
    struct processes all = read_processes();
    struct descendants found = { 0 };

    qsort(all.at, all.count, sizeof *all.at, compare_pids);
    for (size_t i = 0; i < all.count; i++) {
        const struct process *p = &all.at[i];

        if (p->dead || !is_below(&all, p, since)) continue;
        const int code = signal_process(p, signo);
        if (code == ESRCH) continue;
        found.count++;
        note(code == 0 ? &found.reached : &found.refused, p);
    }
    free(all.at);
    return found;
}

size_t children_kill(void)
{
    char text[4096];
    size_t count = 0;

    read_all("/proc/thread-self/children", text, sizeof text);
    for (char *at = text, *end; *at != '\0'; at = end) {
        const long pid = strtol(at, &end, 10);
        if (end == at) break;
        if (*end == '\0') break;    /* truncated: a complete PID ends with a space */
        kill((pid_t) pid, SIGKILL); /* a child's PID cannot be reused yet */
        count++;
    }
    return count;
}
