local PATH <const> = "/tidelock/recipes/migrations"

-- Version 2 stores cents, and migrates 50 accounts per step.
local CENTS <const> = [[
local m <const> = { on = { { version = 2, migrate = "_to_cents" } } }
function m._to_cents(tx, event)
  local count, last = 0, nil
  for name, amount in tx:each("/accounts", event.at) do
    if name == "broken" then error("what is " .. amount) end
    tx:set("/accounts/" .. name, ("%d"):format(tonumber(amount) * 100))
    count, last = count + 1, name
    if count == 50 then return last end
  end
end
function m.get(tx, args) return (tx:get("/accounts/" .. args.name) or "no") .. " cents" end
function m.wait(tx, args)
  local amount <const> = tx:get("/new/" .. args.name)
  if amount then return amount .. " cents" end
  return tx:wait("/new/" .. args.name)
end
return m
]]

local function fill(t, count)
  t:create("/accounts")
  for i = 1, count do t:create(("/accounts/%04d"):format(i), "1.20") end
end

local function get(t, name) return t:session():start("migrations.get", { name = name }) end

test("a new source brings the tree to its version before anybody calls it", function(t)
  fill(t, 120)
  t:equal(get(t, "0007"):value(), "1.20")
  t:set(PATH, CENTS)
  t:equal(get(t, "0007"):value(), "120 cents")
  t:equal({ t:get("/accounts/0120"), t:get("/tidelock/versions/migrations") }, { "120", "2" })
  t:equal(t:children("/tidelock/migrations"), {})
end)

test("it is done once, whoever leads and however often the source is put", function(t)
  fill(t, 3)
  t:set(PATH, CENTS)
  t:new_leader()
  t:set(PATH, CENTS .. " -- again")
  t:advance(1000)
  t:equal(get(t, "0001"):value(), "120 cents")
end)

test("a call that waits goes on with the new version, and waits for what that one names", function(t)
  fill(t, 2)
  local call <const> = t:session():start("migrations.wait", { name = "new" })
  t:ok(call:waits())
  t:set(PATH, CENTS)
  t:ok(call:waits())
  t:create("/new")
  t:create("/new/new", "5")
  t:equal(call:value(), "5 cents")
end)

test("when it fails all is as before, and why is told", function(t)
  fill(t, 120)
  t:create("/accounts/broken", "3 goats")
  local call <const> = t:session():start("migrations.wait", { name = "new" })
  t:set(PATH, CENTS)
  t:advance(100)
  t:equal({ t:get("/accounts/0001"), t:get("/accounts/0120") }, { "1.20", "1.20" })
  t:equal(get(t, "0007"):value(), "1.20")
  t:ok(t:get("/tidelock/migrations/migrations.failed"):find("version 2: .*what is 3 goats.* node /accounts/broken"))
  t:create("/accounts/new", "5")
  t:equal(call:value(), "5")
  t:delete("/accounts/broken")
  t:set(PATH, CENTS)
  t:equal(get(t, "0007"):value(), "120 cents")
end)

test("a first source begins at its version", function(t)
  t:create("/tidelock/recipes/fresh", CENTS)
  t:equal(t:get("/tidelock/versions/fresh"), "2")
end)

test("one that was removed has left its tree, and the next source finds it", function(t)
  fill(t, 2)
  t:delete(PATH)
  t:create(PATH, CENTS)
  t:equal(get(t, "0002"):value(), "120 cents")
end)

test("versions are named once, in order, with the function that leads there", function(t)
  for entry, why in pairs {
    ["{ version = 1, migrate = 'f' }"] = "a `version` of at least 2",
    ["{ version = 2 }"] = "a `migrate` function name",
    ["{ version = 'a', migrate = 'f' }"] = "`version` must be an integer",
    ["{ version = 2, migrate = 'f', path = '/x' }"] = "(an entry with `version`) must not have a `path`",
    ["{ version = 2, migrate = 'f' }, { version = 2, migrate = 'f' }"] = "version 2 is listed twice",
  } do
    local good <const>, refusal <const> =
      pcall(t.set, t, PATH, "return { on = { " .. entry .. " }, f = function() end }")
    t:ok(not good and tostring(refusal):find(why, 1, true), refusal)
  end
end)

test("an older source is refused, since the tree is newer", function(t)
  fill(t, 1)
  t:set(PATH, CENTS)
  local good <const>, why <const> = pcall(t.set, t, PATH, "return { f = function() end }")
  local expected = "data is at version 2, but the code being deployed expects the older version 1"
  t:ok(not good and tostring(why):find(expected, 1, true), why)
end)

test("a failed migration restores the triggers of the previous source", function(t)
  t:set(PATH, 'return { on = { { path = "/bell/*", react = "_ring" } },' ..
    '_ring = function(tx) tx:create("/rung") end }')
  fill(t, 60)
  t:create("/accounts/broken", "x")
  t:set(PATH, CENTS)
  t:advance(1000)
  t:ok(t:exists("/tidelock/migrations/migrations.failed"))
  t:create("/bell")
  t:create("/bell/1")
  t:ok(t:exists("/rung"))
end)
