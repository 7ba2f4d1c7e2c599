-- grant_state_test.lua -- what the server guarantees for a grant, whatever its recipe does or becomes.

local L <const> = { path = "/l" }
local SOURCE <const> = "/tidelock/recipes/grant_state"

local function start(t, name, args) return t:session():start("grant_state." .. name, args or L) end

local function release(session, grant)
  return session:call(grant.release_with, { path = grant.path, token = grant.token, paths = grant.paths })
end

local function is_granted_after(t, call, ms)
  t:advance(ms - 100)
  t:ok(call:waits(), "it still waits")
  t:advance(200)
  t:ok(call:value())
end

-- --- the lock delay ---

for _, pair in ipairs { "enter enter", "seat seat", "enter read", "seat write", "enter bare", "enter elsewhere" } do
  local first <const>, second <const> = pair:match("(%w+) (%w+)")
  test(("after a grant of `%s` was deleted, `%s` is granted when the delay ends"):format(first, second), function(t)
    t:delete(start(t, first):value().path)
    is_granted_after(t, start(t, second), 5000)
  end)
end

test("a run that meets a lock delay leaves no writes, also inside another recipe", function(t)
  t:put("outer", [[return { f = function(tx, args)
    tx:create("/runs/", nil, { sequential = true })
    return tx:call("grant_state.enter", args)
  end }]])
  t:delete(start(t, "enter"):value().path)
  is_granted_after(t, t:session():start("outer.f", L), 5000)
  t:equal(#t:children("/runs"), 3)
end)

test("a function that takes a grant away keeps that write, and waits for the delay", function(t)
  local old <const> = start(t, "enter"):value()
  local call <const> = start(t, "steal")
  t:ok(not t:exists(old.path))
  is_granted_after(t, call, 5000)
end)

test("during a delay, a try returns nil, and a function that must not wait fails", function(t)
  t:delete(start(t, "enter"):value().path)
  t:equal(start(t, "enter", { path = "/l", try = true }):value(), nil)
  t:refused(start(t, "at_once"), "lock delay")
  t:ok(start(t, "enter", { path = "/other" }):value())
end)

test("the server supplies `delay` and `max_hold`", function(t)
  t:ok(start(t, "enter", { path = "/l", delay = 1000, max_hold = 750 }):value().remaining <= 750)
  is_granted_after(t, start(t, "enter"), 2000)
  t:refused(start(t, "enter", { path = "/m", delay = -1 }), "`delay` must be")
end)

test("a run that has taken a grant cannot wait", function(t)
  t:session():call("lock.acquire", { path = "/b" })
  for _, name in ipairs { "pair", "hoard" } do
    t:ok(start(t, name):error().message:find("cannot wait.*lock.acquire_all"))
    t:ok(not t:exists("/a/holder"))
  end
end)

-- --- the release ---

test("a grant that was passed on is released whole, by its own release", function(t)
  t:put("outer", [[return { about = { f = { grant = {}, waits = true } },
                            f = function(tx, args) return tx:call("grant_state.counted", args) end }]])
  for _, name in ipairs { "grant_state.permits", "outer.f" } do
    local ann <const> = t:session()
    t:equal(release(ann, ann:call(name, L)), { released = true })
    t:equal(t:call("semaphore.state", L).used, 0)
    t:equal(t:exists("/given"), name == "outer.f")
  end
  t:equal(t:children("/tidelock/grants"), {})
end)

test("a passed-on grant keeps its reentrant holds and its several nodes", function(t)
  local ann <const> = t:session()
  local grant <const> = ann:call("grant_state.again", L)
  ann:call("grant_state.again", L)
  release(ann, grant)
  t:ok(t:exists(grant.path))
  release(ann, grant)
  t:ok(not t:exists(grant.path))
  t:equal(release(ann, ann:call("grant_state.two", { path = "/m" })), { released = true })
  t:ok(not t:exists("/m/b/holder"))
end)

test("the server's release does not bypass a sibling's own", function(t)
  local ann <const> = t:session()
  local grant <const> = ann:call("grant_state.counted", L)
  t:refused(ann:start("grant_state.enter._release", grant), "must be released with grant_state.give")
  t:ok(t:exists(grant.path))
end)

local CHANGES <const> = {
  ["gets a release function"] = function(t, team)
    team:put("team_lock", (t:get(SOURCE):gsub("grant or {}", '{ release = "give" }')))
  end,
  ["loses all its functions"] = function(_, team) team:put("team_lock", "return { other = type }") end,
  ["is removed"] = function(t) t:delete("/tidelock/recipes/team_lock") end,
}
for change, apply in pairs(CHANGES) do
  test("a grant is released whole after its recipe " .. change, function(t)
    local team <const> = t:session { user = "team", rules = { "allow own team_* /", "allow semaphore /" } }
    team:put("team_lock", t:get(SOURCE))
    local app <const> = t:session { user = "app", rules = "allow team_lock /" }
    local eve <const> = t:session { user = "eve", rules = "allow read /" }
    local plain <const> = app:call("team_lock.enter", { path = "/p", max_hold = 9000 })
    local passed <const> = app:call("team_lock.counted", L)
    apply(t, team)
    t:new_leader()
    t:ok(app:call("team_lock.enter._remaining", plain).remaining > 0)
    t:refused(eve:start(plain.release_with, plain), "not_permitted")
    t:equal({ release(app, plain), release(app, passed) }, { { released = true }, { released = true } })
    t:ok(not t:exists(plain.path) and not t:exists("/extra"))
    t:equal(t:call("semaphore.state", L).used, 0)
  end)
end

test("a record goes with its node, however that ends", function(t)
  local closes <const>, vanishes <const> = t:session(), t:session(2000)
  closes:call("grant_state.enter", { path = "/a" })
  vanishes:call("grant_state.enter", { path = "/b" })
  start(t, "enter", { path = "/c", max_hold = 100 })
  t:delete(start(t, "enter", { path = "/d" }):value().path)
  start(t, "enter", { path = "/e" })
  t:put("wipe", "return { all = function(tx, path) return tx:delete_tree(path) end }")
  t:call("wipe.all", "/e")
  t:equal(#t:children("/tidelock/grants"), 3)
  closes:close()
  vanishes:vanish()
  t:advance(4000)
  t:equal(t:children("/tidelock/grants"), {})
end)

test("a new leader deletes the records that a leader of 0.5.0 has left behind", function(t)
  local old <const> = start(t, "enter"):value()
  local record <const> = "/tidelock/grants/" .. t:children("/tidelock/grants")[1]
  local data <const> = t:get(record)
  release(t, old)
  t:create(record .. "0", data)
  t:new_leader()
  t:advance(100)
  t:equal(t:children("/tidelock/grants"), {})
  start(t, "enter"):value()
  t:new_leader()
  t:advance(100)
  t:equal(#t:children("/tidelock/grants"), 1)
end)

-- --- a request to stop ---

local function evictor(t)
  t:put("evict", [[return { f = function(tx, args) return tx:revoke(args.grant, args.options) end,
    again = function(tx, args) return tx:call("lock.acquire", args) end,
    about = { again = { grant = {}, waits = true } } }]])
  return function(grant, options) return t:start("evict.f", { grant = grant, options = options }) end
end

for _, name in ipairs { "grant_state.enter", "grant_state.seat", "lock.acquire", "election.campaign" } do
  test(name .. " is lost after the earliest grace period, and the lock delay follows", function(t)
    local revoke <const>, grant <const> = evictor(t), t:session():call(name, L)
    local waiter <const> = t:session():start(name, L)
    for _, grace in ipairs { 9000, 2000, 9000 } do t:equal(revoke(grant, { grace = grace }):value(), true) end
    t:advance(1000)
    revoke(grant.path, { grace = 2000 })
    t:new_leader()
    t:advance(900)
    t:equal(t:stat(grant.path).czxid, grant.token)
    is_granted_after(t, waiter, 5100)
  end)
end

test("a holder that stops in time leaves no delay, and its successor keeps the lock", function(t)
  local revoke <const>, ann <const> = evictor(t), t:session()
  local grant <const>, waiter <const> = ann:call("lock.acquire", L), t:session():start("lock.acquire", L)
  revoke(grant, { grace = 2000 })
  release(ann, grant)
  t:equal(t:children("/tidelock/grants"), {})
  t:advance(3000)
  t:equal(t:stat(grant.path).czxid, waiter:value().token)
end)

test("a reentrant call does not extend the grace period", function(t)
  local revoke <const>, ann <const>, args <const> = evictor(t), t:session(), { path = "/l", reentrant = true }
  revoke(ann:call("evict.again", args), { grace = 2000 })
  t:advance(1500)
  local grant <const> = ann:call("evict.again", args)
  t:advance(600)
  t:equal(t:stat(grant.path).ephemeralOwner, 0)
end)

test("a mistaken option of tx:revoke takes nothing away", function(t)
  local revoke <const>, grant <const> = evictor(t), t:session():call("lock.acquire", L)
  t:refused(revoke(grant, { grace_ms = 2000 }), "the only option is `grace`")
  t:refused(revoke(grant, { grace = -1 }), "`grace` must be")
  t:refused(revoke(grant, 2000), "the only option is `grace`")
  t:equal(t:stat(grant.path).czxid, grant.token)
end)

-- --- min_hold ---

local TAKERS <const> = {
  ["lock.acquire"] = {}, ["rwlock.write"] = {}, ["election.campaign"] = {}, ["grant_state.seat"] = {},
  ["semaphore.acquire"] = { limit = 3, weight = 3 }, ["grant_state.permits"] = {},
}
for name, args in pairs(TAKERS) do
  test(name .. " stays taken for `min_hold`, counted from the grant", function(t)
    local ann <const> = t:session()
    args.path, args.min_hold = "/l", 3000
    local grant <const> = ann:call(name, args)
    t:advance(1000)
    t:equal(release(ann, grant).released, true)
    t:ok(not t:stat(grant.path) or t:stat(grant.path).czxid ~= grant.token, "its guard fails")
    local call <const> = ann:start(name, args)
    is_granted_after(t, call, 2000)
    t:advance(3000)
    release(ann, call:value())
    t:ok(ann:call(name, args))
  end)
end

test("`min_hold` outlasts a close, an expiry, a time limit and a revocation", function(t)
  local closes <const>, vanishes <const>, calls <const> = t:session(), t:session(2000), {}
  closes:call("lock.acquire", { path = "/a", min_hold = 20000 })
  vanishes:call("lock.acquire", { path = "/b", min_hold = 20000 })
  t:session():call("lock.acquire", { path = "/c", min_hold = 20000, max_hold = 100 })
  start(t, "enter", { path = "/d", min_hold = 20000 })
  closes:close()
  vanishes:vanish()
  t:session():start("grant_state.steal", { path = "/d" })
  for i, path in ipairs { "/a", "/b", "/c" } do calls[i] = t:session():start("lock.acquire", { path = path }) end
  t:advance(19000)
  t:ok(calls[1]:waits() and calls[2]:waits() and calls[3]:waits() and t:stat("/d/mine").ephemeralOwner == 0)
  t:advance(1100)
  t:ok(calls[1]:value() and calls[2]:value() and calls[3]:value())
end)

test("`min_hold` is refused if it is invalid, or cannot be kept", function(t)
  local ann <const> = t:session()
  t:refused(ann:start("lock.acquire", { path = "/l", min_hold = "1s" }), "`min_hold` must be")
  t:refused(ann:start("registry.join", { path = "/r", id = "a", min_hold = 1000 }), "does not support `min_hold`")
  t:refused(ann:start("partitions.join", { path = "/p", count = 4, min_hold = 1000 }), "does not support `min_hold`")
end)

-- --- rules ---

local function with_rule(rule, turn)
  return ([[return { about = { f = { grant = { %s }, waits = true, args = { path = "path", rank = "integer?" } } },
    f = function(tx, args)
      local holder, wait = tx:take_turn(args.path, { %s })
      return holder and tx:grant(holder) or wait
    end }]]):format(rule, turn or "")
end

test("a capacity admits so many, in the declared order, and counts a deleted holder", function(t)
  t:put("r", with_rule 'capacity = 2, order = "rank"')
  local ann <const>, calls <const> = t:session(), {}
  for i, rank in ipairs { 0, 0, 1, 5, 5 } do calls[i] = ann:start("r.f", { path = "/l", rank = rank }) end
  t:delete(calls[1]:value().path)
  release(ann, calls[2]:value())
  t:ok(calls[4]:value() and calls[3]:waits())
  is_granted_after(t, calls[5], 5000)
  t:ok(calls[3]:waits())
end)

test("`any_of` takes the first free name of a list", function(t)
  t:put("r", with_rule('exclusive = { "result.path" }', 'any_of = { "b", "a" }'))
  local ann <const> = t:session()
  t:equal({ ann:call("r.f", L).path, ann:call("r.f", L).path }, { "/l/holders/b", "/l/holders/a" })
  t:ok(ann:start("r.f", L):waits())
end)

test("a claim that other calls would see with other keys is refused", function(t)
  local source <const> = with_rule "conflicts = function(a, b) return b.rank[next(a.rank)] end"
  t:put("r", (source:gsub("integer%?", "any")))
  t:refused(t:session():start("r.f", { path = "/l", rank = { [5] = true } }), "script_failed: tx:take_turn: a")
  t:session():call("r.f", { path = "/l", rank = { ["5"] = true } })
  t:ok(t:session():start("r.f", { path = "/l", rank = { ["5"] = true } }):waits())
end)

test("arguments for which the rule raises fail their own call only", function(t)
  local ann <const> = t:session()
  for path, rule in pairs { ["/a"] = "conflicts", ["/b"] = "order" } do
    t:put("r", with_rule(rule .. " = function(a, b) return a.rank < b.rank end"))
    t:refused(ann:start("r.f", { path = path }), "script_failed")
    t:ok(ann:call("r.f", { path = path, rank = 1 }))
  end
end)

test("a rule is validated, and its functions are described as true", function(t)
  for _, rule in ipairs { "conflicts = true", "capacity = 0", 'capacity = "rank"', 'order = "rnak"', "order = 1" } do
    local stored <const>, why <const> = pcall(t.put, t, "r", with_rule(rule))
    t:ok(not stored and why:find("about.f.grant", 1, true), rule)
  end
  t:put("r", with_rule "conflicts = function() return true end, capacity = 2")
  t:equal(t:query("r._about").value.f.grant, { conflicts = true, capacity = 2 })
end)
