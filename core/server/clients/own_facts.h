/* own_facts.h -- collects this server's health facts, for the `status` response, the
 * metrics and the admin page. */
#ifndef CORE_SERVER_CLIENTS_OWN_FACTS_H
#define CORE_SERVER_CLIENTS_OWN_FACTS_H

#include "core/backup/last_backup.h"
#include "core/health/facts.h"
#include "core/server/clients/service_state.h"

struct server_facts own_facts(const struct service *s);

struct backup_record own_backup_record(const struct service *s);

#endif
