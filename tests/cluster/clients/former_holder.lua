-- A holder for former_holders.py. It prints its lock, waits for a line, and then writes from each place
-- where a Lua program does.
local tidelock <const> = require "tidelock"
local uv <const> = require "luv"
local root <const>, max_hold_ms <const> = arg[1], tonumber(arg[2])
local c <close>, second <const> = assert(tidelock.connect { session = 600000 }), assert(tidelock.connect())
io.stdout:setvbuf "line"

local function write(place, client)
  local done <const>, err <const> = (client or c):set(root, place)
  print(place .. "=" .. (done and "ok" or err.code))
end

local pool <const> = coroutine.wrap(write)
local neighbour <const> = coroutine.wrap(function()
  assert(c:lock(root .. "/kept")):use(function()
    coroutine.yield()
    local done <const>, err <const> = c:create(root .. "/neighbour")
    print("neighbour=" .. (done and "ok" or err.code))
  end)
end)
neighbour()

local lock
local holder <const> = coroutine.wrap(function()
  lock = assert(c:lock(root .. "/lock", { delay_ms = 0, max_hold_ms = max_hold_ms }))
  lock:use(function()
    print(lock.path, lock.token, (select(3, c:session())))
    if io.read() == "notified" then lock:wait_lost() end
    write("block")
    coroutine.wrap(write)("generator")
    write("second client", second)
    coroutine.yield()
  end)
end)
holder()

pool("pool")
local timer <const> = uv.new_timer()
timer:start(0, 0, function()
  write("timer")
  timer:close()
end)
uv.run()
coroutine.wrap(function()
  lock:wait_lost()
  write("listener")
  write("listener with a second client", second)
end)()
neighbour()
holder()
write("view", lock.guarded)
local done <const>, err <const> = c:create(root .. "/afterwards")
print("afterwards=" .. (done and "ok" or err.code))
