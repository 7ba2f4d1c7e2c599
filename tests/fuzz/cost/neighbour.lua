--- Another user's small work, through each of the leader's queues: see neighbour.c.
-- @module neighbour
local neighbour <const> = {}

local function mark(tx, name)
  if not tx:exists("/n/" .. name) then tx:create("/n/" .. name, "") end
end

function neighbour.wait(tx)
  if not tx:exists("/n/call") then return tx:wait() end
  mark(tx, "woken call")
end

function neighbour.standby(tx)
  if not tx:exists("/n/call") then return tx:wait() end
  if tx:exists("/n/lease") then return tx:wait("/n/lease") end
  mark(tx, "hand-over")
end

function neighbour.never(tx)
  return tx:wait("/n/never")
end

function neighbour.cancel(tx, _, name)
  if name == "never" then mark(tx, "timeout") end
end

function neighbour.start(tx)
  mark(tx, "call")
  tx:later(100, "_timer")
  tx:create("/n/lease", "", { ttl = 100 })
  tx:call("registry.join", { path = "/n/group", id = "m", health_timeout = 100 })
end

function neighbour.set(tx, path)
  if tx:exists(path) then tx:set(path, "") else tx:create(path, "") end
end

function neighbour.set_soon(tx, path)
  local marker <const> = "/n/" .. tx.id
  if tx:exists(marker) then return neighbour.set(tx, path) end
  tx:create(marker, "", { ephemeral = true })
  return tx:wait("/n/never", { within = 100 })
end

function neighbour.follow(tx, path)
  if not tx:exists(path .. "-go") then return tx:wait("/n") end
  neighbour.set(tx, path)
end

function neighbour.join(tx, lock)
  tx:create("/members/" .. tx.zxid, "", { ephemeral = true })
  tx:create(lock, "", { ephemeral = true, linger = 1 })
end

function neighbour.fill(tx, path)
  local deep <const> = path .. "/a/b/c/d/" .. ("e"):rep(500) .. "/"
  for i = 1, 1000 do tx:delete(tx:create(deep .. i, "", { parents = true })) end
  tx:set(path, "")
end

function neighbour._timer(tx)
  mark(tx, "timer")
end

function neighbour._changed(tx, event)
  if event.data and event.data:find("^down") then mark(tx, "health timeout") end
end

neighbour.on = {
  { path = "/n/group/members/m", react = "_changed" },
  { path = "/n/lease", react = "_changed" }, -- so only the waiting call lets it pass a late queue
}

return neighbour
