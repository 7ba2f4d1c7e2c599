# The Lua module: `require "tidelock"`. A stock Lua loads it, so liblua is not linked, and of our symbols
# only luaopen_tidelock can be seen. Its Lua half is embedded as recipes are.
set(lua_half ${PROJECT_BINARY_DIR}/lua_client_shipped.c)
add_custom_command(
  OUTPUT ${lua_half}
  COMMAND sh ${PROJECT_SOURCE_DIR}/recipes/embed.sh ${lua_half} CLIENT_SHIPPED lua/client/tidelock.lua
  WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}
  DEPENDS lua/client/tidelock.lua recipes/embed.sh VERBATIM)
add_custom_target(tidelock-lua-half DEPENDS ${lua_half})
file(GLOB lua_client_sources CONFIGURE_DEPENDS lua/client/*.c)

# Goes to build/FOLDER, for the Lua whose headers are in the folders that follow.
function(tidelock_lua_module target folder)
  add_library(${target} MODULE ${lua_client_sources} ${lua_half})
  set_target_properties(${target} PROPERTIES PREFIX "" OUTPUT_NAME tidelock
    POSITION_INDEPENDENT_CODE ON C_VISIBILITY_PRESET hidden
    LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/${folder})
  target_include_directories(${target} SYSTEM PRIVATE ${ARGN})
  target_link_libraries(${target} PRIVATE tl_client)
  add_dependencies(${target} tidelock-lua-half)
  # The thread of a look-up may outlive the client, and so the Lua state: its code stays loaded.
  target_link_options(${target} PRIVATE -Wl,-z,nodelete -Wl,--exclude-libs,ALL)
endfunction()

if(TIDELOCK_LUA_INCLUDE) # for LuaRocks: one file, with TLS in it
  tidelock_lua_module(tidelock-lua lua ${TIDELOCK_LUA_INCLUDE})
  if(TIDELOCK_TLS)
    target_link_libraries(tidelock-lua PRIVATE tl_tls)
  endif()
  return()
endif()

tidelock_lua_module(tidelock-lua lua ${LUA_INCLUDE_DIRS})
add_dependencies(tidelock-lua tidelock-local tidelock-tls) # what it loads by name
set(lua_modules 5.4 tidelock-lua)
foreach(version 5.1 5.3) # LuaJIT loads that of 5.1
  pkg_check_modules(LUA${version} lua${version})
  if(LUA${version}_FOUND)
    tidelock_lua_module(tidelock-lua${version} lua/${version} ${LUA${version}_INCLUDE_DIRS})
    list(APPEND lua_modules ${version} tidelock-lua${version})
  endif()
endforeach()
