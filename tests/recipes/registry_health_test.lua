-- Health timeouts of registry members.

local function join(session, id, timeout, state)
  return session:call("registry.join", { path = "/g", id = id, data = "here", health_timeout = timeout, state = state })
end

local function state(t, id) return t:call("registry.get", { path = "/g", id = id }).state end
local function timers(t)
  return t:exists("/tidelock/later/registry") and #t:children("/tidelock/later/registry") or 0
end

test("a member that stops reporting is marked down, and followers see that and its recovery", function(t)
  local ann <const> = t:session()
  local member <const> = join(ann, "a", 1000, "draining")
  local news <const> = t:session():start("registry.changes", { path = "/g", after = member.version })
  for _ = 1, 5 do
    t:advance(900)
    t:equal(ann:call("registry.heartbeat", member), { member = true })
  end
  t:new_leader()
  t:advance(950)
  t:ok(news:waits())
  t:advance(200)
  local change <const> = news:value().changes[1]
  t:equal({ change.kind, change.id, change.state, change.data }, { "changed", "a", "down", "here" })
  t:equal(timers(t), 0)
  ann:call("registry.heartbeat", { path = "/g", id = "a" })
  t:equal(t:call("registry.changes", { path = "/g", after = news:value().version }).changes[1].state, "draining")
  t:advance(1200)
  t:equal(state(t, "a"), "down")
end)

test("a forged deadline does not make the timer read or change another node", function(t)
  local ann <const> = t:session()
  ann:create("/g/members/x", "secret", { parents = true })
  ann:create("/g/members/y", "secret", { ephemeral = true })
  local member <const> = join(ann, "a", 1000)
  ann:create("/g/.health/x", "1 0")
  ann:create("/g/.health/y", "1 0", { ephemeral = true })
  t:advance(1200)
  t:equal({ state(t, "a"), state(t, "x"), state(t, "y") }, { "down", "up", "up" })
  t:ok(t:exists("/g/.health/x"))
  t:equal(#t:call("registry.changes", { path = "/g", after = member.version }).changes, 1)
end)

test("heartbeats and rejoins do not pile up timers", function(t)
  local ann <const> = t:session()
  for _ = 1, 50 do
    local member <const> = join(ann, "a", 30000)
    t:advance(10)
    ann:call("registry.heartbeat", member)
    ann:call("registry.leave", member)
    t:equal(ann:call("registry.heartbeat", member), { member = false })
  end
  t:equal(timers(t), 1)
  t:advance(200000)
  t:equal({ timers(t), t:exists("/g") }, { 0, false })
end)

test("each member has its own timeout, or none", function(t)
  local ann <const> = t:session()
  join(ann, "slow", 200000)
  join(ann, "fast", 500)
  join(ann, "plain", 500)
  join(ann, "plain")
  t:leap(3600000)
  t:advance(400)
  t:equal(state(t, "fast"), "up")
  t:advance(300)
  t:equal({ state(t, "slow"), state(t, "fast") }, { "up", "down" })
  t:advance(200000)
  t:equal({ state(t, "slow"), state(t, "plain") }, { "down", "up" })
end)

test("a heartbeat does not undo a state that another user has set", function(t)
  local ann <const> = t:session { user = "ann", rules = "allow registry /g" }
  local bob <const> = t:session { user = "bob", rules = "allow registry /g" }
  local member <const> = join(ann, "a", 500)
  t:refused(bob:start("registry.heartbeat", member), "not_permitted")
  t:advance(700)
  t:equal(state(t, "a"), "down")
  bob:call("registry.update", { path = "/g", id = "a", state = "down" })
  ann:call("registry.heartbeat", member)
  t:equal(state(t, "a"), "down")
end)

test("a successor does not inherit the deadline of a member with its ID", function(t)
  local ann <const>, bob <const> = t:session(), t:session()
  local old <const> = join(ann, "a", 500)
  join(ann, "b", 500)
  bob:call("registry.join", { path = "/g", id = "a", take_over = true })
  t:delete("/g/members/b")
  t:advance(1000)
  t:equal({ state(t, "a"), ann:call("registry.heartbeat", old).member, t:children("/g/.health") }, { "up", false, {} })
end)

test("a large group is checked in steps", function(t)
  local ann <const> = t:session()
  for i = 1, 600 do join(ann, "m" .. i, i == 99 and 5000 or 1000) end
  t:advance(1500)
  t:equal({ state(t, "m98"), state(t, "m600"), state(t, "m99") }, { "down", "down", "up" })
  t:advance(4000)
  t:equal(state(t, "m99"), "down")
end)

test("members that were enlarged by plain writes do not stop the check", function(t)
  local ann <const> = t:session()
  for i = 1, 64 do join(ann, ("m%02d"):format(i), 1000) end
  for i, bytes in ipairs { 1048000, 999000, 999000 } do ann:set("/g/members/m0" .. i, "up " .. ("x"):rep(bytes)) end
  for i = 4, 63 do ann:set(("/g/members/m%02d"):format(i), "up " .. ("x"):rep(50000)) end
  t:advance(2000)
  t:equal({ t:get("/g/members/m03"):sub(1, 4), state(t, "m63"), state(t, "m64") }, { "down", "down", "down" })
end)

test("the timer does not drop changes that look imported", function(t)
  local forged <const> = "/g/.changes/00000009000000000000-0000000007"
  join(t:session(), "a", 1000)
  t:create(forged, "left old")
  t:advance(1500)
  t:equal({ state(t, "a"), t:exists(forged) }, { "down", true })
end)

test("health_timeout ranges from 100 ms to one day", function(t)
  local ann <const> = t:session()
  for _, ms in ipairs { 99, 86400001 } do
    t:refused(ann:start("registry.join", { path = "/g", id = "a", health_timeout = ms }), "health_timeout")
  end
  join(ann, "a", 100)
  join(ann, "b", 86400000)
  t:refused(ann:start("registry._check_health", { path = "/g", after = "" }), "no_function")
end)

explore("a member is up after a heartbeat, and has a timer for as long as it is up", {
  clients = 2, depth = 4, seeds = 200,
  steps = {
    join = function(c, pick)
      c.last = c:start("registry.join", { path = "/g", id = "a", take_over = true, health_timeout = pick { 300, 900 } })
    end,
    heartbeat = function(c, _, t)
      if not c:has(c.last) then return false end
      if c:call("registry.heartbeat", c.last:value()).member then t:equal(state(t, "a"), "up") end
    end,
    follow = function(c, _, t)
      if c:waits() then return false end
      local group <const> = t:query("registry.state", { path = "/g" }).value
      c:start("registry.list", { path = "/g", version = group and group.version or 0 })
    end,
  },
  always = function(t)
    local member <const> = t:query("registry.get", { path = "/g", id = "a" }).value
    t:ok(not member or member.state == "down" or timers(t) > 0)
  end,
})
