-- Clients in an event loop. lua_versions.py runs this in each Lua that has lua-luv.
local uv = require "luv"
local tidelock = require "tidelock"
local BASE = "/loop/" .. os.getenv("NAME")

local function same(got, want, what)
  if got ~= want then
    error((what or "it") .. " is " .. tostring(got) .. ", but should be " .. tostring(want), 2)
  end
end

local c = assert(tidelock.open { session = true })
local poll = uv.new_poll(c:fd())
poll:start("r", function() c:process() end)

-- Counts the running coroutines. The loop stops when the last one finishes.
local open, ended = 0, false
local function start(work)
  open = open + 1
  coroutine.wrap(function()
    work()
    open = open - 1
    if open > 0 then return end
    poll:close()
    c:close()
    ended = true
  end)()
end

-- Blocking methods fail outside a coroutine.
same(select(2, pcall(c.get, c, "/")):match("methods from a coroutine"), "methods from a coroutine")
same(select(2, pcall(c.tree, c, "/")):match("tree%(%) is not available"), "tree() is not available")

local seen = {}
start(function()
  local watch = c:watch(BASE, { value = true })
  repeat
    local event = watch:next()
    seen[#seen + 1] = event.kind .. (event.data or "")
  until event.kind == "deleted"
  same(table.concat(seen, " "), "armed createdx changedy deleted")
  same(select(2, watch:next(0)).code, "timeout")
  watch:close()
end)

start(function()
  local lock = c:lock(BASE .. "-lock")
  same(c:create(BASE, "x", { guard = lock, parents = true }), BASE)
  same(c:get(BASE), "x")
  same(c:set(BASE, "y", { version = 0 }).version, 1)
  same(c:stat(BASE).version, 1)
  local none, err = c:set(BASE, "z", { version = 0 })
  same(none, nil)
  same(err.code, "bad_version")
  same(c:children("/loop")[1] ~= nil, true)
  same(c:delete(BASE), true)
  same(lock:release(), true)
  same(select(2, c:create(BASE, "x", { guard = lock })).code, "guard_failed")

  local term = c:election(BASE .. "-office"):campaign("me")
  same(c:election(BASE .. "-office"):observe().value, "me")
  same(term:resign(), true)
  same(c:config(BASE .. "-settings"):put("blue").version, 1)
  same(c:config(BASE .. "-settings"):get().data, "blue")
end)

-- A coroutine that waits for another coroutine does not block the loop.
start(function()
  local lock = c:lock(BASE .. "-turn")
  start(function()
    local other = assert(tidelock.open { session = true })
    local its = uv.new_poll(other:fd())
    its:start("r", function() other:process() end)
    same(other:lock(BASE .. "-turn").token > lock.token, true, "the next token is higher")
    its:close()
    other:close()
  end)
  same(select(2, c:call("lock.acquire", { path = BASE .. "-turn" }, { wait_ms = 50 })) == nil, false)
  lock:release()
end)

-- Timeouts and cancellation suspend only their own coroutine.
start(function()
  local watch, scope = c:watch(BASE .. "-quiet"), c:scope()
  same(watch:next().kind, "armed")
  same(select(2, watch:next(10)).code, "timeout")
  start(function()
    same(c:sleep(10), true)
    scope:cancel()
  end)
  same(select(2, c:queue(BASE .. "-jobs"):take { scope = scope }).code, "cancelled")
  same(select(2, watch:next(nil, { scope = scope })).code, "cancelled")
  watch:close()
  same(c:election(BASE .. "-loop"):while_leading("me", function(term)
    same(select(2, term:wait_lost(10)).code, "timeout")
    return false
  end), true)
end)

uv.run()
same(ended, true, "all were at their end")
same(select(2, c:process()).code, "closed")
print("all is well")
