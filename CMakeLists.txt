cmake_minimum_required(VERSION 3.25)
project(tidelock VERSION 0.6.0 LANGUAGES C)

set(CMAKE_C_STANDARD 17)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS OFF)

# A project that takes this one in, by add_subdirectory() or FetchContent, gets the client
# library alone: target tidelock::client.
option(TIDELOCK_PROGRAMS "Build servers, command line and Lua module" ${PROJECT_IS_TOP_LEVEL})
option(TIDELOCK_TESTS "Build tests, examples and the simulator, too" ${PROJECT_IS_TOP_LEVEL})
set(TIDELOCK_LUA_INCLUDE "" CACHE PATH "Without programs: the Lua module, for the headers in this folder")
option(TIDELOCK_TLS "Without programs: link TLS into the client library, which needs OpenSSL" ON)
option(TIDELOCK_INSTALL "Install what is built" ${PROJECT_IS_TOP_LEVEL})
option(TIDELOCK_SANITIZE "Build with AddressSanitizer and UndefinedBehaviorSanitizer" OFF)
set(TIDELOCK_SANITIZE_EXCEPT "" CACHE STRING "With sanitizers: the checks to leave out, separated by commas")
option(TIDELOCK_SMALL_LIMITS "Shrink every limit, so that tests reach each of them" OFF)
option(TIDELOCK_LTO "For releases: optimize the target static-objects at link time (GCC)" OFF)
option(TIDELOCK_PGO "For releases: optimize tidelockd at link time and with a profile (GCC)" OFF)

if(PROJECT_IS_TOP_LEVEL)
  set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
  if(NOT CMAKE_BUILD_TYPE)
    set(CMAKE_BUILD_TYPE Release CACHE STRING "" FORCE)
  endif()
  # Assertions are ours (CHECK) and stay on; -O2 keeps stack traces readable.
  set(CMAKE_C_FLAGS_RELEASE "-O2 -g")
  if(TIDELOCK_TESTS) # a stack trace needs only line numbers, and they compile a quarter faster
    set(CMAKE_C_FLAGS_RELEASE "-O2 -g1")
  endif()
  if(CMAKE_C_COMPILER_ID STREQUAL "GNU" AND CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64"
     AND NOT CMAKE_C_FLAGS MATCHES "-m(arch|tune)=")
    # GCC's generic tuning clears and copies small structs with `rep` instructions, which start
    # slowly. These flags select vector moves, and add no requirement on the processor.
    string(APPEND CMAKE_C_FLAGS_RELEASE " -mtune=skylake -mstringop-strategy=libcall")
  endif()
  add_compile_options(-Wall -Wextra -Wconversion -Wshadow -Wswitch-enum -Wstrict-prototypes)
  # Who only installs it may have another compiler, and sanitizers cause false warnings in GCC.
  if(TIDELOCK_TESTS AND NOT (TIDELOCK_SANITIZE AND CMAKE_C_COMPILER_ID STREQUAL "GNU"))
    add_compile_options(-Werror)
  endif()
else()
  add_compile_options(-w) # that project's warnings are for its own code
endif()
add_compile_options(-fno-strict-aliasing)
add_compile_definitions(_GNU_SOURCE)
if(TIDELOCK_SANITIZE)
  add_compile_options(-fsanitize=address,undefined -fno-sanitize-recover=all
                      -fno-omit-frame-pointer)
  if(TIDELOCK_SANITIZE_EXCEPT)
    add_compile_options(-fno-sanitize=${TIDELOCK_SANITIZE_EXCEPT})
  endif()
  # AddressSanitizer calls dlopen() from its own library, which ignores the program's RUNPATH.
  # The older RPATH applies to every caller.
  add_link_options(-fsanitize=address,undefined LINKER:--disable-new-dtags)
endif()
if(TIDELOCK_LTO)
  add_compile_options(-flto)
  if(CMAKE_CROSSCOMPILING) # only the Debian packages have debugging information
    add_compile_options(-g0)
  endif()
  if(TIDELOCK_TESTS) # they link the ordinary code, which is much faster
    add_compile_options(-ffat-lto-objects)
    add_link_options(-fno-lto)
  endif()
endif()
if(TIDELOCK_SMALL_LIMITS)
  add_compile_definitions(TIDELOCK_SMALL_LIMITS)
endif()

find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)
pkg_check_modules(TL_XXHASH REQUIRED IMPORTED_TARGET libxxhash)
# The pkg-config module and the library are msgpack and msgpackc up to version 5, and msgpack-c from version 6.
pkg_search_module(TL_MSGPACK REQUIRED IMPORTED_TARGET msgpack-c msgpack)
# Version 6.0.1 lists the relative directory "include", which CMake rejects in an imported target.
list(FILTER TL_MSGPACK_INCLUDE_DIRS INCLUDE REGEX "^/")
set_target_properties(PkgConfig::TL_MSGPACK PROPERTIES INTERFACE_INCLUDE_DIRECTORIES "${TL_MSGPACK_INCLUDE_DIRS}")

# One library per layer, built from a list of directories and their subdirectories. The other
# arguments are the libraries that it may use. tests/project/layers.sh checks every #include.
function(tidelock_layer name directories)
  list(TRANSFORM directories APPEND /*.c)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${directories})
  add_library(tl_${name} STATIC ${sources})
  target_include_directories(tl_${name} PUBLIC ${PROJECT_SOURCE_DIR} ${PROJECT_BINARY_DIR})
  target_link_libraries(tl_${name} PUBLIC ${ARGN})
  set_property(GLOBAL APPEND PROPERTY TIDELOCK_LAYERS tl_${name})
  # Fit for a shared library, the client's or a server's within a program.
  set_target_properties(tl_${name} PROPERTIES POSITION_INDEPENDENT_CODE ON C_VISIBILITY_PRESET hidden)
endfunction()

tidelock_layer(base core/base PkgConfig::TL_XXHASH)
tidelock_layer(rpc core/rpc tl_base PkgConfig::TL_MSGPACK)
tidelock_layer(client core/client tl_rpc Threads::Threads)
math(EXPR version_number
     "${PROJECT_VERSION_MAJOR} * 10000 + ${PROJECT_VERSION_MINOR} * 100 + ${PROJECT_VERSION_PATCH}")
target_compile_definitions(tl_client PRIVATE CLIENT_VERSION="${PROJECT_VERSION}"
                                             CLIENT_VERSION_NUMBER=${version_number})
# These three are in the client library: one object, so without what an optimizer of links
# would need.
set_target_properties(tl_base tl_rpc tl_client PROPERTIES INTERPROCEDURAL_OPTIMIZATION OFF)
if(NOT TIDELOCK_LTO)
  foreach(layer base rpc client)
    target_compile_options(tl_${layer} PRIVATE -fno-lto)
  endforeach()
endif()
# An installation loads TLS from libtidelock-tls.so.0. A build without the programs has it linked in.
if(TIDELOCK_PROGRAMS OR TIDELOCK_TLS)
  pkg_check_modules(TL_OPENSSL IMPORTED_TARGET openssl>=3.0)
  if(NOT TL_OPENSSL_FOUND)
    message(FATAL_ERROR "OpenSSL 3 was not found: install its headers (Debian: libssl-dev). "
                        "The client library alone also builds without TLS: set TIDELOCK_TLS=OFF")
  endif()
  tidelock_layer(tls core/tls tl_base PkgConfig::TL_OPENSSL Threads::Threads)
  # Programs that have it find it: core/client/tls.c asks for it by a weak symbol.
  target_link_options(tl_tls INTERFACE -Wl,-u,tl_seal_functions)
endif()
include(cli/packaging/client.cmake)
if(NOT TIDELOCK_PROGRAMS)
  if(TIDELOCK_LUA_INCLUDE)
    include(lua/client/module.cmake)
  endif()
  return()
endif()

pkg_check_modules(UV REQUIRED IMPORTED_TARGET libuv)
pkg_check_modules(LUA REQUIRED IMPORTED_TARGET lua5.4)
pkg_check_modules(GSASL REQUIRED IMPORTED_TARGET libgsasl>=2.0)
find_library(ROCKSDB_LIB rocksdb REQUIRED)

# Programs without tl_tls load it, when TLS is asked for.
add_library(tidelock-tls SHARED $<TARGET_OBJECTS:tl_tls> $<TARGET_OBJECTS:tl_base>)
target_link_libraries(tidelock-tls PRIVATE PkgConfig::TL_OPENSSL PkgConfig::TL_XXHASH Threads::Threads)
set_target_properties(tidelock-tls PROPERTIES VERSION ${PROJECT_VERSION} SOVERSION 0)

tidelock_layer(paxos core/paxos tl_base)
tidelock_layer(scheduler core/scheduler tl_base)
tidelock_layer(kv core/kv tl_base)
tidelock_layer(jute core/jute tl_base)
tidelock_layer(tree core/tree tl_kv tl_jute)
tidelock_layer(session core/session tl_tree)
tidelock_layer(access core/access tl_tree)
tidelock_layer(machine core/machine tl_session tl_access tl_paxos)
tidelock_layer(resolver core/resolver tl_machine tl_scheduler)
tidelock_layer(watch core/watch tl_machine tl_scheduler)
tidelock_layer(backup core/backup tl_machine)
tidelock_layer(archive core/archive tl_backup)
tidelock_layer(history core/history tl_machine Threads::Threads)
tidelock_layer(replica core/replica tl_resolver)
tidelock_layer(log core/log tl_paxos Threads::Threads)
tidelock_layer(state core/state tl_tree ${ROCKSDB_LIB} stdc++)
# The C++ files get no sanitizers or link-time optimization, so they work with any C compiler.
# They use no RTTI, because some builds of RocksDB have none.
enable_language(CXX)
set(CMAKE_CXX_LINKER_PREFERENCE_PROPAGATES 0) # the C compiler links, because the flags are for it
add_library(rocks_cxx OBJECT core/state/rocks_blocks.cc core/state/rocks_pinning.cc
            core/state/rocks_stopped_key.cc)
target_include_directories(rocks_cxx PRIVATE ${PROJECT_SOURCE_DIR})
set_target_properties(rocks_cxx PROPERTIES COMPILE_OPTIONS "-O2;-fno-exceptions;-fno-rtti;-fno-lto" CXX_STANDARD 20
                      POSITION_INDEPENDENT_CODE ON CXX_VISIBILITY_PRESET hidden)
target_sources(tl_state PRIVATE $<TARGET_OBJECTS:rocks_cxx>)
tidelock_layer(lua "lua/sandbox;lua/api;lua/host" tl_resolver PkgConfig::LUA PkgConfig::TL_MSGPACK m)
tidelock_layer(trial lua/trial tl_lua)
tidelock_layer(sasl core/sasl tl_base)
target_link_libraries(tl_sasl PRIVATE PkgConfig::GSASL)
tidelock_layer(json core/json tl_rpc tl_tls)
tidelock_layer(health core/health tl_base)
tidelock_layer(server core/server tl_replica tl_watch tl_log tl_state tl_client tl_tls tl_lua PkgConfig::UV)
target_link_libraries(tl_server PUBLIC tl_jute tl_sasl tl_archive tl_health tl_history tl_json)
tidelock_layer(offline core/offline tl_server)
foreach(kind html css js)
  file(GLOB parts CONFIGURE_DEPENDS core/server/admin/page/*.${kind})
  string(TOUPPER ADMIN_${kind} array)
  add_custom_command(
    OUTPUT ${CMAKE_BINARY_DIR}/admin_${kind}.c
    COMMAND sh ${CMAKE_SOURCE_DIR}/recipes/embed.sh ${CMAKE_BINARY_DIR}/admin_${kind}.c ${array} ${parts}
    DEPENDS ${parts} recipes/embed.sh VERBATIM)
  target_sources(tl_server PRIVATE ${CMAKE_BINARY_DIR}/admin_${kind}.c)
endforeach()

# The shipped recipes are compiled in: one C array each.
file(GLOB recipes CONFIGURE_DEPENDS recipes/*.lua)
list(FILTER recipes EXCLUDE REGEX "_test\\.lua$")
add_custom_command(
  OUTPUT ${CMAKE_BINARY_DIR}/recipes_shipped.c
  COMMAND sh ${CMAKE_SOURCE_DIR}/recipes/embed.sh ${CMAKE_BINARY_DIR}/recipes_shipped.c
          RECIPES_SHIPPED ${recipes}
  DEPENDS ${recipes} recipes/embed.sh VERBATIM)
target_sources(tl_lua PRIVATE ${CMAKE_BINARY_DIR}/recipes_shipped.c)
add_custom_command(
  OUTPUT ${CMAKE_BINARY_DIR}/turns_shipped.c
  COMMAND sh recipes/embed.sh ${CMAKE_BINARY_DIR}/turns_shipped.c TURNS_SHIPPED lua/host/turns.lua
  WORKING_DIRECTORY ${CMAKE_SOURCE_DIR}
  DEPENDS lua/host/turns.lua recipes/embed.sh VERBATIM)
target_sources(tl_lua PRIVATE ${CMAKE_BINARY_DIR}/turns_shipped.c)
# ... and what their tests are written with.
set(trial_library trial exploration checks signatures generated outcomes outside grants) # in the order of loading
list(TRANSFORM trial_library REPLACE ".+" "lua/trial/\\0.lua")
add_custom_command(
  OUTPUT ${CMAKE_BINARY_DIR}/trial_shipped.c
  COMMAND sh ${CMAKE_SOURCE_DIR}/recipes/embed.sh ${CMAKE_BINARY_DIR}/trial_shipped.c
          TRIAL_SHIPPED ${trial_library}
  WORKING_DIRECTORY ${CMAKE_SOURCE_DIR}
  DEPENDS ${trial_library} recipes/embed.sh VERBATIM)
target_sources(tl_trial PRIVATE ${CMAKE_BINARY_DIR}/trial_shipped.c)

set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
set(CMAKE_BUILD_RPATH ${CMAKE_BINARY_DIR}) # what is loaded by name is found there, too
if(TIDELOCK_PGO)
  include(cli/packaging/release/optimized.cmake)
  add_executable(tidelockd ${optimized_server})
  set_target_properties(tidelockd PROPERTIES LINKER_LANGUAGE C)
else()
  add_executable(tidelockd cli/tidelockd/tidelockd.c)
endif()
target_link_libraries(tidelockd tl_offline)

# A server within a program: what the client library loads for servers = "local:".
file(GLOB local_sources CONFIGURE_DEPENDS core/local/*.c)
add_library(tidelock-local SHARED ${local_sources})
target_link_libraries(tidelock-local PRIVATE tl_server)
# Its threads may outlive dlclose(), so its code stays loaded.
target_link_options(tidelock-local PRIVATE -Wl,--exclude-libs,ALL -Wl,-z,nodelete)
set_target_properties(tidelock-local PROPERTIES C_VISIBILITY_PRESET hidden
                                                VERSION ${PROJECT_VERSION} SOVERSION 0)

file(GLOB cli_sources CONFIGURE_DEPENDS cli/*/*.c)
list(FILTER cli_sources EXCLUDE REGEX "/tidelockd\\.c$")
add_library(tl_cli STATIC ${cli_sources}) # all but main(), so that tests can link it
target_link_libraries(tl_cli PUBLIC tl_client tl_tls tl_trial tl_jute tl_sasl tl_archive tl_health tl_json)
add_executable(tidelock cli/main.c)
target_link_libraries(tidelock tl_cli)

include(lua/client/module.cmake)
include(lua/tools/tools.cmake)
include(cli/shell/shell.cmake)
include(cli/packaging/release/objects.cmake)

if(TIDELOCK_INSTALL)
  include(cli/packaging/programs.cmake)
endif()
if(NOT TIDELOCK_TESTS)
  return()
endif()

file(GLOB sim_sources CONFIGURE_DEPENDS tests/sim/*.c tests/sim/*/*.c)
add_executable(tidelock-sim ${sim_sources} tests/lib/storage/memory_store.c tests/lib/storage/cold_disk.c
               tests/lib/storage/memory_history.c)
# The service of the server is in it, without the server's driver and its peers, and with sockets
# of the simulator in the place of libuv's: so of the archive only what is called.
target_link_libraries(tidelock-sim $<TARGET_FILE:tl_server> tl_tls tl_replica tl_watch tl_log tl_lua
                                   tl_rpc tl_client)
target_link_libraries(tidelock-sim tl_sasl tl_archive tl_health tl_history)
add_dependencies(tidelock-sim tl_server)

# Random recipes against the sandbox: tests/fuzz/scripts.c.
add_executable(tidelock-fuzz tests/fuzz/scripts.c tests/lib/recipes/recipe_bench.c)
target_link_libraries(tidelock-fuzz tl_lua)

enable_testing()
add_subdirectory(tests)
add_subdirectory(examples)

# Everything that a script may run, so that tests/run.sh builds only the unit tests that it needs.
add_custom_target(test-programs)
add_dependencies(test-programs t_state_scrub) # damages a state for cluster/storage/scrub.py
foreach(directory . tests tests/fuzz examples)
  get_directory_property(targets DIRECTORY ${directory} BUILDSYSTEM_TARGETS)
  list(FILTER targets EXCLUDE REGEX "^(t_|test-programs$)")
  foreach(target ${targets})
    get_target_property(is_optional ${target} EXCLUDE_FROM_ALL)
    if(NOT is_optional)
      add_dependencies(test-programs ${target})
    endif()
  endforeach()
endforeach()
