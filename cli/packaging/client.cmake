# Builds libtidelock as the target tidelock::client: a static library, or a shared library with
# BUILD_SHARED_LIBS. Both are installed.
#
# Each has all its layers in one object that exports only tl_*, so an application may define its
# own buf_clear() or error_text().
set(client_objects $<TARGET_OBJECTS:tl_client> $<TARGET_OBJECTS:tl_rpc> $<TARGET_OBJECTS:tl_base>)
set(client_layers tl_client tl_rpc tl_base)
set(client_links ${TL_MSGPACK_LINK_LIBRARIES})
set(client_installed_links ${TL_MSGPACK_LIBRARIES})
if(TIDELOCK_TLS AND NOT TIDELOCK_PROGRAMS)
  set_target_properties(tl_tls PROPERTIES INTERPROCEDURAL_OPTIMIZATION OFF)
  target_compile_options(tl_tls PRIVATE -fno-lto)
  list(APPEND client_objects $<TARGET_OBJECTS:tl_tls>)
  list(APPEND client_layers tl_tls)
  list(APPEND client_links ${TL_OPENSSL_LINK_LIBRARIES})
  list(APPEND client_installed_links ${TL_OPENSSL_LIBRARIES})
endif()
set(client_object ${PROJECT_BINARY_DIR}/libtidelock.o)
add_custom_command(
  OUTPUT ${client_object}
  COMMAND ${CMAKE_LINKER} -r -o ${client_object} ${client_objects}
  COMMAND ${CMAKE_OBJCOPY} --wildcard --keep-global-symbol=tl_* ${client_object}
  DEPENDS ${client_layers} COMMAND_EXPAND_LISTS VERBATIM)
add_custom_target(tidelock-object DEPENDS ${client_object})
set_source_files_properties(${client_object} PROPERTIES EXTERNAL_OBJECT ON GENERATED ON)

# A directory that contains only the public header.
configure_file(core/client/tidelock.h include/tidelock.h COPYONLY)

add_library(tidelock-client STATIC ${client_object})
add_library(tidelock-shared SHARED ${client_object})
foreach(library tidelock-client tidelock-shared)
  add_dependencies(${library} tidelock-object)
  set_target_properties(${library} PROPERTIES OUTPUT_NAME tidelock LINKER_LANGUAGE C)
  target_include_directories(${library} INTERFACE $<BUILD_INTERFACE:${PROJECT_BINARY_DIR}/include>)
endforeach()
target_link_libraries(tidelock-client INTERFACE
  "$<BUILD_INTERFACE:${client_links}>" "$<INSTALL_INTERFACE:${client_installed_links}>"
  pthread)

# The library is never unloaded, because a name lookup's thread may outlive dlclose().
set(version_script ${PROJECT_SOURCE_DIR}/core/client/tidelock.map)
target_link_libraries(tidelock-shared PRIVATE ${client_links} pthread)
target_link_options(tidelock-shared PRIVATE -Wl,--version-script=${version_script}
                                            -Wl,-Bsymbolic-functions -Wl,-z,nodelete)
set_target_properties(tidelock-shared PROPERTIES VERSION ${PROJECT_VERSION} SOVERSION 0
                                                 LINK_DEPENDS ${version_script})

add_library(tidelock::client-static ALIAS tidelock-client)
if(BUILD_SHARED_LIBS)
  add_library(tidelock::client ALIAS tidelock-shared)
else()
  add_library(tidelock::client ALIAS tidelock-client)
endif()

if(NOT TIDELOCK_INSTALL)
  set_target_properties(tidelock-shared tidelock-client PROPERTIES EXCLUDE_FROM_ALL ON)
  return()
endif()
include(GNUInstallDirs)
include(CMakePackageConfigHelpers)
configure_file(cli/packaging/configured.cmake.in configured.cmake @ONLY)
set(package_folder ${CMAKE_INSTALL_LIBDIR}/cmake/tidelock)
set_target_properties(tidelock-client PROPERTIES EXPORT_NAME client-static)
set_target_properties(tidelock-shared PROPERTIES EXPORT_NAME client)
install(TARGETS tidelock-client tidelock-shared EXPORT tidelock-targets
        ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT libtidelock-dev
        LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT libtidelock0
                                                    NAMELINK_COMPONENT libtidelock-dev
        INCLUDES DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
install(FILES core/client/tidelock.h DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} COMPONENT libtidelock-dev)
install(EXPORT tidelock-targets NAMESPACE tidelock:: DESTINATION ${package_folder}
        COMPONENT libtidelock-dev)
write_basic_package_version_file(tidelock-config-version.cmake COMPATIBILITY AnyNewerVersion)
install(FILES cli/packaging/tidelock-config.cmake
              ${PROJECT_BINARY_DIR}/tidelock-config-version.cmake
        DESTINATION ${package_folder} COMPONENT libtidelock-dev)
install(CODE "include(\"${PROJECT_BINARY_DIR}/configured.cmake\")
install_configured(cli/packaging/tidelock.pc.in ${CMAKE_INSTALL_LIBDIR}/pkgconfig/tidelock.pc)"
        COMPONENT libtidelock-dev)
