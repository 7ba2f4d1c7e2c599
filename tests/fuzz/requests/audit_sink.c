/* audit_sink.c -- stands in for the files of the audit log, and discards the lines. */
#include "core/server/setup/audit_files.h"

struct audit_files *__wrap_audit_files_open(const char *data, uint64_t *zxid);
struct audit_files *__wrap_audit_files_open(const char *data, uint64_t *zxid)
{
    static uint64_t sink;

    (void) data;
    *zxid = 0;
    return (struct audit_files *) &sink; /* never dereferenced */
}

void __wrap_audit_files_close(struct audit_files *f);
void __wrap_audit_files_close(struct audit_files *f)
{
    (void) f;
}

void __wrap_audit_files_note_disk(struct audit_files *f, bool is_full);
void __wrap_audit_files_note_disk(struct audit_files *f, bool is_full)
{
    (void) f, (void) is_full;
}

bool __wrap_audit_files_have_room(struct audit_files *f);
bool __wrap_audit_files_have_room(struct audit_files *f)
{
    (void) f;
    return true;
}

void __wrap_audit_files_put(struct audit_files *f, struct bytes lines);
void __wrap_audit_files_put(struct audit_files *f, struct bytes lines)
{
    (void) f, (void) lines;
}
