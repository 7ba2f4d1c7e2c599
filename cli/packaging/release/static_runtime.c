/* What the self-contained programs need beside their ordinary objects. link.sh wraps the functions.
 *
 * A statically linked program that loads a shared library of the host gets a second C library, of
 * another version or none, and crashes. So nothing is ever loaded: no NSS module, no character set
 * converter, no OpenSSL provider and no GSSAPI mechanism. */
#include <netdb.h>
#include <nss.h>
#include <openssl/crypto.h>
#include <string.h>
#include <strings.h>

/* The host's nsswitch.conf and openssl.cnf may name modules, so they are ignored. The NSS services
 * "files" and "dns" and OpenSSL's default provider are linked in. */
__attribute__((constructor)) static void use_built_in_modules(void)
{
    static const char *const databases[] = { "passwd", "group", "initgroups", "services",
                                             "protocols" };

    for (size_t i = 0; i < sizeof databases / sizeof *databases; i++)
        (void) __nss_configure_lookup(databases[i], "files");
    (void) __nss_configure_lookup("hosts", "files dns");
    (void) OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG | OPENSSL_INIT_NO_ATEXIT, NULL);
}

int __real_getaddrinfo(const char *host, const char *port, const struct addrinfo *hints,
                       struct addrinfo **found);

/* Some systems resolve "localhost" only through an NSS module, and an empty root has no hosts file. */
int __wrap_getaddrinfo(const char *host, const char *port, const struct addrinfo *hints,
                       struct addrinfo **found)
{
    const int code = __real_getaddrinfo(host, port, hints, found);

    if (code == 0 || host == NULL || strcasecmp(host, "localhost") != 0) return code;
    return __real_getaddrinfo("127.0.0.1", port, hints, found);
}

void *__wrap_dlopen(const char *file, int mode)
{
    (void) file;
    (void) mode;
    return NULL;
}

/* The C library's own way to load a module. */
void *__wrap___libc_dlopen_mode(const char *file, int mode)
{
    return __wrap_dlopen(file, mode);
}

const char *__wrap_dlerror(void)
{
    return "this self-contained program cannot load libraries; use the Debian packages or "
           "a "
           "build from source";
}

/* core/state/rocks_out_of_memory.c looks up these functions. Only the server has the C++ library. */
#define SET_NEW_HANDLER "_ZSt15set_new_handlerPFvvE"
#define SET_TERMINATE   "_ZSt13set_terminatePFvvE"
extern char set_new_handler[] __asm__(SET_NEW_HANDLER) __attribute__((weak));
extern char set_terminate[] __asm__(SET_TERMINATE) __attribute__((weak));

void *__wrap_dlsym(void *library, const char *name)
{
    (void) library;
    if (strcmp(name, SET_NEW_HANDLER) == 0) return set_new_handler;
    return strcmp(name, SET_TERMINATE) == 0 ? set_terminate : NULL;
}
