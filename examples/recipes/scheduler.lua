--- Jobs at their times, like cron, each run by one worker of a fleet: a recipe of a user's
-- own. See scheduler_worker.lua for a worker.
--
-- A time is five fields of numbers, in UTC: minute, hour, day, month and weekday (0 or 7 is
-- Sunday). Each is `*`, or a list of numbers and ranges, with steps: `0,30 8-18/2 * * 1-5`.
-- When both day and weekday are given, either will do.
-- @module scheduler

-- Tree      <path>/jobs/<name>       when it is due, and its times:
--                                    "1767236400000 0 3 * * *"
--           <path>/due/<ms>-<name>   the same in the order of time; ms in 15 digits
--           <path>/data/<name>       what the worker is to do, any bytes
--           <path>/running/<name>    ephemeral; who runs it now; its czxid is the token
--           <path>/queue, <path>/calls  workers that wait for a job: see tx:enter()
-- Invariant J1  A job that is due is run by one worker at a time.
--           J2  Once a worker is done, a job is due again at its next time after that: what
--               was missed is not made up.
--           J3  A job whose worker died before it was done is due still.
--           J4  Workers that wait are given jobs in the order in which they came.
-- Liveness  The first worker that waits is woken when a job is due or put, or its worker has
--           died; each other one when the one before it has gone.

local scheduler <const> = {}

local MINUTE_MS <const>, DAY_MINUTES <const> = 60000, 1440
local DAYS_MAX <const> = 8 * 366 -- from one 29 February to the next, over the year 2100
local PARENTS <const> = { parents = true }
local EPHEMERAL <const> = { ephemeral = true, parents = true }

-- --- times ---

local FIELDS <const> = {
  { name = "minute", first = 0, last = 59 },
  { name = "hour", first = 0, last = 23 },
  { name = "day", first = 1, last = 31 },
  { name = "month", first = 1, last = 12 },
  { name = "weekday", first = 0, last = 7 },
}

-- The first and last number of "*", "7" or "1-5", and the step behind a "/"; "7/2" goes on
-- to the end. Nothing when it makes no sense.
local function read_range(text, field)
  local range <const>, slash <const>, step <const> = text:match("^([%d*-]+)(/?)(%d*)$")
  if not range or (slash == "") ~= (step == "") then return nil end
  if range == "*" then return field.first, field.last, tonumber(step) or 1 end
  local first <const>, last <const> = range:match("^(%d+)%-?(%d*)$")
  if not first or range == first .. "-" then return nil end
  local otherwise <const> = slash == "" and first or field.last
  return tonumber(first), tonumber(last) or tonumber(otherwise), tonumber(step) or 1
end

-- The set of the numbers that a field names.
local function read_field(tx, text, field)
  local set <const> = {}
  for item in (text .. ","):gmatch("([^,]*),") do
    local first <const>, last <const>, step <const> = read_range(item, field)
    local is_good <const> = first and field.first <= first and first <= last and
                            last <= field.last and step > 0
    if not is_good then
      tx:fail(("cron: %s is %s: it must be *, or numbers from %d to %d such as 1,3-5 or */2")
              :format(field.name, text, field.first, field.last))
    end
    for number = first, last, step do set[number] = true end
  end
  return set
end

local function read_cron(tx, text)
  local cron <const>, words <const> = {}, {}
  for word in text:gmatch("%S+") do words[#words + 1] = word end
  if #words ~= #FIELDS then
    tx:fail("cron must have 5 fields (minute hour day month weekday), not " .. #words)
  end
  for i, field in ipairs(FIELDS) do cron[field.name] = read_field(tx, words[i], field) end
  cron.weekday[0] = cron.weekday[0] or cron.weekday[7]
  cron.either = words[3]:sub(1, 1) ~= "*" and words[5]:sub(1, 1) ~= "*"
  return cron
end

-- Month and day, of days since 1970. Years begin in March here, so that a leap day is the
-- last of its year; 146097 days are 400 years.
local function date_of(days)
  local at <const> = (days + 719468) % 146097
  local year <const> = (at - at // 1460 + at // 36524 - at // 146096) // 365
  local day <const> = at - (365 * year + year // 4 - year // 100)
  local month <const> = (5 * day + 2) // 153
  return (month + 2) % 12 + 1, day - (153 * month + 2) // 5 + 1
end

local function is_day(cron, days)
  local month <const>, day <const> = date_of(days)
  local by_day <const>, by_weekday <const> = cron.day[day], cron.weekday[(days + 4) % 7]
  if cron.either then return cron.month[month] and (by_day or by_weekday) end
  return cron.month[month] and by_day and by_weekday
end

-- The first time after `now`, in milliseconds.
local function next_of_cron(tx, text, now)
  local cron <const>, from <const> = read_cron(tx, text), now // MINUTE_MS + 1
  local today <const> = from // DAY_MINUTES
  for days = today, today + DAYS_MAX do
    local first <const> = days == today and from % DAY_MINUTES or 0
    for minute = is_day(cron, days) and first or DAY_MINUTES, DAY_MINUTES - 1 do
      if cron.hour[minute // 60] and cron.minute[minute % 60] then
        return (days * DAY_MINUTES + minute) * MINUTE_MS
      end
    end
  end
  tx:fail("cron: no date matches the schedule " .. text)
end

local function next_time(tx, times, now)
  local every <const> = math.tointeger(tonumber(times:match("^every (%d+)$")))
  if every then return now // every * every + every end
  return next_of_cron(tx, times, now)
end

-- --- jobs ---

local function due_node(path, due, name)
  return ("%s/due/%015d-%s"):format(path, due, name)
end

-- The job's times; nil: there is no such job.
local function take_out(tx, path, name)
  local job <const> = path .. "/jobs/" .. name
  if not tx:exists(job) then return nil end
  local due <const>, times <const> = tx:get(job):match("^(%d+) (.*)$")
  tx:delete(job)
  tx:delete(due_node(path, due, name))
  return times
end

local function put_in(tx, path, name, times)
  local due <const> = next_time(tx, times, tx:now())
  tx:create(path .. "/jobs/" .. name, due .. " " .. times, PARENTS)
  tx:create(due_node(path, due, name), nil, PARENTS)
  return due
end

local function check_name(tx, args)
  if args.name == "" or args.name:find("/") then tx:fail("name must not be empty or contain /") end
end

--- Put a job, or change one: it is due at its next time.
-- @param tx
-- @param args
-- @param args.path   the schedule's directory, created on first use
-- @param args.name   the job
-- @param args.cron   its times, such as "0 3 * * 1-5"
-- @param args.every  in the place of cron: milliseconds from one run to the next, 1000 or
--                    more
-- @param args.data   what the worker shall do; left out: as before
-- @return {due = milliseconds of UTC}
function scheduler.put(tx, args)
  tx:check(args, { path = "path", name = "string", cron = "string?", every = "natural?",
                   data = "string?" })
  check_name(tx, args)
  if not args.cron == not args.every then tx:fail("pass exactly one of `cron` and `every`") end
  if args.every and args.every < 1000 then tx:fail("`every` must be at least 1000 ms") end

  local path <const>, data <const> = args.path, args.path .. "/data/" .. args.name
  take_out(tx, path, args.name)
  if not tx:exists(data) then tx:create(data, nil, PARENTS) end
  if args.data then tx:set(data, args.data) end
  return { due = put_in(tx, path, args.name, args.cron or "every " .. args.every) }
end

--- The next time of an expression, to try one.
-- @param tx
-- @param args
-- @param args.cron   as in put
-- @param args.after  milliseconds of UTC; now if left out
-- @return {due = milliseconds of UTC}
function scheduler.next(tx, args)
  tx:check(args, { cron = "string", after = "natural?" })
  return { due = next_of_cron(tx, args.cron, args.after or tx:now()) }
end

--- Remove a job. A worker that runs it now ends its run. Doing it twice is no error.
-- @param tx
-- @param args
-- @param args.path  the schedule's directory
-- @param args.name  the job
-- @return {removed = boolean}
function scheduler.remove(tx, args)
  tx:check(args, { path = "path", name = "string" })
  check_name(tx, args)
  local found <const> = take_out(tx, args.path, args.name) ~= nil
  if found then tx:delete(args.path .. "/data/" .. args.name) end
  return { removed = found }
end

-- The job that nobody runs and that is due first, and when; or nil.
local function find_first(tx, path)
  local node = tx:first(path .. "/due")
  while node do
    local due <const>, name <const> = node:match("/(%d+)%-([^/]+)$")
    if not tx:exists(path .. "/running/" .. name) then return name, tonumber(due) end
    node = tx:next(node)
  end
end

local function begin(tx, path, name, due)
  local run <const> = tx:create(path .. "/running/" .. name, nil, EPHEMERAL)
  return { name = name, data = tx:get(path .. "/data/" .. name), due = due, path = run,
           token = tx.zxid }
end

--- Take the next job that is due, waiting for one if need be. A worker needs a session: if
-- it dies, another is given its job.
-- @param tx
-- @param args
-- @param args.path  the schedule's directory
-- @return {name, data, due, path, token}  path and token to put into a guard and into done
function scheduler.claim(tx, args)
  tx:check(args, { path = "path" })
  local path <const> = args.path
  local _, ahead <const> = tx:place(path)
  local name <const>, due <const> = find_first(tx, path)
  if not ahead and name and due <= tx:now() then
    tx:leave(path)
    return begin(tx, path, name, due)
  end
  tx:enter(path)
  if ahead then return tx:wait(ahead) end
  local within <const> = name and due - tx:now() or nil
  return tx:wait(path .. "/due", path .. "/running", { within = within })
end

-- The worker does not wait any more.
function scheduler.cancel(tx, args)
  tx:leave(args.path)
end

--- The job is done: it is due again at its next time.
-- @param tx
-- @param args
-- @param args.path   the schedule's directory
-- @param args.name   the job
-- @param args.token  as claim answered it
-- @return {done = boolean}  false: the claim had ended, and another may have run it
function scheduler.done(tx, args)
  tx:check(args, { path = "path", name = "string", token = "integer" })
  check_name(tx, args)
  local run <const> = args.path .. "/running/" .. args.name
  local stat <const> = tx:stat(run)
  if not stat or stat.czxid ~= args.token then return { done = false } end
  tx:delete(run)
  local times <const> = take_out(tx, args.path, args.name)
  if times then put_in(tx, args.path, args.name, times) end
  return { done = true }
end

return scheduler
