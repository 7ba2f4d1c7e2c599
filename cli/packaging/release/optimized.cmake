# With TIDELOCK_PGO, tidelockd is linked from the one object that optimize.sh builds. The object
# depends on the ordinary layers, so that it is built again after every change to the server.
if(NOT CMAKE_C_COMPILER_ID STREQUAL "GNU" OR CMAKE_CROSSCOMPILING OR TIDELOCK_SANITIZE OR TIDELOCK_SMALL_LIMITS)
  message(FATAL_ERROR "TIDELOCK_PGO needs a native GCC build without sanitizers or small limits: "
                      "use another build directory, or set TIDELOCK_PGO=OFF")
endif()
set(optimized_server ${PROJECT_BINARY_DIR}/pgo/optimized/tidelockd.o)
get_property(server_layers GLOBAL PROPERTY TIDELOCK_LAYERS)
list(REMOVE_ITEM server_layers tl_trial)
add_custom_command(
  OUTPUT ${optimized_server}
  COMMAND ${CMAKE_COMMAND} -E env CC=${CMAKE_C_COMPILER} "CFLAGS=${CMAKE_C_FLAGS}"
          sh ${CMAKE_CURRENT_LIST_DIR}/optimize.sh ${PROJECT_BINARY_DIR}/pgo
  DEPENDS ${server_layers} server_main $<TARGET_OBJECTS:server_main>
          ${CMAKE_CURRENT_LIST_DIR}/optimize.sh ${PROJECT_SOURCE_DIR}/tests/bench/training.py
  USES_TERMINAL VERBATIM)
