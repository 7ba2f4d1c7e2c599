#include "cli/common/proctitle.h"

#include <stddef.h>
#include <string.h>

#include "core/base/bytes.h"

/* The memory of the original arguments, which are adjacent NUL-terminated strings. */
static char *shown;
static size_t room;
static char **copy; /* never freed */

char **proctitle_take(char **argv)
{
    size_t count = 0;

    while (argv[count] != NULL) count++;
    copy = mem_zalloc((count + 1) * sizeof *copy);
    shown = argv[0];
    for (size_t i = 0; i < count; i++) {
        const size_t size = strlen(argv[i]) + 1;

        if (argv[i] == shown + room) room += size;
        copy[i] = mem_alloc(size);
        memcpy(copy[i], argv[i], size);
    }
    return copy;
}

void proctitle_set(const char *name)
{
    const size_t len = strlen(name);

    if (room == 0) return;
    memset(shown, 0, room);
    memcpy(shown, name, len < room ? len : room - 1);
}
