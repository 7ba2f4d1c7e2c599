# Every tests/unit/*/t_*.c is one TAP program, linked with all layers. Scripts sit beside
# them as *.sh and *.py. tests/run.sh gives them all to prove; CTest runs the same files.
file(GLOB unit_tests CONFIGURE_DEPENDS unit/*/t_*.c)
# The tests' own code compiles five times faster with -Og, and gold links it three times faster.
set_source_files_properties(${unit_tests} PROPERTIES COMPILE_OPTIONS -Og)
if(NOT CMAKE_CROSSCOMPILING)
  include(CheckLinkerFlag)
  check_linker_flag(C -fuse-ld=gold TIDELOCK_HAS_GOLD)
endif()
add_library(tap STATIC lib/tap.c)
target_include_directories(tap PUBLIC ${CMAKE_SOURCE_DIR})
file(GLOB fakes CONFIGURE_DEPENDS lib/*.c lib/client/*.c lib/machine/*.c lib/paxos/*.c
     lib/process/*.c lib/recipes/*.c lib/replica/*.c lib/server/*.c lib/storage/*.c)
list(FILTER fakes EXCLUDE REGEX "lib/tap\\.c$")
add_library(fakes STATIC ${fakes}) # once, not for each test
target_link_libraries(fakes tap tl_offline tl_cli)
foreach(source ${unit_tests})
  get_filename_component(name ${source} NAME_WE)
  add_executable(${name} ${source})
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY
                                           ${CMAKE_BINARY_DIR}/tests)
  target_link_libraries(${name} fakes)
  target_link_options(${name} PRIVATE $<$<BOOL:${TIDELOCK_HAS_GOLD}>:-fuse-ld=gold>)
  add_test(NAME ${name} COMMAND ${name})
endforeach()
# These replace single functions of the server: lib/server/fake_service.h.
foreach(name t_audit_catch_up t_authenticate t_zookeeper_listings t_zookeeper_port
             t_zookeeper_replies)
  target_link_options(${name} PRIVATE LINKER:--allow-multiple-definition)
endforeach()
function(wrap_functions name)
  list(TRANSFORM ARGN PREPEND LINKER:--wrap=)
  target_link_options(${name} PRIVATE ${ARGN})
endfunction()
wrap_functions(t_handshake_queue pthread_create pthread_join pthread_mutex_lock pthread_mutex_unlock
               pthread_mutex_destroy pthread_cond_signal pthread_cond_broadcast pthread_cond_wait
               pthread_cond_destroy setpriority sched_getaffinity tls_open tls_accept_drop)
foreach(name t_backup_commands t_cluster_commands t_key_commands t_recipe_commands)
  wrap_functions(${name} malloc calloc realloc free) # lib/process/fake_remote.h
endforeach()
wrap_functions(t_admin uv_hrtime uv_accept tls_accept_take)
wrap_functions(t_busy_loops link_send_note peers_flush roster_knows)
wrap_functions(t_client_limits replica_submit)
wrap_functions(t_cold_users driver_view driver_zxid)
wrap_functions(t_cpu_clock clock_gettime)
wrap_functions(t_deferred_frames state_ahead state_ahead_cancel state_ahead_get state_ahead_get_node
  state_is_cold)
wrap_functions(t_key_commands credentials_take)
wrap_functions(t_preempt lua_getinfo)
wrap_functions(t_requests driver_queries)
wrap_functions(t_rule_costs memcmp)
wrap_functions(t_rule_writes rule_reader_init)
wrap_functions(t_sorted_names memcmp)
wrap_functions(t_state_copy rocksdb_iter_seek_to_first)
wrap_functions(t_state_level0 os_ms rocksdb_property_value)
wrap_functions(t_state_reopen os_ms rocksdb_property_int)
wrap_functions(t_tls_library OPENSSL_init_ssl OPENSSL_cleanse SSL_new SSL_write_ex)
wrap_functions(t_user_load conn_limited_user driver_queries)
add_dependencies(t_local tidelock-local)
add_dependencies(t_lock_watch tidelock-local)
add_dependencies(t_acquire tidelock-local)
target_link_libraries(tidelock-sim tl_jute) # for its ZooKeeper clients
# They run in the simulator's world.
foreach(name t_client_protocol t_client_buffers t_client_limits t_zookeeper t_zookeeper_any t_zookeeper_acl
             t_zookeeper_details t_zookeeper_limits t_zookeeper_many t_zookeeper_storm)
  target_sources(${name} PRIVATE $<FILTER:$<TARGET_OBJECTS:tidelock-sim>,EXCLUDE,/main[.]c>)
endforeach()

file(GLOB scripts CONFIGURE_DEPENDS unit/*/*.sh project/*.sh sim/*.sh cluster/*/*.sh cluster/*/*.py)
foreach(source ${scripts})
  file(RELATIVE_PATH name ${CMAKE_CURRENT_SOURCE_DIR} ${source})
  string(REGEX REPLACE "^([a-z]+)/(.*/)?([a-z_0-9]+)[.].*" "\\1-\\3" name ${name})
  string(REGEX REPLACE "[.]py$" ".sh" runner ${source})
  if(EXISTS ${runner} AND NOT runner STREQUAL source)
    continue()
  endif()
  add_test(NAME ${name} COMMAND sh tests/lib/exec.sh ${source} WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  set_tests_properties(${name} PROPERTIES
    ENVIRONMENT "TIDELOCK_BUILD=${CMAKE_BINARY_DIR}" RUN_SERIAL ON SKIP_RETURN_CODE 77)
endforeach()

# A disk that fails, for tests/cluster/storage/disk.py; loaded into a server by LD_PRELOAD.
add_library(bad_disk MODULE lib/bad_disk/bad_disk.c)
set_target_properties(bad_disk PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
target_link_libraries(bad_disk PRIVATE ${CMAKE_DL_LIBS})

# Loaded into every server when TIDELOCK_TEST_LAG is set; see README.md.
add_library(lagging_server MODULE lib/lagging_server/lagging_server.c)
set_target_properties(lagging_server PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
target_link_libraries(lagging_server PRIVATE ${CMAKE_DL_LIBS})

# What tests/bench/compare.sh makes its load with.
file(GLOB load_sources CONFIGURE_DEPENDS bench/load/*.c)
list(FILTER load_sources EXCLUDE REGEX "(limits|main)\\.c$")
add_library(bench_load STATIC ${load_sources})
target_link_libraries(bench_load PUBLIC tl_cli PkgConfig::TL_OPENSSL)
add_executable(bench-load bench/load/main.c)
target_link_libraries(bench-load bench_load)
add_executable(bench-limits bench/load/limits.c)
target_link_libraries(bench-limits tl_cli PkgConfig::UV)
target_link_libraries(t_load_wires bench_load)
add_executable(bench-mirror bench/mirror.c)
target_link_libraries(bench-mirror tl_client)

# The clients of tests/bench/many_clients.py.
add_executable(bench-watchers bench/watchers/main.c bench/watchers/clients.c bench/watchers/raw_server.c)
target_link_libraries(bench-watchers tl_server)

# Prints the tables from which tests/docs/generate.py builds the reference pages.
add_executable(doc-tables docs/tables.c)
target_link_libraries(doc-tables tl_offline tl_cli)
add_subdirectory(fuzz)

# A server that crashes on marked requests, for tests/cluster/faults/quarantine.py.
add_executable(tidelockd-crashing ${CMAKE_SOURCE_DIR}/cli/tidelockd/tidelockd.c lib/crash_hook/crash_hook.c)
set_target_properties(tidelockd-crashing PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
target_link_libraries(tidelockd-crashing tl_offline -Wl,--wrap=quarantine_enter)

# The C client's driver for the conformance suite. It links the shared library, as an application does.
file(GLOB driver_sources CONFIGURE_DEPENDS clients/c/*.c)
add_executable(client-driver ${driver_sources})
set_target_properties(client-driver PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
target_link_libraries(client-driver tidelock-shared PkgConfig::TL_MSGPACK Threads::Threads)
# Unlike RUNPATH, the older RPATH also applies when the library loads its TLS part.
target_link_options(client-driver PRIVATE LINKER:--disable-new-dtags)
add_dependencies(client-driver tidelock-tls)
add_dependencies(t_client_scopes tidelock-local)
