# The request fuzzer (requests/README.md) and its cost mode (cost/README.md). A guided search and
# the cost mode need an instrumented server: see the presets `fuzz` and `fuzz-cost`.

# Every constant in these headers whose name contains _MAX or _MIN is a boundary value.
set(limit_headers core/base/limits.h core/access/key.h core/access/rule.h core/machine/result.h
                  core/machine/roster.h core/machine/script.h core/tree/quota.h
                  core/server/clients/service.h core/server/clients/zookeeper/conn_state.h
                  lua/host/host.h lua/sandbox/json.h lua/api/tx.h lua/sandbox/value.h)
set(limit_includes "")
set(limit_names "")
foreach(header ${limit_headers})
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/${header})
  file(READ ${PROJECT_SOURCE_DIR}/${header} text)
  set(name "[A-Z_]+_M(AX|IN)[A-Z_]*")
  string(REGEX MATCHALL "\n#define ${name} |(\n    |enum { )${name} = " definitions "${text}")
  string(REGEX MATCHALL "${name}" names "${definitions}")
  string(APPEND limit_includes "#include \"${header}\"\n")
  list(APPEND limit_names ${names})
endforeach()
list(JOIN limit_names ", " limit_names)
file(CONFIGURE OUTPUT limit_values.h CONTENT "${limit_includes}#define LIMIT_VALUES ${limit_names}\n")

file(GLOB probes CONFIGURE_DEPENDS requests/*.lua)
add_custom_command(
  OUTPUT probes.c
  COMMAND sh ${PROJECT_SOURCE_DIR}/recipes/embed.sh probes.c PROBE_RECIPES ${probes}
  DEPENDS ${probes} ${PROJECT_SOURCE_DIR}/recipes/embed.sh VERBATIM)

file(GLOB sources CONFIGURE_DEPENDS requests/*.c)
set(stubbed driver_host address_parse address_of_caller)
if(TIDELOCK_FUZZ_COST)
  set(fuzzer tidelock-fuzz-cost)
  file(GLOB cost_recipes CONFIGURE_DEPENDS cost/*.lua)
  add_custom_command(
    OUTPUT load.c
    COMMAND sh ${PROJECT_SOURCE_DIR}/recipes/embed.sh load.c COST_RECIPES ${cost_recipes}
    DEPENDS ${cost_recipes} ${PROJECT_SOURCE_DIR}/recipes/embed.sh VERBATIM)
  file(GLOB cost_sources CONFIGURE_DEPENDS cost/*.c)
  list(FILTER sources EXCLUDE REGEX "/main\\.c$")
  add_executable(${fuzzer} ${cost_sources} load.c)
  list(APPEND stubbed uv_hrtime)
  get_directory_property(layers DIRECTORY ${PROJECT_SOURCE_DIR} BUILDSYSTEM_TARGETS)
  list(FILTER layers INCLUDE REGEX "^tl_")
  foreach(layer ${layers})
    target_compile_options(${layer} PRIVATE -fsanitize-coverage=trace-pc)
  endforeach()
  # Hashing is counted by its bytes, like copying.
  set_source_files_properties(${PROJECT_SOURCE_DIR}/core/base/hash.c ${PROJECT_SOURCE_DIR}/core/base/hash_avx2.c
                              TARGET_DIRECTORY tl_base PROPERTIES COMPILE_OPTIONS "-O2;-fno-sanitize-coverage=trace-pc")
  target_link_options(${fuzzer} PRIVATE -no-pie LINKER:--wrap=check_failed,--wrap=txn_encode,--wrap=job_new,--wrap=job_free # cost/oracles.c
    LINKER:--wrap=out_flush_piece # cost/oracles.c
    LINKER:--wrap=kv_delete,--wrap=kv_take,--wrap=kv_take_sized # cost/deletions.c
    LINKER:--wrap=driver_read_ahead # cost/cold_reads.c
    LINKER:--wrap=node_read,--wrap=node_find # cost/counters.c
    LINKER:--wrap=memcpy,--wrap=memmove,--wrap=memset,--wrap=memcmp,--wrap=memchr,--wrap=hash_bytes,--wrap=hash_keyed) # cost/counters.c
elseif(NOT CMAKE_C_FLAGS MATCHES "fuzzer-no-link")
  set(fuzzer tidelock-fuzz-requests)
  add_executable(${fuzzer} seeded.c)
else()
  set(fuzzer tidelock-fuzz-requests)
  add_executable(${fuzzer})
  # Only the server's coverage guides the search.
  target_compile_options(${fuzzer} PRIVATE -fno-sanitize=fuzzer-no-link)
  target_link_options(${fuzzer} PRIVATE -fsanitize=fuzzer)
endif()

target_sources(${fuzzer} PRIVATE ${sources} probes.c ../lib/storage/memory_store.c
               ../sim/world/base.c ../sim/world/events.c ../sim/server/front.c
               ../sim/server/no_backups.c ../sim/server/sockets.c)
target_include_directories(${fuzzer} PRIVATE ${CMAKE_CURRENT_BINARY_DIR})
target_link_libraries(${fuzzer} tl_server)
# Unused functions of the simulator's files refer to parts of it that are not linked.
target_compile_options(${fuzzer} PRIVATE -ffunction-sections)
target_link_options(${fuzzer} PRIVATE LINKER:--gc-sections)
# The simulator has stubs for these functions. Renaming the stubs makes room for the real ones.
list(TRANSFORM stubbed REPLACE ".+" "\\0=stub_\\0")
set_source_files_properties(../sim/server/front.c ../sim/server/sockets.c
                            PROPERTIES COMPILE_DEFINITIONS "${stubbed}")
target_link_options(${fuzzer} PRIVATE
  LINKER:--wrap=tls_accept_is_plain,--wrap=tls_accept_is_server,--wrap=tls_accept_names # requests/identity.c
  LINKER:--wrap=audit_files_open,--wrap=audit_files_close,--wrap=audit_files_have_room,--wrap=audit_files_put,--wrap=audit_files_note_disk # requests/audit_sink.c
  LINKER:--wrap=clock_gettime,--wrap=getpid) # requests/determinism.c
