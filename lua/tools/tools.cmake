# The tools of this directory and the editor annotations are compiled into the command line.
tidelock_layer(tools lua/tools tl_lua)
target_link_libraries(tl_cli PUBLIC tl_tools)

function(tidelock_tool_texts array pattern)
  file(GLOB files CONFIGURE_DEPENDS ${pattern})
  set(source ${CMAKE_BINARY_DIR}/tools_${array}.c)
  add_custom_command(
    OUTPUT ${source}
    COMMAND sh ${CMAKE_SOURCE_DIR}/recipes/embed.sh ${source} ${array} ${files}
    DEPENDS ${files} recipes/embed.sh VERBATIM)
  target_sources(tl_tools PRIVATE ${source})
endfunction()
tidelock_tool_texts(TOOLS_SHIPPED lua/tools/*.lua)
tidelock_tool_texts(EDITOR_SHIPPED lua/tools/editor/*)
