/* names.h -- the list of names in `tls-peers`, and how it is compared with a certificate.
 *
 * The list is separated by commas or spaces. An entry is a DNS name, an IP address or a URI.
 * In "*.tidelock.svc", the star matches one label. */
#ifndef CORE_TLS_NAMES_H
#define CORE_TLS_NAMES_H

#include "core/base/bytes.h"

enum tls_name_kind { TLS_NAME_INVALID = 0, TLS_NAME_DNS, TLS_NAME_IP, TLS_NAME_URI };

/* Takes the next entry off the list. False at the end. */
bool tls_names_next(const char **list, struct bytes *entry);
enum tls_name_kind tls_name_kind_of(struct bytes entry);
/* Writes an IP address in network byte order. Returns its length, or 0 for another entry. */
size_t tls_name_address(struct bytes entry, uint8_t address[16]);

/* False, with one line in `why`, if an entry can never match a certificate. */
bool tls_names_check(const char *list, char *why, size_t why_size);
/* `name` is a subject alternative name of this kind, as text. */
bool tls_names_match(const char *list, enum tls_name_kind kind, struct bytes name);

#endif
