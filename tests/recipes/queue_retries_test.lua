-- Tracked items of a queue: IDs, delays, attempts, leases and dead letters.

local function add(t, value, args)
  args = args or {}
  args.path, args.value = "/q", value
  return t:call("queue.add", args)
end

local function claim(session, lease)
  return session:call("queue.claim", { path = "/q", try = true, lease = lease })
end

local function retry(session, claimed, delay, reason)
  return session:call("queue.retry", { path = claimed.path, token = claimed.token, delay = delay, error = reason })
end

-- Each of `count` workers claims one item, and then all of them die.
local function claim_and_crash(t, count)
  local workers <const> = {}
  for i = 1, count do
    workers[i] = t:session()
    t:ok(claim(workers[i]))
  end
  for _, worker in ipairs(workers) do worker:close() end
end

local function state(t) return t:query("queue.state", { path = "/q" }).value end
local function dead(t, after) return t:query("queue.dead", { path = "/q", after = after }).value end

local function assert_empty(t)
  for _, name in ipairs { "items", "claimed", "claims", ".meta/ids", ".meta/names", ".meta/delayed", ".meta/dead" } do
    t:equal(t:exists("/q/" .. name) and t:children("/q/" .. name) or {}, {}, name)
  end
  t:equal(t:exists("/tidelock/later"), false)
end

test("plain items store and return nothing new", function(t)
  local ann <const> = t:session()
  t:equal(add(t, "a", { delay = 0 }), { item = "500-0000000000" })
  t:equal(claim(ann).attempts, nil)
  t:equal(t:exists("/q/.meta"), false)
end)

test("an ID is in the queue once, until its item is done", function(t)
  local ann <const> = t:session()
  t:equal(add(t, "a", { id = "job" }), { item = "500-0000000000", id = "job", added = true })
  t:equal(add(t, "b", { id = "job", max = 1 }).added, false)
  local claimed <const> = claim(ann)
  t:equal({ claimed.id, claimed.value, claimed.attempts }, { "job", "a", 1 })
  t:equal(add(t, "b", { id = "job" }).added, false)
  ann:call("queue.done", claimed)
  t:equal(add(t, "c", { id = "job" }).added, true)
  t:equal(t:call("queue.take", { path = "/q" }), { item = "500-0000000001", value = "c", id = "job", attempts = 1 })
  assert_empty(t)
end)

test("delayed items wake waiting takers on time, in the order of their times", function(t)
  local first <const> = t:session():start("queue.take", { path = "/q" })
  local second <const> = t:session():start("queue.take", { path = "/q" })
  add(t, "late", { delay = 200000 })
  add(t, "soon", { delay = 1000 })
  t:equal({ state(t).size, state(t).delayed }, { 0, 2 })
  t:advance(990)
  t:new_leader()
  t:ok(first:waits() and second:waits())
  t:advance(30)
  t:equal(first:value().value, "soon")
  t:advance(198900)
  t:ok(second:waits())
  t:advance(200)
  t:equal(second:value().value, "late")
  assert_empty(t)
end)

test("the summary counts the items that are due, however many others are still delayed", function(t)
  for i = 1, 20 do add(t, "x", { delay = 1000 * i }) end
  for due = 0, 20 do
    t:equal({ state(t).size, state(t).delayed }, { due, 20 - due })
    t:advance(1000)
  end
end)

test("a delayed item counts toward max, keeps its priority and marks the path as a queue", function(t)
  add(t, "urgent", { delay = 100, priority = 1 })
  t:refused(t:start("queue.add", { path = "/q", value = "", max = 1 }), "full")
  t:equal(t:session():start("lock.acquire", { path = "/q" }):error().details.code, "wrong_kind")
  t:advance(100)
  t:equal({ state(t).size, state(t).delayed, t:query("queue.peek", { path = "/q" }).value.next }, { 1, 0, "urgent" })
  add(t, "plain")
  t:equal(claim(t:session()).value, "urgent")
end)

for name, fail in pairs {
  ["is retried"] = function(_, session, claimed) retry(session, claimed) end,
  ["is given back"] = function(_, session, claimed) session:call("queue.give_back", claimed) end,
  ["kills its worker"] = function(_, session) session:close() end,
  ["outlasts its lease"] = function(t) t:advance(1100) end,
} do
  test("an item that " .. name .. " lets others pass, and ends as a dead letter", function(t)
    add(t, "poison", { id = "p", max_attempts = 2 })
    add(t, "valid")
    local ann <const>, bob <const> = t:session(), t:session()
    fail(t, ann, claim(ann, 1000))
    t:equal(t:call("queue.take", { path = "/q" }).value, "valid")
    local again <const> = claim(bob, 1000)
    t:equal({ again.id, again.attempts }, { "p", 2 })
    fail(t, bob, again)
    t:equal(claim(t:session()), nil)
    local letter <const> = dead(t).items[1]
    t:equal({ letter.id, letter.value, letter.attempts, state(t).dead }, { "p", "poison", 2, 1 })
  end)
end

test("retry delays a plain item and counts its attempts from then on", function(t)
  local ann <const> = t:session()
  add(t, "a", { priority = 7 })
  local claimed <const> = claim(ann)
  t:equal(retry(ann, claimed, 500), { returned = true, dead = false, delay = 500 })
  t:equal(retry(ann, claimed), { returned = false, dead = false })
  t:equal(claim(ann), nil)
  t:advance(500)
  local again <const> = claim(ann)
  t:equal({ again.item:sub(1, 3), again.attempts }, { "007", 2 })
  ann:call("queue.done", again)
  assert_empty(t)
end)

test("an unused claim costs no attempt and keeps its position", function(t)
  local ann <const> = t:session()
  add(t, "a", { max_attempts = 1 })
  add(t, "b")
  local claimed <const> = claim(ann)
  claimed.unused = true
  ann:call("queue.give_back", claimed)
  local again <const> = claim(ann)
  t:equal({ again.value, again.attempts }, { "a", 1 })
end)

test("a lease can be extended, and a stale claimer can change nothing", function(t)
  local ann <const>, bob <const> = t:session(), t:session()
  add(t, "a")
  local stale <const> = claim(ann, 1000)
  local next_one <const> = bob:start("queue.claim", { path = "/q" })
  for _ = 1, 3 do
    t:advance(800)
    t:equal(ann:call("queue.extend", stale), { extended = true })
  end
  t:new_leader()
  t:advance(900)
  t:ok(next_one:waits())
  t:advance(200)
  t:equal({ next_one:value().id, next_one:value().attempts }, { stale.id, 2 })
  t:equal({ ann:call("queue.extend", stale).extended, ann:call("queue.done", stale).done,
            ann:call("queue.give_back", stale).returned, retry(ann, stale).returned }, { false, false, false, false })
  t:equal(bob:call("queue.done", next_one:value()), { done = true })
  assert_empty(t)
end)

test("a dead letter keeps its error, and can be requeued or removed", function(t)
  local ann <const> = t:session()
  add(t, "a", { id = "job", max_attempts = 1 })
  t:equal(t:call("queue.requeue", { path = "/q", id = "job" }), { requeued = false })
  t:equal(retry(ann, claim(ann), 5000, "disk full"), { returned = true, dead = true })
  t:equal(dead(t), { items = { { id = "job", value = "a", attempts = 1, error = "disk full" } }, more = false })
  local waiter <const> = ann:start("queue.claim", { path = "/q" })
  t:equal(t:call("queue.requeue", { path = "/q", id = "job" }), { requeued = true })
  t:equal(waiter:value().attempts, 1)
  t:equal(t:start("queue.remove", { path = "/q", id = "job" }):error().details.code, "claimed")
  retry(ann, waiter:value())
  add(t, "b", { id = "later", delay = 1000 })
  for _, id in ipairs { "job", "later" } do t:equal(t:call("queue.remove", { path = "/q", id = id }).removed, true) end
  t:equal(t:call("queue.remove", { path = "/q", id = "job" }), { removed = false })
  assert_empty(t)
end)

test("the largest values pass through delays and dead letters", function(t)
  local workers <const>, value <const> = {}, ("x"):rep(1000000)
  for i = 1, 4 do add(t, value, { id = ("i"):rep(254) .. i, delay = 10, max_attempts = 1 }) end
  t:advance(10)
  local claims <const> = {}
  for i = 1, 4 do workers[i] = t:session() end
  for i = 1, 4 do claims[i] = workers[i]:start("queue.claim", { path = "/q" }) end
  t:advance(200)
  for i = 1, 4 do t:equal(#claims[i]:value().value, #value) end
  retry(workers[4], claims[4]:value(), nil, ("e"):rep(5000))
  for i = 1, 4 do workers[i]:close() end
  t:session():start("queue.claim", { path = "/q" })
  t:advance(100)
  local pages, page = 0, {}
  repeat pages, page = pages + 1, dead(t, page.after) until not page.more
  t:equal(pages, 4)
end)

test("a backlog of due and abandoned items is worked off in steps", function(t)
  local count <const> = 230
  for _ = 1, count do add(t, "x", { delay = 10, max_attempts = 1 }) end
  t:advance(10)
  claim_and_crash(t, count)
  local waiter <const> = t:session():start("queue.claim", { path = "/q" })
  t:advance(200)
  t:equal({ waiter:waits(), state(t).dead, #dead(t).items, #dead(t, dead(t).after).items }, { true, count, 200, 30 })
end)

test("an abandoned last attempt is a dead letter before a taker moves it", function(t)
  local ann <const>, bob <const> = t:session(), t:session()
  for _, id in ipairs { "c", "b", "a", "held" } do add(t, id, { id = id, max_attempts = 1 }) end
  add(t, "again", { id = "again", max_attempts = 2 })
  claim(t:session(), 200)
  retry(ann, claim(ann))
  claim(bob)
  claim(ann)
  claim(t:session(), 200)
  bob:close()
  t:advance(1000)
  local listed, page = {}, {}
  repeat
    page = t:query("queue.dead", { path = "/q", after = page.after, limit = 1 }).value
    listed[#listed + 1] = page.items[1].value
  until not page.more
  t:equal(listed, { "a", "b", "c" })
  t:equal(dead(t).items[1].error, "the worker's lease on the item expired, or its session ended")
  for id, requeued in pairs { c = true, held = false, again = false } do
    t:equal(t:call("queue.requeue", { path = "/q", id = id }).requeued, requeued, id)
  end
  local next <const> = claim(ann)
  t:equal({ next.id, next.attempts, #dead(t).items, state(t).dead }, { "c", 1, 2, 2 })
end)

test("dead letters are listed while thousands of items are claimed", function(t)
  for _ = 1, 1100 do add(t, "x", { max_attempts = 1 }) end
  claim_and_crash(t, 1100)
  t:equal({ #dead(t).items, dead(t).more }, { 200, true })
end)

test("a dead letter keeps the reason of a give-back", function(t)
  local ann <const> = t:session()
  add(t, "a", { max_attempts = 1 })
  local claimed <const> = claim(ann)
  claimed.error = ("x"):rep(2000)
  ann:call("queue.give_back", claimed)
  t:equal(dead(t).items[1].error, ("x"):rep(1024))
end)

test("errors name the argument and its unit", function(t)
  for _, id in ipairs { ".", "..", "a\n" } do
    t:refused(t:start("queue.add", { path = "/q", value = "x", id = id }), "id must be a")
    t:refused(t:start("queue.remove", { path = "/q", id = id }), "id must be a")
  end
  t:refused(t:session():start("queue.claim", { path = "/q", lease = 0 }), "(milliseconds)")
end)

test("an item that was deleted by hand frees its ID", function(t)
  t:delete("/q/items/" .. add(t, "a", { id = "job" }).item)
  t:equal(add(t, "b", { id = "job" }).added, true)
  t:call("queue.take", { path = "/q" })
  assert_empty(t)
end)

test("a worker needs no permission for another user's expired claim", function(t)
  local ann <const> = t:session { user = "ann", rules = "allow queue /q" }
  local bob <const> = t:session { user = "bob", rules = "allow queue /q" }
  ann:call("queue.add", { path = "/q", value = "a", id = "job" })
  t:refused(bob:start("queue.extend", claim(ann, 100)), "not_permitted")
  t:advance(200)
  t:equal(claim(bob).attempts, 2)
end)

test("invalid IDs, times and counts are rejected", function(t)
  for _, bad in ipairs { { "id", "" }, { "id", "a/b" }, { "id", "#1" }, { "id", ("i"):rep(256) }, { "max_attempts", 0 },
                         { "delay", math.maxinteger } } do
    t:equal(t:start("queue.add", { path = "/q", value = "", [bad[1]] = bad[2] }):error().details.argument, bad[1])
  end
  t:refused(t:session():start("queue.claim", { path = "/q", lease = 99 }), "lease")
end)

local function is_stored(t, id)
  local found = 0
  for _, directory in ipairs { "items", "claimed", ".meta/delayed", ".meta/dead" } do
    for _, name in ipairs(t:exists("/q/" .. directory) and t:children("/q/" .. directory) or {}) do
      if t:get("/q/" .. directory .. "/" .. name) == id then found = found + 1 end
    end
  end
  t:ok(found <= 1, id .. " is stored twice")
  return found == 1
end

test("the most urgent of many due items is delivered first", function(t)
  for i, case in ipairs { { 300, false }, { 700, false }, { 700, true } } do
    local path <const>, count <const>, try <const> = "/q" .. i, table.unpack(case)
    for _ = 1, count do t:call("queue.add", { path = path, value = "bulk", priority = 900, delay = 1000 }) end
    t:call("queue.add", { path = path, value = "urgent", priority = 0, delay = 1001 })
    t:advance(2000)
    local call <const> = t:session():start("queue.take", { path = path, try = try })
    t:equal(call:waits(), count > 550)
    t:advance(100)
    t:equal(call:value().value, "urgent")
  end
end)

test("a backlog of large due items does not hold back a delivery", function(t)
  for i, case in ipairs { { 4096, 500 }, { 100000, 100 }, { 1000000, 12 } } do
    local path <const>, value <const> = ("/q"):rep(460) .. i, ("x"):rep(case[1])
    for _ = 1, case[2] do t:call("queue.add", { path = path, value = value, delay = 1000 }) end
    t:advance(2000)
    local call <const> = t:session():start("queue.claim", { path = path, try = true, lease = 60000 })
    t:advance(50)
    t:equal(#call:value().value, #value)
    t:ok(#t:children(path .. "/.meta/delayed") > case[2] // 4)
  end
end)

test("an urgent item passes the largest due items", function(t)
  local value <const> = ("x"):rep(999999)
  for _ = 1, 12 do add(t, value .. "b", { delay = 1000 }) end
  add(t, value .. "u", { delay = 1001, priority = 0 })
  t:advance(2000)
  local call <const> = t:session():start("queue.claim", { path = "/q", try = true })
  t:advance(30)
  t:equal(call:value().value:sub(-1), "u")
end)

test("a backlog of large due items does not hold back an abandoned item", function(t)
  local ann <const>, value <const> = t:session(), ("x"):rep(100000)
  add(t, value, { id = "urgent", priority = 0, max_attempts = 5 })
  claim(ann)
  for _ = 1, 50 do add(t, value, { delay = 1000 }) end
  ann:close()
  t:advance(2000)
  local call <const> = t:session():start("queue.take", { path = "/q", try = true })
  t:advance(20)
  t:equal(call:value().id, "urgent")
end)

test("moves and deliveries leave room for a trigger that copies each value", function(t)
  t:create("/tidelock/recipes/copier", [[return { on = { { path = "/q/**", react = "_copy" } },
    _copy = function(tx, e)
      if e.kind == "create" then tx:create("/copies/c", e.data, { parents = true, sequential = true }) end
    end }]], { parents = true })
  local ann <const>, sizes <const> = t:session(), { 300000, 300000, 300000, 95000, 800000, 800000, 1000000, 700000 }
  for i, size in ipairs(sizes) do add(t, ("x"):rep(size), { delay = 1000 + i, priority = i == #sizes and 0 or nil }) end
  t:advance(2000)
  for i = 1, #sizes do
    local call <const> = ann:start("queue.claim", { path = "/q", try = true })
    t:advance(50)
    t:equal(#call:value().value, sizes[i - 1] or sizes[#sizes])
  end
  t:equal(t:get("/q/.meta/delayed"), nil)
end)

test("a user's data in the directory of delayed items is left alone", function(t)
  t:create("/q/.meta/delayed", "mine", { parents = true })
  add(t, "a", { delay = 10 })
  t:advance(10)
  t:equal({ claim(t:session()).value, t:get("/q/.meta/delayed") }, { "a", "mine" })
end)

test("a dead letter with the longest path can be requeued and removed", function(t)
  local ann <const>, args <const> = t:session(), { path = "/" .. ("q"):rep(756), id = ("i"):rep(255) }
  t:call("queue.add", { path = args.path, id = args.id, value = "x", max_attempts = 1 })
  for _, step in ipairs { { "queue.requeue", { requeued = true } }, { "queue.remove", { removed = true } } } do
    t:ok(retry(ann, ann:call("queue.claim", { path = args.path })).dead)
    t:equal(t:call(step[1], args), step[2])
  end
end)

test("failures back off, up to five minutes, and the item is never dropped", function(t)
  local ann <const> = t:session()
  add(t, "a")
  for _, seconds in ipairs { 0, 1, 2, 4, 8, 16, 32, 64, 128, 256, 300, 300 } do
    t:equal(retry(ann, claim(ann)).delay, 1000 * seconds)
    t:ok(seconds == 0 or not claim(ann))
    t:advance(1000 * seconds)
  end
  t:equal(claim(ann).attempts, 13)
end)

test("a worker sets its own backoff and attempts, and can give up at once", function(t)
  local ann <const> = t:session()
  local function fail(args)
    local claimed <const> = ann:call("queue.claim", { path = "/q", max_attempts = 3 })
    args.path, args.token = claimed.path, claimed.token
    local result <const> = ann:call("queue.retry", args)
    t:advance(100)
    return result.dead or result.delay
  end
  add(t, "a", { max_attempts = 9 })
  t:equal({ fail { backoff = 20 }, fail { backoff = 20 }, fail {} }, { 20, 40, true })
  add(t, "b")
  t:equal(fail { give_up = true, error = "invalid" }, true)
  add(t, "c")
  ann:call("queue.claim", { path = "/q", max_attempts = 1 })
  ann:close()
  t:equal({ claim(t:session()), state(t).dead, dead(t).items[2].error }, { nil, 3, "invalid" })
end)

-- A worker with four slots, which dies if it gets "poison". Returns the values that it has finished.
local function run_worker(t, finished)
  local worker <const>, calls <const> = t:session(), {}
  for _ = 1, 20 do
    for i = 1, 4 do calls[i] = calls[i] or worker:start("queue.claim", { path = "/q" }) end
    t:advance(500)
    for i = 1, 4 do
      if not calls[i]:waits() and calls[i]:value().value == "poison" then return worker:close() end
    end
    for i = 1, 4 do
      if not calls[i]:waits() and calls[i]:value().value ~= "poison" then
        finished[#finished + 1] = calls[i]:value().value
        worker:call("queue.done", calls[i]:value())
        calls[i] = false
      end
    end
  end
  worker:close()
end

for position = 1, 4 do
  test("a crash makes a dead letter only of the item that causes it, at position " .. position, function(t)
    local finished <const> = {}
    for i = 1, 4 do add(t, i == position and "poison" or "valid", { max_attempts = 1 }) end
    for _ = 1, 4 do run_worker(t, finished) end
    t:equal({ finished, state(t).dead, dead(t).items[1].value }, { { "valid", "valid", "valid" }, 1, "poison" })
  end)
end

test("a crash of a worker with a session for each item makes a dead letter only of its cause", function(t)
  local finished <const> = {}
  for _, value in ipairs { "valid", "poison", "valid" } do add(t, value, { max_attempts = 1 }) end
  for _ = 1, 40 do
    local sessions <const>, claims <const>, crashes = { t:session(), t:session(), t:session() }, {}, false
    for i, session in ipairs(sessions) do
      claims[i] = session:call("queue.claim", { path = "/q", try = true, worker = "w" })
      crashes = crashes or claims[i] and claims[i].value == "poison"
    end
    for i, session in ipairs(sessions) do
      if claims[i] and not crashes then finished[#finished + 1] = session:call("queue.done", claims[i]).done end
      session:close()
    end
    t:advance(500)
  end
  t:equal({ finished, state(t).dead, dead(t).items[1].value }, { { true, true }, 1, "poison" })
end)

for name, rules in pairs { admin = "allow admin /", queue = { "allow queue /q", "allow queue /a" } } do
  test("a crash in another queue of a worker with " .. name .. " uses no attempt", function(t)
    local ann <const> = t:session { user = "ann", rules = rules }
    add(t, "valid", { max_attempts = 1 })
    t:call("queue.add", { path = "/a", value = "poison", max_attempts = 1 })
    claim(ann)
    ann:call("queue.claim", { path = "/a" })
    ann:close()
    t:equal({ claim(t:session()).value, t:session():call("queue.claim", { path = "/a" }).value }, { "valid", "poison" })
  end)
end

test("a worker's waiting calls do not hide its claim in another queue", function(t)
  local ann <const> = t:session()
  for _ = 1, 60 do ann:start("queue.claim", { path = "/a" }) end
  add(t, "valid", { max_attempts = 1 })
  claim(ann)
  t:call("queue.add", { path = "/z", value = "poison", max_attempts = 1 })
  ann:call("queue.claim", { path = "/z" })
  ann:close()
  t:equal(claim(t:session()).value, "valid")
end)

local function add_suspect(t)
  add(t, "suspect", { max_attempts = 3 })
  for _ = 1, 2 do claim_and_crash(t, 1) end
  t:equal(claim(t:session()), nil)
  t:advance(1000)
end

test("a suspect holds up the rest of its session for a limited time, and no other session", function(t)
  local ann <const> = t:session()
  add_suspect(t)
  t:equal(claim(ann).value, "suspect")
  for _, value in ipairs { "a", "b" } do add(t, value) end
  local second <const> = ann:start("queue.claim", { path = "/q" })
  t:equal({ second:waits(), claim(t:session()).value }, { true, "a" })
  t:advance(3100)
  t:equal(second:value().value, "b")
  ann:close()
  t:equal({ claim(t:session()).value, state(t).dead }, { "b", 0 })
end)

test("a suspect waits for an idle session for a limited time", function(t)
  local ann <const> = t:session()
  add(t, "hangs")
  claim(ann)
  add_suspect(t)
  local second <const> = ann:start("queue.claim", { path = "/q" })
  t:ok(second:waits())
  t:advance(3100)
  t:equal(second:value().value, "suspect")
end)

for name, finish in pairs {
  ["is done"] = function(session, claimed) session:call("queue.done", claimed) end,
  ["gives up"] = function(session, claimed) claimed.give_up = true session:call("queue.retry", claimed) end,
  ["is given back"] = function(session, claimed) claimed.unused = true session:call("queue.give_back", claimed) end,
  ["crashes"] = function(session) session:close() end,
} do
  test("the newest value of an ID follows a run that " .. name, function(t)
    local ann <const>, bob <const> = t:session(), t:session()
    for _, value in ipairs { "1", "2" } do add(t, value, { id = "job", again = true, max_attempts = 1 }) end
    local running <const> = claim(ann)
    for _, value in ipairs { "3", "4" } do t:ok(add(t, value, { id = "job", again = true }).added) end
    local follower <const> = bob:start("queue.claim", { path = "/q" })
    t:advance(200000)
    t:equal({ running.value, follower:waits() }, { "2", true })
    finish(ann, running)
    t:equal({ follower:value().id, follower:value().value, follower:value().attempts }, { "job", "4", 1 })
    bob:call("queue.done", follower:value())
    assert_empty(t)
  end)
end

test("a run that has scheduled the next one is still retried, and can become a dead letter", function(t)
  local ann <const> = t:session()
  add(t, "now", { id = "job" })
  local running = claim(ann)
  add(t, "later", { id = "job", again = true, delay = 3600000 })
  running.unused = true
  ann:call("queue.give_back", running)
  retry(ann, claim(ann))
  running = claim(ann)
  t:equal({ running.value, running.attempts }, { "now", 2 })
  running.give_up = true
  t:ok(ann:call("queue.retry", running).dead)
  t:equal({ t:call("queue.dead", { path = "/q" }).items[1].value, claim(ann) }, { "now" })
  t:advance(3600000)
  running = claim(ann)
  t:equal({ running.id, running.value, running.attempts }, { "job", "later", 1 })
end)

test("a new value replaces a failed run together with its scheduled follower", function(t)
  local ann <const> = t:session()
  add(t, "1", { id = "job" })
  local running <const> = claim(ann)
  add(t, "2", { id = "job", again = true, delay = 3600000 })
  retry(ann, running)
  add(t, "3", { id = "job", again = true })
  t:equal(t:call("queue.take", { path = "/q" }).value, "3")
  assert_empty(t)
end)

test("a new value revives a dead letter", function(t)
  local ann <const> = t:session()
  add(t, "1", { id = "job", max_attempts = 1 })
  retry(ann, claim(ann))
  add(t, "2", { id = "job", again = true })
  t:equal(t:call("queue.take", { path = "/q" }).value, "2")
  assert_empty(t)
end)

test("a follower is delivered after a 0.5.0 leader has finished the run before it", function(t)
  add(t, "1", { id = "job" })
  local item <const> = claim(t:session()).item
  add(t, "2", { id = "job", again = true })
  for _, node in ipairs { "claims/" .. item, "claimed/" .. item, ".meta/names/" .. item, ".meta/ids/job" } do
    t:delete("/q/" .. node)
  end
  t:advance(60000)
  local follower <const> = t:call("queue.take", { path = "/q" })
  t:equal({ follower.id, follower.value }, { "job", "2" })
  assert_empty(t)
end)

test("a queue whose path leaves no room for tracking still delivers its failed items", function(t)
  local args <const> = { path = "/" .. ("q"):rep(999) }
  t:call("queue.add", { path = args.path, value = "a" })
  for _ = 1, 3 do
    local ann <const> = t:session()
    ann:call("queue.give_back", ann:call("queue.claim", args))
    ann:call("queue.claim", args)
    ann:close()
  end
  t:equal(t:call("queue.take", args).value, "a")
end)

test("the status has the age of the oldest item of any priority", function(t)
  t:equal(t:query("queue.status", { path = "/q" }).value, nil)
  add(t, "old", { priority = 900 })
  t:advance(5000)
  for _, priority in ipairs { 1, 900, 999 } do add(t, "new", { priority = priority }) end
  t:equal(t:query("queue.status", { path = "/q" }).value.oldest // 1000, 5)
end)

test("every item that is claimed or has failed is listed once, among many others", function(t)
  local ann <const>, found <const>, page = t:session(), {}, {}
  for _, id in ipairs { "delayed", "dead", "ready", "claimed", "abandoned" } do
    add(t, id, { id = id, max_attempts = id == "dead" and 1 or nil })
  end
  for i = 1, 1200 do add(t, "valid", { id = "e" .. i }) end
  for _, delay in ipairs { 9000, 0, 0 } do retry(ann, claim(ann), delay, "why") end
  claim(ann)
  claim_and_crash(t, 1)
  repeat
    page = t:query("queue.inspect", { path = "/q", after = page.after }).value
    for _, item in ipairs(page.items) do
      t:equal({ item.state, item.value, item.error ~= nil }, { item.id, item.id, item.id ~= "claimed" })
      found[#found + 1] = item.id
    end
  until not page.more
  t:equal(found, { "claimed", "abandoned", "dead", "delayed", "ready" })
end)

explore("an item is stored once until it is done, and never exceeds its attempts", {
  clients = 2, depth = 4, seeds = 200,
  steps = {
    add = function(_, pick, t)
      local id <const> = pick { "a", "b" }
      t:equal(add(t, id, { id = id, delay = id == "b" and 300 or 0, max_attempts = 2 }).added, not t.model[id])
      t.model[id] = true
    end,
    claim = function(c)
      if c:has(c.last) or c:waits() then return false end
      c.last = c:start("queue.claim", { path = "/q", lease = 500 })
    end,
    finish = function(c, pick, t)
      if not c:has(c.last) then return false end
      local claimed <const> = c.last:value()
      local result <const> = c:call(pick { "queue.done", "queue.retry", "queue.give_back" }, claimed)
      if result.done then t.model[claimed.id] = nil end
      c.last = nil
    end,
    requeue = function(_, _, t)
      local letter <const> = dead(t).items[1]
      if not letter then return false end
      t:equal({ letter.attempts, t:call("queue.requeue", { path = "/q", id = letter.id }).requeued }, { 2, true })
    end,
  },
  always = function(t, clients)
    for _, id in ipairs { "a", "b" } do t:equal(is_stored(t, id), t.model[id] == true, id) end
    for _, c in ipairs(clients) do t:ok(not c:has(c.last) or c.last:value().attempts <= 2) end
  end,
  keeps = { "/q/**", "/q/.meta/**" },
})
