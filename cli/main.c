/* main.c -- `tidelock`: the table of commands. Flags stand in options.h. */
#include <signal.h>

#include "cli/auth/cert.h"
#include "cli/auth/help.h"
#include "cli/backup/help.h"
#include "cli/bench/help.h"
#include "cli/cluster/help.h"
#include "cli/commands.h"
#include "cli/common/credentials.h"
#include "cli/common/enforcement.h"
#include "cli/common/help.h"
#include "cli/common/interrupt.h"
#include "cli/common/proctitle.h"
#include "cli/common/report.h"
#include "cli/common/std_fds.h"
#include "cli/coordination/help.h"
#include "cli/deploy/help.h"
#include "cli/dev/help.h"
#include "cli/import_export/help.h"
#include "cli/history/help.h"
#include "cli/nodes/help.h"
#include "cli/recipe/help.h"
#include "cli/shell/help.h"

/* clang-format off */
#define HOLD_FLAGS (FLAG_BIT(STOP_TIMEOUT) | FLAG_BIT(CONFLICT_STATUS) | FLAG_BIT(QUIET))
#define DIR_AND_NODE (FLAG_BIT(DIR) | FLAG_BIT(NODE))

static const struct command commands[] = {
    { TOPIC_NODES, "create", "PATH [DATA|-]", "create a node and print its path", DATA_HELP
      "Without DATA, the node's data is null, which differs from an empty string.\n"
      WRITE_HELP, FLAG_BIT(EPHEMERAL) | FLAG_BIT(SEQUENTIAL) | FLAG_BIT(PARENTS) |
      FLAG_BIT(CONTAINER) | FLAG_BIT(TTL) | FLAG_BIT(GUARD) | FLAG_BIT(FILE),
      1, 2, false, command_create },
    { TOPIC_NODES, "get", "PATH", "print a node's data", GET_HELP, FLAG_BIT(ANY) | FLAG_BIT(AT),
      1, 1, false, command_get_now_or_at },
    { TOPIC_NODES, "set", "PATH DATA|-", "replace a node's data", DATA_HELP WRITE_HELP,
      FLAG_BIT(VERSION) | FLAG_BIT(GUARD) | FLAG_BIT(FILE), 1, 2, false, command_set },
    { TOPIC_NODES, "put", "PATH DATA|-", "create a node with its parents, or replace its data",
      DATA_HELP "With --ttl, an existing node must have the same TTL.\n" WRITE_HELP,
      FLAG_BIT(TTL) | FLAG_BIT(GUARD) | FLAG_BIT(FILE), 1, 2, false, command_put },
    { TOPIC_NODES, "delete", "PATH", "delete a node or a subtree", DELETE_HELP,
      FLAG_BIT(VERSION) | FLAG_BIT(GUARD) | FLAG_BIT(RECURSIVE),
      1, 1, false, command_delete },
    { TOPIC_NODES, "touch", "PATH",
      "reset a node's time to live (TTL), so that the node expires later",
      WRITE_HELP, FLAG_BIT(GUARD),
      1, 1, false, command_touch },
    { TOPIC_NODES, "copy", "FROM TO", "copy a subtree", COPY_HELP, FLAG_BIT(GUARD),
      2, 2, false, command_copy },
    { TOPIC_NODES, "history", "PATH", "show who changed a node, when, and what it held",
      HISTORY_HELP, FLAG_BIT(RECURSIVE) | FLAG_BIT(LIMIT) | FLAG_BIT(ANY),
      1, 1, false, command_history },
    { TOPIC_NODES, "revert", "PATH [ZXID]", "undo a change or a deletion", REVERT_HELP,
      FLAG_BIT(AT) | FLAG_BIT(RECURSIVE) | FLAG_BIT(DRY_RUN) | FLAG_BIT(GUARD),
      1, 2, false, command_revert },
    { TOPIC_NODES, "forget", "PATH", "erase a node's history on every server", FORGET_HELP,
      FLAG_BIT(RECURSIVE) | FLAG_BIT(GUARD) | FLAG_BIT(FORCE), 1, 1, false, command_forget },
    { TOPIC_NODES, "quota", "[PATH]", "set a quota on a subtree, or list quotas",
      QUOTA_HELP, FLAG_BIT(QUOTA_NODES) | FLAG_BIT(QUOTA_BYTES) | FLAG_BIT(GUARD),
      0, 1, false, command_quota },
    { TOPIC_NODES, "mirror enable", "PATH",
      "let clients cache a subtree without stale reads (mirrors)",
      MIRROR_ENABLE_HELP, FLAG_BIT(MIRROR_LEASE), 1, 1, false, command_mirror_enable },
    { TOPIC_NODES, "mirror disable", "PATH",
      "undo `mirror enable` for a subtree",
      "A linearizable mirror is a client-side cache of a subtree that never returns stale\n"
      "data. This command turns that caching off for PATH. Open mirrors keep working, but\n"
      "they send every read to a server.", 0,
      1, 1, false, command_mirror_disable },
    { TOPIC_NODES, "mirror list", "",
      "list the subtrees for which `mirror enable` was run", "", 0,
      0, 0, false, command_mirror_list },
    { TOPIC_NODES, "ls", "PATH", "list the names of a node's children", "",
      FLAG_BIT(AFTER) | FLAG_BIT(LIMIT) | FLAG_BIT(ANY), 1, 1, false, command_ls },
    { TOPIC_NODES, "stat", "PATH", "print a node's metadata", "", FLAG_BIT(ANY),
      1, 1, false, command_stat },
    { TOPIC_NODES, "watch", "PATH", "print changes of a node as they happen", WATCH_HELP,
      FLAG_BIT(CHILDREN) | FLAG_BIT(RECURSIVE) | FLAG_BIT(SNAPSHOT) | FLAG_BIT(SINCE) |
      FLAG_BIT(ONCE) | FLAG_BIT(VALUE) | FLAG_BIT(EXEC), 1, 1, false, command_watch },
    { TOPIC_RECIPES, "call", "RECIPE.FUNCTION [ARGS]", "call a recipe function", CALL_HELP,
      FLAG_BIT(WAIT) | FLAG_BIT(GUARD) | FLAG_BIT(READ) | FLAG_BIT(ANY) |
      FLAG_BIT(EXPLAIN) | FLAG_BIT(LOG) | FLAG_BIT(FILE), 1, 2, false, command_call },
    { TOPIC_COORDINATION, "lock", "PATH ... -- COMMAND ...",
      "run a command while holding a lock", LOCK_HELP, FLAG_BIT(WAIT) |
      FLAG_BIT(SESSION_TIMEOUT) | FLAG_BIT(HOLDERS) | FLAG_BIT(SHARED) | FLAG_BIT(LABEL) |
      FLAG_BIT(EXCLUSIVE) | FLAG_BIT(DELAY) | FLAG_BIT(MAX_HOLD) | FLAG_BIT(MIN_HOLD) |
      FLAG_BIT(CALL) | FLAG_BIT(LEASE) | HOLD_FLAGS,
      0, OPTIONS_WORDS_MAX, true, command_lock },
    { TOPIC_COORDINATION, "renew", "HANDLE [-- COMMAND ...]",
      "renew a lock of `lock --keep`, and run a command under it", RENEW_HELP, 0,
      1, 1, true, command_renew },
    { TOPIC_COORDINATION, "unlock", "HANDLE", "release a lock of `lock --keep`",
      "Fails with guard_failed if the lock was no longer held.", 0, 1, 1, false, command_unlock },
    { TOPIC_COORDINATION, "elect", "PATH -- COMMAND ...",
      "run a command as the leader of an election", ELECT_HELP, FLAG_BIT(WAIT) |
      FLAG_BIT(SESSION_TIMEOUT) | FLAG_BIT(CANDIDATE) | FLAG_BIT(OBSERVE) |
      FLAG_BIT(DELAY) | FLAG_BIT(CALL) | HOLD_FLAGS,
      1, 1, true, command_elect },
    { TOPIC_COORDINATION, "queue work", "PATH -- COMMAND ...",
      "run a command for each item of a queue", QUEUE_WORK_HELP, FLAG_BIT(CONCURRENCY) |
      FLAG_BIT(CLAIM_LEASE) | FLAG_BIT(RETRY_DELAY) | FLAG_BIT(SESSION_TIMEOUT) |
      FLAG_BIT(STOP_TIMEOUT) | FLAG_BIT(MAX_HOLD) | FLAG_BIT(MAX_ATTEMPTS), 1, 1, true,
      command_queue_work },
    { TOPIC_COORDINATION, "queue status", "PATH",
      "print a queue's depth, and the items that are claimed or have failed",
      "Each item is listed with its attempts, the start of its value, and its last error.",
      FLAG_BIT(ANY), 1, 1, false, command_queue_status },
    { TOPIC_COORDINATION, "queue dead", "PATH", "list a queue's dead letters with their last errors",
      "-o json prints whole values.", FLAG_BIT(ANY), 1, 1, false, command_queue_dead },
    { TOPIC_COORDINATION, "queue requeue", "PATH [ID ...]",
      "move dead letters back into their queue, with all their attempts",
      "Exits with 4 if an ID is not that of a dead letter.", FLAG_BIT(ALL) | FLAG_BIT(GUARD), 1,
      OPTIONS_WORDS_MAX - 2, false, command_queue_requeue },
    { TOPIC_COORDINATION, "config put", "PATH VALUE|-|@FILE",
      "store a new version of a configuration value",
      CONFIG_PUT_HELP, FLAG_BIT(VERSION) | FLAG_BIT(KEEP) | FLAG_BIT(GUARD) |
      FLAG_BIT(FILE), 1, 2, false, command_config_put },
    { TOPIC_COORDINATION, "config get", "PATH",
      "print a configuration value (by default, its newest version)", CONFIG_GET_HELP,
      FLAG_BIT(KEPT) | FLAG_BIT(ANY), 1, 1, false, command_config_get },
    { TOPIC_COORDINATION, "config versions", "PATH",
      "list the stored versions of a configuration value",
      "", FLAG_BIT(ANY), 1, 1, false, command_config_versions },
    { TOPIC_COORDINATION, "config rollback", "PATH N",
      "restore an old configuration value by storing it as a new version",
      "Prints the number of the new version.\n"
      WRITE_HELP, FLAG_BIT(GUARD), 2, 2, false, command_config_rollback },
    { TOPIC_COORDINATION, "config watch", "PATH",
      "print each new version of a configuration value",
      CONFIG_WATCH_HELP, FLAG_BIT(KEPT) | FLAG_BIT(EXEC) | FLAG_BIT(MEMBER) |
      FLAG_BIT(STOP_TIMEOUT),
      1, 1, false, command_config_watch },
    { TOPIC_COORDINATION, "config diff", "PATH [FROM [TO]]",
      "compare two versions of a configuration value", CONFIG_DIFF_HELP, FLAG_BIT(CONTEXT) |
      FLAG_BIT(ANY), 1, 3, false, command_config_diff },
    { TOPIC_RECIPES, "recipe new", "NAME",
      "create a recipe (NAME.lua) and its tests (NAME_test.lua)",
      RECIPE_NEW_HELP, 0, 1, 1, false, command_recipe_new },
    { TOPIC_RECIPES, "recipe check", "FILE|DIR",
      "check a recipe for errors without running it", RECIPE_CHECK_HELP, 0,
      1, 1, false, command_recipe_check },
    { TOPIC_RECIPES, "recipe put", "FILE|DIR [NAME]", "store a recipe", RECIPE_PUT_HELP,
      FLAG_BIT(VERSION) | FLAG_BIT(UNTESTED) | FLAG_BIT(SHIPPED) | FLAG_BIT(COMPATIBLE) |
      FLAG_BIT(GUARD), 1, 2, false, command_recipe_put },
    { TOPIC_RECIPES, "recipe list", "", "list stored and built-in recipes",
      "Prints \"NAME VERSION\" for a stored recipe and \"NAME shipped\" for a built-in recipe.",
      0, 0, 0, false, command_recipe_list },
    { TOPIC_RECIPES, "recipe show", "NAME [ZXID]", "print the source of a recipe",
      "Prints the current version. For an older version, pass its ZXID from\n"
      "`tidelock recipe history`. The source of a built-in recipe comes from this tidelock\n"
      "binary, unless a stored recipe overrides it. It needs no server and no permission.",
      FLAG_BIT(BUILT_IN), 1, 2, false, command_recipe_show },
    { TOPIC_RECIPES, "recipe test", "FILE|DIR [TESTS]",
      "run a recipe's tests in memory, without a server", RECIPE_TEST_HELP, FLAG_BIT(SEED) |
      FLAG_BIT(ONLY), 1, 2, false, command_recipe_test },
    { TOPIC_RECIPES, "recipe explore", "FILE|DIR [TESTS]",
      "run a recipe's calls in many orders to find concurrency bugs", RECIPE_EXPLORE_HELP,
      FLAG_BIT(STEPS) | FLAG_BIT(SEEDS) | FLAG_BIT(SECONDS) | FLAG_BIT(FROM) |
      FLAG_BIT(COVERAGE) | FLAG_BIT(SEED) | FLAG_BIT(ONLY) | FLAG_BIT(PROGRESS), 1, 2, false,
      command_recipe_explore },
    { TOPIC_RECIPES, "recipe doc", "NAME|FILE", "print the documentation of a recipe",
      RECIPE_DOC_HELP, FLAG_BIT(MARKDOWN), 1, 1, false, command_recipe_doc },
    { TOPIC_RECIPES, "recipe client", "NAME|FILE", "generate a typed client for a recipe",
      RECIPE_CLIENT_HELP, FLAG_BIT(LANG) | FLAG_BIT(PACKAGE),
      1, 1, false, command_recipe_client },
    { TOPIC_RECIPES, "recipe history", "NAME", "list the stored versions of a recipe",
      RECIPE_HISTORY_HELP, 0, 1, 1, false, command_recipe_history },
    { TOPIC_RECIPES, "recipe rollback", "NAME|DIR [ZXID]",
      "restore an earlier version of a recipe", RECIPE_ROLLBACK_HELP, FLAG_BIT(VERSION) |
      FLAG_BIT(GUARD),
      1, 2, false, command_recipe_rollback },
    { TOPIC_RECIPES, "recipe profile", "NAME.FUNCTION [ARGS]",
      "print the CPU cost of each line of a recipe function", RECIPE_PROFILE_HELP,
      FLAG_BIT(FILE), 1, 2, false, command_recipe_profile },
    { TOPIC_RECIPES, "recipe stats", "[NAME]",
      "print call statistics for each function, from all servers", RECIPE_STATS_HELP, 0,
      0, 1, false, command_recipe_stats },
    { TOPIC_RECIPES, "recipe log", "[NAME]",
      "print log lines and errors of recipe functions", RECIPE_LOG_HELP, 0,
      0, 1, false, command_recipe_log },
    { TOPIC_RECIPES, "recipe waiting", "[NAME]", "list blocked recipe calls",
      RECIPE_WAITING_HELP, 0, 0, 1, false, command_recipe_waiting },
    { TOPIC_RECIPES, "recipe rm", "NAME", "delete a stored recipe",
      "If the deleted recipe overrode a built-in recipe, the built-in one is used again.\n" WRITE_HELP,
      FLAG_BIT(VERSION), 1, 1, false, command_recipe_rm },
    { TOPIC_NODES, "tree", "[PATH]", "print a subtree", TREE_HELP, FLAG_BIT(LEVELS) |
      FLAG_BIT(DATA) | FLAG_BIT(ANY), 0, 1, false, command_tree },
    { TOPIC_DIAGNOSTICS, "status", "", "print the servers and their roles",
      "Queries the servers in --servers and all members that they report.\n"
      "\n"
      "Columns:\n"
      "  applied  the number of log entries that the server has applied\n"
      "  zxid     the ID of the server's latest transaction\n"
      "  behind   the number of log entries by which the server trails the leader\n"
      "\n"
      "Exit status:\n"
      "  7  the cluster has no leader, which blocks writes and linearizable reads\n"
      "  1  a server is cut off, misconfigured or has different data; with --check, also\n"
      "     if one more failure would cause an outage. Standard error has the details", FLAG_BIT(CHECK),
      0, 0, false, command_status },
    { TOPIC_DIAGNOSTICS, "doctor", "", "check the cluster for problems and suggest fixes",
      "Checks:\n"
      "  - how many server failures the cluster can tolerate\n"
      "  - each server's connections, disk, clock, certificate and version\n"
      "  - whether each server would start again after a reboot\n"
      "  - backups, uploads, archives and timers\n"
      "  - whether permissions are enforced\n"
      "\n"
      "The exit status is 0 if the cluster is healthy, 1 for warnings, 2 for urgent\n"
      "problems and 3 if no server responds.", 0, 0, 0, false, command_doctor },
    { TOPIC_DIAGNOSTICS, "why", "PATH|slow",
      "show who holds or waits for a lock, or list slow requests",
      "`tidelock why PATH` shows when the node last changed. For a lock, an election or\n"
      "any other grant, it also lists the holders and the waiting clients. Clients\n"
      "are named program@host:pid by default.\n"
      "\n"
      "`tidelock why slow` lists the slowest requests of the last ten minutes, with likely\n"
      "causes.", FLAG_BIT(ANY), 1, 1, false, command_why },
    { TOPIC_DIAGNOSTICS, "locks", "[PATH]", "rank locks by waiting time, and show deadlocks",
      "Lists the locks and other grants at or below PATH, with all holders and waiters. The\n"
      "column `waited` adds up past and current waits. Totals begin with the leader's term.\n"
      "You see the paths that you may read or lock. --client takes a session ID, or the\n"
      "beginning of a client's name.",
      FLAG_BIT(HOLDER) | FLAG_BIT(LIMIT), 0, 1, false, command_locks },
    { TOPIC_DIAGNOSTICS, "top", "", "show the busiest clients, paths and recipes",
      "Shows each client's activity in the last second. The column `work` is the\n"
      "percentage of time that the server spent on that client's messages and reads. It\n"
      "omits the leader's work on writes, and the time in recipes: see --by recipes.\n"
      "\n"
      "--by watches lists the watching clients first, starting with the most unread output.\n"
      "--by locks prints the ranking of `tidelock locks` once.\n"
      "--by paths covers the last complete period of ten seconds, and groups paths by their\n"
      "first three components. On a terminal, the display refreshes until interrupted.",
      FLAG_BIT(BY),
      0, 0, false, command_top },
    { TOPIC_DIAGNOSTICS, "session list", "", "list sessions and their clients",
      "Each session is listed with the number of the user key that opened it (see\n"
      "`tidelock user list`). `detached` means that the client is not connected to any\n"
      "server. A detached session expires after its timeout unless the client reconnects.", FLAG_BIT(SESSION_USER) | FLAG_BIT(SESSION_KEY),
      0, 0, false, command_session_list },
    { TOPIC_DIAGNOSTICS, "session end", "[ID]",
      "close a client's session to free its locks",
      "Use this command when a client hangs while holding a lock. The client is notified\n"
      "that its session has expired. Each of its locks becomes free after the lock's delay\n"
      "(see --delay in `tidelock lock --help`).\n"
      "\n"
      "To close several sessions, pass --user or --key instead of ID. The command prints\n"
      "their IDs.\n"
      "\n"
      "If a user key has leaked, first remove the key with `tidelock user remove`.\n"
      "Otherwise it can be used to open new sessions.",
      FLAG_BIT(SESSION_USER) | FLAG_BIT(SESSION_KEY),
      0, 1, false, command_session_end },
    { TOPIC_CLUSTER, "deploy new", "CLUSTER HOST ...",
      "prepare a secured cluster: write one bundle for each host", DEPLOY_NEW_HELP,
      FLAG_BIT(SHARED_DIR), 2, 1 + NODES_MAX, false, command_deploy_new },
    { TOPIC_CLUSTER, "deploy add", "DIR HOST", "write the bundle for an additional host",
      DEPLOY_ADD_HELP, 0, 2, 2, false, command_deploy_add },
    { TOPIC_CLUSTER, "deploy replace", "DIR OLD NEW",
      "write the bundle for a host that replaces another", DEPLOY_REPLACE_HELP, 0,
      3, 3, false, command_deploy_replace },
    { TOPIC_CLUSTER, "deploy remove", "DIR HOST", "remove a host from the cluster",
      DEPLOY_REMOVE_HELP, FLAG_BIT(FORCE), 2, 2, false, command_deploy_remove },
    { TOPIC_CLUSTER, "deploy update", "DIR", "write changed settings into all bundles",
      DEPLOY_UPDATE_HELP, 0, 1, 1, false, command_deploy_update },
    { TOPIC_CLUSTER, "deploy ca", "DIR", "write bundles that replace the cluster's CA",
      DEPLOY_CA_HELP, 0, 1, 1, false, command_deploy_ca },
    { TOPIC_CLUSTER, "deploy restore", "DIR [HOST ...]",
      "write bundles that rebuild the cluster from a backup", DEPLOY_RESTORE_HELP,
      FLAG_BIT(RESTORE_FROM) | FLAG_BIT(TO_TIME) | FLAG_BIT(TO_ZXID) | FLAG_BIT(SKIP_IDS) |
      FLAG_BIT(ACCEPT_LOSS) | FLAG_BIT(FORCE), 1, 1 + NODES_MAX, false, command_deploy_restore },
    { TOPIC_CLUSTER, "deploy recover", "DIR SURVIVOR [HOST ...]",
      "write bundles that rebuild the cluster from one surviving server", DEPLOY_RECOVER_HELP,
      FLAG_BIT(SKIP_IDS) | FLAG_BIT(ACCEPT_LOSS) | FLAG_BIT(FORCE),
      2, 1 + NODES_MAX, false, command_deploy_recover },
    { TOPIC_CLUSTER, "deploy apply", "DIR [HOST ...]", "install the current bundles over ssh",
      DEPLOY_APPLY_HELP, FLAG_BIT(FORCE) | FLAG_BIT(ACCEPT_LOSS), 1, 1 + NODES_MAX, false,
      command_deploy_apply },
    { TOPIC_CLUSTER, "deploy install", "BUNDLE|-", "make this host match its bundle",
      DEPLOY_INSTALL_HELP, FLAG_BIT(NO_START) | FLAG_BIT(FORCE) | FLAG_BIT(ACCEPT_LOSS),
      1, 1, false, command_deploy_install },
    { TOPIC_CLUSTER, "init", "", "create a cluster from empty servers that were started by hand",
      INIT_HELP, 0, 0, 0, false, command_init },
    { TOPIC_CLUSTER, "transfer", "", "transfer leadership to another server", TRANSFER_HELP,
      FLAG_BIT(NEXT_LEADER), 0, 0, false, command_transfer },
    { TOPIC_CLUSTER, "restart", "[HOST:PORT] [-- COMMAND]",
      "restart this machine's server without losing the quorum", RESTART_HELP, 0,
      0, 1, true, command_restart },
    { TOPIC_CLUSTER, "member list", "", "list the servers that belong to the cluster",
      "Each member is shown as `voter`, `learner` (does not vote) or `joining`. A joining\n"
      "member becomes a voter when it has caught up with the leader.",
      0, 0, 0, false, command_member_list },
    { TOPIC_CLUSTER, "member add", "PEER", "reserve an ID for a server that will join",
      MEMBER_ADD_HELP, FLAG_BIT(CLIENT) | FLAG_BIT(ID) | FLAG_BIT(LEARNER),
      1, 1, false, command_member_add },
    { TOPIC_CLUSTER, "member promote", "ID",
      "turn a non-voting server (learner) into a voter", MEMBER_PROMOTE_HELP,
      0, 1, 1, false, command_member_promote },
    { TOPIC_CLUSTER, "member demote", "ID",
      "turn a voter into a non-voting server (learner)", "", FLAG_BIT(FORCE),
      1, 1, false, command_member_demote },
    { TOPIC_CLUSTER, "member remove", "ID", "remove a server from the cluster",
      MEMBER_REMOVE_HELP, FLAG_BIT(FORCE), 1, 1, false, command_member_remove },
    { TOPIC_CLUSTER, "member replace", "OLD [NEW]",
      "wait until a new server can vote, then remove the old server", MEMBER_REPLACE_HELP,
      FLAG_BIT(FORCE), 1, 2, false, command_member_replace },
    { TOPIC_CLUSTER, "upgrade status", "",
      "print the data format level of the cluster and of each server", UPGRADE_STATUS_HELP, 0,
      0, 0, false, command_upgrade_status },
    { TOPIC_CLUSTER, "upgrade finish", "",
      "switch to the new data format after all servers are upgraded", UPGRADE_FINISH_HELP, 0,
      0, 0, false, command_upgrade_finish },
    { TOPIC_CLUSTER, "upgrade rollback", "",
      "explain how to return to an older version",
      UPGRADE_ROLLBACK_HELP, 0, 0, 0, false, command_upgrade_rollback },
    { TOPIC_SECURITY, "cert new", "CLUSTER [HOST ...]",
      "create a CA and a TLS certificate for the servers", CERT_NEW_HELP, 0,
      1, OPTIONS_WORDS_MAX, false, command_cert_new },
    { TOPIC_SECURITY, "cert issue", "HOST ...", "create a TLS certificate for one server",
      CERT_ISSUE_HELP, 0, 1, OPTIONS_WORDS_MAX, false, command_cert_issue },
    { TOPIC_SECURITY, "cert trust", "CA FILE ...",
      "add or replace the trusted CAs in PEM files or access files", CERT_TRUST_HELP,
      FLAG_BIT(ONLY_GIVEN), 2, OPTIONS_WORDS_MAX, false, command_cert_trust },
    { TOPIC_SECURITY, "cert show", "[FILE ...]",
      "list the certificates in files or on the servers", CERT_SHOW_HELP, 0,
      0, OPTIONS_WORDS_MAX, false, command_cert_show },
    { TOPIC_SECURITY, "access refresh", "FILE ...",
      "update the server addresses and CAs in access files", ACCESS_REFRESH_HELP, 0,
      1, OPTIONS_WORDS_MAX, false, command_access_refresh },
    { TOPIC_SECURITY, "user add", "NAME",
      "create a user (or an additional key) and write its access file", USER_ADD_HELP,
      FLAG_BIT(ADMIN) | FLAG_BIT(NOTE) | FLAG_BIT(CERT) | FLAG_BIT(TTL) |
      FLAG_BIT(ACCESS_TO), 1, 1, false, command_user_add },
    { TOPIC_SECURITY, "user remove", "NAME", "remove a user or one of the user's keys",
      "Connections that use the removed user or key are closed immediately. Their sessions\n"
      "and locks remain until the sessions expire. To close the sessions now, run\n"
      "`tidelock session end` with --user NAME or --key N.", FLAG_BIT(KEY),
      1, 1, false, command_user_remove },
    { TOPIC_SECURITY, "user allow", "NAME RIGHTS [RECIPES] PATH",
      "grant a user permissions on a subtree", RULE_HELP, FLAG_BIT(ONLY_GIVEN) |
      FLAG_BIT(REMOVE), 3, 4, false, command_user_allow },
    { TOPIC_SECURITY, "user deny", "NAME RIGHTS PATH",
      "deny a user permissions on a subtree, overriding allow rules",
      RULE_HELP, FLAG_BIT(ONLY_GIVEN) |
      FLAG_BIT(REMOVE), 3, 3, false, command_user_deny },
    { TOPIC_SECURITY, "user like", "NAME ROLE", "let a user inherit the rules of another user",
      USER_LIKE_HELP, FLAG_BIT(REMOVE), 2, 2, false, command_user_like },
    { TOPIC_SECURITY, "user can", "NAME RIGHT [RECIPE] PATH",
      "check a user's permission and print the rule that applies",
      "The exit status is 6 if the permission is denied.", 0,
      3, 4, false, command_user_can },
    { TOPIC_SECURITY, "user refused", "[NAME]",
      "list denied requests and the rules that would allow them",
      "Use this command to test the rules before you enforce them:\n"
      "  1. Set `access = permissive` on the servers. The rules are not enforced yet.\n"
      "  2. Run this command to list the requests that the rules would deny.\n"
      "  3. Fix the rules, then enforce them with `access = closed`.",
      0, 0, 1, false, command_user_refused },
    { TOPIC_SECURITY, "user list", "[NAME]", "print the users, their rules and their keys",
      "The secret part of a key is never printed: only its owner has it.", 0,
      0, 1, false, command_user_list },
    { TOPIC_SECURITY, "user restore", "NAME FILE|DIR|-",
      "restore a user's rules and keys from a backup", USER_RESTORE_HELP,
      FLAG_BIT(RESTORE_KEYS) | FLAG_BIT(REPLAY_ARCHIVE) | FLAG_BIT(TO_TIME) |
      FLAG_BIT(TO_ZXID) | FLAG_BIT(DRY_RUN) | FLAG_BIT(YES), 2, 2, false, command_user_restore },
    { TOPIC_SHELL, "shell", "", "start an interactive shell with completion and Lua",
      SHELL_HELP, 0, 0, 0, false, command_shell },
    { TOPIC_SHELL, "completion", "bash|zsh|fish [-- WORDS ...]",
      "print a shell completion script", COMPLETION_HELP, 0,
      1, 1, true, command_completion },
    { TOPIC_SHELL, "man", "[COMMAND]", "print the manual page of a command", MAN_HELP,
      FLAG_BIT(BACKUP_DIR), 0, 2, false, command_man },
    { TOPIC_NODES, "txn", "[OP ...]", "run several operations as one atomic transaction",
      TXN_HELP, FLAG_BIT(GUARD), 0, OPTIONS_WORDS_MAX, false, command_txn },
    { TOPIC_BACKUP, "export json", "PATH", "export a subtree as JSON", EXPORT_JSON_HELP,
      FLAG_BIT(ANY), 1, 1, false, command_export_json },
    { TOPIC_BACKUP, "import json", "FILE|- [PATH]",
      "import a subtree from the output of `export json`", IMPORT_JSON_HELP,
      FLAG_BIT(MIRROR) | FLAG_BIT(DRY_RUN) | FLAG_BIT(SKIP_IDS) | FLAG_BIT(GUARD),
      1, 2, false, command_import_json },
    { TOPIC_BACKUP, "import zookeeper", "HOST:PORT,...[/CHROOT] [PATH]",
      "copy a subtree from a ZooKeeper ensemble", IMPORT_ZOOKEEPER_HELP, FLAG_BIT(MIRROR) |
      FLAG_BIT(FOLLOW) | FLAG_BIT(VERIFY) | FLAG_BIT(ZOOKEEPER_TLS) | FLAG_BIT(PROGRESS) |
      FLAG_BIT(CONTAINERS) | FLAG_BIT(TTL_NODES) | FLAG_BIT(OVERWRITE), 1, 2, false, command_import_zookeeper },
    { TOPIC_BACKUP, "export zookeeper", "HOST:PORT,...[/CHROOT] [PATH]",
      "copy a subtree to a ZooKeeper ensemble", EXPORT_ZOOKEEPER_HELP, FLAG_BIT(MIRROR) |
      FLAG_BIT(OVERWRITE) |
      FLAG_BIT(VERIFY) | FLAG_BIT(ZOOKEEPER_TLS) | FLAG_BIT(PROGRESS), 1, 2, false,
      command_export_zookeeper },
    { TOPIC_BACKUP, "backup save", "[FILE|-]", "save a backup of a running cluster",
      BACKUP_SAVE_HELP, FLAG_BIT(ANY) | FLAG_BIT(BACKUP_DIR) | FLAG_BIT(BACKUP_KEEP) |
      FLAG_BIT(BACKUP_ARCHIVE) | FLAG_BIT(BACKUP_EVERY) | FLAG_BIT(BACKUP_UPLOAD), 0, 1, false,
      command_backup_save },
    { TOPIC_BACKUP, "backup list", "DIR", "list backups and the restorable time ranges",
      BACKUP_LIST_HELP, FLAG_BIT(REPLAY_ARCHIVE), 1, 1, false, command_backup_list },
    { TOPIC_BACKUP, "backup restore", "FILE|DIR|- PATH",
      "restore a subtree into the running cluster", BACKUP_RESTORE_HELP,
      FLAG_BIT(REPLAY_ARCHIVE) | FLAG_BIT(TO_TIME) | FLAG_BIT(TO_ZXID) | FLAG_BIT(MIRROR) |
      FLAG_BIT(SKIP_IDS) | FLAG_BIT(DRY_RUN) | FLAG_BIT(YES) | FLAG_BIT(GUARD),
      2, 2, false, command_backup_restore },
    { TOPIC_BACKUP, "backup verify", "FILE|-", "check that a backup is complete and intact",
      BACKUP_VERIFY_HELP, FLAG_BIT(ACCEPT_LOSS), 1, 1, false, command_backup_verify },
    { TOPIC_BACKUP, "backup rehearse", "", "check that the off-site copy can be restored",
      BACKUP_REHEARSE_HELP, 0, 0, 0, false, command_backup_rehearse },
    { TOPIC_BACKUP, "backup upload", "", "keep uploading this host's new archive files",
      BACKUP_UPLOAD_HELP, 0, 0, 0, false, command_backup_upload },
    { TOPIC_BACKUP, "backup show", "FILE|-", "print a backup's metadata",
      "Reads only the header of the backup.", 0, 1, 1, false, command_backup_show },
    { TOPIC_BACKUP, "backup diff", "A B [PATH]",
      "print which nodes differ between two backups", BACKUP_DIFF_HELP, 0,
      2, 3, false, command_backup_diff },
    { TOPIC_BACKUP, "backup get", "FILE PATH", "print a node's data from a backup",
      "The output format is the same as for `tidelock get`.", 0,
      2, 2, false, command_backup_get },
    { TOPIC_DIAGNOSTICS, "bench", "", "measure a cluster's throughput and latency",
      BENCH_HELP, FLAG_BIT(OP) | FLAG_BIT(CLIENTS) | FLAG_BIT(DEPTH) | FLAG_BIT(SIZE) |
      FLAG_BIT(SECONDS) | FLAG_BIT(WARMUP) | FLAG_BIT(KEYS) | FLAG_BIT(SPREAD) |
      FLAG_BIT(LOCKS) | FLAG_BIT(BATCH) | FLAG_BIT(READ_SHARE) | FLAG_BIT(RATE) |
      FLAG_BIT(PROGRESS) | FLAG_BIT(PREPARED), 0, 0, false, command_bench },
    { TOPIC_DEV, "dev start", "[-- FLAGS]", "start a cluster on this machine",
      DEV_START_HELP, FLAG_BIT(NODES) | FLAG_BIT(DIR) | FLAG_BIT(SECURE),
      0, 0, true, command_dev_start },
    { TOPIC_DEV, "dev add", "", "add a server to the local cluster", DEV_ADD_HELP,
      DIR_AND_NODE | FLAG_BIT(LEARNER), 0, 0, false, command_dev_add },
    { TOPIC_DEV, "dev stop", "", "stop the local cluster and keep its data", "",
      FLAG_BIT(DIR), 0, 0, false, command_dev_stop },
    { TOPIC_DEV, "dev status", "",
      "print the local cluster's servers, roles and process IDs", "", FLAG_BIT(DIR),
      0, 0, false, command_dev_status },
    { TOPIC_DEV, "dev kill", "", "kill one server (SIGKILL)", "", DIR_AND_NODE,
      0, 0, false, command_dev_kill },
    { TOPIC_DEV, "dev restart", "", "restart one server",
      "If the server is running, it is stopped first.", DIR_AND_NODE,
      0, 0, false, command_dev_restart },
    { TOPIC_DEV, "dev pause", "", "pause one server (SIGSTOP)", "", DIR_AND_NODE,
      0, 0, false, command_dev_pause },
    { TOPIC_DEV, "dev resume", "", "resume a paused server (SIGCONT)", "", DIR_AND_NODE,
      0, 0, false, command_dev_resume },
};
/* clang-format on */

/* Users and rules are worth nothing on a server that does not enforce them. `user can` exits
 * with 6 to say no. */
static bool must_check_enforcement(const struct command *command, int status)
{
    if (strncmp(command->name, "user ", strlen("user ")) != 0) return false;
    return status == CLI_OK || (status == CLI_NOT_PERMITTED && command->run == command_user_can);
}

int main(int argc, char **argv)
{
    const struct command_table table = { commands, sizeof commands / sizeof commands[0] };
    const struct command *command = NULL;
    struct options options;
    int status;

    std_fds_open();
    if (argc == 0) return CLI_USAGE;
    signal(SIGPIPE, SIG_IGN); /* a reader that went away is an error of write() */
    argv = proctitle_take(argv);
    status = options_parse(&table, argv, &options, &command);
    if (status < 0) {
        credentials_take(&options);
        status = command->run(&options);
        if (must_check_enforcement(command, status)) enforcement_warn(&options);
    }
    if (interrupt_came() != 0) interrupt_end();
    return status;
}
