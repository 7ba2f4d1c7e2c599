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

-- --- explorations ---

-- c.last is the client's latest acquire, and c.grant its latest grant, which may have ended.
local function start_acquire(c, more)
  if c:has(c.last) then return false end
  c.last = acquire(c, more)
end

local function check_one_holder(t, clients)
  local holder
  for _, c in ipairs(clients) do
    if c:has(c.last) then
      t:ok(not holder, "two clients hold the lock")
      holder = c
    end
  end
  local stat <const> = t:stat("/l/holder")
  t:equal(stat and stat.ephemeralOwner or 0, holder and holder.id or 0, "the owner of /l/holder")
  if not holder then return end
  local token <const> = holder.last:value().token
  t:ok(token == stat.czxid and token >= (t.model.token or 0), "the token is not the highest")
  t.model.token = token
  return holder
end

explore("one holder at a time, with rising tokens", {
  depth = 6, seeds = 100,
  steps = {
    acquire = function(c) return start_acquire(c) end,
    release = function(c, _, t)
      if not c.last or c:waits() or c.last:error() then return false end
      -- A grant of an earlier session must not release the current holder.
      t:equal(c:call("lock.release", c.last:value()).released, c:has(c.last))
      c.last = nil
    end,
  },
  always = check_one_holder,
  completes = { "lock.acquire" },
  keeps = {},
})

explore("calls get the lock in order, and not during its delay", {
  depth = 5, seeds = 100,
  setup = function(t) t.model.line = {} end,
  faults = { "cancel", "new_leader", "time" },
  times = { 1000 },
  steps = {
    acquire = function(c, pick, t)
      if start_acquire(c, { try = pick { false, true }, delay = 3000 }) == false then return false end
      if c:waits() or c:has(c.last) then table.insert(t.model.line, c.name) end
    end,
    release = function(c)
      if not c:has(c.last) then return false end
      c:call("lock.release", c.last:value())
      c.last = nil
    end,
    revoke = function(c, _, t)
      if not c:has(c.last) then return false end
      t.model.free_at = t:now() + 3000
      t:call("lock.release", c.last:value())
      c.last = nil
    end,
  },
  always = function(t, clients)
    local holder <const>, line <const> = check_one_holder(t, clients), t.model.line
    for i = #line, 1, -1 do
      for _, c in ipairs(clients) do
        if c.name == line[i] and c ~= holder and not c:waits() then table.remove(line, i) end
      end
    end
    t:ok(not holder or holder.name == line[1], "a call has overtaken an earlier one")
    t:ok(not holder or t:now() >= (t.model.free_at or 0), "the lock was granted during its delay")
  end,
})

explore("a re-entrant lock is free after as many releases as acquisitions", {
  depth = 6, seeds = 100, concurrent = true,
  faults = { "cancel", "close", "new_leader" },
  steps = {
    acquire = function(c)
      c.calls = c.calls or {}
      if #c.calls == 2 then return false end
      table.insert(c.calls, acquire(c, { reentrant = true }))
    end,
    release = function(c)
      if not c.calls or not c.calls[1] or c.calls[1]:waits() then return false end
      local call <const> = table.remove(c.calls, 1)
      if c:has(call) then c:call("lock.release", call:value()) end
    end,
  },
  always = function(t, clients)
    local owner = 0
    for _, c in ipairs(clients) do
      for _, call in ipairs(c.calls or {}) do
        if c:has(call) then
          t:ok(owner == 0 or owner == c.id, "two sessions hold the lock")
          owner = c.id
        end
      end
    end
    t:equal((t:stat("/l/holder") or {}).ephemeralOwner or 0, owner)
  end,
})
