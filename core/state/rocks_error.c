#include "core/state/rocks_error.h"

#include <errno.h>
#include <stdbool.h>
#include <stddef.h>
#include <string.h>

#include "core/base/errors.h"
#include "core/base/os_file.h"

int rocks_errno_code(int number)
{
    if (number == ENOENT) return ERR_DAMAGED; /* a file of the state has disappeared */
    /* Both errors mean that the database is locked: EAGAIN by another process, and ENOLCK by
     * this one. */
    return number == EAGAIN || number == ENOLCK ? ERR_IN_USE : os_error_code(number);
}

static bool starts(const char *text, const char *with)
{
    return strncmp(text, with, strlen(with)) == 0;
}

static bool ends(const char *text, const char *with)
{
    const size_t len = strlen(text), len_with = strlen(with);

    return len > len_with + 2 && strcmp(text + len - len_with, with) == 0 &&
           text[len - len_with - 1] == ' ' && text[len - len_with - 2] == ':';
}

int rocks_error_code(const char *error)
{
    static const int numbers[] = { ENOSPC, EDQUOT, EFBIG,  EACCES, EPERM,
                                   EROFS,  ENOENT, EAGAIN, ENOLCK };

    if (starts(error, "Corruption: ")) return ERR_DAMAGED;
    if (!starts(error, "IO error: ")) return ERR_IO;
    if (starts(error, "IO error: No space left on device")) return ERR_DISK_FULL;
    if (starts(error, "IO error: Space limit reached")) return ERR_DISK_FULL;
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
        if (ends(error, strerrordesc_np(numbers[i]))) return rocks_errno_code(numbers[i]);
    }
    return ERR_IO;
}

const char *rocks_error_advice(int code)
{
    switch (code) {
    case ERR_IN_USE:
        return "the state database is in use by another process";
    case ERR_DAMAGED:
        return "the state database is damaged";
    case ERR_DISK_FULL:
        return "no space is left on the disk";
    case ERR_NOT_PERMITTED:
        return "permission denied; check the directory's owner and mode";
    default:
        return "the state database cannot be opened";
    }
}
