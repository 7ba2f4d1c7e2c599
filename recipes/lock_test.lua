-- lock_test.lua -- what time and dying sessions do to lock.lua. Its other rules, and a
-- storm, are in tests/unit/recipes/t_lock.c.

local function acquire(client, more)
  local args <const> = { path = "/l" }
  for name, value in pairs(more or {}) do args[name] = value end
  return client:start("lock.acquire", args)
end

test("after its holder expired a lock stays taken for the delay", function(t)
  local dead <const>, heir <const> = t:session(2000), t:session()
  local first <const> = acquire(dead):value()
  local second <const> = acquire(heir)
  dead:vanish()
  t:advance(3000)
  t:ok(second:waits(), "the session has expired; the lock lingers")
  t:equal(t:call("lock.holder", { path = "/l" }), nil)
  t:equal(heir:call("lock.release", first), { released = false })
  t:ok(second:waits())
  t:advance(4500)
  t:ok(second:value().token > first.token)
end)

test("the delay is the holder's word, and 0 is none", function(t)
  local dead <const>, heir <const> = t:session(2000), t:session()
  acquire(dead, { delay = 0 })
  local second <const> = acquire(heir)
  dead:vanish()
  t:advance(2500)
  t:ok(not second:waits())
  t:refused(acquire(heir, { delay = 60001 }), "delay must be 0 to 60000")
end)

test("a release, or a session that is closed, frees the lock at once", function(t)
  local a <const>, b <const>, c <const> = t:session(), t:session(), t:session()
  local first <const>, second <const>, third <const> = acquire(a), acquire(b), acquire(c)
  a:call("lock.release", first:value())
  t:ok(not second:waits() and third:waits())
  b:close()
  t:ok(not third:waits())
end)

test("a lock that lingers does so under the next leader, too", function(t)
  local dead <const>, heir <const> = t:session(2000), t:session()
  acquire(dead)
  local second <const> = acquire(heir)
  dead:vanish()
  t:advance(3000)
  t:new_leader()
  t:ok(second:waits())
  t:advance(6000)
  t:ok(not second:waits())
end)

test("a release runs one of those who wait, also when some gave up", function(t)
  local calls <const> = {}
  local grant = acquire(t:session(), { delay = 0 }):value()
  for i = 1, 9 do
    local limit <const> = i % 3 == 0 and 100 or nil
    calls[i] = t:session():start("lock.acquire", { path = "/l", delay = 0 }, limit)
  end
  t:advance(200)
  for i = 1, 9 do
    if i % 3 ~= 0 then
      local runs <const> = t:runs()
      t:call("lock.release", grant)
      t:equal(t:runs() - runs, 2) -- the release and the grant
      grant = calls[i]:value()
      t:ok(not calls[i + 1] or i % 3 == 2 or calls[i + 1]:waits())
    end
  end
end)

test("a lock that has many locks below it is given back by its own path", function(t)
  local client <const> = t:session()
  for i = 1, 1300 do client:call("lock.acquire", { path = "/top/" .. i }) end
  local grant <const> = client:call("lock.acquire", { path = "/top" })
  local back <const> = { path = "/top", token = grant.token }
  t:equal(t:call("lock.release", back), { released = true })
  t:equal(t:call("lock.release", back), { released = false })
end)

local WIPE <const> = "return { all = function(tx, path) return tx:delete_tree(path) end }"

for name, remove in pairs {
  ["a delete"] = function(t, grant) t:delete(grant.path) end,
  ["a release by another session"] = function(t, grant) t:session():call("lock.release", grant) end,
  ["a release without a session"] = function(t, grant) t:call("lock.release", grant) end,
  ["a recursive delete"] = function(t)
    t:create("/tidelock/recipes/wipe", WIPE, { parents = true })
    t:call("wipe.all", "/l")
  end,
} do
  test("the delay follows " .. name .. ", also under the next leader", function(t)
    local grant <const> = acquire(t:session(), { delay = 3000 }):value()
    local second <const>, third <const> = acquire(t:session()), acquire(t:session())
    remove(t, grant)
    t:equal(t:call("lock.state", { path = "/l" }), { held = false, resting = true, waiting = 2 })
    t:advance(1000)
    t:new_leader()
    t:advance(1900)
    t:ok(second:waits())
    t:advance(200)
    t:ok(second:value().token > grant.token and third:waits())
    t:ok(not t:exists("/tidelock/lock-delays"))
  end)
end

test("the delay outlasts the lock's directory, and holds for try", function(t)
  local client <const> = t:session()
  t:delete(acquire(client):value().path)
  t:delete("/l")
  t:ok(t:call("lock.state", { path = "/l" }).resting)
  t:equal(acquire(client, { try = true }):value(), nil)
  t:advance(5000)
  t:ok(acquire(client, { try = true }):value())
end)

test("with the default delay, a token that was passed on releases the lock at once", function(t)
  t:call("lock.release", acquire(t:session()):value())
  t:ok(not acquire(t:session()):waits())
end)

test("with an explicit delay, another session's release ends all re-entrant holds", function(t)
  local client <const> = t:session()
  local grant <const> = acquire(client, { delay = 3000 }):value()
  acquire(client, { reentrant = true }):value()
  t:call("lock.release", grant)
  t:ok(t:call("lock.state", { path = "/l" }).resting)
  t:ok(acquire(t:session()):waits())
end)

test("a lock without a delay is free at once when another session releases it", function(t)
  t:call("lock.release", acquire(t:session(), { delay = 0 }):value())
  t:ok(not acquire(t:session()):waits())
end)
