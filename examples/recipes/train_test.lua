-- train_test.lua -- the rules of train.lua.

local function begin(t, ...)
  t:call("train.make", { path = "/t", stages = { "staging", "production" } })
  for _, release in ipairs { ... } do t:call("train.board", { path = "/t", release = release }) end
end

local function next_at(client, stage)
  return client:start("train.next", { path = "/t", stage = stage })
end

test("releases pass through all stages in their order, one at a time in each", function(t)
  begin(t, "v1", "v2")
  local ann <const>, bob <const> = t:session(), t:session()
  local one <const>, two <const> = next_at(ann, "staging"), next_at(bob, "staging")
  local live <const> = next_at(ann, "production")
  t:ok(two:waits() and live:waits())
  t:equal(t:call("train.done", one:value()).done, true)
  t:equal({ two:value().release, live:value().release }, { "v2", "v1" })
  t:call("train.done", two:value())
  local last <const> = next_at(bob, "production")
  t:ok(last:waits())
  t:call("train.done", live:value())
  t:equal(last:value().release, "v2")
  t:equal(t:call("train.done", one:value()).done, false)
end)

test("one that fails stops all, and is deployed again or dropped", function(t)
  begin(t, "v1", "v2", "v3")
  local ann <const> = t:session()
  local bad <const> = next_at(ann, "staging"):value()
  bad.failed = "no health"
  t:call("train.done", bad)
  local next <const> = next_at(ann, "staging")
  t:ok(next:waits())
  t:equal(t:call("train.go", { path = "/t", stage = "staging" }), "0000000000: no health")
  t:equal(next:value().release, "v1")
  bad.token = next:value().token
  t:call("train.done", bad)
  t:call("train.go", { path = "/t", stage = "staging", drop = true })
  t:equal(next_at(ann, "staging"):value().release, "v2")
end)

test("it stands still until each stage that failed may go on", function(t)
  begin(t, "v1", "v2")
  local ann <const> = t:session()
  t:call("train.done", next_at(ann, "staging"):value())
  local both <const> = { next_at(ann, "staging"):value(), next_at(ann, "production"):value() }
  for _, bad in ipairs(both) do
    bad.failed = "down"
    t:call("train.done", bad)
  end
  local next <const> = next_at(ann, "production")
  t:call("train.go", { path = "/t", stage = "production" })
  t:ok(next:waits())
  t:call("train.go", { path = "/t", stage = "staging" })
  t:equal(next:value().release, "v1")
end)

test("the deployment of one that died is begun again", function(t)
  begin(t, "v1")
  local dead <const>, heir <const> = t:session(5000), t:session()
  next_at(dead, "staging")
  local next <const> = next_at(heir, "staging")
  dead:vanish()
  t:advance(10000)
  t:equal(next:value().release, "v1")
end)

test("what is wrong is told", function(t)
  t:refused(t:start("train.board", { path = "/none", release = "v1" }),
            "no train at /none: call train.make first")
  begin(t)
  t:refused(next_at(t:session(), "moon"), "there is no stage moon")
end)
