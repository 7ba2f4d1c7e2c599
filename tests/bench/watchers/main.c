#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include "core/base/check.h"
#include "tests/bench/watchers/watchers.h"

enum { LIFETIME_S = 600 };

static int usage(void)
{
    fputs("usage: bench-watchers raw PORT\n"
          "       bench-watchers COUNT PROCESS SESSION_MS PORT,... [CA_FILE KEY]\n"
          "tests/bench/many_clients.py runs this program.\n",
          stderr);
    return 2;
}

int main(int argc, char **argv)
{
    struct watchers_config config = { 0 };
    struct rlimit files;
    char why[TLS_WHY_MAX];

    alarm(LIFETIME_S);
    signal(SIGPIPE, SIG_IGN);
    CHECK(getrlimit(RLIMIT_NOFILE, &files) == 0);
    files.rlim_cur = files.rlim_max;
    CHECK(setrlimit(RLIMIT_NOFILE, &files) == 0);
    if (argc == 3 && strcmp(argv[1], "raw") == 0) {
        raw_server_run((uint16_t) atoi(argv[2]));
        return 0;
    }
    if (argc != 5 && argc != 7) return usage();
    config.count = (uint32_t) atoi(argv[1]);
    config.process = (uint32_t) atoi(argv[2]);
    config.session_ms = (uint32_t) atoi(argv[3]);
    for (char *port = strtok(argv[4], ","); port != NULL; port = strtok(NULL, ",")) {
        if (config.ports_count == WATCHERS_PORTS_MAX) return usage();
        config.ports[config.ports_count++] = (uint16_t) atoi(port);
    }
    if (config.count > WATCHERS_MAX || config.process > 255 || config.ports_count == 0)
        return usage();
    if (argc == 7) {
        config.key = argv[6];
        config.tls =
            tls_keys_read(&(struct tls_source){ .files = argv[5], .is_client = true }, why);
        if (config.tls == NULL) {
            fprintf(stderr, "bench-watchers: %s\n", why);
            return 1;
        }
    }
    watchers_run(&config);
    return 0;
}
