#include "cli/deploy/host_ca.h"

#include <unistd.h>

#include "cli/common/clock.h"
#include "cli/common/report.h"
#include "cli/deploy/pem_summary.h"
#include "core/tls/cert_generate.h"

enum { QUIET_MS = 5000 };

static int refuse(const struct host *h, const char *why)
{
    report_note(h->o.command, "%s" NOT_CHANGED ". To install it anyway, pass --force", why);
    return CLI_CONFLICT;
}

static int compare(const struct host *h, const struct pem_summary *has, bool *must_advance)
{
    const struct host_bundle *b = &h->bundle;
    const struct pem_summary gets = pem_summarize(buf_bytes(&b->pem));
    const struct bytes name = first_word_missing(has->names, gets.names, "");

    if (has->issuer[0] == '\0') /* a damaged file, which the bundle repairs */
        return file_exists(HOST_CONFIG)
                   ? CLI_OK
                   : refuse(h, HOST_PEM " exists and differs from the bundle");
    if (first_word_missing(has->roots, gets.roots, b->retired_cas).len > 0)
        return refuse(
            h, "this host trusts a CA that the bundle does not know, so the bundle is "
               "outdated or belongs to another cluster");
    if (name.len > 0) {
        report_note(h->o.command,
                    "the bundle's certificate lacks the name %.*s" NOT_CHANGED
                    ". Add it to `names` in this host's HOST.conf, or pass --force",
                    PRINTED(name));
        return CLI_CONFLICT;
    }
    *must_advance = first_word_missing(has->roots, gets.roots, "").len > 0 &&
                    host_has_data(h) && b->rebuild[0] == '\0';
    return CLI_OK;
}

int host_ca_check(const struct host *h, bool *must_advance)
{
    struct buf installed = { 0 };
    int status = file_read_if_exists(&h->o, HOST_PEM, &installed);
    const struct pem_summary has = pem_summarize(buf_bytes(&installed));

    *must_advance = false;
    if (status == CLI_OK && installed.len > 0 && !host_is_forced(h))
        status = compare(h, &has, must_advance);
    tls_wipe(&installed);
    return status;
}

static int await_member(const struct host *h, const char *address, const char *pem)
{
    uint64_t note_ms = clock_now_ms() + QUIET_MS;
    struct probe p;

    while (!host_probe_other(bytes_str(address), pem, &p)) {
        if (clock_now_ms() >= note_ms) {
            report_note(h->o.command, "waiting for %s: install its bundle now", address);
            note_ms = UINT64_MAX;
        }
        if (host_may_wait(h)) continue;
        report_note(
            h->o.command,
            "the CA is not replaced yet, because %s is not ready (%s). Repeat this "
            "command on all hosts at the same time. First remove a host that is lost",
            address, p.why);
        return CLI_UNREACHABLE;
    }
    return CLI_OK;
}

/* Waits until a server with the file `pem` could talk to every member. */
static int await_members(const struct host *h, const char *path, struct bytes pem)
{
    struct probe local;

    if (!host_probe(h, &local) || local.members_count == 0) {
        report_note(h->o.command,
                    "replacing the CA needs a running server; start it, " SEE_LOG);
        return CLI_FAILED;
    }
    int status = file_store(&h->o, path, pem);

    for (size_t i = 0; i < local.members_count && status == CLI_OK; i++) {
        if (local.members[i].client[0] != '\0')
            status = await_member(h, local.members[i].client, path);
    }
    (void) unlink(path);
    return status;
}

static int add_cas(const struct host *h, struct bytes file, struct bytes cas,
                   struct tls_trust_change *change)
{
    char why[TLS_WHY_MAX];

    if (tls_cert_trust((struct tls_text){ HOST_PEM, file },
                       (struct tls_text){ HOST_PEM, cas }, false, change, why))
        return CLI_OK;
    report_note(h->o.command, "%s", why);
    return CLI_FAILED;
}

int host_ca_advance(const struct host *h)
{
    const struct bytes third = buf_bytes(&h->bundle.pem);
    struct tls_trust_change first = { 0 }, second = { 0 };
    struct buf installed = { 0 };
    int status = file_read_if_exists(&h->o, HOST_PEM, &installed);

    if (status == CLI_OK) status = add_cas(h, buf_bytes(&installed), third, &first);
    if (status == CLI_OK) status = add_cas(h, third, buf_bytes(&installed), &second);
    if (status == CLI_OK) status = host_mark_unfinished(h);
    if (status == CLI_OK) status = file_store(&h->o, HOST_PEM, buf_bytes(&first.content));
    if (status == CLI_OK)
        status = await_members(h, HOST_PEM ".2", buf_bytes(&second.content));
    if (status == CLI_OK) status = file_store(&h->o, HOST_PEM, buf_bytes(&second.content));
    if (status == CLI_OK) status = await_members(h, HOST_PEM ".3", third);
    tls_wipe(&first.content);
    tls_wipe(&second.content);
    tls_wipe(&installed);
    return status;
}
