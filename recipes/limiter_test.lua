-- limiter_test.lua -- the rules of limiter.lua.

local function take(t, cost)
  return t:call("limiter.take", { path = "/r", rate = 10, burst = 5, cost = cost })
end

test("a full bucket gives its burst at once, and then at its rate", function(t)
  for i = 1, 5 do t:equal(take(t), { allowed = true, left = 5 - i, wait_ms = 0 }) end
  local refused <const> = take(t)
  t:equal(refused.allowed, false)
  t:ok(refused.wait_ms > 0 and refused.wait_ms <= 100, "a token flows in every 100 ms")
  t:advance(refused.wait_ms)
  t:equal(take(t).allowed, true)
  t:equal(take(t).allowed, false)
end)

test("what is refused takes nothing", function(t)
  take(t, 4)
  t:equal(take(t, 3).allowed, false)
  t:equal(take(t, 1).allowed, true)
end)

test("never more than burst and rate together, however it is asked", function(t)
  local given, ms = 0, 0
  for _ = 1, 400 do
    local pause <const> = t:random(60) - 1
    t:advance(pause)
    ms = ms + pause
    local cost <const> = t:random(3)
    if take(t, cost).allowed then given = given + cost end
    t:ok(given <= 5 + ms * 10 // 1000 + 1, given .. " in " .. ms .. " ms")
  end
  t:ok(given >= ms * 10 // 1000 - 5, "and not much less when more is asked for")
end)

test("a bucket that was left alone is full, and not more", function(t)
  take(t, 5)
  t:advance(600000)
  t:equal(take(t, 5).allowed, true)
  t:equal(take(t).allowed, false)
end)

test("a wall clock that is set gives no tokens and keeps none back", function(t)
  take(t, 5)
  t:leap(3600000)
  t:equal(take(t).allowed, false)
  t:leap(-3600000)
  t:advance(100)
  t:equal(take(t).allowed, true)
end)

test("who is refused is told when those who wait will have been served, too", function(t)
  take(t, 5)
  local function wait(cost)
    return t:session():start("limiter.take", { path = "/r", rate = 10, burst = 5, cost = cost,
                                               wait = true })
  end
  local first <const>, withdrawn <const>, last <const> = wait(5), wait(1), wait(4)
  withdrawn:cancel()
  t:equal(take(t, 2).wait_ms, 1200, "5 + 1 + 4 + 2 tokens, one in 100 ms")
  t:advance(600)
  t:ok(not first:waits() and last:waits())
  t:equal(take(t, 2), { allowed = false, left = 1, wait_ms = 500 })
  t:advance(500)
  t:ok(not last:waits())
  t:equal(take(t, 2).allowed, true)
end)

test("the largest numbers are counted right", function(t)
  local day <const>, all <const> = 86400000, 1000000000
  local function ask(cost)
    return t:call("limiter.take", { path = "/r", rate = all, per = day, cost = cost })
  end
  t:equal(ask(all).left, 0)
  t:advance(day // 4)
  t:equal(ask(all), { allowed = false, left = all // 4, wait_ms = day * 3 // 4 })
  t:advance(day * 3 // 4)
  t:equal(ask(all).allowed, true)
end)

test("numbers that make no sense are refused", function(t)
  t:refused(t:start("limiter.take", { path = "/r", rate = 0 }), "rate must be 1 to")
  t:refused(t:start("limiter.take", { path = "/r", rate = 1, cost = 2 }),
            "requests 2 tokens (`cost`), but the bucket's capacity is 1")
  t:create("/text", "abc")
  t:refused(t:start("limiter.take", { path = "/text", rate = 1 }), "/text is not a token bucket")
  t:session():call("barrier.enter", { path = "/barrier", count = 1 })
  t:refused(t:start("limiter.take", { path = "/barrier", rate = 1 }), "/barrier is a barrier")
  t:create("/counter", "7")
  t:refused(t:start("limiter.take", { path = "/counter", rate = 1 }), "/counter is not a token bucket")
end)

test("who waits is served in order, as soon as there are enough", function(t)
  local function wait(cost)
    return t:session():start("limiter.take", { path = "/r", rate = 10, burst = 5, cost = cost,
                                               wait = true })
  end
  take(t, 5)
  local large <const>, small <const>, withdrawn <const> = wait(3), wait(1), wait(1)
  withdrawn:cancel()
  t:advance(299)
  t:ok(large:waits() and small:waits(), "the small one does not overtake")
  t:equal(take(t).allowed, false)
  t:advance(2)
  t:ok(not large:waits() and small:waits())
  t:new_leader()
  t:advance(110)
  t:equal(small:value(), { allowed = true, left = 0, wait_ms = 0 })
  t:equal(t:children("/r/queue"), {})
  t:equal(t:children("/r/calls"), {})
end)

test("those who wait get the whole rate, however small the burst", function(t)
  local calls <const> = {}
  for i = 1, 3000 do
    calls[i] = t:session():start("limiter.take", { path = "/r", rate = 1000, burst = 1,
                                                   wait = true })
  end
  for second = 1, 2 do
    t:advance(1000)
    local served = 0
    for _, call in ipairs(calls) do served = served + (call:waits() and 0 or 1) end
    t:ok(served >= second * 990 and served <= second * 1000 + 51, served .. " were served")
  end
end)

-- --- explorations ---

test("a bucket from a cluster whose clock is ahead starts full", function(t)
  t:create("/imported", "0 at 86400000000")
  t:equal(t:call("limiter.state", { path = "/imported" }).idle_ms, 0)
  local args <const> = { path = "/imported", rate = 1, burst = 1 }
  t:equal(t:call("limiter.take", args), { allowed = true, left = 0, wait_ms = 0 })
  t:equal(t:call("limiter.take", args).allowed, false)
end)

explore("no more tokens are given than have flowed in", {
  depth = 4, seeds = 200,
  times = { 1000, 10000 },
  setup = function(t) t.model = { tokens = 2, at = t:now() } end,
  steps = {
    take = function(c, pick)
      c.cost = pick { 1, 2 }
      c.last = c:start("limiter.take", { path = "/bucket", rate = 1, per = 4000, burst = 2, cost = c.cost,
                                         wait = pick { true, false } })
    end,
  },
  -- The model is a bucket that overflows only while no call waits.
  always = function(t, clients)
    local bucket <const> = t.model
    bucket.tokens, bucket.at = bucket.tokens + (t:now() - bucket.at) / 4000, t:now()
    if not bucket.has_waiters then bucket.tokens = math.min(bucket.tokens, 2) end
    bucket.has_waiters = false
    for _, c in ipairs(clients) do
      if c:waits() then
        bucket.has_waiters = true
      elseif c.last then
        if not c.last:error() and c.last:value().allowed then bucket.tokens = bucket.tokens - c.cost end
        c.last, c.cost = nil, nil
      end
    end
    t:ok(bucket.tokens > -0.001, "more tokens were given than have flowed in")
  end,
  completes = { "limiter.take" },
  keeps = { "/bucket" },
})

test("a bucket is deleted when unused, but not before it is full again", function(t)
  for _, per in ipairs { 7000, 30000, 3600000 } do
    local args <const> = { path = "/users/ann", rate = 1, per = per }
    for _ = 1, 10 do
      t:ok(t:call("limiter.take", args).allowed)
      t:advance(per - 100)
      t:ok(not t:call("limiter.take", args).allowed)
      t:advance(100)
    end
    t:advance(200000)
    t:ok(not t:exists("/users"))
  end
end)

test("a bucket whose rate is lowered keeps its state, and a user's node stays", function(t)
  t:create("/mine")
  for i, path in ipairs { "/mine", "/brief", "/slow" } do
    t:call("limiter.take", { path = path, rate = 2, per = i == 3 and 60000 or 1000 })
    t:call("limiter.take", { path = path, rate = 2, per = 3600000 })
    t:advance(600000)
    t:ok(not t:call("limiter.take", { path = path, rate = 2, per = 3600000 }).allowed, path)
  end
  t:advance(4000000)
  t:ok(t:exists("/mine") and not t:exists("/brief") and not t:exists("/slow"))
end)

test("a lowered rate counts for a call that is denied or waits, and for a bucket with children", function(t)
  local function slow(path, wait) return { path = path, rate = 2, per = 3600000, wait = wait } end
  for _, path in ipairs { "/denied", "/waited", "/parent/a" } do
    t:call("limiter.take", { path = path, rate = 2, cost = path == "/parent/a" and 1 or 2 })
  end
  t:ok(not t:call("limiter.take", slow("/denied")).allowed)
  t:session():start("limiter.take", slow("/waited", true)):cancel()
  t:call("limiter.take", { path = "/parent/a/b", rate = 1 })
  t:ok(t:call("limiter.take", slow("/parent/a")).allowed)
  for round = 1, 4 do
    t:advance(900000)
    for _, path in ipairs { "/denied", "/waited", "/parent/a" } do
      t:ok(t:exists(path), path .. " in round " .. round)
      t:equal(t:call("limiter.take", slow(path)).allowed, round % 2 == 0, path)
    end
  end
  t:advance(3500000)
  t:equal(t:call("limiter.take", slow("/denied")).left, 0, "each take keeps the bucket longer")
  t:advance(4000000)
  t:ok(not t:exists("/denied") and not t:exists("/waited") and not t:exists("/parent"))
end)
