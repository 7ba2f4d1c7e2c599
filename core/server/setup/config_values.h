/* config_values.h -- the parsers that the table in config_keys.c names for its keys.
 *
 * A config_set_ function stores a value, or returns false if it is invalid. A config_explain_
 * function then adds details to the error message. */
#ifndef CORE_SERVER_SETUP_CONFIG_VALUES_H
#define CORE_SERVER_SETUP_CONFIG_VALUES_H

#include "core/server/setup/config_keys.h"

bool config_number_parse(const char *value, uint64_t min, uint64_t max, uint64_t *out);
bool config_set_data(struct config *c, const char *value);
bool config_set_archive(struct config *c, const char *value);
void config_explain_path(const char *value, char text[CONFIG_EXPECTED_MAX]);
void config_explain_data(const char *value, char text[CONFIG_EXPECTED_MAX]);
bool config_set_zone(struct config *c, const char *value);
bool config_set_cluster(struct config *c, const char *value);
bool config_set_client(struct config *c, const char *value);
bool config_set_admin(struct config *c, const char *value);
bool config_set_http_api(struct config *c, const char *value);
bool config_set_admin_inside(struct config *c, const char *value);
bool config_set_zookeeper(struct config *c, const char *value);
bool config_set_sasl_users(struct config *c, const char *value);
bool config_set_client_mode(struct config *c, const char *value);
bool config_set_advertise(struct config *c, const char *value);
bool config_set_peer(struct config *c, const char *value);
bool config_set_advertise_peer(struct config *c, const char *value);
void config_explain_members(const char *value, char text[CONFIG_EXPECTED_MAX]);
bool config_set_join(struct config *c, const char *value);
bool config_set_bootstrap(struct config *c, const char *value);
bool config_set_tls(struct config *c, const char *value);
bool config_set_tls_peers(struct config *c, const char *value);
bool config_set_access(struct config *c, const char *value);
bool config_set_audit(struct config *c, const char *value);
bool config_set_log_level(struct config *c, const char *value);

#endif
