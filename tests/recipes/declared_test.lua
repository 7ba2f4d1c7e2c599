-- declared_test.lua -- what follows from the declaration of a grant, and the helpers that such functions use.

local LOCK <const> = { path = "/pay/l" }

local function team(t)
  local pay <const> = t:session { user = "pay", rules = "allow own pay_* /pay" }
  pay:put("pay_lock", t:get("/tidelock/recipes/declared"))
  return pay
end

test("a grant names its release, which needs the token", function(t)
  local ann <const>, bob <const> = t:session(), t:session()
  local grant <const> = ann:call("declared.acquire", LOCK)
  t:equal(grant, { path = "/pay/l/holder", token = t:stat(grant.path).czxid,
                   release_with = "declared.acquire._release" })
  local next_up <const> = bob:start("declared.acquire", LOCK)
  t:equal(bob:call(grant.release_with, { path = grant.path, token = grant.token + 1 }), { released = false })
  t:refused(bob:start(grant.release_with, { path = grant.path }), "bad_params")
  t:refused(bob:start(grant.release_with, grant.path), "bad_params")
  t:ok(next_up:waits())
  t:equal(ann:call(grant.release_with, grant), { released = true })
  t:equal(ann:call(grant.release_with, grant), { released = false })
  t:ok(next_up:value().token > grant.token)
end)

test("the supplied release deletes all of `paths`", function(t)
  local ann <const> = t:session()
  local grant <const> = ann:call("declared.both")
  t:equal(ann:call(grant.release_with, grant), { released = true })
  t:ok(not t:exists("/first") and not t:exists("/second"))
end)

test("the server supplies no release beside the recipe's own, and nothing for other functions", function(t)
  local ann <const> = t:session()
  local grant <const> = ann:call("declared.noted", LOCK)
  t:equal(grant.release_with, "declared.give")
  for _, name in ipairs { "noted._release", "give._release", "give._remaining", "acquire._other", "_x._release" } do
    t:refused(ann:start("declared." .. name, grant), "no_function")
  end
end)

test("only the outermost call gets the field `release`", function(t)
  t:put("outer", [[return { f = function(tx, args)
    local grant = tx:call("declared.acquire", args)
    return { grant.release_with == nil, tx:call("declared.acquire._release", grant).released }
  end }]])
  t:equal(t:session():call("outer.f", LOCK), { true, true })
end)

test("a function that forgets to return its grant fails, and holds nothing", function(t)
  t:ok(t:session():start("declared.forgotten"):error().message:find("returned nothing"))
  t:ok(not t:exists("/forged"))
end)

test("`exclusive` names only declared arguments", function(t)
  local source <const> =
    "return { f = type, about = { f = { args = { key = 'name' }, grant = { exclusive = {'%s'} } } } }"
  t:put("right", source:format("key"))
  t:ok(select(2, pcall(t.put, t, "wrong", source:format("kye"))):find("declared arguments"))
end)

test("a result that is not a grant of the caller fails, and writes nothing", function(t)
  local ann <const>, other <const> = t:session(), t:session():call("declared.acquire", LOCK)
  t:create("/lasting")
  for _, args in ipairs {
    { instead = true }, { token = "1" }, { token = 1 }, { path = "/missing" }, { path = 5 }, { remaining = -1 },
    { path = "/lasting", token = t:stat("/lasting").czxid }, { path = other.path, token = other.token },
    { paths = { "/forged", "/lasting" } }, { paths = "/forged" }, { max_hold = 300 },
  } do
    t:ok(ann:start("declared.forged", args):error().message:find("does not match its declaration"))
    t:ok(not t:exists("/forged"))
  end
end)

test("try turns a wait into nil, and discards the writes before it", function(t)
  local ann <const>, bob <const> = t:session(), t:session()
  for _, name in ipairs { "declared.acquire", "declared.noted" } do
    local args <const> = { path = "/" .. name, try = true }
    t:ok(t:exists(ann:call(name, args).path))
    local notes <const> = t:children("/notes")
    t:equal(bob:call(name, args), nil)
    t:equal({ t:children(args.path), t:children("/notes") }, { { "holder" }, notes })
    t:ok(bob:start(name, { path = args.path, try = false }):waits())
    t:refused(bob:start(name, { path = args.path, try = "yes" }), "`try`")
  end
end)

test("waiters are served in order, and only after the lock delay of a lost or expired grant", function(t)
  local grant <const> = t:session():call("declared.acquire", { path = "/l", max_hold = 1000, delay = 2000 })
  local first <const>, second <const> = t:session():start("declared.acquire", { path = "/l" }),
                                        t:session():start("declared.acquire", { path = "/l" })
  t:ok(grant.remaining > 900 and grant.remaining <= 1000)
  t:advance(600)
  t:equal(t:call("declared.acquire._remaining", grant), { remaining = grant.remaining - 600 + 1 })
  t:advance(2500)
  t:equal(t:call("declared.acquire._remaining", grant), { remaining = 0 })
  t:ok(first:waits())
  t:advance(400)
  t:equal(t:call("declared.acquire._remaining", first:value()), {})
  t:delete("/l/holder")
  t:advance(4900)
  t:ok(second:waits())
  t:advance(200)
  t:ok(second:value().token > first:value().token)
end)

test("a queue recovers after its notes were deleted", function(t)
  t:put("wipe", "return { all = function(tx, path) return tx:delete_tree(path) end }")
  local holder <const>, ann <const>, bob <const> = t:session(), t:session(), t:session()
  local grant = holder:call("lock.acquire", LOCK)
  local calls <const> = { ann:start("lock.acquire", LOCK), bob:start("lock.acquire", LOCK) }
  t:call("wipe.all", "/pay/l/calls")
  for _ = 1, 2 do
    holder:call("lock.release", grant)
    grant = table.remove(calls, calls[1]:waits() and 2 or 1):value()
  end
  t:equal(t:children("/pay/l/queue"), {})
end)

test("a cancelled call leaves its queue without a cancel function, even if its note was deleted", function(t)
  local ann <const> = t:session()
  ann:call("declared.acquire", LOCK)
  for _, deletes_note in ipairs { false, true } do
    local call <const> = ann:start("declared.acquire", LOCK)
    if deletes_note then t:delete("/pay/l/calls/" .. t:children("/pay/l/calls")[1]) end
    t:equal(#t:children("/pay/l/queue"), 1)
    call:cancel()
    t:equal(t:children("/pay/l/queue"), {})
  end
end)

test("a claimed path is refused to other recipes, until it is unused", function(t)
  local ann <const> = t:session()
  local grant <const> = ann:call("declared.acquire", LOCK)
  t:put("other", t:get("/tidelock/recipes/declared"))
  for _, name in ipairs { "lock.acquire", "rwlock.read", "election.campaign", "other.acquire" } do
    t:refused(ann:start(name, LOCK), "is used by the recipe declared")
  end
  ann:call(grant.release_with, grant)
  t:advance(200000)
  t:ok(not t:exists("/pay"))
  ann:call("lock.acquire", LOCK)
  t:refused(ann:start("declared.acquire", LOCK), "is a lock")
  t:create("/data", "mine")
  t:refused(ann:start("declared.acquire", { path = "/data" }), "holds other data")
end)

test("the permission for a function covers its supplied functions, within the same paths", function(t)
  team(t)
  local ann <const> = t:session { user = "ann", rules = "allow pay_lock.acquire /pay" }
  local bob <const> = t:session { user = "bob", rules = "allow pay_lock.acquire /pay" }
  local eve <const> = t:session { user = "eve", rules = "allow pay_lock.revoke /pay" }
  local grant <const> = ann:call("pay_lock.acquire", { path = "/pay/l", max_hold = 5000 })
  t:ok(ann:call("pay_lock.acquire._remaining", grant).remaining > 0)
  t:refused(eve:start("pay_lock.acquire._remaining", grant), "not_permitted")
  t:refused(bob:start(grant.release_with, grant), "not_permitted")
  t:equal(ann:call(grant.release_with, grant), { released = true })
  t:refused(ann:start(grant.release_with, t:session():call("lock.acquire", { path = "/web/l" })), "not_permitted")
end)

test("a team's recipe revokes the grants that it gave, and no others", function(t)
  team(t)
  local ann <const> = t:session { user = "ann", rules = { "allow pay_lock /pay", "allow lock /pay" } }
  local bob <const> = t:session { user = "bob", rules = "allow pay_lock /pay" }
  local eve <const> = t:session { user = "eve", rules = { "allow pay_lock /pay/eve", "allow read /pay" } }
  local own <const> = ann:call("pay_lock.acquire", LOCK)
  local built_in <const> = ann:call("lock.acquire", { path = "/pay/b" })
  t:refused(bob:start("pay_lock.revoke", built_in), "not_permitted")
  t:refused(eve:start("pay_lock.revoke", own), "not_permitted")
  t:equal({ bob:call("pay_lock.revoke", own), bob:call("pay_lock.revoke", own) }, { true, false })
  t:ok(t:exists(built_in.path))
end)

test("a revocation starts the lock delay, also in the holder's session", function(t)
  local ann <const> = t:session()
  ann:call("declared.revoke", ann:call("declared.acquire", LOCK))
  local again <const> = ann:start("declared.acquire", LOCK)
  t:advance(4900)
  t:ok(again:waits())
  t:advance(200)
  t:ok(again:value())
end)

local function with_about(about)
  return ("local M = { about = %s } function M.f(tx, args) return M.about ~= nil end return M"):format(about)
end

test("declarations apply without the marker, beside free-form entries", function(t)
  t:put("r", with_about '{ "note", version = 2, team = { name = "pay" }, f = { args = { n = "natural" } } }')
  t:refused(t:start("r.f", { n = -500 }), "n must be an integer of 0 or more")
  t:equal(t:call("r.f", { n = 1 }), true)
  t:equal(t:query("r._about").value, { _declarations = 1, f = { args = { n = "natural" } } })
  t:put("r", with_about '{ f = { summary = "free text", args = "n: how many" } }')
  t:equal({ t:call("r.f", { n = -500 }), t:query("r._about").value }, { true, { f = false } })
end)

test("a new recipe with an invalid declaration is rejected", function(t)
  for _, about in ipairs {
    '{ f = { args = { n = "natrual" } } }', '{ g = { args = {} } }', '{ f = { grant = true } }',
    '{ f = { grant = { release = "none" } } }', '{ f = { grant = { exclusiv = true } } }',
    '{ f = { grant = { exclusive = "path" } } }', '{ f = { grant = { own_try = true } } }',
  } do
    local stored <const>, why <const> = pcall(t.put, t, "r", with_about(about))
    t:ok(not stored and why:find("about.", 1, true), about)
  end
end)
