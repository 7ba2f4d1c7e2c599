/* commands.h -- one function per command, as the table in main.c calls them. Each returns
 * the process's exit status and has told about its errors. */
#ifndef CLI_COMMANDS_H
#define CLI_COMMANDS_H

#include "cli/common/options.h"

int command_create(const struct options *o);
int command_get(const struct options *o);
int command_set(const struct options *o);
int command_delete(const struct options *o);
int command_touch(const struct options *o);
int command_copy(const struct options *o);
int command_quota(const struct options *o);
int command_ls(const struct options *o);
int command_stat(const struct options *o);
int command_watch(const struct options *o);
int command_call(const struct options *o);
int command_lock(const struct options *o);
int command_elect(const struct options *o);
int command_config_put(const struct options *o);
int command_config_get(const struct options *o);
int command_config_versions(const struct options *o);
int command_config_rollback(const struct options *o);
int command_config_diff(const struct options *o);
int command_config_watch(const struct options *o);
int command_recipe_put(const struct options *o);
int command_recipe_list(const struct options *o);
int command_recipe_show(const struct options *o);
int command_recipe_explore(const struct options *o);
int command_recipe_test(const struct options *o);
int command_recipe_new(const struct options *o);
int command_recipe_check(const struct options *o);
int command_recipe_doc(const struct options *o);
int command_recipe_client(const struct options *o);
int command_call_help(const struct options *o);
int command_recipe_history(const struct options *o);
int command_recipe_rollback(const struct options *o);
int command_recipe_profile(const struct options *o);
int command_recipe_stats(const struct options *o);
int command_recipe_log(const struct options *o);
int command_recipe_waiting(const struct options *o);
int command_recipe_rm(const struct options *o);
int command_tree(const struct options *o);
int command_status(const struct options *o);
int command_doctor(const struct options *o);
int command_top(const struct options *o);
int command_why(const struct options *o);
int command_session_list(const struct options *o);
int command_session_end(const struct options *o);
int command_restart(const struct options *o);
int command_transfer(const struct options *o);
int command_upgrade_status(const struct options *o);
int command_upgrade_finish(const struct options *o);
int command_upgrade_rollback(const struct options *o);
int command_member_list(const struct options *o);
int command_member_add(const struct options *o);
int command_member_promote(const struct options *o);
int command_member_demote(const struct options *o);
int command_member_remove(const struct options *o);
int command_member_replace(const struct options *o);
int command_backup_save(const struct options *o);
int command_backup_verify(const struct options *o);
int command_backup_show(const struct options *o);
int command_backup_diff(const struct options *o);
int command_backup_get(const struct options *o);
int command_user_add(const struct options *o);
int command_user_remove(const struct options *o);
int command_user_allow(const struct options *o);
int command_user_deny(const struct options *o);
int command_user_like(const struct options *o);
int command_user_can(const struct options *o);
int command_user_refused(const struct options *o);
int command_user_list(const struct options *o);
int command_cert_new(const struct options *o);
int command_cert_issue(const struct options *o);
int command_cert_trust(const struct options *o);
int command_cert_show(const struct options *o);
int command_access_refresh(const struct options *o);
int command_import_zookeeper(const struct options *o);
int command_export_zookeeper(const struct options *o);
int command_shell(const struct options *o);
int command_completion(const struct options *o);
int command_man(const struct options *o);
int command_txn(const struct options *o);
int command_export_json(const struct options *o);
int command_import_json(const struct options *o);
int command_bench(const struct options *o);
int command_dev_start(const struct options *o);
int command_dev_add(const struct options *o);
int command_dev_stop(const struct options *o);
int command_dev_status(const struct options *o);
int command_dev_kill(const struct options *o);
int command_dev_restart(const struct options *o);
int command_dev_pause(const struct options *o);
int command_dev_resume(const struct options *o);

#endif
