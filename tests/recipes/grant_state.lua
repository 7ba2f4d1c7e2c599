-- grant_state.lua -- users' locks that leave everything to the server, for grant_state_test.lua.

local own <const> = { about = {} }

---@param name string
---@param body function
---@param grant? table
local function declare(name, body, grant)
  own[name], own.about[name] = body, { grant = grant or {}, waits = true, args = { path = "path" } }
end

declare("enter", function(tx, args)
  tx:create("/runs/", nil, { parents = true, sequential = true })
  if tx:exists(args.path .. "/mine") then return tx:wait_gone(args.path .. "/mine") end
  return tx:grant(args.path .. "/mine")
end)

declare("seat", function(tx, args)
  if tx:count(args.path .. "/seats") >= 1 then return tx:wait() end
  return tx:grant(args.path .. "/seats/" .. tx.id)
end)

declare("read", function(tx, args)
  if tx:exists(args.path .. "/mine") then return tx:wait() end
  return tx:grant(args.path .. "/seats/" .. tx.id)
end)

declare("write", function(tx, args)
  local is_mine <const>, wait <const> = tx:take_turn(args.path, args.path .. "/seats/")
  return is_mine and tx:grant(args.path .. "/mine") or wait
end)

declare("bare", function(tx, args)
  if tx:exists(args.path .. "/mine") or tx:delay(args.path .. "/mine") then return tx:wait() end
  return tx:grant(args.path .. "/mine")
end)

declare("elsewhere", function(tx, args)
  if tx:exists(args.path .. "/mine") or tx:delay(args.path .. "/mine") then return tx:wait("/elsewhere") end
  return tx:grant(args.path .. "/mine")
end)

declare("steal", function(tx, args)
  tx:revoke(args.path .. "/mine")
  return tx:grant(args.path .. "/mine")
end)

own.about.at_once = { grant = {} }
function own.at_once(tx, args) return tx:grant(args.path .. "/mine") end

declare("permits", function(tx, args)
  return tx:call("semaphore.acquire", { path = args.path, limit = 8, weight = 6 })
end)

declare("again", function(tx, args) return tx:call("lock.acquire", { path = args.path, reentrant = true }) end)

declare("two", function(tx, args)
  return tx:call("lock.acquire_all", { paths = { args.path .. "/a", args.path .. "/b" } })
end)

declare("counted", function(tx, args)
  tx:grant("/extra")
  return own.permits(tx, args)
end, { release = "give" })

function own.give(tx, args)
  tx:create("/given")
  tx:release("/extra")
  return { released = tx:release(args) }
end

function own.pair(tx)
  return { tx:call("lock.acquire", { path = "/a" }), tx:call("lock.acquire", { path = "/b" }) }
end

function own.hoard(tx)
  tx:grant("/a/holder")
  return tx:wait("/b")
end

return own
