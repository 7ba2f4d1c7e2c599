# The dependencies of `tidelock shell` and completion: libedit, the Lua client module, and the
# scripts in this directory, which are compiled in like the recipes.
pkg_check_modules(EDIT REQUIRED IMPORTED_TARGET libedit)
target_link_libraries(tl_cli PUBLIC PkgConfig::EDIT)
target_sources(tidelock PRIVATE $<TARGET_OBJECTS:tidelock-lua>)

function(tidelock_shell_texts array)
  set(files ${ARGN})
  list(TRANSFORM files PREPEND cli/shell/)
  set(source ${CMAKE_BINARY_DIR}/shell_${array}.c)
  add_custom_command(
    OUTPUT ${source}
    COMMAND sh recipes/embed.sh ${source} ${array} ${files}
    WORKING_DIRECTORY ${CMAKE_SOURCE_DIR}
    DEPENDS ${files} recipes/embed.sh VERBATIM)
  target_sources(tl_cli PRIVATE ${source})
endfunction()
tidelock_shell_texts(COMPLETION_SHIPPED bash.sh zsh.zsh fish.fish)
tidelock_shell_texts(SHELL_SHIPPED within.lua)

# Manual pages are generated from the programs' help texts.
add_custom_command(
  OUTPUT ${CMAKE_BINARY_DIR}/man/man1/tidelock.1 ${CMAKE_BINARY_DIR}/man/man8/tidelockd.8
  COMMAND ${CMAKE_COMMAND} -E make_directory ${CMAKE_BINARY_DIR}/man/man8
  COMMAND tidelock man --dir ${CMAKE_BINARY_DIR}/man/man1
  COMMAND sh cli/shell/man_of_help.sh $<TARGET_FILE:tidelockd> >${CMAKE_BINARY_DIR}/man/man8/tidelockd.8
  WORKING_DIRECTORY ${CMAKE_SOURCE_DIR}
  DEPENDS tidelock tidelockd cli/shell/man_of_help.sh)
add_custom_target(man ALL DEPENDS ${CMAKE_BINARY_DIR}/man/man1/tidelock.1)
if(TIDELOCK_INSTALL)
  install(DIRECTORY ${CMAKE_BINARY_DIR}/man/man1 DESTINATION ${CMAKE_INSTALL_MANDIR}
          COMPONENT tidelock)
  install(DIRECTORY ${CMAKE_BINARY_DIR}/man/man8 DESTINATION ${CMAKE_INSTALL_MANDIR}
          COMPONENT tidelock-server)
  install(FILES cli/shell/bash.sh DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions
          RENAME tidelock COMPONENT tidelock)
  install(FILES cli/shell/zsh.zsh DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/site-functions
          RENAME _tidelock COMPONENT tidelock)
  install(FILES cli/shell/fish.fish DESTINATION ${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d
          RENAME tidelock.fish COMPONENT tidelock)
endif()
