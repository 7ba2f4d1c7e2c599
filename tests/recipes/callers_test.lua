-- callers_test.lua -- a team's recipe cannot act with the identity of its caller.

local EPHEMERAL <const> = { ephemeral = true, parents = true }
local SHARED_RULES <const> = "allow lock election registry /locks\nallow read create write delete /open"

-- A team that owns NAME_any, a copy of callers.lua. Each team may call those of the teams before it.
local function team(t, name, more_rules)
  local s <const> = t:session { user = name, rules = {
    ("allow own %s_* /%s"):format(name, name), SHARED_RULES, more_rules } }
  s:put(name .. "_any", t:get("/tidelock/recipes/callers"))
  return s
end

local function begin(t)
  local pay <const> = team(t, "pay")
  return pay, team(t, "shop", "allow pay_any /\nallow create /pay")
end

local function run(client, recipe, method, ...)
  return client:start(recipe .. ".run", { method = method, args = array { ... } })
end

local function through(client, recipe, name, args)
  return client:start(recipe .. ".call", { name = name, args = args })
end

local function trigger(path, body)
  return ('return { on = { { path = "%s", react = "_f" } }, _f = function(tx, event) %s end }'):format(path, body)
end

-- --- ephemeral nodes ---

test("a recipe cannot change or delete an ephemeral node that its caller created", function(t)
  local _, shop <const> = begin(t)
  for i, client in ipairs { shop, t:session() } do
    for _, top in ipairs { "/open/", "/pay/" } do
      local node <const> = client:create(top .. i .. "/node", "mine", EPHEMERAL)
      t:refused(run(client, "pay_any", "set", node, "x"), "an ephemeral node of another user")
      t:refused(run(client, "pay_any", "set", node, "x", { shared = true }), "its owner pay")
      t:refused(run(client, "pay_any", "touch", node), "its owner pay")
      t:refused(run(client, "pay_any", "delete", node), "its owner pay")
      t:refused(run(client, "pay_any", "delete_tree", top .. i), "its owner pay")
      t:equal(t:get(node), "mine")
    end
  end
end)

test("a recipe cannot release or share a lock of any session of its caller", function(t)
  local _, shop <const> = begin(t)
  local grant <const> = shop:call("lock.acquire", { path = "/locks/a" })
  for _, client in ipairs { shop, t:session { user = "shop" } } do
    t:refused(through(client, "pay_any", "lock.release", grant), "its owner pay")
  end
  t:refused(through(shop, "pay_any", "lock.acquire", { path = "/locks/a", reentrant = true }), "its owner pay")
  t:equal(shop:call("lock.release", grant), { released = true })
end)

test("a trigger cannot release a lock of the user whose write fired it", function(t)
  local pay <const>, shop <const> = begin(t)
  pay:put("pay_t", trigger("/pay/*", 'tx:call("lock.release", tx:call("lock.holder", { path = "/locks/a" }))'))
  local grant <const> = shop:call("lock.acquire", { path = "/locks/a" })
  t:ok(not pcall(shop.create, shop, "/pay/x", ""))
  t:equal(t:stat(grant.path).czxid, grant.token)
end)

test("`cancel` cannot delete a node of the caller's session", function(t)
  local pay <const>, _ = begin(t)
  local admin <const> = t:session()
  pay:put("pay_w", [[return { f = function(tx) return tx:wait("/pay/none") end,
                              cancel = function(tx) tx:delete("/open/node") end }]])
  admin:create("/open/node", "", EPHEMERAL)
  admin:start("pay_w.f"):cancel()
  t:ok(t:exists("/open/node"))
end)

test("a recipe changes and releases what it has created for its caller", function(t)
  local _, shop <const> = begin(t)
  run(shop, "pay_any", "create", "/pay/node", "1", EPHEMERAL):value()
  t:equal(t:stat("/pay/node").cversion, 0)
  local first <const> = through(shop, "pay_any", "lock.acquire", { path = "/locks/a" }):value()
  local waiting <const> = through(shop, "pay_any", "lock.acquire", { path = "/locks/a" })
  t:new_leader()
  run(t:session { user = "shop" }, "pay_any", "set", "/pay/node", "2"):value()
  run(shop, "pay_any", "delete", "/pay/node"):value()
  t:equal(through(shop, "pay_any", "lock.release", first):value(), { released = true })
  t:equal(shop:call("lock.release", waiting:value()), { released = true })
end)

test("what a recipe has created for one caller, it shares with others only on request", function(t)
  local pay <const>, shop <const> = begin(t)
  run(shop, "pay_any", "create", "/pay/node", "1", EPHEMERAL):value()
  t:refused(run(pay, "pay_any", "delete", "/pay/node"), "not_permitted")
  run(pay, "pay_any", "set", "/pay/node", "2", { shared = true }):value()
  run(shop, "pay_any", "set", pay:create("/pay/own", "", EPHEMERAL), "2", { shared = true }):value()
  shop:call("registry.join", { path = "/locks/g", id = "a" })
  through(pay, "pay_any", "registry.update", { path = "/locks/g", id = "a", state = "down" }):value()
end)

test("every team in a chain of calls must have taken part in creating the node", function(t)
  local _, shop <const> = begin(t)
  local admin <const>, acquire <const> = t:session(), { name = "lock.acquire", args = { path = "/locks/a" } }
  local function release(grant) return { name = "lock.release", args = grant } end
  local grant = admin:call("pay_any.call", acquire)
  t:refused(through(admin, "shop_any", "pay_any.call", release(grant)), "its owner shop")
  t:refused(admin:start("shop_any.call", release(grant)), "its owner shop")
  admin:call("pay_any.call", release(grant))
  for _, recipe in ipairs { "pay_any", "shop_any" } do
    grant = through(admin, "shop_any", "pay_any.call", acquire):value()
    t:equal(admin:call(recipe .. ".call", release(grant)), { released = true })
  end
  shop:close()
end)

test("a recipe deployed later gains nothing over older nodes, and an owner with `admin` needs no record", function(t)
  local shop <const> = t:session { user = "shop", rules = SHARED_RULES }
  shop:create("/open/node", "", EPHEMERAL)
  team(t, "pay")
  t:set("/tidelock/access/users/shop", SHARED_RULES .. "\nallow pay_any /")
  t:refused(run(shop, "pay_any", "delete", "/open/node"), "its owner pay")
  team(t, "pay", "allow admin /open")
  run(shop, "pay_any", "delete", "/open/node"):value()
end)

-- --- tx.caller ---

test("tx.caller names the other team whose code called the function", function(t)
  local _, shop <const> = begin(t)
  local function caller(call) return call:value().caller end
  t:equal(shop:call("pay_any.who"), { user = "shop", caller = "shop" })
  t:equal(through(t, "shop_any", "pay_any.who"):value(), { user = "admin", caller = "shop" })
  t:equal(caller(through(t, "callers", "pay_any.who")), "admin")
  t:equal(caller(through(t, "pay_any", "callers.who")), "pay")
  t:equal(caller(through(t, "shop_any", "callers.call", { name = "pay_any.who" })), "shop")
  t:equal(t:query("shop_any.call", { name = "pay_any.who" }).value.caller, "shop")
  shop:put("shop_2", t:get("/tidelock/recipes/callers"))
  t:equal(caller(through(t, "shop_any", "shop_2.who")), "admin")
end)

test("tx.caller names the other team whose code made the write that fired a trigger", function(t)
  local pay <const>, shop <const> = begin(t)
  t:create("/seen/list", "", { parents = true })
  t:put("audit", trigger("/open/*", 'tx:set("/seen/list", tx:get("/seen/list") .. " " .. tx.caller)'))
  t:put("relay", trigger("/shop/relay", 'tx:create("/open/relayed")'))
  pay:put("pay_t", trigger("/open/direct", 'tx:create("/open/echo")'))
  shop:put("shop_t", trigger("/shop/x", 'tx:set("/shop", tx:call("pay_any.who").caller)'))
  t:create("/open/direct", "", { parents = true })
  t:equal(t:get("/seen/list"), " admin pay")
  t:set("/seen/list", "")
  through(t, "callers", "pay_any.run", { method = "create", args = { "/open/nested" } }):value()
  run(t, "shop_any", "create", "/shop/relay", "", { parents = true }):value()
  run(t, "callers", "create", "/open/plain"):value()
  t:equal(t:get("/seen/list"), " pay shop admin")
  t:create("/shop/x", "")
  t:equal(t:get("/shop"), "shop")
end)

test("tx.caller names the other team also in the triggers that follow the end of a session", function(t)
  local pay <const>, admin <const> = begin(t), t:session()
  admin:create("/pay/member", "", EPHEMERAL)
  t:create("/seen/list", "", { parents = true })
  t:put("audit", trigger("/open/*", 'tx:set("/seen/list", tx:get("/seen/list") .. " " .. tx.caller)'))
  t:put("relay", trigger("/open/direct", 'tx:create("/open/relayed")'))
  pay:put("pay_t", trigger("/pay/member", 'tx:create("/open/direct", "", { parents = true })'))
  admin:close()
  t:equal(t:get("/seen/list"), " pay pay")
end)

test("tx.caller names the team that proposed a write, and no team that wrote beside it", function(t)
  local _, shop <const> = begin(t)
  t:put("judge", [[return { on = { { path = "/open/*", validate = "_f" } }, _f = function(tx, event)
    if tx.caller ~= event.data then tx:fail("the caller is " .. tx.caller) end end }]])
  shop:put("shop_mixed", [[return { f = function(tx)
    tx:validate("/open/a", "shop")
    tx:call("pay_any.run", { method = "create", args = { "/pay/n", "", { parents = true } } })
    tx:validate("/open/b", "shop")
    tx:call("pay_any.run", { method = "validate", args = { "/open/c", "pay" } })
    tx:call("callers.run", { method = "validate", args = { "/open/d", "shop" } })
  end }]])
  t:put("mixed", [[return { f = function(tx)
    tx:validate("/open/e", "admin")
    tx:call("shop_mixed.f")
    tx:validate("/open/f", "admin")
  end }]])
  t:call("mixed.f")
end)

test("tx.caller is nil for the deletion of an emptied container, and for all that follows it", function(t)
  local pay <const> = begin(t)
  t:create("/seen/list", "", { parents = true })
  t:create("/open/box", "", { parents = true, container = true })
  t:create("/open/box/last", "")
  t:put("audit", trigger("/open/*", 'tx:set("/seen/list", tx:get("/seen/list") .. " " .. tostring(tx.caller))'))
  t:put("relay", trigger("/open/box", 'tx:create("/open/relayed")'))
  pay:put("pay_t", trigger("/pay/x", 'tx:delete("/open/box/last")'))
  t:create("/pay/x", "", { parents = true })
  t:equal(t:get("/seen/list"), " nil nil")
end)

-- --- patterns of ownership ---

test("a recipe that the ${user} patterns of two users match belongs to the longer name", function(t)
  local role <const>, source <const> = "allow own ${user}_* /apps/${user}", "return { f = function() end }"
  local web <const> = t:session { user = "web", rules = role }
  t:session { user = "web_us", rules = "allow read /" }
  web:put("web_us_mail", source)
  t:session { user = "web_eu", rules = role }:put("web_eu_mail", source)
  t:ok(not pcall(web.put, web, "web_eu_mail", source .. " -- taken over"))
  t:ok(not pcall(web.put, web, "web_eu_new", source))
  t:refused(web:start("web_eu_mail.f"), "not_permitted")
  web:put("web_europe", source)
  t:session { user = "web", rules = { role, "allow own web_eu_mail /apps/web" } }:put("web_eu_mail", source)
end)

-- --- what a recipe learns ---

test("checks reveal nothing about a path that the owner may not use", function(t)
  begin(t)
  local admin <const> = t:session()
  t:call("queue.add", { path = "/other/queue", value = "" })
  admin:call("lock.acquire", { path = "/other/lock" })
  admin:start("lock.acquire", { path = "/other/lock" })
  for _, path in ipairs { "/other/queue", "/other/queue/items/x", "/other/lock", "/other/lock/holder", "/other/no" } do
    for _, call in ipairs { run(admin, "pay_any", "check_kind", path, "lock"),
                            run(admin, "pay_any", "check_kind", path, "queue", 1),
                            run(admin, "pay_any", "reserve", path), run(admin, "pay_any", "leave", path) } do
      t:equal(call:error(), nil, path)
    end
  end
end)

test("tx:check_kind() returns nothing about a path that the owner may create but not read", function(t)
  team(t, "pay", "allow create /other")
  local admin <const> = t:session()
  local grant <const> = admin:call("lock.acquire", { path = "/other/lock" })
  t:equal(run(admin, "pay_any", "check_kind", "/open/no", "lock"):value(), true)
  t:equal(run(admin, "pay_any", "check_kind", "/other/no", "lock"):value(), nil)
  t:equal(run(admin, "pay_any", "check_kind", grant.path, "lock", grant.token):value(), nil)
end)

test("a producer without `read` can add items, but not to a lock", function(t)
  local producer <const> = t:session { user = "producer", rules = "allow create /jobs" }
  producer:call("queue.add", { path = "/jobs/a", value = "" })
  t:session():call("lock.acquire", { path = "/jobs/b" })
  t:refused(producer:start("queue.add", { path = "/jobs/b", value = "" }), "not_permitted")
end)

test("tx:owned() omits the caller's nodes that a rule hides from the owner", function(t)
  team(t, "pay", "deny read /open/a")
  local admin <const> = t:session()
  for _, node in ipairs { "/open/a/secret", "/open/b" } do admin:create(node, "", EPHEMERAL) end
  t:equal(run(admin, "pay_any", "owned", "/open"):value(), "/open/b")
end)
