/* note_kinds.h -- the first byte of the notes (core/server/peers/notes.h) that admin ports
 * exchange. A receiver ignores kinds that it does not know. Numbers are LEB128.
 * The kind 0x80 is taken by core/server/peers/busy_loops.h. */
#ifndef CORE_SERVER_ADMIN_NOTE_KINDS_H
#define CORE_SERVER_ADMIN_NOTE_KINDS_H

enum note_kind {
    /* leads u8 | responding members | voters that can help | core/health/facts.h */
    NOTE_HEALTH = 1,
    NOTE_FIND_SESSIONS = 2,  /* lookup number | session, repeated */
    NOTE_FOUND_SESSIONS = 3, /* lookup number | (session | name | address), repeated */
    NOTE_API_REQUEST = 4,    /* fetch number | principal | path | query */
    NOTE_API_RESPONSE = 5,   /* fetch number | HTTP status | sessions | body */
    NOTE_AUTHORS = 16,       /* spans: core/history/authors.h */
};

#endif
