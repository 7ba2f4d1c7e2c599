-- scheduler_test.lua -- the rules of scheduler.lua.

local MINUTE <const>, HOUR <const>, DAY <const> = 60000, 3600000, 86400000
local NEW_YEAR <const> = 1767225600000 -- 2026-01-01 00:00 UTC, a Thursday

local function put(t, name, times)
  local every <const> = math.type(times) and times or nil
  return t:call("scheduler.put", { path = "/s", name = name, every = every,
                                   cron = not every and times or nil,
                                   data = "do " .. name }).due
end

local function ask(client)
  return client:start("scheduler.claim", { path = "/s" })
end

local function done(client, run)
  local args <const> = { path = "/s", name = run.name, token = run.token }
  return client:call("scheduler.done", args).done
end

test("cron: the next time after one of 2026-01-01, by days, hours and minutes", function(t)
  for _, case in ipairs {
    { "* * * * *", 0, 0, 1 },
    { "0 3 * * *", 0, 3, 0 },
    { "15,45 8-18/5 * * *", 0, 8, 15 },
    { "*/20 * * * *", 0, 0, 20 },
    { "50/3 * * * *", 0, 0, 50 },
    { "0 0 * * *", 1, 0, 0 },
    { "30 12 * * 1-5", 0, 12, 30 },
    { "0 0 * * 7", 3, 0, 0 },
    { "0 0 * * 0", 3, 0, 0 },
    { "0 0 1 3 *", 59, 0, 0 },
    { "0 0 31 * *", 30, 0, 0 },
    { "0 0 13 * 5", 1, 0, 0 }, -- either the 13th or a Friday
    { "0 0 */12 * 6", 114, 0, 0 }, -- the first 1st, 13th or 25th that is a Saturday
    { "59 23 29 2 *", 365 + 365 + 31 + 28, 23, 59 },
  } do
    local cron <const>, days <const>, hours <const>, minutes <const> = table.unpack(case)
    t:equal({ cron, t:call("scheduler.next", { cron = cron, after = NEW_YEAR }).due },
            { cron, NEW_YEAR + days * DAY + hours * HOUR + minutes * MINUTE })
  end
end)

test("cron: the year 2100 has no leap day", function(t)
  local day_2096 <const> = 3981312000000 -- 2096-02-29
  t:equal(t:query("scheduler.next", { cron = "0 0 29 2 *", after = day_2096 }).value.due,
          day_2096 + (8 * 365 + 1) * DAY)
end)

test("cron: what makes no sense is refused with what it is", function(t)
  for cron, text in pairs {
    ["0 3 * *"] = "cron must have 5 fields (minute hour day month weekday), not 4",
    ["60 * * * *"] = "minute is 60: it must be *, or numbers from 0 to 59",
    ["0 5-3 * * *"] = "hour is 5-3",
    ["0 3 0 * *"] = "day is 0: it must be *, or numbers from 1 to 31",
    ["0 3 * JAN *"] = "month is JAN",
    ["0 3 * * 1,,2"] = "weekday is 1,,2",
    ["*/0 * * * *"] = "minute is */0",
    ["5/ * * * *"] = "minute is 5/",
    ["5- * * * *"] = "minute is 5-",
    ["0 0 30 2 *"] = "no date matches the schedule 0 0 30 2 *",
  } do
    t:refused(t:start("scheduler.put", { path = "/s", name = "bad", cron = cron }), text)
  end
  t:refused(t:start("scheduler.put", { path = "/s", name = "bad" }), "exactly one of `cron` and")
end)

test("a job is due at its time, and then at the next", function(t)
  local worker <const> = t:session()
  local due <const> = put(t, "report", "0 3 * * *")
  t:equal((due - 3 * HOUR) % DAY, 0)
  t:ok(due > t:now() and due <= t:now() + DAY)
  local first <const> = ask(worker)
  t:advance(due - t:now() - 1)
  t:ok(first:waits())
  t:advance(1)
  local run <const> = first:value()
  t:equal({ run.name, run.data, run.due }, { "report", "do report", due })
  t:equal(done(worker, run), true)
  local second <const> = ask(worker)
  t:ok(second:waits())
  t:advance(due + DAY - t:now())
  t:equal(second:value().due, due + DAY)
end)

test("one worker runs it, the one that came first, and the others are not woken", function(t)
  local calls <const> = {}
  for i = 1, 10 do calls[i] = ask(t:session()) end
  put(t, "report", 1000)
  local runs <const> = t:runs()
  t:advance(1000)
  t:equal(calls[1]:value().name, "report")
  for i = 2, 10 do t:ok(calls[i]:waits()) end
  t:equal(t:runs() - runs, 2, "the first, and the next one, who is the first now")
end)

test("the job of a worker that died is another's", function(t)
  local dead <const>, heir <const> = t:session(2000), t:session()
  put(t, "report", HOUR)
  t:advance(HOUR)
  local run <const> = ask(dead):value()
  dead:vanish()
  local next <const> = ask(heir)
  t:ok(next:waits())
  t:advance(4000)
  t:equal(next:value().due, run.due)
  t:equal(done(heir, run), false)
  t:equal(done(heir, next:value()), true)
end)

test("what was missed is not made up", function(t)
  local worker <const> = t:session()
  put(t, "report", 1000)
  t:advance(60000)
  t:equal(done(worker, ask(worker):value()), true)
  t:ok(ask(worker):waits())
end)

test("a job that is put earlier is run earlier, under any leader", function(t)
  put(t, "report", DAY)
  local next <const> = ask(t:session())
  t:new_leader()
  put(t, "report", 1000)
  t:new_leader()
  t:advance(1000)
  t:equal(next:value().name, "report")
end)

test("a job that is changed keeps its data, however many jobs there are", function(t)
  for i = 1, 3000 do put(t, "job " .. i, DAY) end
  t:call("scheduler.put", { path = "/s", name = "job 7", every = 1000 })
  t:advance(1000)
  t:equal(ask(t:session()):value().data, "do job 7")
end)

test("the job that is due first is run first, and one that is removed never", function(t)
  local worker <const> = t:session()
  put(t, "late", "2 * * * *")
  put(t, "early", "1 * * * *")
  put(t, "gone", "0 * * * *")
  t:equal(t:call("scheduler.remove", { path = "/s", name = "gone" }), { removed = true })
  t:equal(t:call("scheduler.remove", { path = "/s", name = "gone" }), { removed = false })
  t:advance(HOUR - t:now() % HOUR + 2 * MINUTE)
  t:equal(ask(worker):value().name, "early")
  t:equal(ask(worker):value().name, "late")
  local withdrawn <const> = ask(worker)
  withdrawn:cancel()
  t:equal(t:children("/s/queue"), {})
end)
