# Each examples/c/*.c is a program that a user would copy: it sees the public header only. So
# do the programs of quickstart.sh.
file(GLOB examples CONFIGURE_DEPENDS c/*.c quickstart/*.c)
foreach(source ${examples})
  get_filename_component(name ${source} NAME_WE)
  add_executable(example-${name} ${source})
  target_include_directories(example-${name} PRIVATE ${CMAKE_SOURCE_DIR}/core/client)
  target_link_libraries(example-${name} tidelock-client)
endforeach()

target_link_libraries(example-uv_service PkgConfig::UV)

# A disk that is slow to sync, for quickstart.sh; loaded into the servers by LD_PRELOAD.
add_library(slow_sync MODULE slow_sync/slow_sync.c)
target_link_libraries(slow_sync PRIVATE ${CMAKE_DL_LIBS})

# The server's own acceptors, for examples/learn/README.md: the one example that sees the inside.
add_executable(example-acceptors learn/acceptors.c)
target_link_libraries(example-acceptors tl_paxos)
