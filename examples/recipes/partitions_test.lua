-- partitions_test.lua -- the rules of partitions.lua.

local function worker(t)
  local one <const> = t:session(5000)
  one.next = one:start("partitions.next", { path = "/p" })
  return one
end

-- Each worker follows its instructions until all wait. Returns their partition counts and the
-- total.
local function settle(t, workers)
  for _ = 1, 100 do
    local busy = false
    for _, one in ipairs(workers) do
      if not one.next:waits() then
        busy = true
        for _, grant in ipairs(one.next:value().give) do t:call("partitions.release", grant) end
        one.next = one:start("partitions.next", { path = "/p" })
      end
    end
    if not busy then break end
  end
  local counts <const>, owned <const> = {}, {}
  for _, name in ipairs(t:children("/p/owners")) do
    local owner <const> = t:stat("/p/owners/" .. name).ephemeralOwner
    owned[owner] = (owned[owner] or 0) + 1
  end
  for _, count in pairs(owned) do counts[#counts + 1] = count end
  table.sort(counts)
  return counts
end

test("workers share what there is, whoever comes and goes", function(t)
  t:call("partitions.set", { path = "/p", count = 8 })
  local workers <const> = { worker(t) }
  t:equal(settle(t, workers), { 8 })
  workers[2], workers[3] = worker(t), worker(t)
  t:equal(settle(t, workers), { 2, 3, 3 })
  table.remove(workers, 1):vanish()
  t:advance(10000)
  t:equal(settle(t, workers), { 4, 4 })
  t:call("partitions.set", { path = "/p", count = 3 })
  t:equal(settle(t, workers), { 1, 2 })
end)

test("a partition changes hands when it was given back, and its token rises", function(t)
  t:call("partitions.set", { path = "/p", count = 2 })
  local ann <const> = worker(t)
  local first <const> = ann.next:value().take[2]
  local bob <const> = worker(t)
  t:ok(bob.next:waits())
  ann.next = ann:start("partitions.next", { path = "/p" })
  t:equal(ann.next:value().give, { first })
  t:ok(bob.next:waits())
  t:equal(t:call("partitions.release", first).released, true)
  local second <const> = bob.next:value().take[1]
  t:equal(second.partition, first.partition)
  t:ok(second.token > first.token)
  t:equal(t:call("partitions.release", first).released, false)
end)

test("what is wrong is told", function(t)
  t:refused(t:session():start("partitions.next", { path = "/none" }),
            "/none has no partitions: call partitions.set first")
  t:refused(t:start("partitions.set", { path = "/p", count = 0 }), "partitions must be 1 to 1000")
end)
