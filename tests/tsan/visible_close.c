/* visible_close.c -- linked into the programs of the `tsan` preset.
 *
 * libuv closes descriptors with syscall(SYS_close), and we open files with openat().
 * ThreadSanitizer intercepts neither, so it takes a file that reuses the number of a closed
 * socket for that socket, and reports a race. This routes libuv's calls through close(). */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdarg.h>
#include <sys/syscall.h>
#include <unistd.h>

long syscall(long number, ...)
{
    long arguments[6];
    va_list list;

    va_start(list, number);
    for (int i = 0; i < 6; i++) arguments[i] = va_arg(list, long);
    va_end(list);
    if (number == SYS_close) return close((int) arguments[0]);

    long (*real)(long, ...) = (long (*)(long, ...)) dlsym(RTLD_NEXT, "syscall");

    return real(number, arguments[0], arguments[1], arguments[2], arguments[3],
                arguments[4], arguments[5]);
}
