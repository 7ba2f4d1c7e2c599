"""lua_fork.py -- a Lua program with a client forks. The child's calls fail, and the parent
continues. Stock Lua cannot fork, so this script embeds Lua 5.4 in Python. A test runs it as a
separate process, with $TIDELOCK_SERVERS and $LUA_CPATH set."""
import ctypes
import os
import sys

FORKS = """
tidelock = require "tidelock"
c = assert(tidelock.connect { session = true })
assert(c:create("/forked", "", { ephemeral = true }))
w = assert(c:watch("/forked"))
assert(w:next())
"""
IN_CHILD = """
local seen = {}
for _, try in ipairs { function() return c:get("/forked") end, function() return w:next() end,
                       function() return c:lock("/l") end } do
  seen[#seen + 1] = select(2, try()).code
end
w:close()
c:close()
assert(table.concat(seen, " ") == "forked forked forked", table.concat(seen, " "))
"""


def main() -> None:
    lua = ctypes.CDLL("liblua5.4.so.0", ctypes.RTLD_GLOBAL)
    lua.luaL_newstate.restype = ctypes.c_void_p
    lua.lua_tolstring.restype = ctypes.c_char_p
    state = ctypes.c_void_p(lua.luaL_newstate())
    lua.luaL_openlibs(state)

    def do(code: str) -> None:
        if lua.luaL_loadstring(state, code.encode()) or lua.lua_pcallk(state, 0, 0, 0, 0, None):
            sys.exit(lua.lua_tolstring(state, -1, None).decode())
    do(FORKS)
    child = os.fork()
    if child == 0:
        do(IN_CHILD)
        os._exit(0)
    assert os.waitpid(child, 0)[1] == 0, "the child failed"
    do('assert(c:set("/forked", "still here")) assert(w:next().kind == "changed") c:close()')


if __name__ == "__main__":
    main()
