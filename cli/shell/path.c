#include "cli/shell/path.h"

static void up(char *path, size_t *len)
{
    while (*len > 0 && path[*len - 1] != '/') *len -= 1;
    if (*len > 0) *len -= 1;
    path[*len] = '\0';
}

/* Appends "/part", and resolves "." and "..". */
static bool enter(char *path, size_t *len, struct bytes part)
{
    if (part.len == 0 || bytes_equal(part, BYTES_LIT("."))) return true;
    if (bytes_equal(part, BYTES_LIT(".."))) {
        up(path, len);
        return true;
    }
    if (*len + part.len + 3 > SHELL_PATH_MAX) return false;
    path[(*len)++] = '/';
    memcpy(path + *len, part.ptr, part.len);
    *len += part.len;
    path[*len] = '\0';
    return true;
}

static bool enter_all(char *path, size_t *len, struct bytes rest)
{
    while (rest.len > 0) {
        if (!enter(path, len, bytes_cut(&rest, '/'))) return false;
    }
    return true;
}

bool shell_path(const char *folder, struct bytes word, char path[SHELL_PATH_MAX])
{
    const bool absolute = word.len > 0 && word.ptr[0] == '/';
    size_t len = 0;

    path[0] = '\0';
    if (!absolute && folder == NULL) return false;
    if (!absolute && !enter_all(path, &len, bytes_str(folder))) return false;
    if (!enter_all(path, &len, word)) return false;
    if (len == 0) path[len++] = '/';
    path[len] = '\0';
    return true;
}
