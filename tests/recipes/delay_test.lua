-- delay_test.lua -- locks, terms, read-write locks and permits have the same lock delay.

local KINDS <const> = {
  { name = "lock", take = "lock.acquire", give = "lock.release" },
  { name = "term", take = "election.campaign", give = "election.resign" },
  { name = "writer before a writer", take = "rwlock.write", give = "rwlock.release" },
  { name = "writer before a reader", take = "rwlock.write", next = "rwlock.read", give = "rwlock.release" },
  { name = "reader before a writer", take = "rwlock.read", next = "rwlock.write", give = "rwlock.release" },
  { name = "permit", take = "semaphore.acquire", limit = 1, give = "semaphore.release" },
}

local function start(client, kind, name, delay, try)
  return client:start(name, { path = "/g", limit = kind.limit, delay = delay, try = try })
end

-- Returns the holder's session and grant, and the waiting call of its successor.
local function contend(t, kind, delay)
  local holder <const> = t:session(2000)
  local grant <const> = start(holder, kind, kind.take, delay):value()
  return holder, grant, start(t:session(), kind, kind.next or kind.take)
end

local function expire(t, client, node)
  local owner <const> = t:stat(node).ephemeralOwner
  client:vanish()
  repeat
    t:advance(50)
    local stat <const> = t:stat(node)
  until not stat or stat.ephemeralOwner ~= owner
end

local function waits_for(t, call, ms)
  t:advance(ms - 200)
  t:ok(call:waits(), "granted during the delay")
  t:advance(700)
  t:ok(call:value().token > 0)
end

local function state(t, recipe)
  return t:call(recipe .. ".state", { path = "/g" })
end

for _, kind in ipairs(KINDS) do
  local recipe <const> = kind.take:match("^%a+")

  test(kind.name .. ": an expiry delays the successor, also under the next leader", function(t)
    local holder <const>, grant <const>, successor <const> = contend(t, kind)
    expire(t, holder, grant.path)
    t:ok(state(t, recipe).resting)
    t:new_leader()
    waits_for(t, successor, 5000)
    t:ok(not state(t, recipe).resting)
  end)

  test(kind.name .. ": the placeholder's czxid releases nothing", function(t)
    local holder <const>, grant <const>, successor <const> = contend(t, kind)
    expire(t, holder, grant.path)
    local result <const> = t:call(kind.give, { path = "/g", token = t:stat(grant.path).czxid })
    t:ok(not result.released and not result.resigned and successor:waits())
  end)

  test(kind.name .. ": a deletion by another session delays the successor", function(t)
    local _, grant <const>, successor <const> = contend(t, kind, 3000)
    t:delete(grant.path)
    t:ok(state(t, recipe).resting)
    waits_for(t, successor, 3000)
  end)

  test(kind.name .. ": the delay outlasts the directory, and holds for try", function(t)
    local path = start(t:session(), kind, kind.take):value().path
    repeat
      t:delete(path)
      path = path:match("^(.*)/")
    until path == ""
    t:equal(start(t:session(), kind, kind.next or kind.take, nil, true):value(), nil)
    waits_for(t, start(t:session(), kind, kind.next or kind.take), 5000)
  end)

  test(kind.name .. ": a release by the holder causes no delay", function(t)
    local holder <const>, grant <const>, successor <const> = contend(t, kind, 3000)
    holder:call(kind.give, grant)
    t:ok(not successor:waits())
  end)

  test(kind.name .. ": a closed session causes no delay", function(t)
    local holder <const>, _, successor <const> = contend(t, kind)
    holder:close()
    t:ok(not successor:waits())
  end)

  test(kind.name .. ": with the default delay, a token that was passed on releases at once", function(t)
    local _, grant <const>, successor <const> = contend(t, kind)
    t:call(kind.give, grant)
    t:ok(not successor:waits())
  end)

  test(kind.name .. ": an explicit delay follows a release by another session", function(t)
    local _, grant <const>, successor <const> = contend(t, kind, 5000)
    t:call(kind.give, grant)
    waits_for(t, successor, 5000)
  end)

  test(kind.name .. ": the delay 0 is none, and the most is a minute", function(t)
    local holder <const>, grant <const>, successor <const> = contend(t, kind, 0)
    expire(t, holder, grant.path)
    t:ok(not successor:waits())
    t:refused(start(t:session(), kind, kind.take, 60001), "delay must be 0 to 60000")
  end)
end

local function permits(client, weight, limit)
  return client:start("semaphore.acquire", { path = "/g", limit = limit or 10, weight = weight })
end

test("an expired holder keeps exactly its weight from others, and is no holder", function(t)
  local dead <const> = t:session(2000)
  expire(t, dead, permits(dead, 6):value().path)
  t:ok(not permits(t:session(), 4):waits())
  t:equal(state(t, "semaphore"), { limit = 10, used = 4, holders = 1, resting = 6, waiting = 0 })
  waits_for(t, permits(t:session(), 1), 5000)
end)

test("an expired reader is not counted among the readers", function(t)
  local live <const>, dead <const> = t:session(), t:session(2000)
  for _ = 1, 2 do live:call("rwlock.read", { path = "/g" }) end
  expire(t, dead, dead:call("rwlock.read", { path = "/g" }).path)
  t:equal(state(t, "rwlock"), { readers = 2, resting = true, waiting = 0 })
end)

test("tx:count_holders separates null data from weights, and a non-integer weighs 1", function(t)
  t:equal(t:call("delay.count", { path = "/d" }), { 0, 0, 0 })
  t:create("/d")
  t:create("/d/lost")
  for i, data in ipairs { "1", "20", "300.0", "", "x", "2.5", "7\0" } do t:create("/d/" .. i, data) end
  t:create("/d/1/deeper", "4000")
  t:equal(t:call("delay.count", { path = "/d" }), { 7, 1, 325 })
end)

test("deleted permits add up, and leave the other permits available", function(t)
  for _ = 1, 3 do t:delete(permits(t:session(), 1):value().path) end
  t:ok(not permits(t:session(), 7):waits())
  t:equal(state(t, "semaphore"), { limit = 10, used = 7, holders = 1, resting = 3, waiting = 0 })
  waits_for(t, permits(t:session(), 1), 5000)
end)

test("a deleted weight of 1,000 or more delays the whole semaphore", function(t)
  local client <const> = t:session()
  local args <const> = { path = "/g", limit = 9000, weight = 5000, delay = 3000 }
  t:call("semaphore.release", client:call("semaphore.acquire", args))
  waits_for(t, permits(client, 1, 9000), 3000)
end)

test("a short delay does not end a longer one in the same directory", function(t)
  local client <const> = t:session()
  local long <const> = client:call("rwlock.read", { path = "/g", delay = 4000 })
  local short <const> = client:call("rwlock.read", { path = "/g", delay = 1000 })
  t:delete(long.path)
  t:delete(short.path)
  waits_for(t, client:start("rwlock.write", { path = "/g" }), 4000)
end)

for how, lose in pairs { expired = expire, deleted = function(t, _, node) t:delete(node) end } do
  test("a reader that is " .. how .. " delays an upgrade but no reader, and is not counted", function(t)
    local lost <const>, client <const> = t:session(2000), t:session()
    lose(t, lost, lost:call("rwlock.read", { path = "/g" }).path)
    local grant <const> = client:call("rwlock.read", { path = "/g" })
    t:equal(state(t, "rwlock"), { readers = 1, resting = true, waiting = 0 })
    waits_for(t, client:start("rwlock.upgrade", grant), 5000)
  end)

  test("a writer that is " .. how .. " is not reported as the writer", function(t)
    local lost <const> = t:session(2000)
    lose(t, lost, lost:call("rwlock.write", { path = "/g" }).path)
    t:equal(state(t, "rwlock"), { readers = 0, resting = true, waiting = 0 })
  end)

  test("observers see no leader once the term is " .. how, function(t)
    local lost <const> = t:session(2000)
    local term <const> = lost:call("election.campaign", { path = "/g" })
    local observer <const> = t:session():start("election.observe", { path = "/g", after = term.token })
    lose(t, lost, term.path)
    t:equal(observer:value(), { after = 0 })
    t:equal(state(t, "election"), { led = false, resting = true, waiting = 0 })
  end)
end

test("an upgrade and a downgrade cause no delay, and keep the grant's own", function(t)
  local client <const> = t:session(2000)
  local writer <const> = client:call("rwlock.upgrade", client:call("rwlock.read", { path = "/g", delay = 9000 }))
  local reader <const> = client:call("rwlock.downgrade", writer)
  t:equal(state(t, "rwlock"), { readers = 1, waiting = 0 })
  expire(t, client, reader.path)
  waits_for(t, t:session():start("rwlock.write", { path = "/g" }), 9000)
end)

test("a transfer causes no delay", function(t)
  local _, term <const>, successor <const> = contend(t, KINDS[2])
  term.to = t:call("election.list", { path = "/g" }).candidates[1].place
  t:call("election.transfer", term)
  t:ok(not successor:waits())
end)

test("an election in its lock delay is still an election", function(t)
  local dead <const> = t:session(2000)
  expire(t, dead, dead:call("election.campaign", { path = "/g" }).path)
  t:refused(t:session():start("lock.acquire", { path = "/g" }), "/g is an election")
end)

test("tx:release returns the delay that tx:grant got, which must be valid", function(t)
  local client <const> = t:session()
  for _, args in ipairs { { path = "/a" }, { path = "/b", delay = 0 }, { path = "/c", delay = 70 } } do
    t:equal(client:call("delay.take", args), args.path)
    t:equal(client:call("delay.give", args), args.delay)
  end
  for _, delay in ipairs { -1, 60001, 1.5, "5" } do
    t:refused(client:start("delay.take", { path = "/d", delay = delay }), "`delay` must be 0 to 60000")
  end
end)
