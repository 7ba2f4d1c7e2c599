#include "core/client/local.h"

#include <dlfcn.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "core/base/errors.h"

/* Returns the flags for dlopen(). Adds RTLD_DEEPBIND if the application contains a Lua other
 * than 5.4, so that recipes use the library's own Lua. The flag is avoided otherwise, because
 * it also bypasses the application's malloc(). */
static int load_mode(void)
{
    static const char ours[] = "$LuaVersion: Lua 5.4";
    const char *ident = dlsym(RTLD_DEFAULT, "lua_ident");
    const bool other = dlsym(RTLD_DEFAULT, "lua_newstate") != NULL &&
                       (ident == NULL || strncmp(ident, ours, sizeof ours - 1) != 0);

    return RTLD_NOW | RTLD_LOCAL | (other ? RTLD_DEEPBIND : 0);
}

static int load(struct local *l, tl_local_open_fn **open)
{
    void *library = dlopen(LOCAL_LIBRARY, load_mode());

    if (library != NULL) {
        *open = (tl_local_open_fn *) dlsym(library, "tl_local_open");
        l->close = (tl_local_close_fn *) dlsym(library, "tl_local_close");
        if (*open != NULL && l->close != NULL) return 0;
    }
    snprintf(l->why, sizeof l->why,
             "the server address \"local:\" needs the library %s, which is installed "
             "with tidelockd: %s",
             LOCAL_LIBRARY, dlerror());
    return ERR_CONFIG;
}

const char *local_begin(struct local *l, const char *servers, int *code)
{
    static const char scheme[] = "local:";
    tl_local_open_fn *open = NULL;

    *l = (struct local){ 0 };
    *code = 0;
    if (servers == NULL || strncmp(servers, scheme, sizeof scheme - 1) != 0) return servers;
    const char *place = servers + sizeof scheme - 1;
    if (place[0] != '\0' && place[0] != '/') {
        snprintf(l->why, sizeof l->why,
                 "the directory after \"local:\" must be an absolute path, as in "
                 "\"local:/var/lib/app\". To keep the data in memory, omit the directory");
        *code = ERR_CONFIG;
        return NULL;
    }
    *code = load(l, &open);
    if (*code == 0) *code = open(place, &l->server, l->address, l->why);
    return *code == 0 ? l->address : NULL;
}

void local_end(struct local *l)
{
    if (l->server != NULL) l->close(l->server);
    l->server = NULL;
}
