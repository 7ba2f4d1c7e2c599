#include "cli/deploy/steps.h"

#include "cli/common/json.h"
#include "cli/common/report.h"
#include "cli/deploy/bundle.h"
#include "cli/deploy/directory.h"

static void put_json(struct buf *text, const char *folder, struct steps s)
{
    json_put_after(text, "{\"access\":", path_of(folder, DEPLOY_ACCESS_FILE, "").text);
    buf_put_text(text, ",\"bundles\":[");
    for (size_t i = 0; i < s.count; i++)
        json_put_after(text, i > 0 ? "," : "", path_of(folder, s.hosts[i], ".bundle").text);
    buf_put_text(text, "]}\n");
}

static void put_prometheus(struct buf *text, struct steps s)
{
    buf_put_text(text, "Prometheus settings:\n"
                       "  scrape_configs:\n"
                       "    - job_name: tidelock\n"
                       "      scrape_interval: 15s\n"
                       "      static_configs: [{ targets: [");
    for (size_t i = 0; i < s.count; i++) {
        buf_put_text(text, i > 0 ? ", \"" : "\"");
        host_put_address(text, s.hosts[i], ADMIN_PORT);
        buf_put_u8(text, '"');
    }
    buf_put_text(text, "] }]\n"
                       "  rule_files: [alerts.yml]   # from share/tidelock/monitoring\n\n");
}

static void put_plain(struct buf *text, const char *folder, struct steps s)
{
    for (size_t i = 0; i < s.count; i++)
        buf_printf(text, "%s/%s.bundle\n", folder, s.hosts[i]);
    buf_printf(text, "\n%s%s", s.advice != NULL ? s.advice : "",
               s.advice != NULL ? "\n" : "");
    if (s.are_new) put_prometheus(text, s);
    buf_printf(text,
               "Next, install the bundles, and check the cluster:\n  tidelock deploy apply "
               "%s%s%s\n",
               folder, s.count == 1 ? " " : "", s.count == 1 ? s.hosts[0] : "");
    buf_printf(
        text,
        "  tidelock doctor --access %s/" DEPLOY_ACCESS_FILE "\n"
        "Without ssh, run `tidelock deploy install HOST.bundle` on each host, as root.\n",
        folder);
}

int steps_print(const struct options *o, struct steps s)
{
    struct buf text = { 0 };

    (o->json ? put_json : put_plain)(&text, o->words[0], s);
    return report_print(o->command, &text);
}
