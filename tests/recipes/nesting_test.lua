-- nesting_test.lua -- recipes at nested paths are independent, or the second one fails at once.

local RECIPES <const> = {
  { "lock.acquire", {}, "lock.release", "lock.state", { "holder" } },
  { "election.campaign", {}, "election.resign", "election.state", { "leader" } },
  { "rwlock.write", {}, "rwlock.release", "rwlock.state", { "writer", "upgrade", "readers/x" } },
  { "semaphore.acquire", { limit = 1 }, "semaphore.release", "semaphore.state",
    { "holders/x", "more/1" } },
  { "barrier.enter", { count = 1 }, "barrier.leave", nil, { "members/x", "leavers/x", "full" } },
}
local INNER <const> = { "queue", "queue/mail", "queue/-", "queue/0000000001", "queue/0000000004",
                        "queue/0000000005", "queue/9999999999", "calls", "calls/x", "heir", "other" }

local function start(client, recipe, path)
  local args <const> = { path = path }
  for key, value in pairs(recipe[2]) do args[key] = value end
  return client:start(recipe[1], args)
end

local function is_conflict(t, call)
  t:refused(call, "refused")
  t:equal(call:error().details.code, "wrong_kind")
end

for _, recipe in ipairs(RECIPES) do
  test(recipe[1] .. " serves its queue in order, whatever is held below it", function(t)
    local inner <const>, client <const>, calls <const> = t:session(), t:session(), {}
    for _, name in ipairs(INNER) do start(inner, recipe, "/svc/" .. name):value() end
    for i = 1, 12 do calls[i] = start(client, recipe, "/svc") end
    calls[3]:cancel()
    table.remove(calls, 3)
    for i, call in ipairs(calls) do
      t:ok(not calls[i + 1] or calls[i + 1]:waits())
      if recipe[4] then t:equal(t:call(recipe[4], { path = "/svc" }).waiting, #calls - i) end
      client:call(recipe[3], call:value())
    end
  end)

  test(recipe[1] .. " fails at once for a name that is in use above or below", function(t)
    for i, name in ipairs(recipe[5]) do
      local client <const>, outer <const> = t:session(), "/svc" .. i
      start(client, recipe, outer .. "a"):value()
      is_conflict(t, client:start("lock.acquire", { path = outer .. "a/" .. name }))
      is_conflict(t, start(client, recipe, outer .. "a/" .. name .. "/below"))

      local grant <const> = client:call("lock.acquire", { path = outer .. "b/" .. name })
      is_conflict(t, start(client, recipe, outer .. "b"))
      client:call("lock.release", grant)
      start(client, recipe, outer .. "b"):value()
    end
  end)
end

test("a place skips the numbers that other locks have as their names", function(t)
  local client <const>, calls <const> = t:session(), {}
  for _, name in ipairs { "0000000003", "0000000003+", "0000000004" } do
    client:call("lock.acquire", { path = "/e/queue/" .. name })
  end
  for i = 1, 4 do calls[i] = client:start("election.campaign", { path = "/e", value = "v" .. i }) end
  local page <const> = t:call("election.list", { path = "/e", limit = 2 })
  t:equal({ page.candidates[1].place, page.candidates[2].place, page.more },
          { "0000000003++", "0000000004+", true })
  local term <const> = calls[1]:value()
  t:refused(client:start("election.transfer", { path = "/e", token = term.token, to = "0000000004" }),
            "no candidate")
  client:call("election.transfer", { path = "/e", token = term.token, to = "0000000004+" })
  t:equal(calls[3]:value().value, "v3")
end)

test("a lock below a resting lock's holder is rejected, and does not prolong the delay", function(t)
  local dead <const>, client <const> = t:session(1000), t:session()
  dead:call("lock.acquire", { path = "/svc" })
  dead:vanish()
  t:advance(2000)
  is_conflict(t, client:start("lock.acquire", { path = "/svc/holder" }))
end)

test("a user's node named holder is never deleted to make room", function(t)
  local client <const> = t:session()
  client:call("lock.release", client:call("lock.acquire", { path = "/svc/holder/x" }))
  t:set("/svc/holder/x", "mine")
  is_conflict(t, client:start("lock.acquire", { path = "/svc" }))
  t:equal(t:get("/svc/holder/x"), "mine")
end)

test("a waiter whose note was overwritten deletes nothing else when it leaves", function(t)
  t:session():call("lock.acquire", { path = "/l" })
  local waiter <const> = t:session():start("lock.acquire", { path = "/l" })
  t:set("/l/calls/" .. t:children("/l/calls")[1], "/l/holder")
  waiter:cancel()
  t:ok(t:call("lock.state", { path = "/l" }).held)
end)

test("a configuration cannot be stored among the versions of another, or as its rollout", function(t)
  t:call("config.put", { path = "/c", data = "a" })
  is_conflict(t, t:session():start("config.put", { path = "/c/.versions/x", data = "b" }))
  is_conflict(t, t:session():start("config.put", { path = "/c/.rollout", data = "100 b" }))
  t:equal(t:call("config.get", { path = "/c" }).data, "a")
end)
