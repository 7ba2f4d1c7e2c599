/* cert_trust.c -- `tidelock cert trust`: changes the CAs in a server's PEM file or in an
 * access file. It needs no running server. */
#include "cli/auth/text_file.h"
#include "cli/commands.h"
#include "cli/common/json.h"
#include "cli/common/report.h"
#include "core/base/escape.h"
#include "core/tls/cert_file.h"
#include "core/tls/cert_generate.h"

static int prepare(const struct options *o, struct tls_text cas, const char *path,
                   struct tls_trust_change *change)
{
    struct buf old = { 0 };
    char why[TLS_WHY_MAX];
    int status = text_file_read(o, path, &old);

    if (status == CLI_OK &&
        !tls_cert_trust((struct tls_text){ path, buf_bytes(&old) }, cas,
                        options_given(o, FLAG_ONLY_GIVEN), change, why)) {
        report_note(o->command, "%s", why);
        status = CLI_FAILED;
    }
    tls_wipe(&old);
    return status;
}

static int apply(const struct options *o, const char *path,
                 const struct tls_trust_change *change)
{
    const bool differs = change->added + change->removed > 0;
    int status = differs ? text_file_replace(o, path, buf_bytes(&change->content)) : CLI_OK;
    struct buf text = { 0 };

    if (status != CLI_OK) return status;
    if (o->json) {
        buf_put_text(&text, "{\"file\":");
        json_put_bytes(&text, bytes_str(path));
        buf_printf(&text, ",\"added\":%u,\"removed\":%u}\n", change->added,
                   change->removed);
    } else {
        escape_put(&text, bytes_str(path));
        buf_printf(&text, ": %u CA%s added, %u removed\n", change->added,
                   change->added == 1 ? "" : "s", change->removed);
    }
    return report_print(o->command, &text);
}

/* No file is changed unless all of them are valid. */
int command_cert_trust(const struct options *o)
{
    struct tls_trust_change changes[OPTIONS_WORDS_MAX] = { 0 };
    struct buf content = { 0 };
    int status = text_file_read(o, o->words[0], &content);
    const struct tls_text cas = { o->words[0], buf_bytes(&content) };

    for (size_t i = 1; status == CLI_OK && i < o->words_count; i++) {
        status = prepare(o, cas, o->words[i], &changes[i]);
    }
    if (status != CLI_OK) report_note(o->command, "no file was changed");
    for (size_t i = 1; i < o->words_count; i++) {
        if (status == CLI_OK) {
            status = apply(o, o->words[i], &changes[i]);
            if (status != CLI_OK && i + 1 < o->words_count)
                report_note(o->command,
                            "updating %s failed, so the remaining files on the command "
                            "line were not changed",
                            o->words[i]);
        }
        tls_wipe(&changes[i].content);
    }
    tls_wipe(&content);
    return status;
}
