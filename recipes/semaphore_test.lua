-- semaphore_test.lua -- the rules of semaphore.lua.

local function acquire(client, weight)
  return client:start("semaphore.acquire", { path = "/s", limit = 3, weight = weight })
end

local function release(client, call)
  return client:call("semaphore.release", call:value())
end

test("so many hold it at a time, and the next in the order in which they came", function(t)
  local calls <const>, client <const> = {}, t:session()
  for i = 1, 5 do calls[i] = acquire(client) end
  for i = 1, 3 do t:equal(t:stat(calls[i]:value().path).czxid, calls[i]:value().token) end
  t:ok(calls[4]:waits() and calls[5]:waits())
  t:equal(release(client, calls[2]), { released = true })
  t:ok(not calls[4]:waits() and calls[5]:waits())
  t:equal(release(client, calls[2]), { released = false })
  t:ok(calls[5]:waits())
end)

test("weights count", function(t)
  local client <const> = t:session()
  local heavy <const>, light <const> = acquire(client, 2), acquire(client, 1)
  local second <const> = acquire(client, 2)
  t:ok(second:waits())
  release(client, light)
  t:ok(second:waits(), "one of three is free, and two are wanted")
  release(client, heavy)
  t:ok(not second:waits())
  t:equal(t:call("semaphore.state", { path = "/s" }),
          { limit = 3, used = 2, holders = 1, waiting = 0 })
end)

test("a heavy one is not passed by those behind it", function(t)
  local client <const> = t:session()
  local first <const> = acquire(client, 2)
  local heavy <const>, light <const> = acquire(client, 3), acquire(client, 1)
  t:ok(heavy:waits() and light:waits())
  release(client, first)
  t:ok(not heavy:waits() and light:waits())
  release(client, heavy)
  t:ok(not light:waits())
end)

test("the dead give back what they held, and their places", function(t)
  local a <const>, b <const>, c <const> = t:session(), t:session(), t:session()
  acquire(a, 3)
  acquire(b, 3)
  local last <const> = acquire(c, 3)
  b:close()
  t:ok(last:waits())
  a:close()
  t:ok(not last:waits())
end)

test("try does not wait, and withdrawing leaves the queue", function(t)
  local client <const> = t:session()
  acquire(client, 3)
  t:equal(client:call("semaphore.acquire", { path = "/s", try = true }), nil)
  acquire(client, 1):cancel()
  t:equal(t:children("/s/queue"), {})
  t:equal(t:children("/s/calls"), {})
end)

test("the limit is one number for all, until it is changed", function(t)
  local client <const> = t:session()
  t:refused(client:start("semaphore.acquire", { path = "/s" }), "`limit` is missing")
  acquire(client)
  t:refused(client:start("semaphore.acquire", { path = "/s", limit = 4 }),
            "limit is 3, but the call passed 4")
  t:refused(client:start("semaphore.acquire", { path = "/s", weight = 4 }),
            "permits, but the semaphore's limit is")
  local waiting <const> = acquire(client, 3)
  t:equal(t:call("semaphore.resize", { path = "/s", limit = 4 }), { limit = 4, used = 1 })
  t:ok(waiting:value().token > 0)
end)

test("who waits for more than a lower limit is refused, and holds nobody up", function(t)
  local client <const> = t:session()
  local first <const>, second <const>, heavy <const>, light <const> =
    acquire(client, 3), acquire(client, 1), acquire(client, 3), acquire(client, 1)
  t:equal(t:call("semaphore.resize", { path = "/s", limit = 2 }), { limit = 2, used = 3 })
  t:ok(second:waits() and light:waits(), "above the limit nobody is served")
  release(client, first)
  t:refused(heavy, "too_heavy: the call requests 3 permits, but the semaphore's limit is 2")
  t:ok(second:value().token < light:value().token)
  t:equal(t:children("/s/queue"), {})
end)

test("thousands may hold it, of any weight, and what is used stays right", function(t)
  local light <const>, heavy <const> = t:session(), t:session()
  local function take(client, weight)
    return client:call("semaphore.acquire", { path = "/s", limit = 1000000, weight = weight })
  end
  for _ = 1, 3000 do take(light) end
  local sum = 0
  for i = 1, 300 do
    take(heavy, i * 7)
    sum = sum + i * 7
  end
  local grant <const> = take(light, 77)
  t:equal(t:call("semaphore.state", { path = "/s" }),
          { limit = 1000000, used = 3077 + sum, holders = 3301, waiting = 0 })
  t:equal(light:call("semaphore.release", grant), { released = true })
  heavy:close()
  t:equal(t:call("semaphore.state", { path = "/s" }).used, 3000)
end)

test("a node that belongs to something else is no semaphore", function(t)
  t:call("counter.add", { path = "/visits", by = 2 })
  t:refused(t:session():start("semaphore.acquire", { path = "/visits", limit = 2 }),
            "/visits is not a semaphore: the node has other data")
  t:refused(t:start("semaphore.resize", { path = "/visits", limit = 3 }), "is not a semaphore")
  local s <const> = t:session()
  s:call("lock.acquire", { path = "/plain" })
  t:refused(s:start("semaphore.acquire", { path = "/plain", limit = 2 }), "/plain is a lock")
  t:create("/s", nil)
  t:ok(not acquire(t:session()):waits(), "a directory without data can become one")
  t:refused(s:start("lock.acquire", { path = "/s" }), "/s is a semaphore")
end)

test("never more than the limit, whatever happens", function(t)
  local clients <const>, held <const> = {}, {}
  for i = 1, 4 do clients[i] = t:session() end
  for _ = 1, 200 do
    local i <const> = t:random(4)
    local what <const> = t:random(8)
    if what <= 5 then
      held[#held + 1] = acquire(clients[i], t:random(3))
    elseif what == 6 then
      clients[i]:close()
      clients[i] = t:session()
    elseif what == 7 then
      t:new_leader()
    elseif #held > 0 then
      local call <const> = held[t:random(#held)]
      if not call:waits() and not call:error() then release(t, call) end
    end
    local state <const> = t:call("semaphore.state", { path = "/s" })
    t:ok(not state or state.used <= 3)
    t:ok(not state or state.used == 3 or state.waiting == 0 or state.holders > 0)
  end
end)

-- --- explorations ---

explore("the weights of the holders never exceed the limit", {
  depth = 3, seeds = 300,
  setup = function(t)
    local first <const> = t:session()
    first:call("semaphore.acquire", { path = "/s", limit = 3 })
    first:close()
    t.model.limit = 3
  end,
  steps = {
    acquire = function(c, pick)
      if c:has(c.last) then return false end
      c.weight = pick { 1, 2, 3 }
      c.last, c.is_counted = c:start("semaphore.acquire", { path = "/s", weight = c.weight }), nil
    end,
    release = function(c, _, t)
      if not c.is_counted then return false end
      t:equal(c:call("semaphore.release", c.last:value()).released, c:has(c.last))
      c.last, c.weight, c.is_counted = nil, nil, nil
    end,
    resize = function(_, _, t)
      t.model.limit = t.model.limit == 3 and 2 or 3
      t:call("semaphore.resize", { path = "/s", limit = t.model.limit })
    end,
  },
  always = function(t, clients)
    local used, has_new_holder = 0, false
    for _, c in ipairs(clients) do
      if c:has(c.last) then
        used, has_new_holder, c.is_counted = used + c.weight, has_new_holder or not c.is_counted, true
      end
    end
    t:ok(not has_new_holder or used <= t.model.limit, used .. " is more than the limit")
    t:equal(t:query("semaphore.state", { path = "/s" }).value.used, used)
  end,
  completes = { "semaphore.acquire" },
  keeps = { "/s" },
})
