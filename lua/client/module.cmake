# The Lua module, `require "tidelock"`. A stock Lua interpreter loads it, so it does not link
# liblua, and exports only luaopen_tidelock. Its Lua sources are embedded like the recipes.
set(lua_parts checks.lua loops.lua guards.lua view.lua grant.lua commit.lua tidelock.lua
              configuration.lua queues.lua worker.lua registries.lua leases.lua event_loop.lua) # in the order of loading
list(TRANSFORM lua_parts PREPEND lua/client/)
set(lua_half ${PROJECT_BINARY_DIR}/lua_client_shipped.c)
add_custom_command(
  OUTPUT ${lua_half}
  COMMAND sh ${PROJECT_SOURCE_DIR}/recipes/embed.sh ${lua_half} CLIENT_SHIPPED ${lua_parts}
  WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}
  DEPENDS ${lua_parts} recipes/embed.sh VERBATIM)
add_custom_target(tidelock-lua-half DEPENDS ${lua_half})
file(GLOB lua_client_sources CONFIGURE_DEPENDS lua/client/*.c)

# Builds the module into build/FOLDER, with the Lua headers in the directories that follow.
function(tidelock_lua_module target folder)
  add_library(${target} MODULE ${lua_client_sources} ${lua_half})
  set_target_properties(${target} PROPERTIES PREFIX "" OUTPUT_NAME tidelock
    POSITION_INDEPENDENT_CODE ON C_VISIBILITY_PRESET hidden
    LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/${folder})
  target_include_directories(${target} SYSTEM PRIVATE ${ARGN})
  target_link_libraries(${target} PRIVATE tl_client)
  add_dependencies(${target} tidelock-lua-half)
  # The module is never unloaded, because a name lookup's thread may outlive the Lua state.
  target_link_options(${target} PRIVATE -Wl,-z,nodelete -Wl,--exclude-libs,ALL)
endfunction()

if(TIDELOCK_LUA_INCLUDE) # for LuaRocks: one file that includes TLS
  tidelock_lua_module(tidelock-lua lua ${TIDELOCK_LUA_INCLUDE})
  if(TIDELOCK_TLS)
    target_link_libraries(tidelock-lua PRIVATE tl_tls)
  endif()
  return()
endif()

tidelock_lua_module(tidelock-lua lua ${LUA_INCLUDE_DIRS})
add_dependencies(tidelock-lua tidelock-local tidelock-tls) # loaded at run time
set(lua_modules 5.4 tidelock-lua)
foreach(version 5.1 5.3) # LuaJIT loads the module for 5.1
  pkg_check_modules(LUA${version} lua${version})
  if(LUA${version}_FOUND)
    tidelock_lua_module(tidelock-lua${version} lua/${version} ${LUA${version}_INCLUDE_DIRS})
    list(APPEND lua_modules ${version} tidelock-lua${version})
  endif()
endforeach()
