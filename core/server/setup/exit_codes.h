/* exit_codes.h -- the exit statuses of a server that stops because of an error. */
#ifndef CORE_SERVER_SETUP_EXIT_CODES_H
#define CORE_SERVER_SETUP_EXIT_CODES_H

/* TEMPORARY (EX_TEMPFAIL of sysexits.h): a later start may succeed. For example, a port is
 * in use, an address or a disk is not available yet, or a disk is full. See
 * cli/tidelockd/tidelockd.service.in.
 *
 * BROKEN: the running server cannot be trusted, or its disk failed. */
enum { SERVER_EXIT_TEMPORARY = 75, SERVER_EXIT_BROKEN = 70 };

#endif
