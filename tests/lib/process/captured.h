/* captured.h -- collects what the code under test writes to standard error, including its log. */
#ifndef TESTS_LIB_CAPTURED_H
#define TESTS_LIB_CAPTURED_H

#include <sys/mman.h>
#include <unistd.h>

#include "tests/lib/expect.h"

static int captured_fd = -1, real_stderr;

static inline void capture_begin(void)
{
    real_stderr = dup(STDERR_FILENO);
    captured_fd = memfd_create("stderr", MFD_CLOEXEC);
    IS(dup2(captured_fd, STDERR_FILENO), STDERR_FILENO);
}

static inline const char *capture_end(void)
{
    char *text = next_text();
    const ssize_t len = pread(captured_fd, text, EXPECT_TEXT_BYTES - 1, 0);

    text[len > 0 ? len : 0] = '\0';
    IS(dup2(real_stderr, STDERR_FILENO), STDERR_FILENO);
    close(real_stderr);
    close(captured_fd);
    return text;
}

#endif
