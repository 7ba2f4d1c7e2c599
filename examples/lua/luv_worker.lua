-- luv_worker.lua -- uses Tidelock in a libuv event loop (lua-luv). Coroutines wait without blocking
-- it.
--
--     TIDELOCK_SERVERS=host:port,... lua5.4 luv_worker.lua NAME COUNT
--
-- One coroutine increments a counter COUNT times under a lock. Another prints each new value of the
-- counter, whichever client wrote it. Also works in LuaJIT, Lua 5.1 and Lua 5.3.
local uv = require "luv"
local tidelock = require "tidelock"
local name, count = arg[1] or "worker", tonumber(arg[2] or 10)
local COUNTER = "/examples/luv/counter"

local c = assert(tidelock.open { session = true }) -- returns at once
local poll = uv.new_poll(c:fd())
poll:start("r", function() c:process() end) -- resumes the coroutines whose responses have arrived

local function check(value, err)
  if not value then error(tostring(err), 2) end
  return value
end

local function raise()
  local lock = check(c:lock("/examples/luv/lock"))
  local data = c:get(COUNTER)
  if data then
    check(c:set(COUNTER, tostring(data + 1)))
  else
    check(c:create(COUNTER, "1", { parents = true }))
  end
  check(lock:release())
end

local function follow()
  local watch = check(c:watch(COUNTER, { value = true }))
  while true do
    local event, err = watch:next()
    if not event then return err end -- the client was closed
    if event.data then print(name .. " sees " .. event.data) end
  end
end

local function work()
  for _ = 1, count do raise() end
  poll:close()
  c:close()
end

coroutine.wrap(follow)()
coroutine.wrap(work)()
uv.run()
