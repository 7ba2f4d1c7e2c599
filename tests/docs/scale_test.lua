-- scale_test.lua -- the examples in docs/recipes that list or scan nodes work with 100,000 of them.
-- tests/project/guide.sh runs this next to the extracted examples.
local NODES <const>, BATCH <const> = 100000, 250
local DAY <const> = 24 * 3600000

local function fill(t, path, data, how)
  for first = 1, NODES, BATCH do
    t:call(how or "scale.create", { path = path, data = data, first = first, last = first + BATCH - 1 })
  end
  t:equal(t:stat(path).numChildren // NODES, 1)
end

test("drafts: one run deletes all old drafts", function(t)
  fill(t, "/drafts")
  t:leap(9 * DAY)
  t:advance(100)
  t:equal(t:stat("/drafts").numChildren, 0)
end)

test("shifts: all jobs of a dead worker are unassigned", function(t)
  local ann <const> = t:session()
  ann:call("shifts.begin", { name = "ann" })
  fill(t, "/held/ann", "job")
  ann:close()
  t:equal({ t:stat("/held/ann").numChildren, t:stat("/open").numChildren }, { 0, NODES })
end)

test("offers: all expire, and the recipe's share of timers is exactly 100,000", function(t)
  fill(t, "/offers", nil, "scale.offer")
  t:refused(t:start("offers.make", { name = "more", ms = 1 }), "over_quota")
  t:advance(2000)
  t:equal(t:stat("/offers").numChildren, 0)
end)

test("features: all flags are listed", function(t)
  fill(t, "/features", '{"percent": 100}')
  local count, page = 0, {}
  repeat
    page = t:query("features.of", { user = "ann", after = page.more }).value
    count = count + #page.on
  until not page.more
  t:equal(count, NODES)
end)

test("gpus: quotas are checked and devices are found", function(t)
  t:create("/gpus/total", tostring(NODES), { parents = true })
  fill(t, "/gpus/quotas", "1")
  t:ok(not pcall(t.set, t, "/gpus/quotas/7", "2"))
  t:equal(t:session():call("gpus.acquire", { team = "7", count = 1 }).devices, { 0 })
end)

test("wallet: all amounts are migrated", function(t)
  local source <const> = t:get("/tidelock/recipes/wallet")
  t:delete("/tidelock/recipes/wallet")
  fill(t, "/wallets", "1.20")
  t:put("wallet", source)
  t:migrate("wallet", 1)
  t:equal({ t:get("/wallets/1"), t:get("/wallets/99999") }, { "120", "120" })
end)

test("workflow: the largest plan that is accepted can be processed", function(t)
  local steps <const> = {}
  for i = 1, 2000 do steps["step" .. i] = {} end
  t:call("workflow.begin", { path = "/w", steps = steps })
  t:ok(t:call("workflow.finish", t:session():call("workflow.next", { path = "/w" })).finished)
  steps.more = {}
  t:refused(t:start("workflow.begin", { path = "/x", steps = steps }), "too_large")
end)
