-- In a checkout, for any Lua from 5.1 on:  luarocks --lua-version 5.1 make
-- The project has no public host yet, so the URL below is a placeholder. For `luarocks install`, map
-- it to your copy:  git config --global url.URL.insteadOf https://tidelock.invalid/tidelock.git
-- It needs cmake, pkg-config, and the headers of msgpack-c, xxhash and OpenSSL.
rockspec_format = "3.0"
package = "tidelock"
version = "scm-1"
source = { url = "git+https://tidelock.invalid/tidelock.git" }
description = {
  summary = "Client of the Tidelock coordination service",
  detailed = "Locks with fencing tokens, elections, watched configuration, queues, and your own transactions.",
  license = "Apache-2.0",
}
supported_platforms = { "linux" }
dependencies = { "lua >= 5.1, < 5.5" }
build = {
  type = "command",
  build_command = "cmake -S . -B build-rock -DTIDELOCK_PROGRAMS=OFF -DTIDELOCK_TESTS=OFF "
    .. "-DTIDELOCK_INSTALL=OFF -DTIDELOCK_LUA_INCLUDE=$(LUA_INCDIR) && cmake --build build-rock --parallel --target tidelock-lua",
  install = { lib = { tidelock = "build-rock/lua/tidelock.so" } },
}
