-- latch_test.lua -- the rules of latch.lua.

local LATCH <const> = { path = "/l" }

test("who waits is answered when all is done, not before", function(t)
  t:call("latch.create", { path = "/l", count = 2 })
  local waiting <const> = t:session():start("latch.wait", LATCH)
  t:equal(t:call("latch.count_down", LATCH), { left = 1, open = false })
  t:ok(waiting:waits())
  t:equal(t:call("latch.count_down", LATCH), { left = 0, open = true })
  t:equal(waiting:value(), { left = 0, open = true })
end)

test("an open latch stays open", function(t)
  t:call("latch.create", { path = "/l", count = 1 })
  t:call("latch.count_down", { path = "/l", by = 5 })
  t:equal(t:call("latch.count_down", LATCH), { left = 0, open = true })
  t:equal(t:call("latch.create", { path = "/l", count = 1 }), { left = 0, open = true })
  t:equal(t:call("latch.wait", LATCH), { left = 0, open = true })
  t:equal(t:query("latch.get", LATCH).value, { left = 0, open = true })
end)

test("counting wakes nobody but the last", function(t)
  t:call("latch.create", { path = "/l", count = 10 })
  for _ = 1, 20 do t:session():start("latch.wait", LATCH) end
  local before <const> = t:runs()
  for _ = 1, 9 do t:call("latch.count_down", LATCH) end
  t:equal(t:runs() - before, 9)
  t:call("latch.count_down", LATCH)
  t:equal(t:runs() - before, 30)
end)

test("a latch that was never made is refused", function(t)
  t:refused(t:start("latch.count_down", LATCH), "there is no latch at /l")
  t:refused(t:start("latch.wait", LATCH), "there is no latch at /l")
  t:refused(t:start("latch.create", { path = "/l", count = 0 }), "count must be 1 or more")
end)

test("a latch keeps its count, and takes over nothing else", function(t)
  t:call("latch.create", { path = "/l", count = 9 })
  t:call("latch.count_down", LATCH)
  t:equal(t:call("latch.create", { path = "/l", count = 9 }), { left = 8, open = false })
  t:refused(t:start("latch.create", { path = "/l", count = 8 }), "the latch's count is 9, but the call passed 8")
  t:call("counter.add", { path = "/visits", by = 2 })
  t:refused(t:start("latch.create", { path = "/visits", count = 9 }),
            "/visits is not a latch: the node has other data")
  t:refused(t:start("latch.count_down", { path = "/visits" }), "/visits is not a latch")
  t:call("latch.create", { path = "/dir/l", count = 1 })
  t:equal(t:call("latch.create", { path = "/dir", count = 1 }), { left = 1, open = false })
end)

-- --- explorations ---

explore("calls wait exactly until the count is zero", {
  depth = 5, seeds = 100,
  steps = {
    create = function(c, _, t)
      t.model.left = t.model.left or 2
      t:equal(c:call("latch.create", { path = "/latch", count = 2 }).left, t.model.left)
    end,
    count_down = function(c, pick, t)
      if not t.model.left then return false end
      local by <const> = pick { 1, 3 }
      t.model.left = math.max(0, t.model.left - by)
      t:equal(c:call("latch.count_down", { path = "/latch", by = by }).left, t.model.left)
    end,
    wait = function(c, _, t)
      if not t.model.left then return false end
      c.last = c:start("latch.wait", { path = "/latch" })
    end,
    delete = function(_, _, t)
      if (t.model.left or 0) == 0 then return false end
      t.model.left = nil
      t:delete("/latch")
    end,
  },
  always = function(t, clients)
    for _, c in ipairs(clients) do
      t:ok(not c:has(c.last) or t.model.left == 0, "a call has passed a closed latch")
    end
  end,
  keeps = { "/latch/open" },
})
