# The request fuzzer (requests/README.md). It needs libFuzzer, so only a clang build whose
# CMAKE_C_FLAGS contain -fsanitize=fuzzer-no-link has it: see the preset `fuzz`.
if(NOT CMAKE_C_FLAGS MATCHES "fuzzer-no-link")
  return()
endif()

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
add_executable(tidelock-fuzz-requests ${sources} probes.c ../lib/memory_store.c
               ../sim/base.c ../sim/events.c ../sim/front.c ../sim/no_backups.c ../sim/sockets.c)
target_include_directories(tidelock-fuzz-requests PRIVATE ${CMAKE_CURRENT_BINARY_DIR})
# Only the server's coverage guides the search.
target_compile_options(tidelock-fuzz-requests PRIVATE -fno-sanitize=fuzzer-no-link)
target_link_libraries(tidelock-fuzz-requests tl_server)
# Unused functions of the simulator's files refer to parts of it that are not linked.
target_compile_options(tidelock-fuzz-requests PRIVATE -ffunction-sections)
target_link_options(tidelock-fuzz-requests PRIVATE LINKER:--gc-sections)
# The simulator's clients never reach these functions, so it has stubs for them. Renaming the
# stubs makes room for the real ones.
set_source_files_properties(../sim/front.c ../sim/sockets.c PROPERTIES COMPILE_DEFINITIONS
  "driver_host=stub_driver_host;address_parse=stub_address_parse;address_of_caller=stub_address_of_caller")
target_link_options(tidelock-fuzz-requests PRIVATE -fsanitize=fuzzer
  LINKER:--wrap=tls_accept_is_plain,--wrap=tls_accept_is_server,--wrap=tls_accept_names # requests/identity.c
  LINKER:--wrap=clock_gettime,--wrap=getpid) # requests/determinism.c
