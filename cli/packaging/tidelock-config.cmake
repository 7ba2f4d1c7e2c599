# find_package(tidelock): targets tidelock::client and tidelock::client-static.
include(${CMAKE_CURRENT_LIST_DIR}/tidelock-targets.cmake)
