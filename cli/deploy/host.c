#include "cli/deploy/host.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/common/ask.h"
#include "cli/common/clock.h"
#include "cli/common/fields.h"
#include "cli/common/interrupt.h"
#include "cli/common/program.h"
#include "cli/common/report.h"
#include "cli/deploy/nodes.h"
#include "core/base/text.h"

enum { PROBE_MS = 3000 };

bool host_probe(const struct host *h, struct probe *p)
{
    struct server local;

    *p = (struct probe){ 0 };
    return server_parse(bytes_str(h->socket), &local) &&
           probe_ask(p, &local, PROBE_MS) == 0;
}

bool host_probe_other(struct bytes address, const char *pem, struct probe *p)
{
    struct server server;

    *p = (struct probe){ .why = "the address is invalid" };
    setenv("TIDELOCK_TLS", pem, 1);
    const bool responds =
        server_parse(text_trim(address), &server) && probe_ask(p, &server, PROBE_MS) == 0;

    setenv("TIDELOCK_TLS", HOST_PEM, 1);
    return responds;
}

bool host_next_address(struct bytes *addresses, char out[SERVER_TEXT_MAX])
{
    struct server server;

    while (addresses->len > 0) {
        struct bytes address = bytes_cut(addresses, ',');
        const bool is_peer = memchr(address.ptr, '=', address.len) != NULL;

        if (is_peer) (void) bytes_cut(&address, '=');
        if (!server_parse(text_trim(address), &server)) continue;
        if (is_peer) strcpy(server.port, SERVER_PORT_DEFAULT);
        server_text(&server, out);
        return true;
    }
    return false;
}

/* A new host has no HOST_PEM yet, so the bundle's certificate is used. */
void host_peek_others(const struct host *h, const char *path, struct buf *data)
{
    static const char pem[] = HOST_PEM ".peek";
    const struct host_bundle *b = &h->bundle;
    char address[SERVER_TEXT_MAX];
    struct options other = h->o;
    struct probe p;

    if (file_store(&h->o, pem, buf_bytes(&b->pem)) != CLI_OK) return;
    other.servers = address;
    for (struct bytes rest = bytes_str(b->join[0] != '\0' ? b->join : b->members);
         host_next_address(&rest, address);) {
        if (!host_probe_other(bytes_str(address), pem, &p)) continue;
        setenv("TIDELOCK_TLS", pem, 1);
        if (nodes_peek(&other, path, data)) buf_put_u8(data, ' ');
    }
    setenv("TIDELOCK_TLS", HOST_PEM, 1);
    (void) unlink(pem);
}

static void on_status(void *peers, const msgpack_object *result)
{
    buf_put_bytes_raw(peers, field_bytes(result, "awaited"));
}

void host_put_awaited(const char *address, struct buf *peers)
{
    struct server server;

    if (server_parse(bytes_str(address), &server))
        (void) ask_one_server(&server, METHOD_STATUS, PROBE_MS, on_status, peers);
}

bool host_has_data(const struct host *h)
{
    return file_exists(path_of(h->bundle.data, "identity", "").text);
}

bool host_is_forced(const struct host *h)
{
    return options_given(&h->o, FLAG_FORCE);
}

bool host_may_wait(const struct host *h)
{
    usleep(HOST_POLL_US);
    return interrupt_came() == 0 && clock_now_ms() < h->until_ms;
}

int host_run_server(const struct host *h, const char **words)
{
    words[0] = program_of_server();
    setenv(HOST_INSTALLING, h->bundle.rebuild_id, 1);
    setenv(HOST_OPERATOR_KEY, h->bundle.rebuild_key, 1);
    const int result = program_run(words);

    if (result != PROGRAM_MISSING) return result;
    report_note(h->o.command, "tidelockd is not installed; run the release's install.sh");
    return CLI_FAILED;
}

int host_mark_unfinished(const struct host *h)
{
    (void) utimensat(AT_FDCWD, HOST_UNFINISHED, NULL, 0);
    return file_store(&h->o, HOST_UNFINISHED,
                      BYTES_LIT("Repeat `tidelock deploy install` on this host.\n"));
}

int host_stop_server(const struct host *h)
{
    struct probe p;

    if (h->has_systemd) (void) PROGRAM_RUN("systemctl", "stop", "tidelockd.service");
    if (!host_probe(h, &p)) return CLI_OK;
    report_note(h->o.command, "stop the server on this host, and repeat this command");
    return CLI_FAILED;
}
