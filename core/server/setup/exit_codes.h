/* exit_codes.h -- the exit statuses of a server that stops because of an error. */
#ifndef CORE_SERVER_SETUP_EXIT_CODES_H
#define CORE_SERVER_SETUP_EXIT_CODES_H

/* What a start ends with that may succeed later as it is: a port is taken, an address or a
 * disk is not there yet, a disk is full. (EX_TEMPFAIL of sysexits.h;
 * cli/tidelockd/tidelockd.service.in) BROKEN: what runs cannot be trusted, or its disk failed. */
enum { SERVER_EXIT_TEMPORARY = 75, SERVER_EXIT_BROKEN = 70 };

#endif
