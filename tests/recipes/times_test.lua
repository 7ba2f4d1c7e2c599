-- The test's clock begins at 22:13:20.
local function ticks(t)
  local all <const> = {}
  for i, name in ipairs(t:children("/ticks")) do all[i] = t:get("/ticks/" .. name) end
  return all
end

test("a function runs every so often, by the clock", function(t)
  t:advance(35000)
  t:equal(ticks(t), { "30000 0", "40000 0", "50000 0" })
  t:equal(t:get("/followed"), "3")
end)

test("once, whoever leads, and what was missed is made up for once", function(t)
  t:advance(15000)
  t:new_leader()
  t:advance(4000)
  t:equal(ticks(t), { "30000 0" })
  t:leap(45000)
  t:advance(2000)
  t:equal(ticks(t), { "30000 0", "20000 4" })
end)

test("one that was taken away begins anew when it comes back", function(t)
  local path <const> = "/tidelock/recipes/more"
  local source <const> = 'return { on = { { every = 60000, run = "f" } }, f = function(tx, e) ' ..
    'tx:create("/more/", "" .. e.missed, { sequential = true, parents = true }) end }'
  t:create(path, source)
  t:advance(70000)
  t:equal(#t:children("/more"), 1)
  t:delete(path)
  t:equal(t:exists("/tidelock/times/more"), false)
  t:advance(600000)
  t:create(path, source)
  t:advance(20000)
  t:equal(#t:children("/more"), 1)
  t:advance(60000)
  t:equal({ #t:children("/more"), t:get("/more/0000000001") }, { 2, "0" })
end)

test("at a time of the day", function(t)
  t:advance(4 * 3600000)
  t:equal(#t:children("/nights"), 0)
  t:advance(3600000)
  t:equal(t:get("/nights/0000000000"), "time 3")
end)

test("one that fails writes nothing and has its next chance later", function(t)
  t:advance(130000)
  t:equal(t:exists("/half"), false)
  t:equal(#ticks(t), 13)
end)

-- By a call, or by a query, which writes nothing.
local function both(t, how)
  return how == "call" and t:call("times.both") or t:query("times.both").value
end

-- The clock may lag by one iteration of the leader's loop, which is 50 ms here.
local function passed(t, before, after, ms)
  t:equal(after[1] - before[1], ms)
  t:ok(after[2] - before[2] >= ms - 50 and after[2] - before[2] <= ms + 50, after[2] - before[2])
end

test("time goes on while nobody writes, for who asks and over changes of leader", function(t)
  for _, how in ipairs { "call", "query" } do
    local before <const> = both(t, how)
    t:advance(5000)
    local later <const> = both(t, how)
    passed(t, before, later, 5000)
    t:new_leader()
    t:advance(3000)
    t:new_leader()
    passed(t, later, both(t, how), 3000)
  end
end)

test("now never goes back, and the clock knows nothing of leaps", function(t)
  local before <const> = both(t, "call")
  t:leap(-60000)
  t:advance(1000)
  local after <const> = both(t, "call")
  t:ok(after[1] >= before[1])
  t:ok(after[2] - before[2] <= 1050)
  t:leap(600000)
  t:ok(both(t, "call")[2] <= after[2] + 50)
end)

local function scheduled(every, at, comment)
  return ('return { on = { { every = %d, at = %d, run = "f" } }, f = function(tx, e) ' ..
    'tx:create("/more/", "" .. e.missed, { sequential = true, parents = true }) end } -- %s')
    :format(every, at, comment or "")
end

test("a schedule needs at least a second, and an offset within its period", function(t)
  for _, case in ipairs { { 999, 0 }, { 1000, 1000 }, { 1000, -1 } } do
    local _, why = pcall(t.create, t, "/tidelock/recipes/more", scheduled(case[1], case[2]))
    t:ok(tostring(why):find("on: ", 1, true), why)
  end
  t:create("/tidelock/recipes/more", scheduled(1000, 0))
  t:advance(3500)
  t:ok(#t:children("/more") >= 3)
end)

test("a new source keeps the time of the last run only if it has a schedule", function(t)
  local path <const> = "/tidelock/recipes/more"
  t:create(path, scheduled(60000, 0))
  t:advance(1000)
  local last <const> = t:get("/tidelock/times/more/f")
  t:leap(180000)
  t:set(path, scheduled(60000, 0, "changed"))
  t:advance(2000)
  t:equal(t:get("/more/0000000000"), "2")
  t:ok(t:get("/tidelock/times/more/f") ~= last)
  t:set(path, 'return { on = { { path = "/other/*", react = "f" } }, f = function() end }')
  t:equal(t:exists("/tidelock/times/more"), false)
end)

local HOUR <const> = 3600000

-- Puts the recipe `more` with these entries of `on`, and `body` as its function `f(tx, e)`.
local function put(t, on, body)
  local path <const> = "/tidelock/recipes/more"
  local source <const> = ("return { on = { %s }, f = function(tx, e) %s end }"):format(on, body)
  if t:exists(path) then t:set(path, source) else t:create(path, source) end
end

local function note(value)
  return ('tx:create("/more/", tostring(%s), { sequential = true, parents = true }) '):format(value)
end

local function notes(t)
  local all <const> = {}
  for i, name in ipairs(t:children("/more")) do all[i] = t:get("/more/" .. name) end
  return all
end

local function leap(t, ms)
  t:leap(ms)
  t:advance(100)
end

local function daily(hour)
  return ('{ every = %d, at = %d, run = "f" },'):format(24 * HOUR, hour * HOUR)
end

local NOTE_HOUR <const> = note('e.due // 3600000 % 24 .. " " .. e.missed')
local MINUTELY <const> = '{ every = 60000, run = "f" }'

test("each schedule of a function catches up once, in the order of their times", function(t)
  put(t, daily(15) .. daily(3) .. daily(3), NOTE_HOUR)
  leap(t, 42 * HOUR) -- 16:13, two days later
  t:new_leader()
  t:advance(1000)
  t:equal(notes(t), { "3 1", "15 1" })
end)

test("a changed schedule does not catch up on a time before the put", function(t)
  put(t, daily(3), NOTE_HOUR)
  leap(t, 18 * HOUR) -- 16:13
  put(t, daily(15), NOTE_HOUR)
  leap(t, 12 * HOUR) -- 04:13
  put(t, daily(3), NOTE_HOUR)
  t:advance(1000)
  t:equal(notes(t), { "3 0" })
end)

test("a first time that is decades away is not run early", function(t)
  put(t, '{ every = math.maxinteger, at = math.maxinteger - 1, run = "f" }', note("e.due"))
  leap(t, 24 * HOUR)
  t:equal(notes(t), {})
end)

test("a returned cursor continues the run at once, with the same due time", function(t)
  put(t, MINUTELY, note('e.due % 60000 .. " " .. (e.at and e.at.n or 0)') ..
    "local n = e.at and e.at.n or 0 if n < 2 then return { n = n + 1 } end")
  leap(t, 60000)
  t:equal(notes(t), { "0 0", "0 1", "0 2" })
  t:equal(t:children("/tidelock/times/more/f"), {})
end)

test("a function that asks for its fuel continues by returning true", function(t)
  put(t, MINUTELY, note("tx:fuel() > 990000") .. 'return tx:count("/more") < 3')
  leap(t, 60000)
  t:equal(notes(t), { "true", "true", "true" })
end)

test("the result of a function that uses neither event.at nor tx:fuel() is ignored", function(t)
  put(t, MINUTELY, 'return tx:call("counter.add", { path = "/runs" })')
  leap(t, 60000)
  t:equal(t:get("/runs"), "1")
end)

test("a failed step ends the run, and the next run starts without a cursor", function(t)
  put(t, MINUTELY, note("e.at") .. 'assert(e.at ~= 2) return (e.at or 0) + 1')
  leap(t, 60000)
  leap(t, 60000)
  t:equal(notes(t), { "nil", "1", "nil", "1" })
end)

test("a recipe from a neighboring file keeps its timer, also across a put", function(t)
  t:call("later.set", { ms = 1000, value = "neighbor" })
  t:advance(500)
  t:put("later", "return { _note = function(tx, value) tx:create('/new', value) end }")
  t:advance(500)
  t:equal(t:get("/new"), "neighbor")
end)
