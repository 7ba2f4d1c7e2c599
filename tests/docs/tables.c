/* tables.c -- prints the table of configuration keys or of errors for generate.py: one row
 * per line, with tabs between the fields. */
#include <stdio.h>
#include <string.h>

#include "cli/common/report.h"
#include "core/base/errors.h"
#include "core/client/protocol/inside.h"
#include "core/server/setup/config_keys.h"

/* Fields: name, older name, accepted values, help text. */
static void print_keys(void)
{
    const struct config_key *k;

    for (unsigned i = 0; (k = config_key_at(i)) != NULL; i++) {
        printf("%s\t", k->name);
        if (k->kind == CONFIG_NUMBER) {
            printf("%llu to %llu", (unsigned long long) k->min,
                   (unsigned long long) k->max);
        } else {
            fputs(k->kind == CONFIG_SWITCH ? "yes or no" : k->expected, stdout);
        }
        printf("\t%s\n", k->help);
    }
}

/* Fields: name, code, text, whether the client library retries, exit status of the CLI. */
static void print_errors(void)
{
#define X(id, code, word, text)                                                            \
    printf("%s\t%d\t%s\t%s\t%d\n", word, code, text, code_is_for_now(code) ? "yes" : "no", \
           (int) report_exit_of(code));
    ERRORS(X)
#undef X
}

int main(int argc, char **argv)
{
    if (argc == 2 && strcmp(argv[1], "keys") == 0) {
        print_keys();
    } else if (argc == 2 && strcmp(argv[1], "errors") == 0) {
        print_errors();
    } else {
        fputs("usage: doc-tables keys|errors\n", stderr);
        return 2;
    }
    return fflush(stdout) != 0;
}
