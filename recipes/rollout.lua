--- A new value for some of those who use a configuration, then for all.
-- @module rollout

-- Tree      <path>           the value of all others, as config.lua keeps it
--           <path>/.rollout  while a value is rolled out: for how many of a hundred, a
--                            blank, the value: "20 colour = red"
-- Invariant O1  Of a member everybody says the same: it is chosen by a hash of its name and
--               the path, so that more percent only adds members.
--           O2  When it is finished, the new value is a version of the configuration.
--           O3  What a write of <path> would be refused for is not rolled out either.
-- Liveness  Who follows waits for <path> and <path>/.rollout only.

local rollout <const> = {}

local DATA_BYTES_MAX <const> = 1000000 -- as of a version, which it is to become

-- FNV-1a of 32 bits; its low bits depend on all bytes once the high ones are folded in.
local function hash(text)
  local h = 2166136261
  for i = 1, #text do h = ((h ~ text:byte(i)) * 16777619) & 0xffffffff end
  return h ~ (h >> 15)
end

local function is_chosen(path, member, percent)
  return hash(member .. "\0" .. path) % 100 < percent
end

local function staged(path) return path .. "/.rollout" end

local function write(percent, data) return percent .. " " .. data end

-- For how many percent, and the value; nil when nothing is rolled out.
local function read(tx, path)
  local text <const> = tx:get(staged(path))
  if not text then return nil end
  local blank <const> = select(2, text:find("^%d+ ")) or
    tx:fail(staged(path) .. " is not a rollout: delete it", { code = "wrong_kind" })
  return tonumber(text:sub(1, blank - 1)), text:sub(blank + 1)
end

local function check_percent(tx, percent)
  if percent > 100 then
    tx:fail("percent must be 0 to 100", { code = "bad_argument", argument = "percent" })
  end
end

local function read_open(tx, path)
  local percent <const>, data <const> = read(tx, path)
  if not percent then
    tx:fail("no rollout is in progress at " .. path, { code = "not_found" })
  end
  return percent, data
end

--- Begin to roll a value out. Refused while another is rolled out, and when the functions
-- that watch over the configuration would refuse the value.
-- @param tx
-- @param args
-- @param args.path     the configuration's node, which has a value already
-- @param args.data     the new value, at most 1000000 bytes
-- @param args.percent  how many of a hundred members get it: 0 to 100
-- @return {percent = integer}
function rollout.start(tx, args)
  tx:check(args, { path = "path", data = "string", percent = "natural" })
  tx:check_kind(args.path, "config")
  check_percent(tx, args.percent)
  if #args.data > DATA_BYTES_MAX then
    tx:fail("data is longer than " .. DATA_BYTES_MAX .. " bytes",
            { code = "bad_argument", argument = "data" })
  end
  if not tx:exists(args.path) then
    tx:fail("there is no configuration at " .. args.path, { code = "not_found" })
  end
  local percent <const> = read(tx, args.path)
  if percent then
    tx:fail("a rollout is already in progress: finish or stop it",
            { code = "in_progress", percent = percent })
  end
  tx:validate(args.path, args.data)
  tx:create(staged(args.path), write(args.percent, args.data))
  return { percent = args.percent }
end

--- Roll it out to more of the members, or to fewer.
-- @param tx
-- @param args
-- @param args.path     the configuration's node
-- @param args.percent  0 to 100
-- @return {percent = integer, before = integer}
function rollout.widen(tx, args)
  tx:check(args, { path = "path", percent = "natural" })
  tx:check_kind(args.path, "config")
  check_percent(tx, args.percent)
  local before <const>, data <const> = read_open(tx, args.path)
  tx:set(staged(args.path), write(args.percent, data))
  return { percent = args.percent, before = before }
end

--- Everybody gets it: it is the newest version of the configuration. Refused with a conflict
-- if another value was stored after the rollout began.
-- @param tx
-- @param args
-- @param args.path     the configuration's node
-- @param args.version  the version to replace, which must be the newest. With it, the rollout
--                      also replaces a version that was stored after it began
-- @return {version = integer, zxid = integer}  as config.put answers
function rollout.finish(tx, args)
  tx:check(args, { path = "path", version = "natural?" })
  tx:check_kind(args.path, "config")
  local _, data <const> = read_open(tx, args.path)
  if not args.version and tx:stat(args.path).mzxid > tx:stat(staged(args.path)).czxid then
    local newest <const> = (tx:call("config.state", { path = args.path }) or {}).version or 0
    tx:fail("version " .. newest .. " was stored after the rollout began: stop the rollout, " ..
            "or pass version = " .. newest .. " to replace it", { code = "conflict", version = newest })
  end
  tx:delete(staged(args.path))
  return tx:call("config.put", { path = args.path, data = data, version = args.version })
end

--- Nobody gets it any more. Doing it twice is no error.
-- @param tx
-- @param args
-- @param args.path  the configuration's node
-- @return {stopped = boolean}
function rollout.stop(tx, args)
  tx:check(args, { path = "path" })
  tx:check_kind(args.path, "config")
  local found <const> = tx:exists(staged(args.path))
  if found then tx:delete(staged(args.path)) end
  return { stopped = found }
end

--- How far a value is rolled out.
-- @param tx
-- @param args
-- @param args.path  the configuration's node
-- @return {percent = integer, size = bytes, zxid = integer, time = milliseconds}, or nil when
--         nothing is rolled out
function rollout.state(tx, args)
  tx:check(args, { path = "path" })
  tx:check_kind(args.path, "config")
  local percent <const>, data <const> = read(tx, args.path)
  if not percent then return nil end
  local stat <const> = tx:stat(staged(args.path))
  return { percent = percent, size = #data, zxid = stat.czxid, time = stat.ctime }
end

-- `after` is odd for a value that is rolled out: one transaction may finish it and begin
-- the next. Only its creation counts, so that a wider rollout is no news to who has it.
local function staged_value(tx, path, data)
  local stat <const> = tx:stat(staged(path))
  return { data = data, new = true, zxid = stat.czxid, time = stat.ctime, size = #data,
           after = 2 * stat.czxid + 1 }
end

local function value_for(tx, path, member)
  local percent <const>, data <const> = read(tx, path)
  if percent and is_chosen(path, member, percent) then
    return staged_value(tx, path, data)
  end
  local found <const> = tx:call("config.get", { path = path }) or {}
  found.new, found.after = false, 2 * (found.zxid or 0)
  return found
end

--- The value that a member is to use: at once, or when it is another one than before. So a
-- member that follows gets the new value when the rollout reaches it, and the old one back
-- when that is stopped.
-- @param tx
-- @param args
-- @param args.path    the configuration's node
-- @param args.member  who uses it: a host's name, a customer's
-- @param args.after   left out: do not wait. Else as in the answer before; 0: wait until
--                     there is a value
-- @return as config.get, with new = boolean and after = integer. While new is true the
--         value is rolled out, and no version yet. Without a configuration there is no data
function rollout.get(tx, args)
  tx:check(args, { path = "path", member = "string", after = "natural?" })
  tx:check_kind(args.path, "config")
  local found <const> = value_for(tx, args.path, args.member)
  if args.after and (found.after == 0 or found.after == args.after) then
    return tx:wait(args.path, staged(args.path))
  end
  return found
end

return rollout
