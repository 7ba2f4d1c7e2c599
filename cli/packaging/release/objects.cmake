# The target static-objects: each program as one relocatable object in static/, for link.sh.
# The objects are those of the ordinary programs, so this compiles only three small files.
set(static_directory ${PROJECT_BINARY_DIR}/static)
file(MAKE_DIRECTORY ${static_directory})
add_library(static_runtime OBJECT cli/packaging/release/static_runtime.c)
set_target_properties(static_runtime PROPERTIES POSITION_INDEPENDENT_CODE ON)
target_compile_options(static_runtime PRIVATE -fno-lto)
add_custom_command(
  OUTPUT ${static_directory}/static_runtime.o
  COMMAND ${CMAKE_COMMAND} -E copy $<TARGET_OBJECTS:static_runtime> ${static_directory}/static_runtime.o
  DEPENDS static_runtime $<TARGET_OBJECTS:static_runtime>)

if(TIDELOCK_LTO)
  # The result is machine code, which any linker can use.
  set(optimization -O2 -flto=auto -flinker-output=nolto-rel -fPIE)
endif()

# The objects come first, and then whatever they need from the layers. Our names become local,
# because some of them, such as history_init, also exist in the libraries. C++ names stay global,
# because the linker keeps one copy of each inline function, and RocksDB must find it.
function(program_object object objects layers) # further arguments are options for the link
  list(TRANSFORM layers REPLACE ".+" "$<TARGET_FILE:\\0>" OUTPUT_VARIABLE archives)
  add_custom_command(
    OUTPUT ${object}
    COMMAND ${CMAKE_C_COMPILER} -r ${optimization} ${ARGN} -o ${object} ${objects}
            -Wl,-u,tl_seal_functions,--start-group ${archives} -Wl,--end-group
    COMMAND ${CMAKE_OBJCOPY} -w -G main -G tl_seal_functions -G _Z* ${object}
    DEPENDS ${objects} ${layers} COMMAND_EXPAND_LISTS VERBATIM)
endfunction()
add_library(server_main OBJECT cli/tidelockd/tidelockd.c)
target_link_libraries(server_main PRIVATE tl_offline)
add_library(cli_main OBJECT cli/main.c)
target_link_libraries(cli_main PRIVATE tl_cli)
get_property(server_layers GLOBAL PROPERTY TIDELOCK_LAYERS)
set(cli_layers tl_cli ${server_layers})
list(REMOVE_ITEM server_layers tl_trial)
list(REMOVE_ITEM cli_layers tl_server tl_offline)

program_object(${static_directory}/tidelock.o "$<TARGET_OBJECTS:cli_main>;$<TARGET_OBJECTS:tidelock-lua>"
               "${cli_layers}" -Wl,--strip-debug)
if(TIDELOCK_PGO)
  add_custom_command(
    OUTPUT ${static_directory}/tidelockd.o
    COMMAND ${CMAKE_OBJCOPY} --strip-debug ${optimized_server} ${static_directory}/tidelockd.o
    DEPENDS tidelockd VERBATIM)
else()
  program_object(${static_directory}/tidelockd.o $<TARGET_OBJECTS:server_main> "${server_layers}"
                 -Wl,--strip-debug)
endif()

# For optimize.sh: the server alone, with its debugging information.
if(TIDELOCK_LTO)
  separate_arguments(flags UNIX_COMMAND "${CMAKE_C_FLAGS}")
  program_object(${PROJECT_BINARY_DIR}/tidelockd.o $<TARGET_OBJECTS:server_main> "${server_layers}" ${flags})
  add_custom_target(server-object DEPENDS ${PROJECT_BINARY_DIR}/tidelockd.o)
  add_dependencies(server-object server_main)
endif()

add_custom_target(static-objects ALL DEPENDS ${static_directory}/static_runtime.o
                  ${static_directory}/tidelockd.o ${static_directory}/tidelock.o)
add_dependencies(static-objects server_main cli_main tidelock-lua)
if(NOT TIDELOCK_TESTS OR TIDELOCK_SANITIZE)
  set_target_properties(static-objects server_main cli_main static_runtime PROPERTIES EXCLUDE_FROM_ALL ON)
endif()
