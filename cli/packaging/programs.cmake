# Installs everything except the client library (client.cmake). Each component is a Debian package:
# debian/control.
install(TARGETS tidelock RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT tidelock)
# Messages refer to the manual as docs/PAGE.md. The layout matches the source tree, so links work.
install(DIRECTORY docs examples DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT tidelock
        PATTERN __pycache__ EXCLUDE)
install(FILES README.md ARCHITECTURE.md CHANGES.md CONTRIBUTING.md SECURITY.md
        DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT tidelock)
install(FILES clients/README.md clients/WRITING.md DESTINATION ${CMAKE_INSTALL_DOCDIR}/clients COMPONENT tidelock)
while(lua_modules)
  list(POP_FRONT lua_modules version module)
  install(TARGETS ${module} LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR}/lua/${version}
          COMPONENT lua-tidelock)
endwhile()
install(TARGETS tidelock-tls LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR} NAMELINK_SKIP
        COMPONENT libtidelock0)
install(TARGETS tidelock-local LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR} NAMELINK_SKIP
        COMPONENT libtidelock-local0)

install(TARGETS tidelockd RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT tidelock-server)
install(CODE "include(\"${PROJECT_BINARY_DIR}/configured.cmake\")
install_configured(cli/tidelockd/tidelockd.service.in lib/systemd/system/tidelockd.service)
install_configured(cli/packaging/tidelock-upload.service.in lib/systemd/system/tidelock-upload.service)
install_configured(cli/packaging/tidelock-backup.service.in lib/systemd/system/tidelock-backup.service)"
        COMPONENT tidelock-server)
install(FILES cli/packaging/tidelock-backup.timer DESTINATION lib/systemd/system COMPONENT tidelock-server)
install(FILES cli/packaging/sysusers.conf DESTINATION lib/sysusers.d RENAME tidelock-server.conf
        COMPONENT tidelock-server)
install(FILES cli/tidelockd/tidelockd.conf DESTINATION ${CMAKE_INSTALL_DATADIR}/tidelock COMPONENT tidelock-server)
install(DIRECTORY cli/packaging/monitoring DESTINATION ${CMAKE_INSTALL_DATADIR}/tidelock
        COMPONENT tidelock-server)

# Python has no portable directory below /usr/local, so this is installed only for the Debian
# package.
install(DIRECTORY clients/python/tidelock DESTINATION lib/python3/dist-packages
        COMPONENT python3-tidelock EXCLUDE_FROM_ALL PATTERN __pycache__ EXCLUDE)
