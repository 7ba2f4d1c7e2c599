-- counter_test.lua -- the rules of counter.lua.

test("a counter begins at 0 and adds up", function(t)
  t:equal(t:call("counter.get", { path = "/c" }), { value = 0 })
  t:equal(t:call("counter.add", { path = "/c" }), { value = 1 })
  t:equal(t:call("counter.add", { path = "/c", by = -5 }), { value = -4 })
  t:equal(t:query("counter.get", { path = "/c" }).value, { value = -4 })
end)

test("an add outside of its bounds is refused and adds nothing", function(t)
  t:call("counter.add", { path = "/c", by = 5, max = 5 })
  local over <const> = t:start("counter.add", { path = "/c", max = 5 })
  t:refused(over, "6 is above 5")
  t:equal(over:error().details, { value = 5 })
  t:refused(t:start("counter.add", { path = "/c", by = -6, min = 0 }), "-1 is below 0")
  t:equal(t:get("/c"), "5")
end)

test("a sum that does not fit is refused", function(t)
  t:call("counter.set", { path = "/c", value = math.maxinteger })
  t:refused(t:start("counter.add", { path = "/c" }), "does not fit")
  t:call("counter.set", { path = "/c", value = math.mininteger })
  t:refused(t:start("counter.add", { path = "/c", by = -1 }), "does not fit")
end)

test("set replaces, and only what it was told to replace", function(t)
  t:equal(t:call("counter.set", { path = "/c", value = 7 }), { value = 7, before = 0 })
  t:equal(t:call("counter.set", { path = "/c", value = 8, if_is = 7 }),
          { value = 8, before = 7 })
  t:refused(t:start("counter.set", { path = "/c", value = 9, if_is = 7 }), "the counter's value is 8, but the call expected 7")
end)

test("who waits for a number is answered when it is reached, not before", function(t)
  local waiting <const> = t:session():start("counter.wait", { path = "/c", at_least = 2 })
  t:call("counter.add", { path = "/c" })
  t:ok(waiting:waits())
  t:call("counter.add", { path = "/c" })
  t:equal(waiting:value(), { value = 2 })
end)

local function runs(t, change)
  local before <const> = t:runs()
  change()
  return t:runs() - before
end

test("a write runs only the waiting calls whose number it reaches", function(t)
  t:call("counter.set", { path = "/c", value = -9 })
  local waiting <const> = {}
  for i, number in ipairs { 5, -3, 5, 100, math.maxinteger } do
    waiting[i] = t:session():start("counter.wait", { path = "/c", at_least = number })
  end
  t:equal(runs(t, function() t:set("/c", "-4") end), 0)
  t:equal(runs(t, function() t:set("/c", "-3") end), 1)
  t:equal(runs(t, function() t:call("counter.add", { path = "/c", by = 7 }) end), 1)
  t:equal(runs(t, function() t:set("/c", "99") end), 2)
  t:equal({ waiting[1]:value(), waiting[2]:value(), waiting[3]:value() },
          { { value = 99 }, { value = -3 }, { value = 99 } })
  t:call("counter.set", { path = "/c", value = math.maxinteger })
  t:equal({ waiting[4]:value().value, waiting[5]:value().value }, { math.maxinteger, math.maxinteger })
end)

test("a waiting call notices a deletion, and data that is no number", function(t)
  t:call("counter.set", { path = "/c", value = -2 })
  local zero <const> = t:session():start("counter.wait", { path = "/c", at_least = 0 })
  local nine <const> = t:session():start("counter.wait", { path = "/c", at_least = 9 })
  t:delete("/c")
  t:equal(zero:value(), { value = 0 })
  t:call("counter.add", { path = "/c" })
  t:set("/c", "1x")
  t:refused(nine, "is not a counter")
end)

test("each write of a transaction can wake a call, also beside calls that wait for any change", function(t)
  t:create("/tidelock/recipes/own", [[return {
    add = function(tx) for _ = 1, 3 do tx:call("counter.add", { path = "/c" }) end end,
    change = function(tx, old) return tx:get("/c") ~= old or tx:wait("/c", { number = "/c", at_least = 50 }) end,
    wrong = function(tx, options) return tx:wait("/c", options) end,
  }]], { parents = true })
  t:call("counter.add", { path = "/c" })
  local two <const> = t:session():start("counter.wait", { path = "/c", at_least = 2 })
  local four <const> = t:session():start("counter.wait", { path = "/c", at_least = 4 })
  t:call("own.add")
  t:equal({ two:value(), four:value() }, { { value = 4 }, { value = 4 } })
  local later <const> = t:session():start("counter.wait", { path = "/c", at_least = 9 })
  local any <const> = t:session():start("own.change", "4")
  t:set("/c", "5")
  t:equal({ any:value(), later:waits() }, { true, true })
  t:refused(t:session():start("own.wrong", { at_least = 1 }), "needs `number`")
  t:refused(t:session():start("own.wrong", { number = "/c", below = "1" }), "must be an integer")
end)

test("what is no number, or no argument, is refused with a reason", function(t)
  t:create("/text", "four")
  t:refused(t:start("counter.add", { path = "/text" }), "/text is not a counter: the node has other data")
  t:refused(t:start("counter.add", { path = "/c", bye = 2 }), "unknown argument bye")
  t:refused(t:start("counter.add", { path = "/c", by = "2" }), "by must be an integer")
  t:refused(t:start("counter.add", {}), "path is missing")
  t:refused(t:start("counter.add", { path = "c" }), "path: c: ")
  t:refused(t:start("counter.add", { path = "/" }), "path must not be the root")
end)

-- --- explorations ---

explore("every add counts once, within its bounds", {
  clients = 2, depth = 5, seeds = 100,
  setup = function(t) t.model.value = 0 end,
  steps = {
    add = function(c, pick, t)
      local by <const> = pick { 1, 2, -1 }
      local sum <const> = t.model.value + by
      if sum >= 0 and sum <= 3 then t.model.value = sum end
      t:equal(c:has(c:start("counter.add", { path = "/n", by = by, min = 0, max = 3 })), t.model.value == sum)
    end,
    reset = function(c, _, t)
      t:equal(c:has(c:start("counter.set", { path = "/n", value = 0, if_is = 2 })), t.model.value == 2)
      if t.model.value == 2 then t.model.value = 0 end
    end,
    wait = function(c) c.last = c:start("counter.wait", { path = "/n", at_least = 2 }) end,
  },
  always = function(t, clients)
    t:equal(t:query("counter.get", { path = "/n" }).value.value, t.model.value)
    for _, c in ipairs(clients) do
      t:ok(not c:has(c.last) or t.model.value >= 2, "wait has returned too early")
      if not c:waits() then c.last = nil end
    end
  end,
  keeps = { "/n" },
})
