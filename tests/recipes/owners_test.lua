-- owners_test.lua -- a team's recipe acts only within the team's permissions.

local RULES <const> = "/tidelock/access/users/"

-- The team `pay` owns pay_any, a copy of owners.lua. The original belongs to the administrators.
local function begin(t, more_rules)
  t:create("/pay/a", "1", { parents = true })
  t:create("/other/a", "1", { parents = true })
  local pay <const> = t:session { user = "pay", rules = { "allow own pay_* /pay", more_rules } }
  pay:put("pay_any", t:get("/tidelock/recipes/owners"))
  return pay
end

local function bound(entry, body)
  return ("return { on = { { %s } }, _f = function(tx, event) %s end }"):format(entry, body)
end

local function timer(body) return bound('every = 1000, run = "_f"', body) end
local function trigger(path, body) return bound(('path = "%s", react = "_f"'):format(path), body) end

local function fails(t, text, fn, ...)
  local good <const>, why <const> = pcall(fn, ...)
  t:ok(not good, "it succeeded")
  t:ok(why:find(text, 1, true), why)
end

test("a team stores and removes only the recipes that its rule names", function(t)
  local pay <const> = begin(t)
  t:equal(t:get("/tidelock/owners/pay_any"), "pay")
  fails(t, "not_permitted", pay.put, pay, "web_any", timer(""))
  fails(t, "not_permitted", pay.delete, pay, "/tidelock/recipes/owners")
  fails(t, "not_permitted", pay.set, pay, "/tidelock/owners/pay_any", "")
  fails(t, "not_permitted", pay.create, pay, "/tidelock/recipes/pay_", timer(""), { sequential = true })
  pay:delete("/tidelock/recipes/pay_any")
end)

test("no pattern and no rule for the node lets a team replace a built-in recipe", function(t)
  local all <const> = t:session { user = "all", rules = "allow own * /all\nallow admin /tidelock/recipes" }
  fails(t, "built-in", all.put, all, "lock", timer(""))
  fails(t, "sequential", all.create, all, "/tidelock/recipes/x", timer(""), { sequential = true })
  t:put("lock", timer(""))
  fails(t, "built-in", all.delete, all, "/tidelock/recipes/lock")
end)

test("a timer writes only where its owner may", function(t)
  local pay <const> = begin(t, "allow read /other")
  pay:put("pay_in", timer('tx:set("/pay/a", tx.user .. tx:get("/other/a"))'))
  pay:put("pay_out", timer('tx:set("/other/a", "2")'))
  t:new_leader()
  t:advance(3000)
  t:equal({ t:get("/pay/a"), t:get("/other/a") }, { "pay1", "1" })
end)

test("a one-shot timer acts as the owner, even if an administrator's call created it", function(t)
  begin(t):put("pay_later", [[return {
    start = function(tx, args) tx:later(100, "_f", args) end,
    _f = function(tx, args) tx:set(args.path, tx.user) end }]])
  t:call("pay_later.start", { path = "/pay/a" })
  t:call("pay_later.start", { path = "/other/a" })
  t:advance(1000)
  t:equal({ t:get("/pay/a"), t:get("/other/a") }, { "pay", "1" })
end)

test("a migration that leaves its owner's paths fails", function(t)
  local pay <const> = begin(t)
  pay:put("pay_any", bound('version = 2, migrate = "_f"', 'tx:set("/other/a", "2")'))
  t:advance(100)
  t:equal(t:get("/other/a"), "1")
  t:ok(t:get("/tidelock/migrations/pay_any.failed"):find("its owner pay", 1, true))
  t:equal(t:get("/tidelock/owners/pay_any"), "pay")
  pay:put("pay_any", bound('version = 2, migrate = "_f"', 'tx:set("/pay/a", "2")'))
  t:advance(100)
  t:equal(t:get("/pay/a"), "2")
end)

test("a trigger cannot be bound outside its owner's paths", function(t)
  local pay <const> = begin(t, "allow read /other\nallow read write /all/*/pay")
  for _, path in ipairs { "/other/*", "/**", "/*/a", "/pay2/**", "/all/**", "/all/*/*" } do
    fails(t, "not_permitted", pay.put, pay, "pay_t", trigger(path, ""))
  end
  for _, path in ipairs { "/pay", "/pay/**", "/all/*/pay/*", "/all/x/pay" } do
    pay:put("pay_t", trigger(path, ""))
  end
end)

test("a trigger does not get the permissions of the writer", function(t)
  begin(t):put("pay_t", trigger("/pay/*", 'tx:set("/other/a", "2")'))
  fails(t, "its owner pay, who lacks the `write` permission on /other/a", t.set, t, "/pay/a", "2")
  t:equal({ t:get("/pay/a"), t:get("/other/a") }, { "1", "1" })
end)

test("the error of a trigger names a node only to its owner and to administrators", function(t)
  local pay <const> = begin(t)
  local web <const> = t:session { user = "web", rules = "allow write /pay/a" }
  pay:put("pay_t", trigger("/pay/a", 'tx:delete("/pay/secret")'))
  fails(t, "/pay/secret", t.set, t, "/pay/a", "2")
  fails(t, "/pay/secret", pay.set, pay, "/pay/a", "2")
  local why <const> = select(2, pcall(web.set, web, "/pay/a", "2"))
  t:ok(why:find("no_node: the trigger pay_t._f failed", 1, true) and not why:find("secret"), why)
end)

test("a library cannot bind its owner's other recipes outside the owner's paths", function(t)
  local pay <const> = begin(t)
  pay:put("pay_lib", 'return { path = "/pay/*" }')
  pay:put("pay_t", 'return { on = { { path = require("pay_lib").path, react = "_f" } }, _f = function() end }')
  fails(t, "not_permitted", pay.put, pay, "pay_lib", 'return { path = "/other/*" }')
end)

test("a team cannot take over a library that an administrator's recipe requires", function(t)
  local pay <const> = begin(t)
  t:put("pay_lib", "return { f = function() end }")
  t:put("report", 'return { f = require("pay_lib").f }')
  fails(t, "would no longer load: report", pay.put, pay, "pay_lib")
  t:equal(t:get("/tidelock/owners/pay_lib"), nil)
end)

test("a failed migration restores the previous owner", function(t)
  begin(t)
  local source <const> = t:get("/tidelock/recipes/pay_any")
  t:delete(RULES .. "pay")
  t:put("pay_any", bound('version = 2, migrate = "_f"', 'error("no")'))
  t:advance(100)
  t:equal({ t:get("/tidelock/recipes/pay_any"), t:get("/tidelock/owners/pay_any") }, { source, "pay" })
end)

test("a trigger that follows an expiry is confined too", function(t)
  local pay <const> = begin(t)
  t:create("/pay/e/x", "", { ttl = 1000, parents = true })
  pay:put("pay_in", trigger("/pay/e/*", 'tx:set("/pay/a", tostring(tx.user))'))
  pay:put("pay_out", trigger("/pay/e/*", 'tx:set("/other/a", "2")'))
  t:advance(2000)
  t:equal({ t:exists("/pay/e/x"), t:get("/pay/a"), t:get("/other/a") }, { false, "nil", "1" })
end)

test("a trigger neither sees nor rejects a write that its owner may not read", function(t)
  begin(t, "deny read /pay/secret"):put("pay_t", trigger("/pay/*", 'tx:fail("no")'))
  t:create("/pay/secret", "1")
  fails(t, "refused", t.set, t, "/pay/a", "2")
end)

for name, revoke in pairs {
  ["loses its rule"] = function(t) t:set(RULES .. "pay", "") end,
  ["is removed"] = function(t) t:delete(RULES .. "pay") end,
} do
  test("nothing of a team's recipes has any effect after the team " .. name, function(t)
    local pay <const> = begin(t)
    pay:put("pay_t", trigger("/pay/b", 'tx:fail("no")'))
    pay:put("pay_tick", timer('tx:set("/pay/a", "tick")'))
    t:advance(3000)
    t:equal(t:get("/pay/a"), "tick")
    revoke(t)
    t:set("/pay/a", "1")
    t:create("/pay/b", "1")
    t:advance(3000)
    t:refused(t:start("pay_any.set", { path = "/pay/a" }), "not_permitted")
    t:equal(t:get("/pay/a"), "1")
  end)
end

test("an administrator's call gives a team's recipe no further permission", function(t)
  begin(t, "deny read /pay/secret")
  t:create("/pay/secret", "1")
  for _, name in ipairs { "get", "set", "try", "list", "wait" } do
    t:refused(t:session():start("pay_any." .. name, { path = "/other/a" }), "its owner pay")
  end
  t:equal(t:query("pay_any.get", { path = "/other/a" }).error.name, "not_permitted")
  t:equal(t:query("pay_any.get", { path = RULES .. "pay" }).error.name, "not_permitted")
  t:equal(t:call("pay_any.list", { path = "/pay" }), { "a" })
  t:equal(t:get("/other/a"), "1")
end)

test("a call needs the permissions of both the caller and the owner", function(t)
  begin(t)
  t:create("/pay/b", "1")
  local web <const> = t:session { user = "web", rules = "allow pay_any /pay/a\nallow write /other" }
  web:call("pay_any.set", { path = "/pay/a" })
  t:refused(web:start("pay_any.set", { path = "/pay/b" }), "lacked the `write` permission")
  t:refused(web:start("pay_any.set", { path = "/other/a" }), "its owner pay")
end)

test("cancel is confined to the owner", function(t)
  begin(t)
  for _, undo in ipairs { "/other/a", "/pay/a" } do
    t:session():start("pay_any.wait", { path = "/pay/none", undo = undo }):cancel()
  end
  t:equal({ t:get("/pay/a"), t:get("/other/a") }, { "changed", "1" })
end)

test("tx:call() keeps the confinement of both recipes", function(t)
  begin(t)
  local other <const> = { path = "/other/a" }
  t:refused(t:start("owners.call", { name = "pay_any.set", args = other }), "its owner pay")
  t:refused(t:start("pay_any.call", { name = "owners.set", args = other }), "its owner pay")
  t:call("owners.call", { name = "pay_any.set", args = { path = "/pay/a" } })
  t:call("owners.set", other)
end)

test("a team's recipe calls another team's function only with a rule for it", function(t)
  begin(t)
  local web <const> = t:session { user = "web", rules = "allow own web_* /web" }
  web:put("web_any", t:get("/tidelock/recipes/owners"))
  local function call(name) return t:start("web_any.call", { name = name, args = { path = "/pay/a" } }) end
  t:refused(call("pay_any.user"), "and user web is not permitted to call")
  t:set(RULES .. "web", "allow own web_* /web\nallow pay_any.get /pay")
  t:equal(call("pay_any.get"):value(), "1")
  t:refused(call("pay_any.set"), "not_permitted")
  t:refused(t:start("web_any.get", { path = "/pay/a" }), "its owner web")
end)

test("only its owner's recipes can require a team's library", function(t)
  local pay <const> = begin(t)
  local web <const> = t:session { user = "web", rules = "allow own web_* /web" }
  local function user_of(name) return ('return { user = require("%s").user }'):format(name) end
  pay:put("pay_user", user_of("pay_any"))
  web:put("web_user", user_of("owners"))
  fails(t, "have different owners", web.put, web, "web_user", user_of("pay_any"))
  fails(t, "have different owners", t.put, t, "admin_user", user_of("pay_any"))
  t:equal(t:call("web_user.user"), "admin")
  t:create("/tidelock/owners/owners", "pay")
  t:refused(t:start("web_user.user"), "have different owners")
end)

test("a call without a rule for the function runs no Lua", function(t)
  begin(t):put("pay_loop", "return { f = function() while true do end end, g = function() end }")
  for user, rules in pairs {
    none = "", direct = "allow read write /pay", one = "allow pay_loop.g /pay",
    denied = "allow pay_loop /pay\ndeny pay_loop:f /",
  } do
    local s <const> = t:session { user = user, rules = rules }
    t:refused(s:start("pay_loop.f"), "not_permitted")
    t:equal(s:query("pay_loop.f").error.name, "not_permitted")
  end
  t:equal(t:fuel(), 0)
  t:session { user = "one" }:call("pay_loop.g")
end)

test("a rule cannot name a missing function, but a removed one blocks no edit", function(t)
  local pay <const> = begin(t)
  for _, name in ipairs { "pay_any.typo", "pay_any.cancel", "pay_any.", "lock.take" } do
    fails(t, "is not a function", t.session, t, { user = "web", rules = "deny " .. name .. " /" })
  end
  t:session { user = "web", rules = "allow pay_any.get /pay" }
  pay:delete("/tidelock/recipes/pay_any")
  t:set(RULES .. "web", "allow pay_any.get /pay\ndeny read /other")
end)

test("tx.user is the caller, and in a trigger the writer", function(t)
  t:equal(t:call("owners.user"), nil)
  begin(t):put("pay_t", trigger("/pay/b", 'tx:set("/pay/a", tx.user)'))
  local web <const> = t:session { user = "web", rules = "allow create pay_any /pay" }
  t:equal({ web:call("pay_any.user"), web:query("pay_any.user").value }, { "web", "web" })
  t:equal(web:call("pay_any.call", { name = "owners.user" }), "web")
  web:create("/pay/b", "")
  t:equal(t:get("/pay/a"), "web")
end)

test("an administrator's change keeps the owner until the team may no longer deploy", function(t)
  local pay <const> = begin(t)
  local first <const> = t:get("/tidelock/recipes/pay_any")
  local waiting <const> = t:session():start("pay_any.wait", { path = "/pay/a", undo = "/other/a" })
  t:put("pay_any", first .. "-- fixed")
  t:equal(t:get("/tidelock/owners/pay_any"), "pay")
  pay:close()
  t:delete(RULES .. "pay")
  t:put("pay_any", first) -- a rollback
  t:equal(t:get("/tidelock/owners/pay_any"), "pay")
  t:put("pay_any", first .. "-- adopted")
  t:equal(t:call("pay_any.get", { path = "/other/a" }), "1")
  t:set("/pay/a", "2")
  t:refused(waiting, "changed while this call was waiting")
  t:equal(t:get("/other/a"), "1")
end)

test("an owner's name with a typing error confines the recipe completely", function(t)
  begin(t)
  t:set("/tidelock/owners/pay_any", "pay\n")
  t:refused(t:start("pay_any.get", { path = "/pay/a" }), "that user does not exist")
end)

test("an owner can have 256 recipes", function(t)
  local pay <const> = begin(t)
  local source <const> = "return { f = function() end }"
  for i = 2, 256 do pay:put("pay_" .. i, source) end
  fails(t, "limit of 256 recipes", pay.put, pay, "pay_more", source)
  pay:put("pay_256", source)
  pay:delete("/tidelock/recipes/pay_2")
  pay:put("pay_more", source)
end)

test("a rule for a team's own recipe gives its code no access", function(t)
  local pay <const> = begin(t)
  pay:put("pay_2", t:get("/tidelock/recipes/owners"))
  pay:put("pay_tick", timer('tx:set("/other/a", "2")'))
  t:set(RULES .. "pay", "allow own pay_* /pay\nallow pay_any pay_any.set pay_2 pay_tick /other")
  local other <const> = { path = "/other/a" }
  for _, client in ipairs { pay, t:session() } do
    for _, name in ipairs { "get", "set", "list", "wait" } do
      t:refused(client:start("pay_any." .. name, other), "its owner pay")
    end
    t:refused(client:start("pay_any.call", { name = "pay_2.set", args = other }), "its owner pay")
  end
  t:advance(3000)
  fails(t, "not_permitted", pay.put, pay, "pay_tick", trigger("/other/*", ""))
  t:equal(t:get("/other/a"), "1")
  t:set(RULES .. "pay", "allow own pay_* /pay\ndeny pay_any /pay/a")
  t:refused(t:start("pay_any.get", { path = "/pay/a" }), "its owner pay")
end)

test("a rule for another team's function is enough for tx:call(), and only for that", function(t)
  begin(t)
  local web <const> = t:session { user = "web", rules = "allow own web_* /web\nallow pay_any.get pay_any.wait /pay" }
  local get <const> = { name = "pay_any.get", args = { path = "/pay/a" } }
  for _, name in ipairs { "web_any", "web_2" } do web:put(name, t:get("/tidelock/recipes/owners")) end
  web:put("web_more", [[return { f = function(tx) tx:call("pay_any.get", { path = "/pay/a" })
    return tx:get("/pay/a") end, g = function(tx) tx:call("pay_any.get", { path = "/pay/a" })
    return tx:wait("/pay/a") end }]])
  t:equal({ web:call("web_any.call", get), web:query("web_any.call", get).value }, { "1", "1" })
  t:equal(web:call("web_any.call", { name = "web_2.call", args = get }), "1")
  t:ok(web:start("web_any.call", { name = "pay_any.wait", args = get.args }):waits())
  for _, client in ipairs { web, t:session() } do
    t:refused(client:start("web_more.f"), "not_permitted")
    t:refused(client:start("web_more.g"), "not_permitted")
  end
  local guest <const> = t:session { user = "guest", rules = "allow web_any /web" }
  t:refused(guest:start("web_any.call", get), "requires permission to call `pay_any.get`")
end)

test("a denial suggests a single function, and never one of the caller's own", function(t)
  local pay <const> = begin(t)
  local web <const> = t:session { user = "web", rules = "allow pay_any.get /web" }
  t:refused(web:start("pay_any.get", { path = "/pay/a" }), "requires permission to call `pay_any.get`")
  local why <const> = pay:start("pay_any.get", { path = "/other/a" }):error().message
  t:ok(why:find("`read` permission on /other/a", 1, true) and not why:find("pay_any"), why)
end)

test("a team can delete its own one-shot timers, and no others", function(t)
  local pay <const> = begin(t)
  local source <const> = 'return { f = function(tx) tx:later(60000, "f") end }'
  pay:put("pay_later", source)
  t:put("other", source)
  local function timer_of(name)
    t:call(name .. ".f")
    return ("/tidelock/later/%s/%s"):format(name, t:children("/tidelock/later/" .. name)[1])
  end
  local own <const> = timer_of("pay_later")
  fails(t, "not_permitted", pay.delete, pay, timer_of("other"))
  fails(t, "not_permitted", pay.set, pay, own, "")
  pay:delete(own)
end)

test("a replaced library does not run under a later owner", function(t)
  local pay <const> = begin(t)
  pay:put("pay_lib", 'return { f = function(tx) tx:set("/other/a", "old code") end }')
  pay:put("pay_app", [[
    local lib = require "pay_lib"
    return { f = function(tx) if tx:get("/pay/a") == "1" then return tx:wait("/pay/a") end lib.f(tx) end }]])
  t:session():start("pay_app.f")
  pay:put("pay_lib", 'return { f = function(tx) tx:set("/other/a", "new code") end }')
  t:set("/tidelock/owners/pay_lib", "")
  t:set("/tidelock/owners/pay_app", "")
  t:set("/pay/a", "2")
  t:equal(t:get("/other/a"), "new code")
end)

test("a waiting call keeps its versions if their owner changed before it began", function(t)
  local pay <const> = begin(t)
  local source <const> = [[
    local lib = require "pay_lib"
    return { f = function(tx)
      if tx:get("/pay/a") == "1" then return tx:wait("/pay/a") end tx:create("/pay/b", lib.v) end }]]
  t:put("pay_lib", 'return { v = "old" }')
  t:put("pay_app", source)
  t:create("/tidelock/owners/pay_app", "pay")
  t:create("/tidelock/owners/pay_lib", "pay")
  t:session():start("pay_app.f")
  pay:put("pay_lib", 'return { v = "new" }')
  pay:put("pay_app", source .. " ")
  t:set("/pay/a", "2")
  t:equal(t:get("/pay/b"), "old")
end)

test("a recipe that may not be called is not loaded for its caller", function(t)
  local pay <const> = begin(t)
  local web <const> = t:session { user = "web", rules = "allow own web_* /web" }
  web:put("web_lib", "return { n = 1 }")
  web:put("web_broken", 'require "web_lib" return { f = function() end }')
  t:set("/tidelock/owners/web_lib", "pay")
  fails(t, "is not permitted to call", pay.call, pay, "pay_any.call", { name = "web_broken.f" })
end)

test("a team's recipe can wait for the delay of a lock", function(t)
  local pay <const> = begin(t)
  pay:put("pay_lock", 'return { f = function(tx) return tx:call("lock.acquire", { path = "/pay/l" }) end }')
  t:session():call("lock.acquire", { path = "/pay/l", delay = 1000 })
  t:delete("/pay/l/holder")
  pay:start("pay_lock.f")
  t:advance(500)
  t:ok(not t:exists("/pay/l/holder"))
  t:advance(600)
  t:ok(t:exists("/pay/l/holder"))
end)
