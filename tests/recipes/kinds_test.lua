-- kinds_test.lua -- a path belongs to one built-in recipe, and waiting calls notice what decides them.

-- Every function of each recipe, with valid arguments except for the path.
local GRANT <const> = { token = 1 }
local FUNCTIONS <const> = {
  lock = { acquire = {}, release = GRANT, holder = {}, state = {} },
  election = { campaign = {}, proclaim = { token = 1, value = "v" }, observe = {}, resign = GRANT,
               transfer = { token = 1, to = "0" }, state = {}, candidates = {}, list = {} },
  rwlock = { read = {}, write = {}, upgrade = GRANT, downgrade = GRANT, release = GRANT, state = {} },
  semaphore = { acquire = { limit = 1 }, release = GRANT, resize = { limit = 2 }, state = {} },
  queue = { add = { value = "v" }, take = {}, claim = {}, done = GRANT, give_back = GRANT, peek = {}, state = {} },
  barrier = { enter = { count = 2 }, leave = { member = "m", round = 1 }, state = {} },
  latch = { create = { count = 1 }, count_down = {}, wait = {}, get = {}, state = {} },
  counter = { add = {}, get = {}, state = {}, set = { value = 1 }, wait = { at_least = 1 } },
  id = { next = {}, lease = { size = 1 }, release = GRANT, state = {} },
  limiter = { take = { rate = 1, wait = true }, state = {} },
  registry = { join = { id = "b" }, update = { id = "a" }, leave = { id = "a" }, get = { id = "a" }, state = {},
               list = {}, changes = { after = 0 } },
  config = { put = { data = "x" }, get = {}, versions = {}, list = {}, state = {}, rollback = { version = 1 },
             watch = { after = 0 }, await = { after = 0 }, history = { after = 0 }, diff = {} },
  rollout = { start = { data = "x", percent = 1 }, widen = { percent = 1 }, finish = {}, stop = {}, state = {},
              get = { member = "m" } },
}

local function start(client, name, args, path)
  local all <const> = { path = path or "/p" }
  for key, value in pairs(args or {}) do all[key] = value end
  return client:start(name, all)
end

local function is_refused(t, call, code)
  local failure <const> = call:error() or { message = call:waits() and "it waits" or "it succeeded" }
  t:equal(failure.details and failure.details.code, code, call.name .. ": " .. failure.message)
end

local function twice(name, args)
  return function(t)
    start(t:session(), name, args)
    start(t:session(), name, args)
  end
end

local STATES <const> = {
  { "a held lock", "lock", twice("lock.acquire") },
  { "a lock whose holder expired", "lock", function(t)
    local holder <const> = t:session(1000)
    start(holder, "lock.acquire", { delay = 60000 })
    holder:vanish()
    t:advance(20000)
  end },
  { "a lock that has only a waiter", "lock", function(t)
    twice("lock.acquire")(t)
    t:delete("/p/holder")
  end },
  { "an election", "election", twice("election.campaign", { value = "s1-2" }) },
  { "a read-write lock", "rwlock", twice("rwlock.read") },
  { "a semaphore", "semaphore", twice("semaphore.acquire", { limit = 1 }) },
  { "a queue with items", "queue", twice("queue.add", { value = "v" }) },
  { "a queue with waiting consumers", "queue", twice("queue.take") },
  { "a queue with a claimed item", "queue", function(t)
    start(t, "queue.add", { value = "v" })
    start(t:session(), "queue.claim")
  end },
  { "a barrier", "barrier", twice("barrier.enter", { count = 3 }) },
  { "a latch", "latch", twice("latch.create", { count = 1 }) },
  { "an ID sequence", "id", twice("id.next") },
  { "an ID pool", "id", twice("id.lease", { size = 1 }) },
  { "a rate limiter", "limiter", twice("limiter.take", { rate = 1, per = 60000, wait = true }) },
  { "a registry", "registry", twice("registry.join", { id = "a" }) },
  { "a configuration", "config", twice("config.put", { data = "v" }) },
  { "a configuration that looks like a counter", "config", twice("config.put", { data = "5" }) },
  { "a configuration that looks like a semaphore", "config", twice("config.put", { data = "limit 1" }) },
}

for _, state in ipairs(STATES) do
  test("every other recipe rejects " .. state[1], function(t)
    state[3](t)
    local client <const> = t:session()
    for recipe, functions in pairs(FUNCTIONS) do
      if recipe ~= state[2] and (recipe ~= "rollout" or state[2] ~= "config") then
        for name, args in pairs(functions) do
          is_refused(t, start(client, recipe .. "." .. name, args), "wrong_kind")
        end
      end
    end
    start(client, state[2] .. ".state"):value()
  end)
end

test("a path can be used for something else once it has no state", function(t)
  local client <const> = t:session()
  client:call("lock.release", start(client, "lock.acquire"):value())
  start(client, "queue.add", { value = "v" }):value()
  start(client, "queue.take"):value()
  start(client, "election.campaign"):value()
end)

for _, name in ipairs { ".versions", "_c_1-lock-0000000000" } do
  test("the empty queue of a lock does not hide the child " .. name, function(t)
    local client <const> = t:session()
    local first <const>, second <const> = start(client, "lock.acquire"), start(client, "lock.acquire")
    client:call("lock.release", first:value())
    client:call("lock.release", second:value())
    t:equal({ t:exists("/p/queue"), t:exists("/p/calls") }, { true, true })
    client:create("/p/" .. name, "", { ephemeral = true })
    is_refused(t, start(client, "lock.acquire"), "wrong_kind")
  end)
end

test("a lock can guard a node with a user's data and children", function(t)
  t:create("/p", "42")
  for _, name in ipairs { "items/a", "items/1", "leases/1", "leader", "members/a", "queue/a" } do
    t:create("/p/" .. name, "x", { parents = true })
  end
  start(t:session(), "lock.acquire"):value()
  t:equal(start(t, "counter.add"):value(), { value = 43 })
end)

local GRANTS <const> = {
  { "lock.acquire", {}, "lock.release" }, { "election.campaign", { value = "1" }, "election.resign" },
  { "rwlock.read", {}, "rwlock.release" }, { "rwlock.write", {}, "rwlock.release" },
  { "semaphore.acquire", { limit = 1 }, "semaphore.release" }, { "queue.claim", {}, "queue.done" },
  { "id.lease", { size = 1 }, "id.release" }, { "registry.join", { id = "leader" }, "registry.leave" },
}

for _, own in ipairs(GRANTS) do
  test("only " .. own[3] .. " ends a grant of " .. own[1], function(t)
    local client <const> = t:session()
    if own[1] == "queue.claim" then start(t, "queue.add", { value = "v" }) end
    local grant <const> = start(client, own[1], own[2]):value()
    for _, other in ipairs(GRANTS) do
      for _, path in ipairs(other[3] ~= own[3] and { grant.path, "/p" } or {}) do
        is_refused(t, start(client, other[3], { token = grant.token }, path), "wrong_kind")
      end
    end
    is_refused(t, start(client, "counter.add", {}, grant.path), "wrong_kind")
    is_refused(t, start(client, "config.put", { data = "x" }, grant.path), "wrong_kind")
    client:call(own[3], { path = grant.path, token = grant.token })
    t:ok(not t:exists(grant.path))
  end)

  test(own[3] .. " does not delete an ordinary ephemeral node", function(t)
    local client <const> = t:session()
    client:create("/mine", "1", { ephemeral = true })
    is_refused(t, start(client, own[3], { token = t:stat("/mine").czxid }, "/mine"), "wrong_kind")
  end)
end

local CURATOR <const> = "/p/_c_0b9d1c52-6f0e-4c57-9d3a-2f6d1e7a8b90-"
local CONTENDER <const> = { ephemeral = true, sequential = true, parents = true }

for _, prefix in ipairs { CURATOR .. "lock-", CURATOR .. "latch-", CURATOR .. "__READ__", CURATOR .. "__WRIT__",
                          "/p/leases/_c_0b9d1c52-lease-", "/p/f0b9d1c5__lock__", "/p/0b9d1c52__rlock__" } do
  test("nothing is granted while a ZooKeeper client has " .. prefix, function(t)
    local contender <const> = t:session()
    contender:create(prefix, "", CONTENDER)
    for _, name in ipairs { "lock.acquire", "election.campaign", "rwlock.read", "rwlock.write" } do
      is_refused(t, start(t:session(), name), "wrong_kind")
    end
    is_refused(t, start(t:session(), "semaphore.acquire", { limit = 1 }), "wrong_kind")
    contender:close()
    start(t:session(), "lock.acquire"):value()
  end)
end

test("a holder can release after a ZooKeeper client came, and the lock does not pass on", function(t)
  local holder <const> = t:session()
  local grant <const> = start(holder, "lock.acquire"):value()
  local waiting <const> = start(t:session(), "lock.acquire")
  t:session():create(CURATOR .. "lock-", "", CONTENDER)
  holder:call("lock.release", { path = grant.path, token = grant.token })
  is_refused(t, waiting, "wrong_kind")
end)

test("Curator's lock is recognized after many other children", function(t)
  for i = 1, 40 do t:create("/p/" .. i, "", { parents = true }) end
  t:session():create(CURATOR .. "lock-", "", CONTENDER)
  is_refused(t, start(t:session(), "lock.acquire"), "wrong_kind")
end)

test("other sequential children do not prevent a lock", function(t)
  t:session():create("/p/member-", "", CONTENDER)
  t:create("/p/lock-", "", { sequential = true })
  start(t:session(), "lock.acquire"):value()
  t:ok(t:exists("/p/holder"))
end)

test("a queue and a lock on its directory of items exclude each other", function(t)
  start(t, "queue.add", { value = "v" })
  is_refused(t, start(t:session(), "lock.acquire", {}, "/p/items"), "wrong_kind")
  start(t:session(), "lock.acquire", {}, "/q/items"):value()
  is_refused(t, start(t:session(), "queue.take", {}, "/q"), "wrong_kind")
  t:ok(t:exists("/q/items/holder"))
end)

test("every function rejects missing and mistyped arguments", function(t)
  local client <const> = t:session()
  for recipe, functions in pairs(FUNCTIONS) do
    for name, args in pairs(functions) do
      is_refused(t, client:start(recipe .. "." .. name, {}), "bad_argument")
      is_refused(t, client:start(recipe .. "." .. name), "bad_argument")
      is_refused(t, start(client, recipe .. "." .. name, args, 5), "bad_argument")
    end
  end
end)

-- --- waiting calls ---

test("a smaller limit rejects every waiter that is too heavy", function(t)
  start(t:session(), "semaphore.acquire", { limit = 4, weight = 4 })
  local light <const> = start(t:session(), "semaphore.acquire")
  local heavy <const> = start(t:session(), "semaphore.acquire", { weight = 4 })
  start(t, "semaphore.resize", { limit = 2 })
  is_refused(t, heavy, "too_heavy")
  t:ok(light:waits())
end)

test("deleting a latch ends the wait for it, and counting down does not rerun the waiter", function(t)
  start(t, "latch.create", { count = 2 })
  local waiter <const>, runs <const> = start(t:session(), "latch.wait"), t:runs()
  start(t, "latch.count_down")
  t:equal(t:runs(), runs + 1)
  t:delete("/p")
  is_refused(t, waiter, "not_found")
end)

test("releasing a read lock ends its upgrade and admits readers", function(t)
  local client <const> = t:session()
  local grant <const> = start(client, "rwlock.read"):value()
  start(t:session(), "rwlock.read")
  local upgrade <const> = client:start("rwlock.upgrade", grant)
  local reader <const> = start(t:session(), "rwlock.read")
  client:call("rwlock.release", grant)
  is_refused(t, upgrade, "not_held")
  reader:value()
end)

for _, names in ipairs { { "lock.acquire", "lock.release" }, { "rwlock.write", "rwlock.release" } } do
  test("a reentrant " .. names[1] .. " completes when an earlier call of its session does", function(t)
    local holder <const>, client <const> = t:session(), t:session()
    local grant <const> = start(holder, names[1]):value()
    local first <const> = start(client, names[1])
    start(t:session(), names[1])
    local again <const> = start(client, names[1], { reentrant = true })
    holder:call(names[2], grant)
    t:equal(again:value(), first:value())
  end)
end

test("deleting the record of a lock delay grants the lock", function(t)
  start(t:session(), "lock.acquire", { delay = 60000 })
  local waiter <const> = start(t:session(), "lock.acquire")
  t:delete("/p/holder")
  t:ok(waiter:waits())
  t:delete("/tidelock/lock-delays/" .. t:children("/tidelock/lock-delays")[1])
  waiter:value()
end)

test("a rollout replaces a newer version only if the caller names it", function(t)
  start(t, "config.put", { data = "base" })
  start(t, "rollout.start", { data = "feature", percent = 10 })
  t:set("/p", "hotfix")
  local finish <const> = start(t, "rollout.finish")
  is_refused(t, finish, "conflict")
  t:equal(finish:error().details.version, 2)
  is_refused(t, start(t, "rollout.finish", { version = 1 }), "conflict")
  t:equal(t:get("/p"), "hotfix")
  t:equal(start(t, "rollout.finish", { version = 2 }):value().version, 3)
end)
