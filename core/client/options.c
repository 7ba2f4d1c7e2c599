/* Reads the options of one call. The application's struct may be older or newer than the
 * library's. Missing fields are zero, and fields unknown to the library must be zero. */
#include "core/client/call.h"

static const char size_wrong[] = "options.size must be sizeof(tl_call_options)";
static const char lag_wrong[] =
    "the option `max_lag_ms` is required with consistency \"bounded\", and is not "
    "allowed with any other consistency";

static bool is_zero(const char *from, const char *to)
{
    while (from < to && *from == 0) from++;
    return from == to;
}

static void take_consistency(struct client_call *call, const char *word)
{
    static const struct {
        const char *word;
        tl_reads reads;
    } words[] = { { "strong", TL_READS_STRONG },
                  { "any", TL_READS_ANY },
                  { "session", TL_READS_SESSION },
                  { "bounded", TL_READS_BOUNDED } };

    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        if (strcmp(words[i].word, word) != 0) continue;
        call->reads = words[i].reads;
        return;
    }
    call_fail(call, ERR_BAD_OPTION,
              "consistency must be \"strong\", \"session\", \"bounded\" or \"any\"");
}

static void take_reads(struct client_call *call, const tl_call_options *o)
{
    if (o->consistency != NULL) take_consistency(call, o->consistency);
    if (o->max_lag_ms != 0) call->max_lag_ms = o->max_lag_ms;
    if (call->reads == TL_READS_BOUNDED ? call->max_lag_ms == 0 : o->max_lag_ms != 0) {
        call_fail(call, ERR_BAD_OPTION, lag_wrong);
    }
}

/* Returns an error message if the caller set an option that this call does not use. Silently
 * ignoring it would hide the mistake. */
static const char *useless(const tl_call_options *o, unsigned uses)
{
    if ((uses & USES_READS) == 0 && (o->consistency != NULL || o->max_lag_ms != 0)) {
        return "the options `consistency` and `max_lag_ms` apply only to reads";
    }
    if ((uses & USES_LOCK) == 0 && (o->delay_ms != 0 || o->reentrant)) {
        return "the options `delay_ms` and `reentrant` apply only to locks";
    }
    if ((uses & USES_CALL) == 0 && o->without_session) {
        return "the option `without_session` applies only to recipe calls";
    }
    if ((uses & USES_PAGES) == 0 && o->all_pages) {
        return "the option `all_pages` applies only to queries";
    }
    if ((uses & USES_RELEASE) == 0 && (o->release != NULL || o->guard != NULL)) {
        return "the options `release` and `guard` apply only to transactions";
    }
    return (uses & USES_DEPTH) == 0 && o->depth != 0
               ? "the option `depth` applies only to reading a subtree"
               : NULL;
}

void call_options(struct client_call *call, const tl_call_options *options, unsigned uses)
{
    tl_call_options known = { 0 };
    const char *why;

    if (options == NULL) return;
    if (options->size < CALL_OPTIONS_BYTES_MIN) {
        call_fail(call, ERR_BAD_OPTION, size_wrong);
        return;
    }
    const size_t size = options->size < sizeof known
                            ? options->size / sizeof(void *) * sizeof(void *)
                            : sizeof known;

    memcpy(&known, options, size);
    why = useless(&known, uses);
    if ((uses & USES_RELEASE) != 0) call->release = known.release;
    call->guard = known.guard;
    if (!is_zero((const char *) options + size, (const char *) options + options->size) ||
        !is_zero((const char *) options->reserved,
                 (const char *) &options->without_session)) {
        why = "this version of libtidelock does not support one of the call options: "
              "upgrade the library";
    }
    if (why != NULL) call_fail(call, ERR_BAD_OPTION, why);
    call->own_timeout = options->timeout_ms != 0;
    if (options->timeout_ms != 0) call->timeout_ms = limit_of_ms(options->timeout_ms);
    if ((uses & USES_READS) != 0) take_reads(call, options);
    call->depth = options->depth;
    if (options->without_session) call->request.write = false;
}
