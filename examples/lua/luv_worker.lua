-- luv_worker.lua -- Tidelock in an event loop of libuv (lua-luv): coroutines wait, the loop goes on.
--
--     TIDELOCK_SERVERS=host:port,... lua5.4 luv_worker.lua NAME COUNT
--
-- Two coroutines: one raises a counter COUNT times, each time under a lock; the other one tells each
-- value that the counter has, whoever wrote it. Works in LuaJIT, too, and in Lua 5.1 and 5.3.
local uv = require "luv"
local tidelock = require "tidelock"
local name, count = arg[1] or "worker", tonumber(arg[2] or 10)
local COUNTER = "/examples/luv/counter"

local c = assert(tidelock.open { session = true }) -- returns at once
local poll = uv.new_poll(c:fd())
poll:start("r", function() c:process() end) -- resumes the coroutines whose answers have come

local function check(value, err)
  if value == nil then error(tostring(err), 2) end
  return value
end

local function raise()
  local lock = check(c:lock("/examples/luv/lock"))
  local data = c:get(COUNTER)
  if data then
    check(c:set(COUNTER, tostring(data + 1), { guard = lock }))
  else
    check(c:create(COUNTER, "1", { parents = true, guard = lock }))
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
