#include "core/server/admin/metrics.h"

#include <math.h>
#include <stdio.h>

#include "core/server/net/counters.h"

enum type { TYPE_INFO, TYPE_GAUGE, TYPE_COUNTER, TYPE_HISTOGRAM };

static const struct row {
    enum type type;
    const char *name, *labels, *help;
} rows[] = {
#define ROW(type, name, labels, help) { TYPE_##type, #name, labels, help },
    METRICS(ROW)
#undef ROW
};

static bool is_of_process(const char *name)
{
    /* Standard Prometheus metric names get no prefix. */
    return strncmp(name, "process_", 8) == 0;
}

/* Appends the metric's full name, such as "tidelock_requests_total". */
static void put_name(struct buf *out, const struct row *r)
{
    if (!is_of_process(r->name)) buf_put_text(out, "tidelock_");
    buf_put_text(out, r->name);
    if (r->type == TYPE_INFO) buf_put_text(out, "_info");
    if (r->type == TYPE_COUNTER) buf_put_text(out, "_total");
}

static const char *type_name(enum type type)
{
    if (type == TYPE_HISTOGRAM) return "histogram";
    return type == TYPE_COUNTER ? "counter" : "gauge";
}

static void begin(struct metrics_out *o)
{
    const struct row *r = &rows[o->metric];

    if (o->begun) return;
    o->begun = true;
    buf_put_text(o->out, "# HELP ");
    put_name(o->out, r);
    buf_put_text(o->out, " ");
    buf_put_text(o->out, r->help);
    buf_put_text(o->out, "\n# TYPE ");
    put_name(o->out, r);
    buf_put_text(o->out, " ");
    buf_put_text(o->out, type_name(r->type));
    buf_put_text(o->out, "\n");
}

static void put_number(struct buf *out, double value)
{
    char text[40];

    /* Integers are printed in full, because byte counters have more digits than %g prints. */
    snprintf(text, sizeof text, value == floor(value) ? " %.0f\n" : " %.6f\n", value);
    buf_put_text(out, text);
}

void metrics_put(struct metrics_out *o, double value, const char *labels)
{
    begin(o);
    put_name(o->out, &rows[o->metric]);
    if (labels != NULL) {
        buf_put_text(o->out, "{");
        buf_put_text(o->out, labels);
        buf_put_text(o->out, "}");
    }
    put_number(o->out, value);
}

/* Escapes backslashes, quotes and newlines, as the Prometheus text format requires. */
static void put_escaped(struct buf *out, struct bytes text)
{
    for (size_t i = 0; i < text.len; i++) {
        const uint8_t c = text.ptr[i];
        if (c == '\n') {
            buf_put_text(out, "\\n");
            continue;
        }
        if (c == '"' || c == '\\') buf_put_u8(out, '\\');
        buf_put_u8(out, c);
    }
}

void metrics_put_by(struct metrics_out *o, const char *label, struct bytes name,
                    double value)
{
    metrics_put_by_and(o, label, name, "", value);
}

void metrics_put_by_and(struct metrics_out *o, const char *label, struct bytes name,
                        const char *others, double value)
{
    struct buf labels = { 0 };

    buf_put_text(&labels, label);
    buf_put_text(&labels, "=\"");
    put_escaped(&labels, name);
    buf_printf(&labels, "\"%s", others);
    buf_put_u8(&labels, 0);
    metrics_put(o, value, (const char *) labels.ptr);
    buf_fini(&labels);
}

static void put_of(struct metrics_out *o, const char *part, const char *labels,
                   double value)
{
    put_name(o->out, &rows[o->metric]);
    buf_put_text(o->out, part);
    if (labels[0] != '\0') {
        buf_put_text(o->out, "{");
        buf_put_text(o->out, labels);
        buf_put_text(o->out, "}");
    }
    put_number(o->out, value);
}

void metrics_put_times(struct metrics_out *o, const struct counter_times *times,
                       const char *labels)
{
    const char *comma = labels[0] != '\0' ? "," : "";
    uint64_t count = 0;
    char with_end[100];

    begin(o);
    for (unsigned i = 0; i < COUNTER_BUCKETS_COUNT; i++) {
        count += times->counts[i];
        snprintf(with_end, sizeof with_end, "%s%sle=\"%g\"", labels, comma,
                 counter_bucket_us[i] / 1e6);
        put_of(o, "_bucket", with_end, (double) count);
    }
    count += times->counts[COUNTER_BUCKETS_COUNT];
    snprintf(with_end, sizeof with_end, "%s%sle=\"+Inf\"", labels, comma);
    put_of(o, "_bucket", with_end, (double) count);
    put_of(o, "_sum", labels, (double) times->sum_us / 1e6);
    put_of(o, "_count", labels, (double) count);
}

void metrics_write(struct buf *out, const struct admin *a,
                   const struct recipe_viewer *viewer)
{
    for (int i = 0; i < METRICS_COUNT; i++) {
        struct metrics_out o = { .out = out, .metric = (enum metric) i, .viewer = viewer };
        metrics_value(&o, a);
    }
}

void metrics_print(struct buf *out)
{
    buf_put_text(out, "| Name | Type | Labels | Description |\n|---|---|---|---|\n");
    for (int i = 0; i < METRICS_COUNT; i++) {
        buf_put_text(out, "| `");
        put_name(out, &rows[i]);
        buf_put_text(out, "` | ");
        buf_put_text(out, type_name(rows[i].type));
        buf_put_text(out, " | ");
        buf_put_text(out, rows[i].labels);
        buf_put_text(out, " | ");
        buf_put_text(out, rows[i].help);
        buf_put_text(out, " |\n");
    }
}
