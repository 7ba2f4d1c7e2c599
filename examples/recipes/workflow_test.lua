-- workflow_test.lua -- the rules of workflow.lua.
local STEPS <const> = { build = {}, test = { needs = { "build" }, tries = 2 }, docs = {},
                        ship = { needs = { "test", "docs" } } }

local function next_of(client) return client:start("workflow.next", { path = "/w" }) end

local function finish(t, grant, how)
  grant.failed = how == "failed"
  return t:call("workflow.finish", grant).finished
end

test("a step starts when its dependencies are done", function(t)
  local ann <const>, bob <const> = t:session(), t:session()
  t:call("workflow.begin", { path = "/w", steps = STEPS })
  local all <const> = ann:start("workflow.wait", { path = "/w" })
  local one <const>, two <const> = next_of(ann):value(), next_of(bob):value()
  t:equal({ one.step, two.step }, { "build", "docs" })
  local three <const> = next_of(ann)
  t:ok(finish(t, two) and three:waits())
  t:ok(finish(t, one) and not finish(t, one))
  t:equal(three:value().step, "test")
  finish(t, three:value())
  t:ok(all:waits())
  finish(t, next_of(bob):value())
  t:equal({ all:value(), next_of(ann):value() }, { { state = "done" } })
end)

test("a failing step is retried, and then the workflow fails", function(t)
  local ann <const> = t:session()
  t:call("workflow.begin", { path = "/w", steps = { test = STEPS.build, ship = { tries = 2 } } })
  for _ = 1, 2 do
    local grant <const> = next_of(ann):value()
    t:equal(grant.step, "ship")
    finish(t, grant, "failed")
  end
  t:equal(next_of(ann):value(), nil)
  t:equal(t:call("workflow.wait", { path = "/w" }), { state = "failed", step = "ship" })
end)

test("a dead worker's step goes to another worker", function(t)
  local dead <const>, heir <const> = t:session(5000), t:session()
  t:call("workflow.begin", { path = "/w", steps = { build = {} } })
  next_of(dead)
  local next <const> = next_of(heir)
  dead:vanish()
  t:advance(10000)
  t:equal(next:value().step, "build")
end)

test("a workflow that cannot finish is rejected", function(t)
  local function begin(steps) return t:start("workflow.begin", { path = "/w", steps = steps }) end
  t:refused(begin { a = { needs = { "b" } } }, "a needs b, which does not exist")
  t:refused(begin { a = { needs = { "b" } }, b = { needs = { "a" } } }, "form a cycle")
  t:refused(begin { free = {}, a = { needs = { "b" } }, b = { needs = { "a" } } }, "form a cycle")
  t:refused(begin {}, "has no steps")
end)
