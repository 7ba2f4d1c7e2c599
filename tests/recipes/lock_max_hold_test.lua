-- The maximum hold time of a lock.

local function acquire(session, max_hold, delay)
  return session:start("lock.acquire", { path = "/l", max_hold = max_hold, delay = delay or 0 })
end

test("a live holder loses the lock, but only well after the time that it was given", function(t)
  local ann <const> = t:session()
  local grant <const> = acquire(ann, 2000):value()
  t:equal(grant.remaining, 2000)
  local next_one <const> = acquire(t:session())
  t:advance(1000)
  t:new_leader()
  local left <const> = ann:call("lock.remaining", grant).remaining
  t:ok(left >= 990 and left <= 1005)
  t:advance(left + 200)
  t:ok(next_one:waits())
  t:advance(200)
  t:ok(next_one:value().token > grant.token)
  t:equal(ann:call("lock.remaining", grant), { remaining = 0 })
  t:equal(ann:call("lock.release", grant), { released = false })
end)

test("the time starts with the grant, and the lock delay follows it", function(t)
  local first <const> = t:session()
  acquire(first):value()
  local second <const>, third <const> = acquire(t:session(), 1000, 2000), acquire(t:session())
  t:advance(5000)
  first:close()
  t:equal(second:value().remaining, 1000)
  t:advance(3100)
  t:equal({ third:waits(), t:call("lock.state", { path = "/l" }).resting }, { true, true })
  t:advance(400)
  third:value()
end)

test("a released grant leaves no timer that could end a later grant", function(t)
  local ann <const> = t:session()
  ann:call("lock.release", acquire(ann, 1000):value())
  local later <const> = acquire(ann):value()
  t:equal(t:exists("/tidelock/later"), false)
  t:advance(5000)
  t:equal(t:stat("/l/holder").czxid, later.token)
  t:equal(ann:call("lock.remaining", later), {})
end)

test("setting the wall clock does not end a grant", function(t)
  acquire(t:session(), 5000):value()
  t:leap(3600000)
  t:advance(1000)
  t:ok(t:call("lock.holder", { path = "/l" }))
end)

test("a reentrant acquisition neither extends nor adds a maximum hold time", function(t)
  local ann <const> = t:session()
  acquire(ann, 1000):value()
  t:advance(600)
  t:ok(ann:call("lock.acquire", { path = "/l", reentrant = true, max_hold = 9000 }).remaining <= 402)
  t:advance(800)
  t:equal(t:exists("/l/holder"), false)
  acquire(ann):value()
  t:equal(ann:start("lock.acquire", { path = "/l", reentrant = true, max_hold = 500 }):error().details.code,
          "conflict")
end)

test("the lock delay also follows a session expiry and a forced delete", function(t)
  local ann <const> = t:session(1000)
  acquire(ann, 60000, 5000):value()
  ann:vanish()
  local second <const>, third <const> = acquire(t:session(), 60000, 5000), acquire(t:session())
  t:advance(4000)
  t:ok(second:waits())
  t:advance(4000)
  t:delete(second:value().path)
  t:advance(4900)
  t:ok(third:waits())
  t:advance(200)
  third:value()
end)

test("all locks of acquire_all expire, also those of another user", function(t)
  local ann <const> = t:session { user = "ann", rules = "allow lock /m" }
  local bob <const> = t:session { user = "bob", rules = "allow lock /m" }
  local args <const> = { paths = { "/m/a", "/m/b" }, max_hold = 500, delay = 0 }
  t:equal(ann:call("lock.acquire_all", args).remaining, 500)
  local next_one <const> = bob:start("lock.acquire_all", args)
  t:advance(900)
  t:equal(next_one:value().remaining, 500)
end)

test("max_hold ranges from 100 ms to 30 days", function(t)
  local ann <const>, most <const> = t:session(), 30 * 24 * 3600000
  for _, ms in ipairs { 0, 99, most + 1 } do t:refused(acquire(ann, ms), "max_hold") end
  for _, ms in ipairs { 100, 101, most } do
    local grant <const> = acquire(ann, ms, 60000):value()
    t:equal(grant.remaining, ms)
    ann:call("lock.release", grant)
  end
end)

explore("a grant lasts for its maximum hold time, and not much longer", {
  depth = 4, seeds = 200,
  steps = {
    acquire = function(c, pick)
      if c:has(c.last) or c:waits() then return false end
      c.last = acquire(c, 500, pick { 0, 300 })
    end,
    release = function(c)
      if not c:has(c.last) then return false end
      c:call("lock.release", c.last:value())
      c.last = nil
    end,
  },
  always = function(t, clients)
    for _, c in ipairs(clients) do
      if c:has(c.last) then
        local left <const> = t:query("lock.remaining", c.last:value()).value.remaining
        local holder <const> = t:query("lock.holder", { path = "/l" }).value
        t:ok(left <= 500 and (left == 0 or holder.token == c.last:value().token))
      end
    end
  end,
  completes = { "lock.acquire" },
})
